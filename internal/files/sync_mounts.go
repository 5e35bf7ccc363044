package files

// This file names the mounts of a SyncView, which share its root with the entries of the home folder.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
)

// cameraFolders are where the phone apps put the camera's pictures by default. No folder that others can read is shown
// under such a name, or whoever shares a folder "Photos" with a member would receive all her pictures.
var cameraFolders = []string{"instantupload", "photos", "camera"}

// displacedSuffix is added to an entry of the home folder that has been given the name of a mount, in the console or by
// S3. The mount was there first, so the path stays its own.
const displacedSuffix = " (home)"

// ErrFormerMount is the ErrNotFound of a path that led into another owner's folder. Nothing can be created there by
// sync: an app would upload its leftovers into the home folder, and keep them there when the mount returns.
var ErrFormerMount = fmt.Errorf("%w: the name was that of a mount", ErrNotFound)

// Mounts returns the top folders other than the home folder. A new mount that would hide an entry of the home folder
// gets its owner's name or a number added.
func (v *SyncView) Mounts(ctx context.Context) ([]SyncMount, error) {
	if v.mounts != nil {
		return v.mounts, nil
	}
	listed := map[string]bool{}
	for _, top := range v.others {
		listed[top.Name] = true
	}
	mounts := make([]SyncMount, len(v.others))
	err := v.files.updateMounts(ctx, v.person.ID, func(_ catalog.View, claims []mountClaim) ([]mountClaim, error) {
		t := newMountTable(syncView, claims, v.others)
		t.vacateAbsent()
		for i := range v.others {
			top := &v.others[i]
			name, err := t.nameOf(top, top.syncName, func(name string) (bool, error) {
				if name != top.Name && listed[name] || !top.IsOwn() && slices.Contains(cameraFolders, strings.ToLower(name)) {
					return false, nil
				}
				taken, err := v.isInHome(ctx, name)
				return !taken, err
			})
			if err != nil {
				return nil, err
			}
			mounts[i] = SyncMount{Prefix: name + "/", Folder: *top}
		}
		v.mountNames = t
		return t.added, nil
	})
	if err != nil {
		return nil, fmt.Errorf("name the mounts: %w", err)
	}
	v.mounts = mounts
	return mounts, nil
}

// syncName is the folder's name on drives, in further attempts with its owner or a number.
func (top TopFolder) syncName(attempt int) string {
	switch {
	case attempt == 0:
		return top.Name
	case attempt == 1 && top.Kind != OwnFolder:
		return top.Name + " (" + strings.ReplaceAll(top.Owner, "/", "-") + ")"
	default:
		return fmt.Sprintf("%s (%d)", top.Name, attempt+1)
	}
}

func (v *SyncView) isInHome(ctx context.Context, name string) (bool, error) {
	home, err := v.Open(ctx, v.Home())
	if err != nil {
		return false, err
	}
	found, err := home.Stat(ctx, name)
	return found != nil, err
}

func (v *SyncView) findMount(name string) int {
	return slices.IndexFunc(v.mounts, func(m SyncMount) bool { return m.Prefix[:len(m.Prefix)-1] == name })
}

// Resolve splits a path of the view into its mount and the path in that mount's tree.
func (v *SyncView) Resolve(ctx context.Context, path string) (m SyncMount, inTree string, err error) {
	if _, err := v.Mounts(ctx); err != nil {
		return v.Home(), path, err
	}
	first, rest, _ := strings.Cut(path, "/")
	if i := v.findMount(first); i >= 0 {
		return v.mounts[i], rest, nil
	}
	stored := first
	for strings.HasSuffix(stored, displacedSuffix) {
		stored = strings.TrimSuffix(stored, displacedSuffix)
		if v.findMount(stored) < 0 {
			continue
		}
		shown, err := v.displacedName(ctx, stored)
		if shown == first || err != nil {
			return v.Home(), stored + path[len(first):], err
		}
	}
	return v.Home(), path, v.checkNoFormerMount(ctx, first)
}

// checkNoFormerMount accepts a former mount's name only if the home folder has got such an entry by other means.
func (v *SyncView) checkNoFormerMount(ctx context.Context, name string) error {
	if c := v.mountNames.byExact[nameDigest(name)]; c == nil || c.Own {
		return nil
	}
	if exists, err := v.isInHome(ctx, name); exists || err != nil {
		return err
	}
	return ErrFormerMount
}

// displacedName is the name under which the view shows the home folder's entry with a mount's name; "": it has none.
func (v *SyncView) displacedName(ctx context.Context, name string) (string, error) {
	if exists, err := v.isInHome(ctx, name); !exists {
		return "", err
	}
	for shown := name + displacedSuffix; ; shown += displacedSuffix { // ends with ErrPath at the latest
		if taken, err := v.isInHome(ctx, shown); err != nil {
			return "", err
		} else if !taken && v.findMount(shown) < 0 {
			v.displaced[name] = shown
			return shown, nil
		}
	}
}

// FindDisplaced prepares HomePath for a listing of the root.
func (v *SyncView) FindDisplaced(ctx context.Context) error {
	for _, m := range v.mounts {
		if _, err := v.displacedName(ctx, strings.TrimSuffix(m.Prefix, "/")); err != nil {
			return err
		}
	}
	return nil
}

// HomePath is the path in the view of a path in the home folder. It reverses Resolve.
func (v *SyncView) HomePath(path string) string {
	first, _, _ := strings.Cut(path, "/")
	if shown, ok := v.displaced[first]; ok {
		return shown + path[len(first):]
	}
	return path
}
