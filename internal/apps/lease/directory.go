package lease

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

// NewDirectoryObject is the key of an empty object that allows the file system to create a directory. The file system
// deletes it once the directory exists, so an empty bucket never looks like a first start.
const NewDirectoryObject = catalog.DirectoryPrefix + "new"

// directoryRecord says that a lease has a directory, which the store then protects. It needs format.Six.
type directoryRecord struct {
	// Since is for display only.
	Since time.Time `json:"since"`
}

var directories = db.Setting[directoryRecord]{Prefix: catalog.DirectoryRecords}

func (l *leaseState) hasDirectory() (bool, error) {
	row, err := directories.GetOrZero(l.view, l.name)
	if err != nil {
		return false, fmt.Errorf("read the directory of lease %s: %w", l.name, err)
	}
	return row.Revision != 0, nil
}

// checkRunner refuses a runner, even as a standby, that would not mount the lease's protected directory.
func (l *leaseState) checkRunner(c AcquireRequest) error {
	protected, err := l.hasDirectory()
	switch {
	case !protected:
		return err
	case c.Directory == nil:
		return refuse(phrase.Invalid, `this "grange run" is too old for the directory of %s: start it again`, l.name)
	case !*c.Directory:
		return errNeedsDirectory(l.name)
	}
	return nil
}

func errNeedsDirectory(name string) error {
	return refuse(phrase.Invalid, "%s has a replicated directory, and would start without its files: add --dir", name)
}

// existingBucket returns the bucket of a lease. It never creates one: the program would start without its state.
func (s *Service) existingBucket(ctx context.Context, l *leaseState) (*catalog.Bucket, error) {
	b, err := s.o.Store.Bucket(ctx, BucketName(l.name))
	if errors.Is(err, store.ErrNoBucket) {
		return nil, refuse(phrase.Invalid,
			`the bucket %s is missing: restore it, or start afresh after "grange lease remove %s"`, BucketName(l.name), l.name)
	}
	if err != nil {
		return nil, fmt.Errorf("look up the bucket of lease %s: %w", l.name, err)
	}
	account, err := l.view.AccountByName(AccountName(l.name))
	if errors.Is(err, catalog.ErrNotFound) || err == nil && b.Account != account.ID {
		return nil, errForeignBucket(l.name)
	}
	return b, err
}

func errForeignBucket(name string) error {
	return refuse(phrase.Invalid, "the bucket %s belongs to another account than %s: choose another name",
		BucketName(name), AccountName(name))
}

// prepareDirectory checks that the candidate will find the lease's state. It reports whether the grant must store the
// directoryRecord.
func (s *Service) prepareDirectory(
	ctx context.Context, l *leaseState, b *catalog.Bucket, c AcquireRequest,
) (protect bool, _ error) {
	if c.Directory == nil {
		return false, nil
	}
	protected, err := l.hasDirectory()
	if err != nil {
		return false, err
	}
	page, err := s.o.Store.List(ctx, b, store.ListOptions{Prefix: catalog.DirectoryPrefix, Max: 100})
	if err != nil {
		return false, fmt.Errorf("list the directory of lease %s: %w", l.name, err)
	}
	isPart := func(e object.ListEntry) bool { return catalog.IsDirectoryObject(b, e.Key) }
	stored := slices.ContainsFunc(page.Entries, isPart)
	switch {
	case stored && !*c.Directory:
		return false, errNeedsDirectory(l.name)
	case protected && !stored:
		return false, refuse(phrase.Invalid, "the bucket %s has lost its directory: "+
			`run "grange lease remove %s", and then restore the bucket or start afresh`, b.Name, l.name)
	case protected || !*c.Directory:
		return false, nil
	}
	err = s.o.Catalog.Allow(ctx, format.Six)
	if errors.Is(err, format.ErrNotYet) {
		return false, nil
	}
	if err != nil || stored {
		return err == nil, err
	}
	_, err = s.o.Store.PutObject(ctx, b, store.PutOptions{Key: NewDirectoryObject})
	if errors.Is(err, store.ErrDirectory) { // another node was first
		return false, fmt.Errorf("%w: %w", catalog.ErrConflict, err)
	}
	if err != nil {
		return false, fmt.Errorf("create the directory of lease %s: %w", l.name, err)
	}
	return true, nil
}

// addDirectoryKey puts the file system's access key into a grant, if the lease has a protected directory.
//
// The key is created on the condition that the record is unchanged, and that write changes its revision. So a
// clearHolder that did not see the key conflicts, and no key outlives its holder.
func (s *Service) addDirectoryKey(ctx context.Context, l *leaseState, g *HolderGrant) error {
	if protected, err := l.hasDirectory(); !protected {
		return err
	}
	keyID, secret := catalog.NewDirectoryKey(g.AccessKeyID)
	g.DirectoryKeyID = keyID
	key, err := l.view.AccessKey(keyID)
	if err == nil {
		g.DirectorySecret = key.Secret
		return nil
	}
	if !errors.Is(err, catalog.ErrNotFound) {
		return fmt.Errorf("read the directory's access key of lease %s: %w", l.name, err)
	}
	b, err := s.existingBucket(ctx, l)
	if err != nil {
		return err
	}
	options := keyOptions(l.name, b)
	options.Name += " --dir"
	if _, _, err := s.o.Catalog.With(l.change()).ImportKey(ctx, keyID, secret, options); err != nil {
		return fmt.Errorf("create the directory's access key of lease %s: %w", l.name, err)
	}
	g.DirectorySecret = secret
	return nil
}

func (s *Service) deleteDirectoryKey(ctx context.Context, l *leaseState) error {
	keyID := catalog.DirectoryKeyID(l.Holder.AccessKeyID)
	_, err := l.view.AccessKey(keyID)
	if err == nil {
		err = s.o.Catalog.DeleteKey(ctx, keyID)
	}
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return fmt.Errorf("delete the directory's access key of lease %s: %w", l.name, err)
	}
	return nil
}
