package files

// This file shares files and folders with people and groups. Links for outsiders are in link.go.

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

const (
	// maxShareGrants is how many recipients all shares of a bucket have together.
	maxShareGrants = 500
	// MaxRecipients is how many recipients one call of ShareWith takes.
	MaxRecipients = 40
)

// ErrOwnShare reports a share with the person who makes it.
var ErrOwnShare = phrase.NewError(phrase.Invalid, "sharing.yourself", "files: shared with oneself")

// Recipient is a person or a group. Exactly one field is set.
type Recipient struct {
	Person *people.Person
	Group  *people.Group
}

// ID is that of the person or the group.
func (r Recipient) ID() string {
	if r.Group != nil {
		return r.Group.ID
	}
	return r.Person.ID
}

// LabelFor is the name to show to a viewer.
func (r Recipient) LabelFor(viewer *people.Person) string {
	if r.Group != nil {
		return r.Group.Label()
	}
	return r.Person.LabelFor(viewer)
}

// auditEntry describes a change of a share. It does not name the path, which administrators may not see.
func (r Recipient) auditEntry(action audit.Action, detail string) audit.Entry {
	if r.Group != nil {
		return audit.Entry{Action: action, Group: r.Group.ID, Name: r.Group.Name, Detail: detail}
	}
	return audit.Entry{Action: action, Person: r.Person.ID, Name: r.Person.Name, Detail: detail}
}

// findRecipient is people.ErrNotFound if the person was erased or the group deleted.
func findRecipient(v catalog.View, g *shareGrant) (r Recipient, err error) {
	if g.Group {
		r.Group, err = people.Snapshot{View: v}.Group(g.Recipient)
		return r, err
	}
	r.Person, err = people.Snapshot{View: v}.Person(g.Recipient)
	if err == nil && r.Person.State == people.Erased {
		err = people.ErrNotFound
	}
	return r, err
}

// Share is one recipient's access to a file or a folder, as those who manage it see it.
type Share struct {
	Recipient
	Label   string // of the recipient, as far as the viewer may see it
	Path    string
	Access  Access
	Created time.Time
	// Lapsed says that its issuer no longer manages the folder, so it gives nothing until it is shared again.
	Lapsed bool

	key string // of its shareRecord
}

// sharerHint says that an account may have shared something with a person or a group. It gives no right.
type sharerHint struct {
	Written time.Time `json:"written"`
}

// sharerHints are stored by the recipient's id, "/", and the account. They spare TopFolders a scan of all buckets.
var sharerHints = db.Setting[sharerHint]{Prefix: catalog.PeopleSettings + "shared-with/"}

// accountsToSearch lists the accounts in which the person may have a top-level folder.
func (r *personRights) accountsToSearch() ([]id.Account, error) {
	accounts := []id.Account{r.person.Account}
	for account := range r.groups {
		accounts = append(accounts, account)
	}
	for _, recipient := range append([]string{r.person.ID}, r.person.Groups...) {
		prefix := sharerHints.Prefix + recipient + "/"
		err := r.View.EachRevision(prefix, func(name string, _ uint64) error {
			account, err := id.ParseAccount(name[len(prefix):])
			if err == nil && !slices.Contains(accounts, account) {
				accounts = append(accounts, account)
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("list who shares with %s: %w", recipient, err)
		}
	}
	return accounts, nil
}

// ShareResult is what ShareWith has done.
type ShareResult struct {
	// FolderID is what the recipients open.
	FolderID string
	// Added are the recipients who did not have the share before.
	Added []Recipient
}

// ShareWith lets people and groups read, or write to, a file or a folder. For those who have the share already it sets
// the access. The errors are ErrDenied, ErrNotFound, ErrOwnShare, ErrTooMany and format.ErrNotYet.
func (t *Tree) ShareWith(
	ctx context.Context, by people.Actor, path string, to []Recipient, level Access,
) (result ShareResult, err error) {
	f := t.files
	if err := t.mayShare(ctx, path, to, level); err != nil {
		return result, err
	}
	if IsFolder(path) {
		_ = t.keepFolder(ctx, path) // or the share would end with its last file; a full bucket can still be shared
	}
	node, err := t.nodeToShare(ctx, path)
	if err != nil {
		return result, err
	}
	// The hints and the audit entries come first, so that no share is without them.
	err = f.o.People.Amend(ctx, by, func(a *people.Amendment) error {
		for _, r := range to {
			key := r.ID() + "/" + t.Bucket.Account.String()
			old, err := sharerHints.GetOrZero(a.View, key)
			if err != nil {
				return err
			}
			a.Write(sharerHints.Change(key, &sharerHint{Written: f.o.Now()}, old.Revision))
			a.Note(r.auditEntry(audit.FilesShared, t.Bucket.Name+": "+level.String()))
		}
		return nil
	})
	if err != nil {
		return result, fmt.Errorf("record a share: %w", err)
	}
	err = f.changeFolderRecord(ctx, t.Bucket.ID, func(record *folderRecord) error {
		if record.HasIDs && path != "" && node == 0 {
			return fmt.Errorf("%w: the folder has just been converted", store.ErrUnavailable)
		}
		s := record.findShare(func(s *shareRecord) bool {
			return s.Node == node && node != 0 || s.Node == 0 && s.Path == path
		})
		if s == nil {
			record.Shares = append(record.Shares, shareRecord{Key: strings.ToLower(rand.Text()[:10])})
			s = &record.Shares[len(record.Shares)-1]
		}
		s.Path = path
		s.Node = node
		s.Ends, s.Missing = time.Time{}, time.Time{}
		result = ShareResult{FolderID: shareFolderID(f.o.Catalog.View(), t.Bucket, s)}
		for _, r := range to {
			grant := shareGrant{
				Recipient: r.ID(), Group: r.Group != nil, Access: level, Issuer: t.person.ID, Created: f.o.Now(),
			}
			if s.setGrant(grant) {
				result.Added = append(result.Added, r)
			}
		}
		if record.countGrants() > maxShareGrants {
			return ErrTooMany
		}
		return nil
	})
	return result, err
}

func (t *Tree) mayShare(ctx context.Context, path string, to []Recipient, level Access) error {
	switch {
	case !t.Manages() || t.top.Site || level != ReadAccess && level != WriteAccess:
		return ErrDenied
	case len(to) > MaxRecipients:
		return ErrTooMany
	case slices.ContainsFunc(to, func(r Recipient) bool { return r.ID() == t.person.ID }):
		return ErrOwnShare
	}
	if err := cmp.Or(t.May(access.GetObject, path), t.files.o.Catalog.Allow(ctx, format.Five)); err != nil {
		return err
	}
	found, err := t.Stat(ctx, path)
	if found == nil || found.Path != path {
		return cmp.Or(err, ErrNotFound)
	}
	return nil
}

// setGrant adds a grant, or changes the access and the issuer of the recipient's present one.
func (s *shareRecord) setGrant(grant shareGrant) (added bool) {
	for i := range s.Grants {
		if g := &s.Grants[i]; g.Recipient == grant.Recipient {
			g.Access = grant.Access
			g.Issuer = grant.Issuer
			return false
		}
	}
	s.Grants = append(s.Grants, grant)
	return true
}

func (s *shareRecord) removeGrant(recipientID string) {
	s.Grants = slices.DeleteFunc(s.Grants, func(g shareGrant) bool { return g.Recipient == recipientID })
	if !slices.ContainsFunc(s.Grants, func(g shareGrant) bool { return g.Group }) {
		s.Left = nil
	}
}

func (r *folderRecord) countGrants() (n int) {
	for i := range r.Shares {
		n += len(r.Shares[i].Grants)
	}
	return n
}

// Shares lists the recipients of all shares in the top-level folder. It is ErrDenied unless the person manages it.
func (t *Tree) Shares() ([]Share, error) {
	if !t.Manages() {
		return nil, ErrDenied
	}
	return t.files.SharesIn(t.top, t.person)
}

// SharesIn is Tree.Shares for a result of TopFolders. The recipients of one path are next to each other.
func (f *Files) SharesIn(top TopFolder, viewer *people.Person) (all []Share, _ error) {
	if !top.IsManaged() {
		return nil, ErrDenied
	}
	record, err := readFolderRecord(top.Bucket)
	if err != nil {
		return nil, err
	}
	v := f.o.Catalog.View() // whoever has found the folder has waited for it
	for i := range record.Shares {
		s := &record.Shares[i]
		if !s.isInForce(f.o.Now()) {
			continue
		}
		for n := range s.Grants {
			g := &s.Grants[n]
			recipient, err := findRecipient(v, g)
			if errors.Is(err, people.ErrNotFound) {
				continue
			}
			if err != nil {
				return nil, err
			}
			owner, err := f.ownerIfIssuerManages(v, top.Bucket, g)
			if err != nil {
				return nil, err
			}
			all = append(all, Share{
				recipient, recipient.LabelFor(viewer), s.Path, g.Access, g.Created, owner == "", s.Key,
			})
		}
	}
	return all, nil
}

// Unshare takes a file or a folder away from a person or a group, on all nodes at once. It may be repeated.
func (t *Tree) Unshare(ctx context.Context, by people.Actor, path, recipientID string) error {
	all, err := t.Shares()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(s Share) bool { return s.Path == path && s.ID() == recipientID })
	if i < 0 {
		return nil
	}
	matches := func(s *shareRecord) bool { return s.Path == path && s.Missing.IsZero() }
	return t.files.revokeGrant(ctx, by, t.Bucket, all[i].Recipient, matches)
}

func (f *Files) revokeGrant(
	ctx context.Context, by people.Actor, b *catalog.Bucket, from Recipient, matches func(*shareRecord) bool,
) error {
	return f.narrowAccess(ctx, by, b.ID, from.auditEntry(audit.ShareRevoked, b.Name), func(record *folderRecord) error {
		if s := record.findShare(matches); s != nil {
			s.removeGrant(from.ID())
		}
		return nil
	})
}

// LeaveShare gives up a share that the person has received. A group of hers keeps it for its other members.
func (t *Tree) LeaveShare(ctx context.Context, by people.Actor) error {
	key := t.top.shareKey()
	if key == "" {
		return ErrDenied
	}
	p := t.person
	entry := Recipient{Person: p}.auditEntry(audit.ShareLeft, t.Bucket.Name)
	return t.files.narrowAccess(ctx, by, t.Bucket.ID, entry, func(record *folderRecord) error {
		s := record.findShare(func(s *shareRecord) bool { return s.Key == key })
		if s == nil {
			return db.SkipWrite
		}
		s.removeGrant(p.ID)
		byGroup := slices.ContainsFunc(s.Grants, func(g shareGrant) bool { return g.Group })
		if byGroup && !slices.Contains(s.Left, p.ID) {
			s.Left = append(s.Left, p.ID)
		}
		return nil
	})
}
