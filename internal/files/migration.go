package files

// A migration copies a tree of files from another server into a bucket, and is repeated to catch up. Each version that
// it writes counts as imported in the store, and says in its metadata which state of which source it is.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"
	"unicode/utf8"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/access"
)

const (
	// migratedKey is the user metadata of a migrated version: the origin, a space, and the source's version.
	migratedKey = "migrated"
	// migratedSuffix ends the name of the bucket that somebody's files go to by default.
	migratedSuffix = "-files"
	// maxVersionsBack is how many versions of a file are searched for the migrated one.
	maxVersionsBack = 100
)

var (
	// ErrNoOwner reports that no person or group has the name that a migration gave.
	ErrNoOwner = phrase.NewError(phrase.NotFound, "error.none", "no person or group has this name")
	// ErrNoAccount reports a migration for a group that has no account.
	ErrNoAccount = phrase.NewError(phrase.Invalid, "error.none", "the group has no account to hold files")
	// ErrForeignBucket reports a migration into a bucket of somebody else.
	ErrForeignBucket = phrase.NewError(phrase.Exists, "files.taken", "another account has the bucket for these files")
)

// MigrationTarget says where a tree of files goes.
type MigrationTarget struct {
	// Owner is a present or an old name of a person or a group.
	Owner string `json:"owner"`
	// Bucket is made if it is not there. Default: the owner's name and "-files".
	Bucket string `json:"bucket,omitempty"`
	// Origin identifies the source, without spaces. Only files that came from the same one are removed.
	Origin string `json:"origin"`
}

// SourceFile is a file or a folder at the source. The path of a folder ends in a slash.
type SourceFile struct {
	Path     string    `json:"path"`
	Size     int64     `json:"size,omitempty"`
	Modified time.Time `json:"modified,omitzero"`
	// Version changes whenever the content does.
	Version string `json:"version,omitempty"`
	// Gone says that the source no longer has it.
	Gone bool `json:"gone,omitempty"`
	// SHA256 is the content's hash in hex. If it is set, the content here is read and compared.
	SHA256 string `json:"sha256,omitempty"`
}

// MigrationOutcome is what a migration did with a file, or would do.
type MigrationOutcome string

// The outcomes.
const (
	Created   MigrationOutcome = "created"
	Updated   MigrationOutcome = "updated"
	Removed   MigrationOutcome = "removed"
	Unchanged MigrationOutcome = "unchanged"
	// ChangedHere is a file that somebody changed or deleted here, while the source is as it was.
	ChangedHere MigrationOutcome = "changed_here"
	Conflicting MigrationOutcome = "conflict"
	Refused     MigrationOutcome = "refused"
)

// MigrationResult is the outcome for one path.
type MigrationResult struct {
	Outcome MigrationOutcome `json:"outcome"`
	Reason  string           `json:"reason,omitempty"`
}

// Migration is an operator's access to the bucket of a MigrationTarget, for one request. The caller closes it.
type Migration struct {
	// tree has no Bucket if there is none yet.
	tree   *Tree
	origin string
}

func defaultBucket(name string) string {
	return strings.NewReplacer(".", "-", "_", "-").Replace(name) + migratedSuffix
}

// findOwner returns the account of a person or a group, and an audit entry about the owner.
func (f *Files) findOwner(ctx context.Context, name string) (id.Account, audit.Entry, error) {
	p, err := f.o.People.PersonByName(ctx, name)
	if err == nil && p.State != people.Erased {
		return p.Account, audit.Entry{Person: p.ID, Name: p.Name}, nil
	}
	if err != nil && !errors.Is(err, people.ErrNotFound) {
		return id.Account{}, audit.Entry{}, err
	}
	g, err := f.o.People.GroupByName(ctx, name)
	switch {
	case errors.Is(err, people.ErrNotFound):
		err = ErrNoOwner
	case err == nil && g.Account == (id.Account{}):
		err = ErrNoAccount
	case err == nil:
		return g.Account, audit.Entry{Group: g.ID, Name: g.Name}, nil
	}
	return id.Account{}, audit.Entry{}, err
}

// Migrate opens the target for an operator, who the caller has checked. Unless dryRun is set, it makes a missing
// bucket. Opening or making one is recorded in the audit log.
func (f *Files) Migrate(ctx context.Context, by people.Actor, to MigrationTarget, dryRun bool) (*Migration, error) {
	account, entry, err := f.findOwner(ctx, to.Owner)
	if err != nil {
		return nil, err
	}
	if to.Bucket == "" {
		to.Bucket = defaultBucket(entry.Name)
	}
	if err := catalog.ValidBucketName(to.Bucket); err != nil {
		return nil, err
	}
	b, err := f.o.Store.Bucket(ctx, to.Bucket)
	if err == nil && b.Account == account || errors.Is(err, store.ErrNoBucket) && !dryRun {
		entry.Action, entry.Detail = audit.FilesImported, to.Bucket
		auditErr := f.o.People.AuditLog().RecordAccess(ctx, by, entry)
		if auditErr != nil && errors.Is(err, store.ErrNoBucket) {
			return nil, fmt.Errorf("write the audit log: %w", auditErr)
		}
		f.logFailure(ctx, "audit the import into bucket "+to.Bucket, auditErr) // a gateway cannot write the entry
	}
	switch {
	case errors.Is(err, store.ErrNoBucket) && dryRun:
		b, err = nil, nil
	case errors.Is(err, store.ErrNoBucket):
		who := &access.Principal{Account: account, CreateBuckets: true}
		b, err = f.o.Store.CreateBucket(ctx, store.BucketOptions{Name: to.Bucket, Who: who})
	}
	if err != nil {
		return nil, fmt.Errorf("open bucket %s: %w", to.Bucket, err)
	}
	if b != nil && b.Account != account {
		return nil, ErrForeignBucket
	}
	if !dryRun {
		if b, err = f.withTrash(ctx, b); err != nil {
			return nil, fmt.Errorf("give bucket %s a trash: %w", to.Bucket, err)
		}
	}
	request := f.o.Store.Begin(ctx, store.RequestOptions{})
	tree := &Tree{Bucket: b, files: f, store: treeStore{Store: request}, top: TopFolder{Access: ManageAccess}}
	return &Migration{tree: tree, origin: to.Origin}, nil
}

// withTrash makes a bucket keep versions, which tell a later run what was deleted or replaced here.
func (f *Files) withTrash(ctx context.Context, b *catalog.Bucket) (*catalog.Bucket, error) {
	rules, err := f.o.Store.Rules(ctx, b)
	if err != nil || rules.Versioning != engine.Unversioned {
		return b, err
	}
	if err := f.giveTrash(ctx, b); err != nil {
		return nil, err
	}
	return f.o.Store.Bucket(ctx, b.Name)
}

// Close ends the request.
func (m *Migration) Close() { m.tree.Close() }

// CheckPath tells why no file or folder can have a path.
func CheckPath(path string) error {
	name := strings.TrimSuffix(path, "/")
	switch {
	case !utf8.ValidString(name):
		return errors.New("its name is not in UTF-8")
	case len(path) > object.KeyMax:
		return fmt.Errorf("its path is longer than %d bytes", object.KeyMax)
	case name == "." || !fs.ValidPath(name) || strings.ContainsRune(name, 0):
		return errors.New("no file can have this name")
	}
	return nil
}

// sourceVersion is the state of the source that a version is a copy of; ok is false if no migration wrote it.
func sourceVersion(v *object.Version) (origin, version string, ok bool) {
	origin, version, ok = strings.Cut(v.Meta.User[migratedKey], " ")
	return origin, strings.TrimPrefix(version, "v"), ok && !v.ImportedAt.IsZero()
}

// plan compares a source's file with what is here. The condition holds for as long as the result does.
func (m *Migration) plan(ctx context.Context, file *SourceFile) (MigrationResult, object.Condition, error) {
	if err := CheckPath(file.Path); err != nil {
		return MigrationResult{Refused, err.Error()}, absent, nil
	}
	missing := MigrationResult{Outcome: Created}
	if file.Gone {
		missing.Outcome = Unchanged
	}
	if m.tree.Bucket == nil {
		return missing, absent, nil
	}
	here, err := m.tree.store.Head(ctx, m.tree.Bucket, file.Path, nil)
	if here != nil {
		defer here.Close()
	}
	deleted := errors.Is(err, store.ErrNoObject)
	switch {
	case deleted && (here == nil || file.Gone):
		return missing, absent, nil
	case err != nil && !deleted:
		return MigrationResult{}, absent, err
	case deleted:
		result, err := m.planReplaced(ctx, file, "deleted", missing)
		return result, absent, err
	}
	result, err := m.planPresent(ctx, file, here)
	return result, object.Condition{IfSeq: here.Seq}, err
}

func (m *Migration) planPresent(ctx context.Context, file *SourceFile, here *store.Object) (MigrationResult, error) {
	origin, version, migrated := sourceVersion(&here.Version)
	switch {
	case file.Gone && migrated && origin == m.origin:
		return MigrationResult{Outcome: Removed}, nil
	case file.Gone, IsFolder(file.Path):
		return MigrationResult{Outcome: Unchanged}, nil
	}
	same := here.Size == file.Size && Changed(&here.Version).Unix() == file.Modified.Unix()
	if migrated {
		same = version == file.Version
	}
	if file.SHA256 != "" {
		sum, err := m.hashOf(ctx, here)
		if err != nil && !errors.Is(err, store.ErrKeyNeeded) {
			return MigrationResult{}, fmt.Errorf("read a file to compare it: %w", err)
		}
		same = same && sum == file.SHA256
	}
	switch {
	case same:
		return MigrationResult{Outcome: Unchanged}, nil
	case migrated && origin != m.origin:
		return MigrationResult{Conflicting, "a file from another source, or from another address of it, has this path"}, nil
	case migrated:
		return MigrationResult{Outcome: Updated}, nil
	}
	return m.planReplaced(ctx, file, "changed", MigrationResult{Conflicting, "another file has this path here"})
}

// planReplaced looks for the migrated version of a file that was changed or deleted here. If the bucket has none, the
// result is otherwise.
func (m *Migration) planReplaced(
	ctx context.Context, file *SourceFile, how string, otherwise MigrationResult,
) (MigrationResult, error) {
	t := m.tree
	page, err := t.store.ListVersions(ctx, t.Bucket, object.VersionsQuery{Prefix: file.Path, Max: maxVersionsBack})
	if err != nil {
		return MigrationResult{}, err
	}
	for _, e := range page.Entries {
		if e.Key != file.Path || e.ImportedAt.IsZero() {
			continue
		}
		earlier, err := t.store.Head(ctx, t.Bucket, e.Key, &e.ID)
		if err != nil {
			return MigrationResult{}, err
		}
		_, version, _ := sourceVersion(&earlier.Version)
		earlier.Close()
		if version == file.Version {
			return MigrationResult{ChangedHere, "it was " + how + " here"}, nil
		}
		return MigrationResult{Conflicting, "it was changed at the source, and " + how + " here"}, nil
	}
	return otherwise, nil
}

func (m *Migration) hashOf(ctx context.Context, o *store.Object) (string, error) {
	if err := o.Unlock(m.tree.opener()); err != nil {
		return "", err
	}
	body, err := o.Open(ctx, 0, o.Size)
	if err != nil {
		return "", err
	}
	hash := sha256.New()
	_, err = io.Copy(hash, body)
	return hex.EncodeToString(hash.Sum(nil)), errors.Join(err, body.Close())
}

// Sync compares files with what is here. Unless dryRun is set, it makes the folders and the empty files, and moves what
// is gone to the trash. Any other file that is Created or Updated still needs Put.
func (m *Migration) Sync(ctx context.Context, all []SourceFile, dryRun bool) ([]MigrationResult, error) {
	results := make([]MigrationResult, len(all))
	err := together(ctx, len(all), func(ctx context.Context, i int) (err error) {
		if dryRun || all[i].Size > 0 && !all[i].Gone {
			results[i], _, err = m.plan(ctx, &all[i])
		} else {
			results[i], err = m.Put(ctx, &all[i], strings.NewReader(""))
		}
		return err
	})
	return results, err
}

// Put stores a file with its date, or removes one that is gone, unless that would undo what somebody did here. It may
// be repeated. It reads the body only if it stores the file.
func (m *Migration) Put(ctx context.Context, file *SourceFile, body io.Reader) (MigrationResult, error) {
	t := m.tree
	result, condition, err := m.plan(ctx, file)
	switch {
	case err != nil:
		return result, err
	case result.Outcome == Removed:
		_, err = t.store.DeleteObject(ctx, t.Bucket, store.DeleteOptions{
			Key: file.Path, Owner: t.Bucket.Account, Condition: condition,
		})
	case result.Outcome == Created || result.Outcome == Updated:
		meta := t.meta(Source{Path: file.Path, Modified: file.Modified})
		meta.User[migratedKey] = m.origin + " v" + file.Version // the "v" keeps the space from being trimmed
		_, err = t.files.Guard(t.store.Store).ImportObject(ctx, t.Bucket, store.ImportOptions{PutOptions: store.PutOptions{
			Key: file.Path, Meta: meta, Body: body, Size: file.Size, Condition: condition, Encryption: t.encryption(),
			Imported: &store.ImportedAs{Modified: file.Modified},
		}})
	}
	switch {
	case errors.Is(err, store.ErrPrecondition), errors.Is(err, store.ErrNoObject), errors.Is(err, store.ErrFileLocked),
		errors.Is(err, store.ErrLocked):
		return MigrationResult{Conflicting, "it is locked, or was changed here just now"}, nil
	case errors.Is(err, store.ErrQuota):
		return MigrationResult{Refused, "the owner's quota is used up"}, nil
	case errors.Is(err, store.ErrSizeMismatch):
		return MigrationResult{Refused, "it changed while it was read: run again"}, nil
	}
	return result, err
}

// Paths lists the unchanged files and folders that came from the origin, behind a path. A page may be empty though
// next is not.
func (m *Migration) Paths(ctx context.Context, after string) (paths []string, next string, err error) {
	if m.tree.Bucket == nil {
		return nil, "", nil
	}
	page, err := m.tree.store.List(ctx, m.tree.Bucket, store.ListOptions{After: after, Max: listMax, Meta: true})
	for _, e := range page.Entries {
		if e.Meta != nil && !e.ImportedAt.IsZero() && strings.HasPrefix(e.Meta.User[migratedKey], m.origin+" ") {
			paths = append(paths, e.Key)
		}
	}
	return paths, page.Next, err
}
