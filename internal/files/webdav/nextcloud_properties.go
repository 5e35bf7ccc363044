package webdav

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"
	"sync"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/thumbnail"
	"grange/internal/store/access"
)

// unlimitedQuota is Nextcloud's number for the free space where there is no limit.
const unlimitedQuota = "-3"

var mountTypes = map[files.FolderKind]string{files.GroupFolder: "group", files.SharedFolder: "shared"}

// syncListing adds to a listing the properties that Nextcloud's apps need.
type syncListing struct {
	*listing
	view  *files.SyncView
	login string // of the person who asks
	// shares are by tree and path: see sharesOf.
	shares map[*files.Tree]map[string][]files.SyncShare
}

func (c *call) newSyncListing(ctx context.Context, plain *listing) *syncListing {
	l := &syncListing{
		listing: plain, view: c.view, login: c.Person.Name, shares: map[*files.Tree]map[string][]files.SyncShare{},
	}
	l.override = func(i *files.Info, name xml.Name) (*dav.Element, bool, error) { return l.syncProperty(ctx, i, name) }
	return l
}

// propfindInView answers a PROPFIND at one of Nextcloud's paths. Any failure fails all of it, since an app deletes its
// copy of what a listing lacks. The folder itself comes first, so its ETag is read before its members.
func (c *call) propfindInView(ctx context.Context, plain *listing) error {
	l := c.newSyncListing(ctx, plain)
	l.readFolder = c.tree.ReadFolderForSync
	if err := l.add(c.shown()); err != nil {
		return err
	}
	if l.depth == 0 {
		return l.Close()
	}
	var err error
	if c.path == "" && !c.isMount {
		err = c.view.FindDisplaced(ctx)
	}
	if err == nil {
		err = l.addMembers(ctx)
	}
	if err == nil && c.path == "" && !c.isMount {
		err = c.addMounts(ctx, l.listing)
	}
	if err != nil {
		return err
	}
	return l.Close()
}

// addMounts lists the person's other top folders as members of the root.
func (c *call) addMounts(ctx context.Context, l *listing) error {
	mounts, err := c.view.Mounts(ctx)
	if err != nil {
		return err
	}
	for _, m := range mounts {
		if l.in, err = c.findInMount(ctx, c.base, m, ""); err != nil {
			return err
		}
		l.room = sync.OnceValues(func() (r room, err error) {
			r.used, r.left, err = l.in.tree.Room(ctx)
			return r, err
		})
		if err := l.add(l.in.info); err != nil {
			return err
		}
	}
	return nil
}

// syncProperty returns a property that differs from plain WebDAV's; ok is false for any other. Stored properties in the
// apps' namespaces are never shown: oc:downloadURL, for one, would let a co-author redirect downloads.
func (l *syncListing) syncProperty(
	ctx context.Context, i *files.Info, name xml.Name,
) (e *dav.Element, ok bool, err error) {
	var text string
	folder := files.IsFolder(i.Path)
	switch {
	case name.Space == dav.NSOwnCloud && name.Local == "checksums":
		if i.Checksum == "" {
			return nil, true, nil
		}
		return dav.E(name.Space, name.Local, dav.E(name.Space, "checksum").WithText(i.Checksum)), true, nil
	case name.Space == dav.NSOwnCloud && name.Local == "share-types":
		e, err = l.shareTypes(ctx, i.Path)
		return e, true, err
	case name.Space == dav.NSNextcloud && name.Local == "sharees":
		e, err = l.sharees(ctx, i.Path)
		return e, true, err
	case name == sharePermissionsName:
		text = l.sharePermissions(i.Path)
	case name.Space == dav.NSOwnCloud:
		text, err = l.ownCloudProperty(ctx, i, name.Local)
	case name.Space == dav.NSNextcloud:
		text, err = l.nextcloudProperty(ctx, i, name.Local)
	case name.Space == dav.NS && name.Local == "getetag" && folder:
		text, err = l.folderETag(ctx, i)
		text = `"` + text + `"`
	case name.Space == dav.NS && name.Local == "quota-available-bytes" && folder:
		if r, err := l.room(); r.left >= 0 || err != nil {
			return nil, false, err
		}
		text = unlimitedQuota
	default:
		return nil, false, nil
	}
	if text == "" { // the Android app fails on an empty value
		return nil, true, err
	}
	return dav.E(name.Space, name.Local).WithText(text), true, err
}

func (l *syncListing) isRoot(path string) bool { return path == "" && !l.in.isMount }

func (l *syncListing) folderETag(ctx context.Context, folder *files.Info) (string, error) {
	if l.isRoot(folder.Path) {
		return l.view.RootETag(ctx)
	}
	index, err := l.view.Index(ctx, l.in.tree)
	if err != nil {
		return "", err
	}
	return index.FolderETag(ctx, folder)
}

func (l *syncListing) fileID(ctx context.Context, i *files.Info) (files.FileID, error) {
	index, err := l.view.Index(ctx, l.in.tree)
	if err != nil {
		return 0, err
	}
	return index.FileID(ctx, i)
}

// ownCloudProperty returns the text of a property with the prefix oc; "": there is none.
func (l *syncListing) ownCloudProperty(ctx context.Context, i *files.Info, name string) (string, error) {
	switch name {
	case "id":
		fileID, err := l.fileID(ctx, i)
		return globalID(fileID), err
	case "fileid":
		fileID, err := l.fileID(ctx, i)
		return strconv.FormatUint(uint64(fileID), 10), err
	case "permissions":
		return l.permissions(i.Path), nil
	case "size":
		if !files.IsFolder(i.Path) {
			return strconv.FormatInt(i.Size, 10), nil
		}
		index, err := l.view.Index(ctx, l.in.tree)
		if err != nil {
			return "", err
		}
		size, known, err := index.FolderSize(ctx, i)
		if !known {
			return "", err
		}
		return strconv.FormatInt(size, 10), err
	case "favorite":
		fileID, err := l.fileID(ctx, i)
		if err != nil {
			return "", err
		}
		isStarred, err := l.view.IsStarred(ctx, fileID)
		return map[bool]string{false: "0", true: "1"}[isStarred], err
	case "owner-id":
		if top := l.in.tree.Top(); !top.IsOwn() { // the apps only compare it with their own login
			return top.Bucket.Account.String(), nil
		}
		return l.login, nil
	case "owner-display-name":
		return l.in.tree.Top().Owner, nil
	case "data-fingerprint":
		return l.view.Fingerprint(ctx)
	}
	return "", nil
}

// nextcloudProperty returns the text of a property with the prefix nc; "": there is none.
func (l *syncListing) nextcloudProperty(ctx context.Context, i *files.Info, name string) (string, error) {
	switch name {
	case "has-preview":
		if files.IsFolder(i.Path) || !thumbnail.Supports(i.Path) {
			return "false", nil
		}
		fileID, err := l.fileID(ctx, i)
		if err != nil {
			return "", err
		}
		l.view.RememberID(i, fileID) // the app will ask for the preview by it
		return "true", nil
	case "is-mount-root":
		return strconv.FormatBool(i.Path == "" && l.in.isMount), nil
	case "mount-type":
		return mountTypes[l.in.tree.Top().Kind], nil
	case "creation_time":
		return strconv.FormatInt(max(0, i.Created.Unix()), 10), nil
	case "upload_time":
		return strconv.FormatInt(i.Stored.Unix(), 10), nil
	}
	return "", nil
}

// permissions spells what the person may do with a path: G read, S shared with her, R share, W write a file, C and K
// create files and folders in it, D delete, N rename, V move. An app deletes its copy of a file without G, so all have
// it.
func (l *syncListing) permissions(path string) string {
	tree, letters := l.in.tree, "G"
	if tree.Top().Kind == files.SharedFolder {
		letters = "SG"
	}
	if l.mayShare(path) {
		letters = "RG"
	}
	if path != "" && tree.May(access.DeleteObject, path) == nil {
		letters += "DNV"
	}
	switch {
	case files.IsFolder(path) && tree.May(access.PutObject, path+"new") == nil:
		letters += "CK"
	case !files.IsFolder(path) && tree.May(access.PutObject, path) == nil:
		letters += "W"
	}
	return letters
}

// isStarChange tells whether a PROPPATCH sets a star, which is the member's own and needs no right to write.
func (c *call) isStarChange(patch dav.Patch) bool {
	return c.view != nil && c.info != nil && len(patch) == 1 && patch[0].Prop.Is(dav.NSOwnCloud, "favorite")
}

func (c *call) changeStar(ctx context.Context, patch dav.Patch) error {
	value := patch[0].Prop.Value()
	switch err := c.tree.SetStar(ctx, c.path, !patch[0].Remove && (value == "1" || value == "true")); {
	case errors.Is(err, files.ErrTooMany): // the apps read only the answer's status
		return dav.Refuse(http.StatusInsufficientStorage, "You have too many favorites.")
	case err != nil:
		return err
	}
	return c.SendPatch(patch)
}
