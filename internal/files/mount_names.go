package files

// This file names the top-level folders for the console and for drives, and finds them by these names.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/store"
)

// chooseHome leaves at most one folder marked as the home: the one that was so before, while she still owns it.
func chooseHome(all []TopFolder, claims []mountClaim, p *people.Person) (added []mountClaim) {
	t := newMountTable(homeView, claims, all)
	var home *TopFolder
	if c := t.holderOf(""); c != nil {
		home = t.folderOf(c)
	}
	if home == nil || !home.IsOwn() || home.Site && !home.Home {
		assumeHome(all, p)
		first := slices.IndexFunc(all, func(top TopFolder) bool { return top.Home })
		if first < 0 {
			return nil
		}
		home = &all[first]
	}
	for i := range all {
		all[i].Home = &all[i] == home
	}
	t.claim(home, "")
	return t.added
}

// nameFolders replaces the folders' own names by unique ones, and returns the new claims. Among folders that have no
// name yet, her own choose first, then those of groups, then shares, each by age.
func nameFolders(all []TopFolder, claims []mountClaim, p *people.Person) (added []mountClaim, _ error) {
	slices.SortFunc(all, func(a, b TopFolder) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	added = chooseHome(all, claims, p)
	ids := make(map[string]bool, len(all))
	for i := range all {
		ids[all[i].ID] = true
	}
	t := newMountTable(driveView, claims, all)
	taken := make(map[string]bool, len(all))
	for i := range all {
		top := &all[i]
		name, err := t.nameOf(top, top.driveName, func(name string) (bool, error) {
			return name == top.ID || !ids[name] && !taken[foldName(name)], nil
		})
		if err != nil {
			return nil, err
		}
		top.Name = name
		taken[foldName(name)] = true
	}
	return append(added, t.added...), nil
}

// driveName is the folder's name, in further attempts with its owner and a number.
func (top TopFolder) driveName(attempt int) string {
	plain := asFileName(top.Name)
	switch {
	case attempt == 0:
		return plain
	case top.Kind == OwnFolder:
		return fmt.Sprintf("%s (%d)", plain, attempt+1)
	case attempt == 1:
		return fmt.Sprintf("%s (%s)", plain, asFileName(top.Owner))
	default:
		return fmt.Sprintf("%s (%s %d)", plain, asFileName(top.Owner), attempt)
	}
}

// reclaimName lets a folder that a person has just made for herself have the name of a deleted folder of her own.
func (f *Files) reclaimName(ctx context.Context, p *people.Person, b *catalog.Bucket, name string) error {
	made := []TopFolder{{ID: b.Name, Name: name, Bucket: b}}
	return f.updateMounts(ctx, p.ID, func(v catalog.View, claims []mountClaim) (added []mountClaim, _ error) {
		for _, view := range []mountView{driveView, syncView} {
			t := newMountTable(view, claims, made)
			holder := t.holderOf(name)
			if holder == nil || !holder.Own {
				break
			}
			if _, err := v.Bucket(holder.Bucket); !errors.Is(err, catalog.ErrNotFound) {
				return added, err
			}
			t.claim(&made[0], name)
			for _, c := range t.added {
				c.Vacated = view == syncView
				added = append(added, c)
			}
		}
		return added, nil
	})
}

// CreateOnDrive is CreateFolder for a drive, which expects the folder at this very name. It is ErrExists if the name
// has meant another folder, unless that was her own and is deleted.
func (f *Files) CreateOnDrive(ctx context.Context, p *people.Person, name string) error {
	v := f.o.Catalog.View()
	log, err := readMountLog(v, p.ID)
	if err != nil {
		return err
	}
	if holder := newMountTable(driveView, log.claims, nil).holderOf(name); holder != nil {
		if _, err := v.Bucket(holder.Bucket); !holder.Own || err == nil {
			return ErrExists
		}
	}
	_, err = f.CreateFolder(ctx, p, p.Account, name)
	return err
}

// OpenNamed is Open for drives, which know a folder by its name in TopFolders. Its earlier names work too, and so does
// its ID unless that has meant another folder.
func (f *Files) OpenNamed(ctx context.Context, p *people.Person, name string, r Request) (*Tree, error) {
	f.PrefetchNamed(ctx, p, name)
	if top := f.rememberedMount(p, name); top != nil {
		if t, err := f.openExactly(ctx, p, top, r); !errors.Is(err, ErrNotFound) {
			return t, err
		}
	}
	all, err := f.TopFolders(ctx, p)
	if err != nil {
		return nil, err
	}
	log, err := readMountLog(f.o.Catalog.View(), p.ID)
	if err != nil {
		return nil, err
	}
	top := findNamed(all, name)
	if top == nil {
		c := findClaim(log.claims, name)
		if c == nil {
			return f.Open(ctx, p, name, r)
		}
		top = newMountTable(driveView, nil, all).folderOf(c)
	}
	if top == nil {
		return nil, ErrNotFound
	}
	return f.openExactly(ctx, p, top, r)
}

// openExactly opens a folder under its name. It is ErrNotFound if another bucket has its ID by now.
func (f *Files) openExactly(ctx context.Context, p *people.Person, top *TopFolder, r Request) (*Tree, error) {
	t, err := f.Open(ctx, p, top.ID, r)
	if err != nil {
		return nil, err
	}
	if t.Bucket.ID != top.Bucket.ID {
		t.Close()
		return nil, ErrNotFound
	}
	t.top.Name = top.Name
	return t, nil
}

// rememberedMount finds the ID and the bucket that a name is claimed for, without listing the person's folders and
// without a barrier; nil: this node knows of none.
func (f *Files) rememberedMount(p *people.Person, name string) *TopFolder {
	v := f.o.Catalog.View()
	log, err := readMountLog(v, p.ID)
	if err != nil {
		return nil
	}
	c := findClaim(log.claims, name)
	if c == nil {
		return nil
	}
	b, err := v.Bucket(c.Bucket)
	if err != nil {
		return nil
	}
	top := &TopFolder{ID: b.Name, Name: c.Name, Bucket: b}
	if c.Share != "" {
		top.ID += shareSeparator + c.Share
	}
	if part := partFolderID(b, c.Share); nameDigest(part) == c.FolderID {
		top.ID = part
	}
	if nameDigest(top.ID) != c.FolderID { // the bucket was renamed, or is being restored
		return nil
	}
	return top
}

// PrefetchNamed is Prefetch for a name that OpenNamed takes. It goes by what this node remembers. p may be nil.
func (f *Files) PrefetchNamed(ctx context.Context, p *people.Person, name string) {
	if !f.o.Store.PrefetchPays(ctx) {
		return
	}
	if p != nil {
		name = cmp.Or(f.rememberedMount(p, name), &TopFolder{ID: name}).ID
	}
	f.Prefetch(ctx, name)
}

// StoreMountNames stores the present names of all members who have none yet. It runs when a cluster gets format 6 and
// after a restore, so that a member's paths are safe before her next request.
func (f *Files) StoreMountNames(ctx context.Context) error {
	if err := f.o.Catalog.Allow(ctx, format.Six); err != nil {
		return err
	}
	return f.o.People.People(ctx, func(p *people.Person) error {
		log, err := readMountLog(f.o.Catalog.View(), p.ID)
		if err != nil || len(log.claims) > 0 || p.State != people.Active {
			return err
		}
		all, err := f.TopFolders(ctx, p)
		if err != nil || len(all) == 0 || !all[0].Home {
			return err
		}
		v, err := f.OpenSyncView(ctx, p, Request{})
		if err != nil {
			return err
		}
		defer v.Close()
		if _, err := v.Mounts(ctx); !errors.Is(err, ErrDenied) { // a policy may close her home folder
			return err
		}
		return nil
	})
}

// TopFolders lists what a person can open: her home, her other folders, those of her groups, and what was shared with
// her. It reads only the catalog, and stores the names that she sees for the first time.
func (f *Files) TopFolders(ctx context.Context, p *people.Person) (all []TopFolder, _ error) {
	v, err := f.o.Store.Catalog(ctx)
	if err != nil {
		return nil, err
	}
	if err := store.CheckNoRestore(v); err != nil { // a client would take the folders that are yet to come for deleted
		return nil, err
	}
	err = f.updateMounts(ctx, p.ID, func(v catalog.View, claims []mountClaim) ([]mountClaim, error) {
		r, err := f.rightsOf(v, p.ID)
		if err != nil {
			return nil, err
		}
		all, err = f.accessibleFolders(r)
		if err != nil {
			return nil, err
		}
		return nameFolders(all, claims, r.person)
	})
	if err != nil {
		return nil, err
	}
	sortForListing(all)
	return all, nil
}
