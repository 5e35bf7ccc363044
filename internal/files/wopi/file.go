package wopi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/netx/content"
	"grange/internal/store"
	"grange/internal/store/access"
)

// formatTime writes a LastModifiedTime. Both office servers send the text back with their next save.
func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000000Z") }

func (c *fileRequest) sendJSON(status int, answer any) error {
	raw, err := json.Marshal(answer)
	if err != nil {
		return fmt.Errorf("encode the answer: %w", err)
	}
	c.w.Header().Set("Content-Type", "application/json")
	c.w.WriteHeader(status)
	_, err = c.w.Write(raw)
	return err
}

func (c *fileRequest) checkFileInfo(ctx context.Context) error {
	o, err := c.tree.File(ctx, c.grant.Path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	folder, name := files.Split(c.grant.Path)
	writable := c.tree.May(access.PutObject, c.grant.Path) == nil
	return c.sendJSON(http.StatusOK, map[string]any{
		"BaseFileName": name, "Size": o.Size, "Version": o.ETag, "LastModifiedTime": formatTime(files.Changed(&o.Version)),
		"OwnerId": c.tree.Bucket.Account.String(), "UserId": c.session.Person.ID,
		"UserFriendlyName": c.session.Person.Label(), "PostMessageOrigin": c.o.HostURL,
		"UserCanWrite": writable, "ReadOnly": !writable,
		"UserCanNotWriteRelative": c.tree.May(access.PutObject, folder) != nil,
		"SupportsUpdate":          true, "SupportsLocks": true, "SupportsGetLock": true, "SupportsExtendedLockLength": true,
	})
}

func (c *fileRequest) getFile(ctx context.Context) error {
	o, err := c.tree.File(ctx, c.grant.Path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	if limit, ok := content.ParseDigits(c.r.Header.Get("X-WOPI-MaxExpectedSize")); ok && o.Size > limit {
		c.w.WriteHeader(http.StatusPreconditionFailed)
		return nil
	}
	body, err := o.Open(ctx, 0, o.Size)
	if err != nil {
		return fmt.Errorf("open the content: %w", err)
	}
	defer body.Close()
	h := c.w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", "attachment")
	h.Set("Content-Length", strconv.FormatInt(o.Size, 10))
	h.Set("X-WOPI-ItemVersion", o.ETag)
	return content.Send(ctx, c.w, content.Span{Length: o.Size}, c.tree.WhileReadable(body), idleTimeout)
}

// stat finds the file of the request, for an operation that changes it or its lock.
func (c *fileRequest) stat(ctx context.Context) (*files.Info, error) {
	if err := c.tree.May(access.PutObject, c.grant.Path); err != nil {
		return nil, err
	}
	found, err := c.tree.Stat(ctx, c.grant.Path)
	if found == nil || files.IsFolder(found.Path) {
		return nil, cmp.Or(err, files.ErrNotFound)
	}
	return found, nil
}

// putFile saves under the editor's lock. An unlocked file is saved only if nothing can be lost: it is empty, or has
// the timestamp that the editor last saw. So work survives a lock that has expired. Collabora leaves the timestamp out
// when a member has answered a conflict with "Overwrite".
func (c *fileRequest) putFile(ctx context.Context) error {
	was, err := c.stat(ctx)
	if err != nil {
		return err
	}
	lock, err := c.tree.LockOn(ctx, c.grant.Path)
	if err != nil {
		return fmt.Errorf("read the lock: %w", err)
	}
	lockID := c.r.Header.Get("X-WOPI-Lock")
	seen := c.collaboraHeader("Timestamp")
	switch {
	case c.isLoggedOut && !holds(lock, lockID):
		return errBadToken
	case lock != nil && !holds(lock, lockID):
		return &lockConflictError{lock}
	case seen != "" && !sameTime(seen, was.Modified):
		return files.ErrChanged
	case lock == nil && seen == "" && was.Size > 0 && !c.isCollabora():
		return &lockConflictError{}
	}
	c.tree.HoldEditorLock(c.grant.Path, lockID)
	modified := c.o.Now().Truncate(time.Millisecond)
	if modified.Equal(was.Modified) {
		modified = modified.Add(time.Millisecond)
	}
	etag, err := c.save(ctx, files.Source{Path: c.grant.Path, Modified: modified}, was)
	if err != nil {
		return err
	}
	c.w.Header().Set("X-WOPI-ItemVersion", etag)
	return c.sendJSON(http.StatusOK, map[string]string{"LastModifiedTime": formatTime(modified)})
}

// collaboraHeader returns one of Collabora's own headers. Its older releases have only the prefix LOOL.
func (c *fileRequest) collaboraHeader(name string) string {
	return cmp.Or(c.r.Header.Get("X-COOL-WOPI-"+name), c.r.Header.Get("X-LOOL-WOPI-"+name))
}

// isCollabora looks for a header that Collabora sends with every save, also with a forced one.
func (c *fileRequest) isCollabora() bool { return c.collaboraHeader("IsModifiedByUser") != "" }

func sameTime(text string, t time.Time) bool {
	parsed, err := time.Parse(time.RFC3339Nano, text)
	return err == nil && parsed.UnixMilli() == t.UnixMilli()
}

// save stores the request's body if the path still has what it was found to have; was is nil for nothing.
func (c *fileRequest) save(ctx context.Context, source files.Source, was *files.Info) (etag string, _ error) {
	source.Size = c.r.ContentLength
	if source.Size > store.PutSizeMax {
		return "", store.ErrTooLarge
	}
	saving := &files.Saving{Source: source, Was: was, Condition: was.Unchanged()}
	err := c.tree.MaySave(ctx, saving)
	if err == nil {
		etag, err = c.tree.Save(ctx, saving, &recheckedBody{c.body(), func() error { return c.tree.Recheck(ctx) }})
	}
	if errors.Is(err, store.ErrFileLocked) {
		return "", c.conflictAt(ctx, source.Path)
	}
	return etag, files.AsChanged(err)
}

// recheckedBody ends in an error if the right to the file was taken away while the body came.
type recheckedBody struct {
	io.Reader
	recheck func() error
}

// Read implements io.Reader.
func (b *recheckedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if errors.Is(err, io.EOF) {
		err = cmp.Or(b.recheck(), err)
	}
	return n, err
}

// putRelativeFile is "Save as". A suggested name gets a number if it is taken; a required one is refused then, unless
// the request says to overwrite.
func (c *fileRequest) putRelativeFile(ctx context.Context) error {
	if _, err := c.stat(ctx); err != nil {
		return err
	}
	suggested, required := c.r.Header.Get("X-WOPI-SuggestedTarget"), c.r.Header.Get("X-WOPI-RelativeTarget")
	name, ok := decodeUTF7(suggested + required)
	if !ok || (suggested == "") == (required == "") {
		return errBadRequest
	}
	folder, current := files.Split(c.grant.Path)
	if suggested != "" {
		name = path.Base(name)
		if strings.HasPrefix(name, ".") { // only the extension is given
			name = strings.TrimSuffix(current, path.Ext(current)) + name
		}
	}
	if strings.Contains(name, "/") {
		return files.ErrPath
	}
	target, err := c.tree.FreePath(ctx, folder+name)
	if err != nil {
		return err
	}
	var was *files.Info
	if required != "" && target != folder+name {
		if !strings.EqualFold(c.r.Header.Get("X-WOPI-OverwriteRelativeTarget"), "true") {
			return files.ErrExists
		}
		target = folder + name
		if was, err = c.tree.Stat(ctx, target); err != nil {
			return fmt.Errorf("find the target: %w", err)
		}
	}
	modified := c.o.Now().Truncate(time.Millisecond)
	if _, err := c.save(ctx, files.Source{Path: target, Modified: modified}, was); err != nil {
		return err
	}
	token, err := c.issueToken(ctx, c.session, grant{Folder: c.grant.Folder, Path: target, Expires: c.grant.Expires})
	if err != nil {
		return err
	}
	return c.sendJSON(http.StatusOK, map[string]string{
		"Name": target[len(folder):], "Url": c.sourceURL(c.tree, target) + "?access_token=" + token,
		"LastModifiedTime": formatTime(modified),
	})
}
