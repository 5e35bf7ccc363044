package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

const (
	// starsBucket has a partition for each person.
	starsBucket = catalog.SystemBucket + "stars"
	maxStars    = 1000 // of one person
)

// star marks a file or a folder for one person. It names an id, so it follows a move, and gives no access.
type star struct {
	Folder  string    `json:"folder"` // ID of the top-level folder
	File    FileID    `json:"file"`
	Created time.Time `json:"created"`
}

// storedStars has the file's ID, in decimal, for a key. It needs format 6.
var storedStars db.Table[star]

func starKey(file FileID) string { return strconv.FormatUint(uint64(file), 10) }

// readStars returns a person's stars, and where they are stored.
func (f *Files) readStars(ctx context.Context, personID string) (map[FileID]*star, db.Partition, error) {
	all := map[FileID]*star{}
	b, err := f.o.Store.Bucket(ctx, starsBucket)
	rows := db.Partition{Store: f.o.Store, Bucket: b, Key: personID}
	if err == nil {
		err = storedStars.Scan(ctx, rows, "", func(_ string, s *star) error {
			all[s.File] = s
			return nil
		})
	}
	if err != nil && !errors.Is(err, store.ErrNoBucket) {
		return nil, rows, fmt.Errorf("read the stars: %w", err)
	}
	return all, rows, nil
}

// IsStarred tells whether the person has starred a file or a folder.
func (v *SyncView) IsStarred(ctx context.Context, file FileID) (_ bool, err error) {
	if v.stars == nil {
		v.stars, _, err = v.files.readStars(ctx, v.person.ID)
	}
	return v.stars[file] != nil, err
}

// CanStar is false in a bucket without ids, where a star would pass to a later file of that name.
func (t *Tree) CanStar() bool { return t.top.hasIDs && t.link == nil }

// starID is the ID that a SyncView gives a path. The errors are ErrDenied and ErrNotFound.
func (t *Tree) starID(ctx context.Context, path string) (FileID, error) {
	if !t.CanStar() || !within(t.Key(path), t.Key(t.top.File)) && path != "" {
		return 0, ErrDenied
	}
	node, err := t.nodeToShare(ctx, path)
	return FileID(node) ^ t.mountMask(), cmp.Or(t.May(access.ListBucket, path), err)
}

// IsStarred tells whether the person has starred a file or a folder.
func (t *Tree) IsStarred(ctx context.Context, path string) (bool, error) {
	if !t.CanStar() {
		return false, nil
	}
	all, _, err := t.files.readStars(ctx, t.person.ID)
	if len(all) == 0 {
		return false, err
	}
	file, err := t.starID(ctx, path)
	return all[file] != nil, unlessGone(err)
}

// SetStar stars a file or a folder, or takes the star away. The errors are ErrTooMany, ErrDenied and ErrNotFound.
func (t *Tree) SetStar(ctx context.Context, path string, isStarred bool) error {
	f := t.files
	file, err := t.starID(ctx, path)
	if err == nil {
		_, err = f.o.Store.SystemBucket(ctx, starsBucket)
	}
	if err != nil {
		return err
	}
	all, rows, err := f.readStars(ctx, t.person.ID)
	switch {
	case err != nil || isStarred == (all[file] != nil):
		return err
	case !isStarred:
		return storedStars.Set(ctx, rows, starKey(file), nil)
	case len(all) >= maxStars:
		if err := f.dropLostStar(ctx, t.person, rows, all); err != nil {
			return err
		}
	}
	return storedStars.Set(ctx, rows, starKey(file), &star{Folder: t.ID(), File: file, Created: f.o.Now()})
}

// dropLostStar deletes a star whose file she cannot open any more. It is ErrTooMany if there is none.
func (f *Files) dropLostStar(ctx context.Context, p *people.Person, rows db.Partition, all map[FileID]*star) error {
	lost := maps.Clone(all)
	err := f.eachStarred(ctx, p, all, Request{}, func(s *star, _ *Tree, _ string) error {
		delete(lost, s.File)
		return nil
	})
	if err != nil || len(lost) == 0 {
		return cmp.Or(err, ErrTooMany)
	}
	return storedStars.Set(ctx, rows, starKey(newestFirst(lost)[len(lost)-1].File), nil)
}

func newestFirst(all map[FileID]*star) []*star {
	return slices.SortedFunc(maps.Values(all), func(a, b *star) int { return b.Created.Compare(a.Created) })
}

// eachStarred visits the stars whose files the person can open now, the newest first, until errEnough.
func (f *Files) eachStarred(
	ctx context.Context, p *people.Person, all map[FileID]*star, r Request, visit func(*star, *Tree, string) error,
) error {
	trees := map[string]*Tree{}
	for _, s := range newestFirst(all) {
		t, isOpened := trees[s.Folder]
		if !isOpened {
			var err error
			if t, err = f.Open(ctx, p, s.Folder, r); unlessGone(err) != nil {
				return err
			}
			trees[s.Folder] = t
			if t != nil {
				defer t.Close()
			}
		}
		if t == nil || !t.CanStar() {
			continue
		}
		path, err := t.pathOfID(ctx, s.File)
		if parent, _ := Split(path); err == nil && t.May(access.ListBucket, parent) == nil {
			err = visit(s, t, path)
		}
		if err := unlessGone(err); err != nil {
			return err
		}
	}
	return nil
}

// Starred lists up to count of a person's starred files and folders, the newest star first.
func (f *Files) Starred(ctx context.Context, p *people.Person, count int, r Request) (found []Shortcut, _ error) {
	all, _, err := f.readStars(ctx, p.ID)
	if err == nil {
		err = f.eachStarred(ctx, p, all, r, func(s *star, t *Tree, path string) error {
			found = append(found, Shortcut{Folder: t.top, Path: path, Time: s.Created})
			if len(found) == count {
				return errEnough
			}
			return nil
		})
	}
	if errors.Is(err, errEnough) {
		err = nil
	}
	return found, err
}

// EachStarred visits the person's starred files and folders in the view's trees.
func (v *SyncView) EachStarred(ctx context.Context, visit func(*Tree, *Info) error) error {
	all, err := v.files.Starred(ctx, v.person, maxStars, v.request)
	for i := 0; err == nil && i < len(all); i++ {
		var t *Tree
		var found *Info
		if t, err = v.Open(ctx, SyncMount{Folder: all[i].Folder}); err == nil {
			found, err = t.Stat(ctx, all[i].Path)
		}
		if found != nil {
			err = visit(t, found)
		}
	}
	return err
}

func (f *Files) eraseStars(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	all, rows, err := f.readStars(ctx, o.ID)
	if len(all) == 0 {
		return err
	}
	return rows.DeleteAll(ctx)
}
