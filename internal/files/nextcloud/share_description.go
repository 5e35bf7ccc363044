package nextcloud

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/thumbnail"
)

func (c *shareCall) describeShares(ctx context.Context, shares []mountedShare) ([]object, error) {
	all := []object{}
	for _, s := range shares {
		described, err := c.describeShare(ctx, s)
		if err != nil {
			return nil, err
		}
		all = append(all, described)
	}
	return all, nil
}

// describeShare gives the fields that the apps read. The Android app needs "id" before "token" and "url", as the
// alphabet has it, and takes everything with a "url" for a link.
func (c *shareCall) describeShare(ctx context.Context, s mountedShare) (object, error) {
	d, err := c.describeFile(ctx, s)
	if err != nil {
		return nil, err
	}
	me, top := c.request.Person, s.mount.Folder
	d["id"] = strconv.Itoa(int(s.ID))
	d["can_edit"], d["can_delete"] = !s.isReceived(), true
	d["uid_owner"], d["displayname_owner"] = me.Name, me.Label() // the apps offer changes only for their own login
	d["uid_file_owner"], d["displayname_file_owner"] = me.Name, top.Owner
	d["note"], d["label"], d["hide_download"], d["mail_send"] = "", "", 0, 0
	switch {
	case s.isReceived():
		owner := top.Bucket.Account.String() // as in oc:owner-id
		d["uid_owner"], d["uid_file_owner"], d["displayname_owner"] = owner, owner, top.Owner
		d["share_type"], d["share_with"], d["share_with_displayname"] = dav.PersonShare, me.Name, me.Label()
		d["permissions"] = dav.SharePermissions(top.Access, top.File)
		d["stime"] = top.Created.Unix()
	case s.Share != nil:
		d["share_type"], d["share_with"] = dav.Sharee(s.SyncShare)
		d["share_with_displayname"] = s.Share.Label
		d["permissions"] = dav.SharePermissions(s.Share.Access, s.Path)
		d["stime"] = s.Share.Created.Unix()
	default:
		c.describeLink(d, s.Link)
	}
	return d, nil
}

func (c *shareCall) describeLink(d object, l *files.Link) {
	d["share_type"] = dav.LinkShare
	d["token"], d["url"] = l.Code, c.ConsoleURL()+"/s/"+l.Code
	d["stime"] = l.Created.Unix()
	d["expiration"] = l.Ends.UTC().Format(time.DateOnly) + " 00:00:00"
	d["permissions"] = dav.ReadPermission
	if l.UploadMax > 0 {
		d["permissions"] = dav.CreatePermission
	}
	if l.Password != "" {
		d["password"] = keptPassword
	}
}

func (c *shareCall) describeFile(ctx context.Context, s mountedShare) (object, error) {
	info, err := s.tree.Stat(ctx, s.Path)
	if err != nil && !errors.Is(err, files.ErrDenied) { // a share that a policy has shut can still be removed
		return nil, err
	}
	info = cmp.Or(info, &files.Info{Path: s.Path})
	index, err := c.view.Index(ctx, s.tree)
	if err != nil {
		return nil, err
	}
	fileID, err := index.FileID(ctx, info)
	if err != nil {
		return nil, err
	}
	path := s.mount.Prefix + s.Path
	if s.mount.Prefix == "" {
		if !c.knowsDisplaced {
			if err := c.view.FindDisplaced(ctx); err != nil {
				return nil, err
			}
			c.knowsDisplaced = true
		}
		path = c.view.HomePath(path)
	}
	path = "/" + strings.TrimSuffix(path, "/")
	d := object{
		"path": path, "file_target": path, "item_source": fileID, "file_source": fileID,
		"item_type": "folder", "mimetype": "httpd/unix-directory", "has_preview": false,
	}
	if !files.IsFolder(s.Path) {
		d["item_type"], d["mimetype"], d["has_preview"] = "file", info.MediaType, thumbnail.Supports(s.Path)
	}
	return d, nil
}
