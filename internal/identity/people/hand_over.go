package people

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store"
)

// Errors of a hand-over.
var (
	ErrNotDeparted = phrase.NewError(phrase.InUse, "hand-over.not-departed", "")
	ErrRecipient   = phrase.NewError(phrase.Invalid, "hand-over.recipient", "")
)

// Holdings lists what others lose when a person leaves or a group is deleted.
func (s *People) Holdings(ctx context.Context, o userdata.Owner) ([]userdata.Holding, error) {
	return s.AllKinds().Holdings(ctx, o)
}

// OwnerByName finds a person or a group. It also finds a deleted group whose data is still there.
func (s *People) OwnerByName(ctx context.Context, name string) (userdata.Owner, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return userdata.Owner{}, fmt.Errorf("read the catalog: %w", err)
	}
	named, err := ownerOf(v, name)
	if err != nil {
		return userdata.Owner{}, err
	}
	if named.Person != "" {
		p, err := loadPerson(v, named.Person)
		if err != nil {
			return userdata.Owner{}, err
		}
		return p.AsOwner(v), nil
	}
	g, err := loadGroup(v, named.Group)
	if errors.Is(err, ErrNotFound) {
		return s.remainsOfGroup(ctx, v, named.Group, normalName(name))
	}
	if err != nil {
		return userdata.Owner{}, err
	}
	return g.AsOwner(v), nil
}

// UserLabels returns the display names of the people and groups that use a holding. nameOf names a person.
func (s *People) UserLabels(h userdata.Holding, nameOf func(*Person) string) (labels []string) {
	v := s.o.Catalog.View()
	for _, user := range h.Users {
		if p, err := loadPerson(v, user); err == nil && p.State != Erased {
			labels = append(labels, nameOf(p))
		} else if g, err := loadGroup(v, user); err == nil {
			labels = append(labels, g.Label())
		}
	}
	slices.Sort(labels)
	return labels
}

// CheckHandOver tells why a recipient cannot take a holding. It does not ask whether the owner has left.
func (s *People) CheckHandOver(ctx context.Context, from userdata.Owner, h userdata.Holding, to userdata.Owner) error {
	if err := s.o.Catalog.Allow(ctx, format.Six); err != nil {
		return fmt.Errorf("hand over: %w", err)
	}
	switch {
	case h.HandOver == nil:
		return &phrase.Error{Phrase: phrase.New("hand-over.impossible", h.Name)}
	case h.NeedsPerson && to.IsGroup:
		return &phrase.Error{Phrase: phrase.New("hand-over.needs-person", h.Name)}
	case to.ID == from.ID:
		return ErrRecipient
	}
	if err := s.checkActive(ctx, to); err != nil || h.CheckRecipient == nil {
		return err
	}
	return h.CheckRecipient(to)
}

func (s *People) checkActive(ctx context.Context, to userdata.Owner) error {
	if to.IsGroup {
		_, err := s.Group(ctx, to.ID)
		return err
	}
	p, err := s.Person(ctx, to.ID)
	if err == nil && p.State != Active {
		return ErrRecipient
	}
	return err
}

// HandOver gives a holding of a closed account, or of a group without members, to a person or a group. The caller has
// checked that the actor may manage people. It needs format 6.
func (s *People) HandOver(
	ctx context.Context, by Actor, from userdata.Owner, h userdata.Holding, to userdata.Owner,
) error {
	ctx = barrier.Unshared(ctx)
	if err := s.CheckHandOver(ctx, from, h, to); err != nil {
		return err
	}
	entry := audit.Entry{Action: audit.HandedOver, Name: from.Name, Detail: string(h.Type) + " → " + to.Name}
	entry.Person, entry.Group = from.IDs()
	err := s.change(ctx, by, func(e *edit) (err error) {
		if err := e.checkDeparted(from); err != nil {
			return err
		}
		// The entry comes first, so that nobody has access without it.
		e.note(entry)
		if to.IsGroup && h.NeedsAccount {
			to.Account, err = e.ensureGroupAccount(to.ID)
		}
		return err
	})
	if err == nil {
		to.Catalog, err = s.o.Catalog.Read(ctx)
	}
	if err != nil {
		return err
	}
	err = h.HandOver(ctx, by, to)
	if err != nil {
		entry.Action = audit.HandOverFailed
		err = errors.Join(err, s.auditLog.Record(ctx, by, entry))
	}
	if errors.Is(err, store.ErrQuota) {
		return &phrase.Error{Kind: phrase.NoSpace, Phrase: phrase.New("hand-over.quota", h.Name, to.Name)}
	}
	if err != nil {
		return fmt.Errorf("hand over a %s of %s: %w", h.Type, from.Name, err)
	}
	return nil
}

// checkDeparted refuses an owner who could still change what is being handed over.
func (e *edit) checkDeparted(o userdata.Owner) error {
	if o.IsGroup {
		g, err := e.group(o.ID)
		if err != nil {
			return ignoreNotFound(err)
		}
		return g.checkDeletable()
	}
	p, err := loadPerson(e.View, o.ID)
	if err == nil && p.State != Leaving && p.State != Erased {
		return ErrNotDeparted
	}
	return err
}

func (e *edit) ensureGroupAccount(groupID string) (id.Account, error) {
	g, err := e.group(groupID)
	if err != nil {
		return id.Account{}, err
	}
	if g.Account == (id.Account{}) {
		var r Rules
		if r, _, err = rules(e.View); err != nil {
			return id.Account{}, err
		}
		err = e.newAccount(&g.Account, g.Name, g.Title, r.groupQuota())
		e.saveGroup(g)
	}
	return g.Account, err
}

// FirstActive returns the first of some people who is active and is not the excepted one, or "".
func (s Snapshot) FirstActive(personIDs []string, except string) (string, error) {
	for _, personID := range personIDs {
		p, err := s.Person(personID)
		if ignoreNotFound(err) != nil {
			return "", err
		}
		if err == nil && p.ID != except && p.State == Active {
			return p.ID, nil
		}
	}
	return "", nil
}

// ManagedOwners lists a person, and while she is active the groups that she manages.
func (s Snapshot) ManagedOwners(p *Person) ([]userdata.Owner, error) {
	owners := []userdata.Owner{p.AsOwner(s.View)}
	for _, groupID := range p.Groups {
		g, err := s.Group(groupID)
		if ignoreNotFound(err) != nil {
			return nil, err
		}
		if err == nil && p.State == Active && slices.Contains(g.Managers, p.ID) {
			owners = append(owners, g.AsOwner(s.View))
		}
	}
	return owners, nil
}

// managerRoles lists the groups whose only active manager a person is. Administrators need no manager.
func (s *People) managerRoles(_ context.Context, o userdata.Owner) (all []userdata.Holding, _ error) {
	p, err := loadPerson(o.Catalog, o.ID)
	if err != nil {
		return nil, ignoreNotFound(err)
	}
	for _, groupID := range p.Groups {
		g, err := loadGroup(o.Catalog, groupID)
		if err != nil {
			return nil, err
		}
		other, err := Snapshot{o.Catalog}.FirstActive(g.Managers, p.ID)
		if err != nil {
			return nil, err
		}
		if other != "" || g.ID == Administrators || !slices.Contains(g.Managers, p.ID) {
			continue
		}
		all = append(all, userdata.Holding{
			Type: userdata.ManagerRole, ID: g.ID, Name: g.Label(), NeedsPerson: true,
			HandOver: func(ctx context.Context, by Actor, to userdata.Owner) error {
				return s.Join(ctx, by, to.ID, g.ID, true)
			},
		})
	}
	return all, nil
}

// groupAccessKeys lists the first page of a group's keys: programs stop working when the group is deleted.
func groupAccessKeys(_ context.Context, o userdata.Owner) (all []userdata.Holding, _ error) {
	if !o.IsGroup || o.Account == (id.Account{}) {
		return nil, nil
	}
	keys, _, err := o.Catalog.AccountKeys(o.Account, catalog.Page{})
	for i := range keys {
		k := &keys[i]
		all = append(all, userdata.Holding{Type: userdata.AccessKey, ID: k.ID, Name: keyInWords(k.ID, k.Name, k.User)})
	}
	return all, ignoreNotFound(err)
}

// TransferBucket gives a bucket with all its versions to another owner. It is store.ErrQuota if it does not fit.
func (s *People) TransferBucket(ctx context.Context, b *catalog.Bucket, to userdata.Owner) error {
	account, err := to.Catalog.Account(to.Account)
	if err != nil {
		return fmt.Errorf("read the account of %s: %w", to.Name, err)
	}
	owned, err := to.Buckets()
	if err != nil {
		return err
	}
	var total int64
	for _, one := range append(owned, b) {
		stats, err := s.o.Store.Stats(ctx, one)
		if err != nil {
			return fmt.Errorf("measure bucket %s: %w", one.Name, err)
		}
		total += store.Summary{Bucket: one, Stats: stats}.Charged()
	}
	if account.BytesMax > 0 && total > account.BytesMax {
		return store.ErrQuota
	}
	return s.o.Catalog.TransferBucket(ctx, b.ID, b.Account, to.Account)
}
