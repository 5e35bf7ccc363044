package files

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
)

// FolderKind says why a person has a top-level folder.
type FolderKind int

// The kinds of top-level folders, in the order in which they are listed.
const (
	OwnFolder FolderKind = iota
	GroupFolder
	SharedFolder
)

// TopFolder is a top-level folder as one person has it: a bucket of hers or of one of her groups, or a file or folder
// that was shared with her.
type TopFolder struct {
	// ID is what Open takes; see parseFolderID. A rename does not change it.
	ID string
	// Name is what she sees. In TopFolders it is unique among hers, and is a valid file name.
	Name   string
	Kind   FolderKind
	Access Access
	Bucket *catalog.Bucket
	// Path is the key prefix in the bucket. It may name folders that she has no access to, so it is not shown.
	Path string
	// File is set for a share of one file. The tree is then a folder that holds only this path.
	File string
	// Owner is the display name of the person or the group that owns the files.
	Owner string
	Home  bool // her "My files"
	Site  bool // a website
	// Members is the access of the members to a GroupFolder. It is NoAccess while the managers are Undecided.
	Members   Access
	Undecided bool
	Created   time.Time // of a share: when she got it

	formerShare string        // see folderRecord
	hasIDs      bool          // see folderRecord
	node        object.NodeID // see shareRecord
}

// IsOwn reports whether the folder is the person's own.
func (top TopFolder) IsOwn() bool { return top.Kind == OwnFolder }

// IsShare reports whether the folder was shared with her.
func (top TopFolder) IsShare() bool { return top.Kind == SharedFolder }

// IsManaged reports whether she owns the folder, or manages the group that does.
func (top TopFolder) IsManaged() bool { return top.Access == ManageAccess }

// accessibleFolders lists what a person can open, under the folders' own names.
func (f *Files) accessibleFolders(r *personRights) ([]TopFolder, error) {
	accounts, err := r.accountsToSearch()
	if err != nil {
		return nil, err
	}
	var all []TopFolder
	for _, account := range accounts {
		err := eachFolderRecord(r.View, account, func(b *catalog.Bucket, record *folderRecord) error {
			found, err := f.foldersIn(r, b, record)
			all = append(all, found...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// sortForListing puts the home first, and the other folders by kind and name.
func sortForListing(all []TopFolder) {
	collator, keys := newNameCollator(), make(map[string][]byte, len(all))
	for i := range all {
		keys[all[i].ID] = collator.key(all[i].Name)
	}
	slices.SortStableFunc(all, func(a, b TopFolder) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), bytes.Compare(keys[a.ID], keys[b.ID]))
	})
}

// assumeHome marks the bucket that EnsureHome would choose, if the person has it and has no home yet.
func assumeHome(all []TopFolder, p *people.Person) {
	if slices.ContainsFunc(all, func(top TopFolder) bool { return top.Home }) {
		return
	}
	for i := range all {
		all[i].Home = all[i].IsOwn() && !all[i].Site && all[i].ID == defaultBucket(p.Name)
	}
}

func (top TopFolder) rank() int {
	if top.Home {
		return -1
	}
	return int(top.Kind)
}

// foldersIn lists the top-level folders that a person has in one bucket. A share is left out if it gives her nothing
// that she does not have in the whole bucket.
func (f *Files) foldersIn(r *personRights, b *catalog.Bucket, record *folderRecord) (found []TopFolder, _ error) {
	whole := r.wholeBucket(b, record)
	if whole.Access > NoAccess {
		found = append(found, whole)
	}
	for i := range record.Shares {
		shared, err := f.sharedFolder(r, b, record, &record.Shares[i])
		if err != nil {
			return nil, err
		}
		if shared.Access > whole.Access {
			found = append(found, shared)
		}
	}
	return found, nil
}

// eachFolderRecord visits the first bucketsMax buckets of an account, with their documents.
func eachFolderRecord(v catalog.View, account id.Account, visit func(*catalog.Bucket, *folderRecord) error) error {
	buckets, _, err := v.AccountBuckets(account, catalog.Page{})
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list the buckets of account %s: %w", account, err)
	}
	buckets = slices.DeleteFunc(buckets, func(b catalog.Bucket) bool { return store.IsServiceBucket(b.Name) })
	for i := range min(len(buckets), bucketsMax) {
		b, err := v.Bucket(buckets[i].ID)
		if errors.Is(err, catalog.ErrNotFound) {
			continue // deleted meanwhile
		}
		if err != nil {
			return fmt.Errorf("read bucket %s: %w", buckets[i].Name, err)
		}
		record, err := readFolderRecord(b)
		if err != nil {
			return err
		}
		if err := visit(b, record); err != nil {
			return err
		}
	}
	return nil
}

// foldName is the same for names that a case-insensitive file system cannot tell apart.
func foldName(name string) string { return strings.ToLower(norm.NFC.String(name)) }

// asFileName replaces what cannot stand in one element of a path.
func asFileName(text string) string {
	if strings.Trim(text, ".") == "" {
		return "_" + text
	}
	return strings.Map(func(r rune) rune {
		if r == '/' || unicode.IsControl(r) {
			return '_'
		}
		return r
	}, text)
}

// Open opens a top-level folder by its ID. One that the person has no access to is ErrNotFound, for an administrator
// too. The caller closes the tree.
func (f *Files) Open(ctx context.Context, p *people.Person, folderID string, r Request) (*Tree, error) {
	f.Prefetch(ctx, folderID)
	request := f.o.Store.Begin(ctx, store.RequestOptions{
		Origin: func() engine.Origin { return engine.Origin{Principal: p.Name, Address: r.Address, Request: r.ID} },
	})
	var top TopFolder
	v, err := request.Catalog(ctx)
	if err == nil {
		top, err = f.findTopFolder(v, p, folderID)
	}
	if err == nil && top.node != 0 {
		err = f.locateShare(ctx, request, &top)
	}
	if err != nil {
		request.End()
		return nil, err
	}
	t := &Tree{
		Bucket: top.Bucket, top: top, person: p, root: top.Path, files: f, store: treeStore{Store: request},
		who: p.Principal(top.Bucket.Account), rules: access.NewRules(&f.documents, top.Bucket), facts: r.Facts,
		drive: r.Drive, address: r.Address,
	}
	if top.File != "" {
		t.store.onlyKey = top.Path + top.File
	}
	if err := t.hold(ctx, r.Tokens); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// findNamed finds a folder by its name, in whichever Unicode form; nil: there is none.
func findNamed(all []TopFolder, name string) *TopFolder {
	name = norm.NFC.String(name)
	for i := range all {
		if norm.NFC.String(all[i].Name) == name {
			return &all[i]
		}
	}
	return nil
}

// ID is the ID of the top-level folder, for Files.Open and for URLs.
func (t *Tree) ID() string { return t.top.ID }

// Name is what the top-level folder is called.
func (t *Tree) Name() string { return t.top.Name }

// Top describes the top-level folder.
func (t *Tree) Top() TopFolder { return t.top }

// Writable reports whether files may be added, moved and deleted. A shared single file may still be overwritten if it
// is false: ask May.
func (t *Tree) Writable() bool {
	if t.link != nil {
		return t.link.UploadMax > 0
	}
	return t.top.Access >= WriteAccess && t.top.File == ""
}

// Manages reports whether the person may share, make links, empty the trash, and rename or delete the top-level folder.
func (t *Tree) Manages() bool { return t.link == nil && t.top.Access == ManageAccess }

// Key is the object key of a path.
func (t *Tree) Key(path string) string { return t.root + path }

// SameAs reports whether two trees have the same paths.
func (t *Tree) SameAs(other *Tree) bool {
	return t.Bucket.ID == other.Bucket.ID && t.root == other.root && t.top.File == other.top.File
}
