package files

// This file decides who may open which top-level folder, and what she may do there. The console, its content origin,
// WebDAV and SFTP all come here, for each request.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/lib/barrier"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
)

// Access is how much a person may do in a top-level folder. Each level includes the lower ones.
type Access int

// The levels of access.
const (
	NoAccess Access = iota
	ReadAccess
	// WriteAccess adds, changes, moves and deletes files. It cannot take anything out of the trash for good.
	WriteAccess
	// ManageAccess is that of the owner, or of a manager of the owning group. It cannot be given by a share.
	ManageAccess
)

var accessNames = []string{"none", "read", "write", "manage"}

// String is the name of the level in forms, records and the audit log.
func (a Access) String() string { return accessNames[a] }

// MarshalText implements encoding.TextMarshaler.
func (a Access) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText reads a level that can be given to others: none, read or write.
func (a *Access) UnmarshalText(text []byte) error {
	i := slices.Index(accessNames[:ManageAccess], string(text))
	if i < 0 {
		return fmt.Errorf("files: unknown access level %q", text)
	}
	*a = Access(i)
	return nil
}

// websiteDocument is the document of a bucket that is served as a site.
const websiteDocument = "website"

// personRights computes one person's access from a view of the catalog.
type personRights struct {
	people.Snapshot
	person *people.Person
	groups map[id.Account]*people.Group // her groups that have an account
	now    time.Time
}

// rightsOf reads a person's present state and groups. It is ErrNotFound unless she is active.
func (f *Files) rightsOf(v catalog.View, personID string) (*personRights, error) {
	r := &personRights{Snapshot: people.Snapshot{View: v}, groups: map[id.Account]*people.Group{}, now: f.o.Now()}
	var err error
	r.person, err = r.Person(personID)
	if errors.Is(err, people.ErrNotFound) || err == nil && r.person.State != people.Active {
		return nil, ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("read person %s: %w", personID, err)
	}
	for _, groupID := range r.person.Groups {
		g, err := r.Group(groupID)
		if errors.Is(err, people.ErrNotFound) {
			continue // deleted meanwhile
		}
		if err != nil {
			return nil, fmt.Errorf("read group %s: %w", groupID, err)
		}
		if g.Account != (id.Account{}) {
			r.groups[g.Account] = g
		}
	}
	return r, nil
}

// manages reports whether an account is the person's own, or that of a group which she manages.
func (r *personRights) manages(account id.Account) bool {
	g := r.groups[account]
	return account == r.person.Account || g != nil && slices.Contains(g.Managers, r.person.ID)
}

// wholeBucket describes a bucket as the person has it without a share. Its Access may be NoAccess.
func (r *personRights) wholeBucket(b *catalog.Bucket, record *folderRecord) TopFolder {
	top := TopFolder{
		ID: b.Name, Name: cmp.Or(record.Name, b.Name), Bucket: b, Created: b.Created, Site: isWebsite(b),
		Owner: r.person.Label(), Home: record.Home && b.Account == r.person.Account, formerShare: record.FormerShare,
		hasIDs: record.HasIDs,
	}
	if g := r.groups[b.Account]; g != nil {
		top.Kind = GroupFolder
		top.Owner = g.Label()
		top.Undecided = record.Members == nil && !top.Site
		if record.Members != nil && !top.Site {
			top.Members = *record.Members
		}
		top.Access = top.Members
	}
	if r.manages(b.Account) {
		top.Access = ManageAccess
	}
	return top
}

func isWebsite(b *catalog.Bucket) bool {
	_, ok := b.Config[websiteDocument]
	return ok
}

// receives reports whether a grant names the person, or a group of hers while she has not left the share.
func (r *personRights) receives(s *shareRecord, g *shareGrant) bool {
	if g.Group {
		return slices.Contains(r.person.Groups, g.Recipient) && !slices.Contains(s.Left, r.person.ID)
	}
	return g.Recipient == r.person.ID
}

// ownerIfIssuerManages returns the name of a bucket's owner if the issuer of a grant is active and manages the bucket.
// Otherwise the grant has lapsed, and the name is "".
func (f *Files) ownerIfIssuerManages(v catalog.View, b *catalog.Bucket, g *shareGrant) (string, error) {
	issuer, err := f.rightsOf(v, g.Issuer)
	if errors.Is(err, ErrNotFound) {
		return "", nil
	}
	if err != nil || !issuer.manages(b.Account) {
		return "", err
	}
	return issuer.wholeBucket(b, &folderRecord{}).Owner, nil
}

// sharedFolder describes a share as a person has it: with the highest access that a grant in force gives her, which may
// be NoAccess.
func (f *Files) sharedFolder(
	r *personRights, b *catalog.Bucket, record *folderRecord, s *shareRecord,
) (TopFolder, error) {
	top := TopFolder{ID: shareFolderID(r.View, b, s), Kind: SharedFolder, Bucket: b, hasIDs: record.HasIDs, node: s.Node}
	if !s.isInForce(r.now) || isWebsite(b) || record.HasIDs && s.Path != "" && s.Node == 0 {
		return top, nil
	}
	_, name := Split(s.Path)
	top.Name = cmp.Or(name, record.Name, b.Name)
	top.setSharedPath(s.Path)
	for i := range s.Grants {
		g := &s.Grants[i]
		if !r.receives(s, g) {
			continue
		}
		owner, err := f.ownerIfIssuerManages(r.View, b, g)
		if err != nil {
			return TopFolder{}, err
		}
		if owner == "" {
			continue
		}
		if top.Access == NoAccess { // grants are in the order of their age
			top.Created = g.Created
		}
		top.Owner = owner
		top.Access = max(top.Access, g.Access)
	}
	return top, nil
}

func (top *TopFolder) setSharedPath(path string) {
	top.Path, top.File = path, ""
	if !IsFolder(path) {
		top.Path, top.File = Split(path)
	}
}

// findTopFolder looks up a folder ID for a person. It is ErrNotFound if she has no access.
func (f *Files) findTopFolder(v catalog.View, p *people.Person, folderID string) (TopFolder, error) {
	bucket, key, isShare := parseFolderID(v, folderID)
	b, err := v.BucketByName(bucket)
	if errors.Is(err, catalog.ErrNotFound) || store.IsServiceBucket(bucket) || p.State != people.Active {
		return TopFolder{}, ErrNotFound
	}
	if err != nil {
		return TopFolder{}, fmt.Errorf("read bucket %s: %w", bucket, err)
	}
	r, err := f.rightsOf(v, p.ID)
	if err != nil {
		return TopFolder{}, err
	}
	record, err := readFolderRecord(b)
	if err != nil {
		return TopFolder{}, err
	}
	var top TopFolder
	s := record.findShare(func(s *shareRecord) bool { return s.Key == key })
	switch {
	case !isShare:
		top = r.wholeBucket(b, record)
	case s != nil:
		top, err = f.sharedFolder(r, b, record, s)
	}
	if top.Access == NoAccess {
		return TopFolder{}, cmp.Or(err, ErrNotFound)
	}
	return top, nil
}

// allows narrows what the bucket's account may do to what the person may. key is the object's, or a listing's prefix.
func (top TopFolder) allows(action access.Action, key string) bool {
	if top.Access == ManageAccess {
		return true
	}
	isShared := top.File == "" || key == top.Path+top.File
	switch action {
	case access.ListBucket: // treeStore hides the neighbours of a shared file
		return true
	case access.GetObject:
		return isShared
	case access.PutObject:
		return top.Access == WriteAccess && isShared
	case access.DeleteObject:
		return top.Access == WriteAccess && top.File == ""
	case access.ListBucketVersions, access.GetObjectVersion:
		// What an owner deleted or replaced before she shared a folder is not part of the share.
		return top.Access == WriteAccess && top.Kind == GroupFolder
	default:
		return false
	}
}

// asManager returns the tree with a manager's access. It is for the steps of an operation that was permitted as a
// whole, such as dropping the old version of a file that was moved. The result is not closed.
func (t *Tree) asManager() *Tree {
	elevated := *t
	elevated.top.Access = ManageAccess
	return &elevated
}

// Recheck finds out anew whether the person still has the access with which she opened the tree. The error is
// ErrNotFound or ErrDenied if not.
func (t *Tree) Recheck(ctx context.Context) error {
	v, err := t.files.o.Catalog.Read(barrier.Unshared(ctx))
	if err != nil {
		return err
	}
	return t.recheckIn(v)
}

// RecheckLocally is Recheck by this node's replica of the catalog, without a round trip. It is for content that was
// read ahead with the right to it, and may be called after Close.
func (t *Tree) RecheckLocally() error {
	if t.top.Kind == OwnFolder {
		return nil // only a suspension takes it away, and that ends her sessions
	}
	return t.recheckIn(t.files.o.Catalog.View())
}

// RecheckReading is RecheckLocally for content that is being sent, which a person may still read with less access.
func (t *Tree) RecheckReading() error {
	if err := t.RecheckLocally(); !errors.Is(err, ErrDenied) {
		return err
	}
	return nil
}

// downloadRecheckInterval is how long a download may go on after its person has lost the folder.
const downloadRecheckInterval = time.Second

// WhileReadable returns content that ends with ErrNotFound when the person loses the folder.
func (t *Tree) WhileReadable(content io.Reader) io.Reader {
	if t.top.Kind == OwnFolder {
		return content
	}
	return &revocableReader{content: content, tree: t, checked: t.files.o.Now()}
}

type revocableReader struct {
	content io.Reader
	tree    *Tree
	checked time.Time
}

// Read implements io.Reader.
func (r *revocableReader) Read(p []byte) (int, error) {
	now := r.tree.files.o.Now()
	if now.Sub(r.checked).Abs() > downloadRecheckInterval {
		if err := r.tree.RecheckReading(); err != nil {
			return 0, err
		}
		r.checked = now
	}
	return r.content.Read(p)
}

func (t *Tree) recheckIn(v catalog.View) error {
	top, err := t.files.findTopFolder(v, &people.Person{ID: t.who.Person.ID}, t.top.ID)
	switch {
	case err != nil:
		return err
	case top.Bucket.ID != t.Bucket.ID || top.Path != t.top.Path || top.File != t.top.File:
		return ErrNotFound
	case top.Access < t.top.Access:
		return ErrDenied
	}
	return nil
}

// treeStore is the store as a tree uses it.
type treeStore struct {
	*store.Store
	// onlyKey is the one key that listings show, for a share of a single file; "": they show all.
	onlyKey string
}

// List is store.Store.List, without the neighbours of a shared file.
func (s treeStore) List(ctx context.Context, b *catalog.Bucket, o store.ListOptions) (object.ListPage, error) {
	if s.onlyKey == "" {
		return s.Store.List(ctx, b, o)
	}
	if !strings.HasPrefix(s.onlyKey, o.Prefix) || s.onlyKey <= o.After {
		return object.ListPage{}, nil
	}
	page, err := s.Store.List(ctx, b, store.ListOptions{Prefix: s.onlyKey, Max: 1, Meta: o.Meta})
	if err != nil || len(page.Entries) == 0 || page.Entries[0].Key != s.onlyKey {
		return object.ListPage{}, err
	}
	return object.ListPage{Entries: page.Entries}, nil
}
