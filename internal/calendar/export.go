package calendar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/identity/audit"
	"grange/internal/lib/id"
	"grange/internal/store/db"
)

// maxExportPageBytes is the content after which a page of objects ends.
const maxExportPageBytes = 2 << 20

// ExportedCollection is a collection as an operator's export sees it.
type ExportedCollection struct {
	CollectionSpec
	Objects int `json:"objects"`
	// Sealed says that its objects cannot be read with the operator's keys.
	Sealed bool `json:"sealed,omitempty"`
	// Links counts its secret links, which are not exported.
	Links int `json:"links,omitempty"`
}

// ObjectPage is a part of a collection, by name.
type ObjectPage struct {
	Objects []NamedObject `json:"objects"`
	// Next is the name behind which the collection goes on; "": it ends.
	Next string `json:"next,omitempty"`
}

// openForExport reads an owner's account with the keys that the operator has; nil: the owner has no collections.
func (s *Service) openForExport(ctx context.Context, by Operator, name string, memory *parseShare) (*account, error) {
	owner, err := s.ownerForOperator(ctx, name)
	if err != nil || owner.account == (id.Account{}) || !s.o.Store.HasServiceBucket(bucketName(owner.account)) {
		return nil, err
	}
	keys, err := s.operatorKeys(ctx, by, &owner)
	if err != nil {
		return nil, err
	}
	a, err := s.load(ctx, s.o.Store, owner, keys, memory)
	if err != nil || a.find(a.hasQueued) == nil {
		return a, err
	}
	if err := s.applyQueued(ctx, a); err != nil {
		return nil, err
	}
	return s.load(ctx, s.o.Store, owner, keys, memory)
}

// ExportCollections lists the calendars and address books of a person or a group for an operator.
func (s *Service) ExportCollections(ctx context.Context, by Operator, owner string) ([]ExportedCollection, error) {
	memory := &parseShare{service: s}
	defer memory.release()
	all := []ExportedCollection{}
	a, err := s.openForExport(ctx, by, owner, memory)
	if a == nil {
		return all, err
	}
	for _, h := range a.heads {
		if !h.live() || h.Kind == Inbox {
			continue
		}
		one, err := a.describeForExport(h)
		if err != nil {
			return nil, fmt.Errorf("read the shares of %s: %w", h.ID, err)
		}
		all = append(all, one)
	}
	return all, nil
}

func (a *account) describeForExport(h *head) (ExportedCollection, error) {
	shared, err := a.s.sharingOf(a.owner.ID, h.ID)
	if err != nil {
		return ExportedCollection{}, err
	}
	n := a.Counts[h.ID]
	one := ExportedCollection{Objects: n.Objects + n.Queued, Sealed: !a.opens(h), Links: len(shared.Links)}
	one.CollectionSpec = CollectionSpec{
		Kind: h.Kind, Name: h.Name, Properties: h.Properties, Public: shared.Public, Room: h.Room != "",
	}
	if h.Feed != nil {
		one.FeedURL, one.Objects = h.Feed.URL, 0
	}
	for with, g := range shared.Grants {
		grantee, err := a.s.owner(with)
		if errors.Is(err, ErrNotFound) { // erased, and not yet cleaned up
			continue
		}
		if err != nil {
			return one, err
		}
		one.Shares = append(one.Shares, ShareSpec{With: grantee.Name, Group: grantee.IsGroup(), Write: g.Right >= Write})
	}
	slices.SortFunc(one.Shares, func(x, y ShareSpec) int { return cmp.Compare(x.With, y.With) })
	return one, nil
}

// ExportObjects reads the objects behind a name for an operator. Each call is in the audit log before it reads. It is
// ErrLocked for a sealed collection.
func (s *Service) ExportObjects(
	ctx context.Context, by Operator, owner string, kind Kind, name, after string,
) (page ObjectPage, err error) {
	memory := &parseShare{service: s}
	defer memory.release()
	a, err := s.openForExport(ctx, by, owner, memory)
	if a == nil || kind == Inbox || a.byName(kind, name) == nil {
		return page, cmp.Or(err, ErrNotFound)
	}
	h := a.byName(kind, name)
	if !a.opens(h) {
		return page, ErrLocked
	}
	did := (&Collection{Owner: a.owner, OwnName: name}).journal(audit.CollectionExported, "")
	if err := s.o.People.AuditLog().Record(ctx, by.Actor, did); err != nil {
		return page, fmt.Errorf("write the audit log: %w", err)
	}
	size := 0
	err = a.entries(ctx, h, after, Range{}, func(e *entry) error {
		if size > maxExportPageBytes {
			page.Next = page.Objects[len(page.Objects)-1].Name
			return db.StopScan
		}
		if err := a.complete(ctx, h, e); err != nil {
			return err
		}
		page.Objects = append(page.Objects, NamedObject{e.name, e.data})
		size += len(e.data)
		return nil
	})
	return page, err
}
