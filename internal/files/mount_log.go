package files

// This file stores the names that a member's top-level folders have been given. mount_table.go interprets them.

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/db"
)

// MountSettings begins the names of the settings that hold mount names.
const MountSettings = "secret/files/mounts/"

// fullPageBytes is the size at which a page takes no more claims, well below catalog.SettingMax.
const fullPageBytes = 16 << 10

// mountPage is a part of a person's claims, oldest first. It needs format 6.
type mountPage struct {
	Claims []mountClaim `json:"claims"`
	// Full says that further claims go to the next page.
	Full bool `json:"full,omitempty"`
}

// mountPages are by person id, "/" and page number. They are in the catalog, like the shares and groups that they
// follow from, so that a path is resolved without another round trip.
var mountPages = db.Setting[mountPage]{Prefix: MountSettings}

// mountLog is all claims of one person. Claims are only appended.
type mountLog struct {
	personID string
	claims   []mountClaim
	lastPage int
	last     db.Row[mountPage]
}

func (l *mountLog) lastKey() string { return l.personID + "/" + strconv.Itoa(l.lastPage) }

func readMountLog(v catalog.View, personID string) (*mountLog, error) {
	for l := (&mountLog{personID: personID}); ; l.lastPage++ {
		page, err := mountPages.GetOrZero(v, l.lastKey())
		if err != nil {
			return nil, fmt.Errorf("read the mount names: %w", err)
		}
		l.last = page
		l.claims = append(l.claims, page.Value.Claims...)
		if !page.Value.Full {
			return l, nil
		}
	}
}

// add stores claims. It is catalog.ErrConflict if the log has changed since it was read.
func (l *mountLog) add(ctx context.Context, c db.Catalog, claims []mountClaim) error {
	for len(claims) > 0 {
		page := l.last.Value
		for size := len(db.Encode(page)); len(claims) > 0 && !page.Full; claims = claims[1:] {
			size += len(db.Encode(&claims[0]))
			page.Claims = append(page.Claims, claims[0])
			page.Full = size >= fullPageBytes
		}
		if _, err := mountPages.Swap(ctx, c, l.lastKey(), page, l.last.Revision); err != nil {
			return err
		}
		l.lastPage++
		l.last = db.Row[mountPage]{Value: &mountPage{}}
	}
	return nil
}

// updateMounts stores the claims that decide returns, and calls it again if another request came first. Nothing is
// stored before format 6. A failed write is left to the next request, so that full disks stop no read or deletion.
func (f *Files) updateMounts(
	ctx context.Context, personID string, decide func(catalog.View, []mountClaim) ([]mountClaim, error),
) error {
	isRetry := false
	return db.Retry(ctx, func() error {
		if isRetry {
			if _, err := f.o.Catalog.Read(barrier.Unshared(ctx)); err != nil {
				return err
			}
		}
		isRetry = true
		v := f.o.Catalog.View()
		log, err := readMountLog(v, personID)
		if err != nil {
			return err
		}
		added, err := decide(v, log.claims)
		if err != nil || len(added) == 0 || !f.o.People.HasFormat(format.Six) {
			return err
		}
		err = log.add(quorum.WithAccess(ctx, quorum.Write), f.o.Catalog, added)
		if db.IsConflict(err) {
			return err
		}
		if !errors.Is(err, quorum.ErrNoMajority) {
			f.logFailure(ctx, "store mount names", err)
		}
		return nil
	})
}

// EraseMounts deletes a person's mount names, and redacts those that others had for buckets which are gone.
func (f *Files) EraseMounts(ctx context.Context, personID string) error {
	v, err := f.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	err = mountPages.Scan(v, personID+"/", func(row db.Row[mountPage]) error {
		return mountPages.Set(ctx, f.o.Catalog, row.Key, nil)
	})
	if err != nil {
		return fmt.Errorf("delete the mount names: %w", err)
	}
	return f.redactMounts(ctx)
}

// redactMounts keeps only the digests of the names of deleted buckets, since a name may tell of a member who has left.
func (f *Files) redactMounts(ctx context.Context) error {
	v := f.o.Catalog.View()
	if store.CheckNoRestore(v) != nil {
		return nil //nolint:nilerr // the missing buckets are yet to come
	}
	return mountPages.Scan(v, "", func(row db.Row[mountPage]) error {
		changed := false
		for i := range row.Value.Claims {
			c := &row.Value.Claims[i]
			if _, err := v.Bucket(c.Bucket); c.Name != "" && errors.Is(err, catalog.ErrNotFound) {
				c.Name = ""
				changed = true
			}
		}
		if !changed {
			return nil
		}
		if _, err := mountPages.Swap(ctx, f.o.Catalog, row.Key, row.Value, row.Revision); !db.IsConflict(err) {
			return err
		}
		return nil // the next run redacts it
	})
}
