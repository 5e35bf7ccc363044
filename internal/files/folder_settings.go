package files

// This file makes and renames top-level folders, and sets the access of a group's members.

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/lib/quorum"
	"grange/internal/store"
)

const (
	// maxFolderNameBytes leaves space for an owner's name within the 255 bytes that file systems allow.
	maxFolderNameBytes = 200
	// maxSlugBytes is how much of a folder's name a generated bucket name keeps.
	maxSlugBytes = 40
)

// ErrFolderName reports a name that no top-level folder can have.
var ErrFolderName = phrase.NewError(phrase.Invalid, "files.folder-name", "files: not a name for a top-level folder")

// homeNames are the names of a new home folder, by language.
var homeNames = map[string]string{"en": "My files", "fr": "Mes fichiers"}

// cleanFolderName trims and normalizes a name, or returns ErrFolderName.
func cleanFolderName(name string) (string, error) {
	name = norm.NFC.String(strings.TrimSpace(name))
	if !utf8.ValidString(name) || len(name) > maxFolderNameBytes || asFileName(name) != name {
		return "", ErrFolderName
	}
	return name, nil
}

// generateBucketName makes a bucket name that reminds of a folder's name, and is almost certainly free.
func generateBucketName(name string) string {
	words := strings.FieldsFunc(phrase.Fold(name), func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLower(r) && !unicode.IsDigit(r)
	})
	slug := strings.Join(words, "-")
	slug = strings.TrimSuffix(slug[:min(len(slug), maxSlugBytes)], "-")
	suffix := "-" + strings.ToLower(rand.Text()[:8])
	if catalog.ValidBucketName(slug+suffix) != nil {
		return "folder" + suffix
	}
	return slug + suffix
}

// checkNameIsFree is ErrExists if a folder of an account has the name, other than the bucket except.
func (f *Files) checkNameIsFree(ctx context.Context, account id.Account, name string, except id.Bucket) error {
	v, err := f.o.Store.Catalog(ctx)
	if err != nil {
		return err
	}
	return eachFolderRecord(v, account, func(b *catalog.Bucket, record *folderRecord) error {
		if b.ID != except && !isWebsite(b) && foldName(cmp.Or(record.Name, b.Name)) == foldName(name) {
			return ErrExists
		}
		return nil
	})
}

// CreateFolder makes a top-level folder with a trash, for a person or for a group that she manages, and returns its ID.
// The name must be free within that account only. It becomes the bucket's name too if it can, for those who use S3.
// The errors are ErrFolderName, ErrExists, and before format 5 format.ErrNotYet for a name that no bucket can get.
func (f *Files) CreateFolder(ctx context.Context, p *people.Person, account id.Account, name string) (string, error) {
	name, err := cleanFolderName(name)
	if err != nil {
		return "", err
	}
	if _, err := f.o.People.Owner(ctx, p, account); err != nil {
		return "", err
	}
	if err := f.checkNameIsFree(ctx, account, name, 0); err != nil {
		return "", err
	}
	if catalog.ValidBucketName(name) == nil && !strings.Contains(name, ".") { // no wildcard certificate covers a dot
		if err := f.Create(ctx, p, account, name); !errors.Is(err, ErrExists) {
			return name, err
		}
	}
	if err := f.o.Catalog.Allow(ctx, format.Five); err != nil {
		return "", err
	}
	bucket := generateBucketName(name)
	return bucket, f.createNamed(ctx, p, account, bucket, name)
}

// createNamed makes a bucket with a trash. A group's members may write to it. name may be "".
func (f *Files) createNamed(ctx context.Context, p *people.Person, account id.Account, bucket, name string) error {
	if err := f.MayCreate(ctx, p, account, bucket); err != nil {
		return err
	}
	b, err := f.o.Store.CreateBucket(ctx, store.BucketOptions{Name: bucket, Who: p.Principal(account)})
	if errors.Is(err, store.ErrBucketExists) || errors.Is(err, store.ErrBucketOwned) {
		return ErrExists
	}
	if err != nil {
		return err
	}
	if err := f.giveTrash(ctx, b); err != nil {
		return err
	}
	if name != "" || account != p.Account {
		err = unlessNotYet(f.changeFolderRecord(ctx, b.ID, func(record *folderRecord) error {
			record.Name = name
			if account != p.Account {
				record.Members = new(WriteAccess)
			}
			return nil
		}))
	}
	if err != nil || account != p.Account {
		return err
	}
	return f.reclaimName(ctx, p, b, cmp.Or(name, bucket))
}

func unlessNotYet(err error) error {
	if errors.Is(err, format.ErrNotYet) {
		return nil
	}
	return err
}

// InitGroupFolder sets the members' access to a bucket that an operator has just made, if a group owns it. Before
// format 5 it does nothing, and the managers are asked later.
func (f *Files) InitGroupFolder(ctx context.Context, b *catalog.Bucket, members Access) error {
	groups, err := f.o.People.Groups(ctx)
	if err != nil {
		return fmt.Errorf("list groups: %w", err)
	}
	for _, g := range groups {
		if g.Account == b.Account {
			return unlessNotYet(f.changeFolderRecord(ctx, b.ID, func(record *folderRecord) error {
				record.Members = &members
				return nil
			}))
		}
	}
	return nil
}

// EnsureHome returns a person's "My files", and makes it if she has none. Its bucket is the one that a migration
// fills by default. If that has files already, it keeps its name, so that her drives keep their paths.
func (f *Files) EnsureHome(ctx context.Context, p *people.Person) (TopFolder, error) {
	all, err := f.TopFolders(ctx, p)
	if err != nil {
		return TopFolder{}, err
	}
	if len(all) > 0 && all[0].Home {
		record, err := readFolderRecord(all[0].Bucket)
		if err != nil || record.Home || !f.o.People.HasFormat(format.Five) || !quorum.MayWrite(ctx) {
			return all[0], err
		}
	}
	ctx = barrier.Unshared(ctx)
	b, err := f.homeBucket(ctx, p, all)
	if err != nil {
		return TopFolder{}, fmt.Errorf("make the home folder of %s: %w", p.Name, err)
	}
	stats, err := f.o.Store.Stats(ctx, b)
	if err != nil {
		return TopFolder{}, err
	}
	name := ""
	if stats.Versions == 0 {
		name = cmp.Or(homeNames[p.Language], homeNames["en"])
		if err := f.giveTrash(ctx, b); err != nil {
			return TopFolder{}, err
		}
	}
	err = unlessNotYet(f.changeFolderRecord(ctx, b.ID, func(record *folderRecord) error {
		record.Home = true
		record.Name = cmp.Or(record.Name, name)
		return nil
	}))
	if err != nil {
		return TopFolder{}, err
	}
	return f.findTopFolder(f.o.Catalog.View(), p, b.Name)
}

// homeBucket finds or makes the bucket of a home folder. The first names are the same at all nodes, so that concurrent
// calls agree.
func (f *Files) homeBucket(ctx context.Context, p *people.Person, all []TopFolder) (*catalog.Bucket, error) {
	if len(all) > 0 && all[0].Home {
		return all[0].Bucket, nil
	}
	sum := sha256.Sum256(p.Account[:])
	for _, name := range []string{defaultBucket(p.Name), fmt.Sprintf("home-%x", sum[:8]), generateBucketName("home")} {
		if catalog.ValidBucketName(name) != nil {
			continue
		}
		err := f.Create(ctx, p, p.Account, name)
		if err != nil && !errors.Is(err, ErrExists) {
			return nil, err
		}
		b, err := f.o.Store.Bucket(ctx, name)
		if err != nil || b.Account == p.Account && !isWebsite(b) {
			return b, err
		}
	}
	return nil, ErrExists
}

// Rename gives the top-level folder another name. Its ID stays. The errors are ErrDenied, ErrFolderName, ErrExists and
// format.ErrNotYet.
func (t *Tree) Rename(ctx context.Context, name string) error {
	if !t.Manages() {
		return ErrDenied
	}
	name, err := cleanFolderName(name)
	if err != nil {
		return err
	}
	if err := t.files.checkNameIsFree(ctx, t.Bucket.Account, name, t.Bucket.ID); err != nil {
		return err
	}
	return t.files.changeFolderRecord(ctx, t.Bucket.ID, func(record *folderRecord) error {
		record.Name = name
		return nil
	})
}

// SetMembersAccess says what the members of the owning group may do in a group folder. The errors are ErrDenied and
// format.ErrNotYet.
func (t *Tree) SetMembersAccess(ctx context.Context, by people.Actor, level Access) error {
	if !t.Manages() || t.top.Kind != GroupFolder || t.top.Site || level > WriteAccess {
		return ErrDenied
	}
	f := t.files
	owner, err := f.o.People.Owner(ctx, t.person, t.Bucket.Account)
	if err != nil {
		return err
	}
	entry := audit.Entry{
		Action: audit.GroupFolderAccessSet, Group: owner.Group.ID, Name: owner.Group.Name,
		Detail: t.Bucket.Name + ": " + level.String(),
	}
	change := func(record *folderRecord) error {
		record.Members = &level
		return nil
	}
	if level < t.top.Members {
		return f.narrowAccess(ctx, by, t.Bucket.ID, entry, change)
	}
	if err := f.o.Catalog.Allow(ctx, format.Five); err != nil {
		return err
	}
	if err := f.o.People.AuditLog().Record(ctx, by, entry); err != nil { // first: no access without its entry
		return err
	}
	return f.changeFolderRecord(ctx, t.Bucket.ID, change)
}

// narrowAccess takes access away, and then records that. The catalog cannot do both in one command, and in this order
// the audit log never shows less access than there is.
func (f *Files) narrowAccess(
	ctx context.Context, by people.Actor, bucket id.Bucket, entry audit.Entry, change func(*folderRecord) error,
) error {
	if err := f.changeFolderRecord(ctx, bucket, change); err != nil {
		return err
	}
	return f.o.People.AuditLog().Record(ctx, by, entry)
}
