package webdav

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/netx/content"
	"grange/internal/store"
)

const (
	// patchType is that of a PATCH which writes a range, as sabre/dav has defined it.
	patchType = "application/x-sabredav-partialupdate"
	// copyBytes is the buffer between a body and a draft.
	copyBytes = 128 << 10
)

var errRange = dav.Refuse(http.StatusRequestedRangeNotSatisfiable, "The range does not fit the file or the content.")

func (c *call) getFolder() error {
	return c.Send(http.StatusOK, "text/plain; charset=utf-8",
		[]byte("This is a WebDAV folder. Enter its address in your file manager, under \"Connect to Server\".\n"))
}

// get sends a file, or a range of it. A browser only ever saves it.
func (c *call) get(ctx context.Context) error {
	h := c.W.Header()
	switch {
	case c.shown() == nil:
		return dav.ErrNotFound
	case files.IsFolder(c.path):
		return c.getFolder()
	case c.info == nil:
		h.Set("ETag", `"`+emptyETag+`"`)
		return c.Send(http.StatusOK, "application/octet-stream", nil)
	}
	o, err := c.tree.File(ctx, c.path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	shown, conditions := o.Version, content.ConditionsOf(c.Header, "")
	shown.Modified = files.Changed(&o.Version)
	if conditions.IfModifiedSince.Unix() != shown.Modified.Unix() { // a file can be replaced by an older one
		conditions.IfModifiedSince = time.Time{}
	}
	h.Set("ETag", `"`+o.ETag+`"`)
	h.Set("Last-Modified", shown.Modified.UTC().Format(http.TimeFormat))
	switch outcome, _ := conditions.Check(&shown); outcome {
	case content.NotModified:
		return c.answer(http.StatusNotModified, nil)
	case content.ConditionFailed:
		return dav.ErrPrecondition
	case content.Proceed:
	}
	span, err := content.SpanOf(c.Header, &shown)
	if err != nil {
		h.Set("Content-Range", content.Unsatisfied(o.Size))
		return errRange
	}
	if span.Partial {
		h.Set("Content-Range", span.ContentRange(o.Size))
	}
	if sum := files.ChecksumOf(&o.Meta, o.Size); sum != "" && c.view != nil {
		h.Set("OC-Checksum", sum)
	}
	h.Set("Accept-Ranges", "bytes")
	h.Set("Content-Disposition", "attachment")
	h.Set("Content-Type", files.MediaTypeOf(c.path, &o.Meta))
	h.Set("Content-Length", strconv.FormatInt(span.Length, 10))
	if c.Method == http.MethodHead {
		return c.answer(span.Status(), nil)
	}
	body, err := o.Open(ctx, span.Offset, span.Length)
	if err != nil {
		return err
	}
	defer body.Close()
	return content.Send(ctx, c.W, span, c.tree.WhileReadable(body), dav.Patience)
}

// put stores a file, or a range of it.
func (c *call) put(ctx context.Context) error {
	s := &files.Saving{Source: files.Source{Path: c.path, Size: c.ContentLength}, Was: c.info, Condition: c.condition()}
	s.Parts, s.Created = c.parts, parseTime(c.Header.Get("X-OC-Ctime"))
	// Finder sends chunks, and their sum here. Some proxies drop such a body: that must not make an empty file.
	if size, ok := content.ParseDigits(c.Header.Get("X-Expected-Entity-Length")); ok {
		s.Size = size
	}
	if s.Modified = parseTime(c.Header.Get("X-OC-Mtime")); !s.Modified.IsZero() {
		c.W.Header().Set("X-OC-Mtime", "accepted")
	}
	offset, err := c.offset(s)
	if err != nil {
		return err
	}
	etag, placeholder := "", c.tree.IsPlaceholder(c.info) && s.Size != 0
	body := c.body
	verified, checksum := verifyChecksum(body, c.Header.Get("OC-Checksum"))
	switch err = c.tree.MaySave(ctx, s); {
	case err != nil:
	case offset == whole && s.Size >= 0:
		s.Checksum = checksum
		etag, err = c.tree.Save(ctx, s, verified)
	case offset == whole:
		etag, err = c.putDraft(ctx, s, verified, offset)
	default:
		etag, err = c.putDraft(ctx, s, body, offset)
	}
	if body.broken && offset == whole {
		_ = c.tree.NoteReplacing(context.WithoutCancel(ctx), c.info) // nobody is there to be told
	}
	failed := body.broken || errors.Is(err, store.ErrQuota) || errors.Is(err, store.ErrSizeMismatch) ||
		errors.Is(err, store.ErrNoSpace) || errors.Is(err, store.ErrTooLarge)
	// Other programs mean the empty files that they write, so these stay until they are replaced.
	if placeholder && (failed && (c.isFinder() || c.isExplorer()) || err == nil && etag != c.info.ETag) {
		c.tree.DropPlaceholder(ctx, c.info)
	}
	if err != nil {
		return err
	}
	c.W.Header().Set("ETag", `"`+etag+`"`)
	return c.answer(c.createdOrReplaced(), nil)
}

// whole is the offset of a body that replaces all of a file.
const whole = -1

// offset tells where the body goes, by Content-Range (RFC 9110 §14.5) or X-Update-Range.
func (c *call) offset(s *files.Saving) (int64, error) {
	size := cmp.Or(c.info, &files.Info{}).Size
	span, _, _ := strings.Cut(strings.TrimPrefix(c.Header.Get("Content-Range"), "bytes "), "/")
	switch {
	case c.Method == http.MethodPut && c.Header.Get("Content-Range") == "":
		return whole, nil
	case c.Method == http.MethodPut:
	case c.shown() == nil:
		return 0, dav.ErrNotFound
	case c.Header.Get("Content-Type") != patchType:
		return 0, dav.Refuse(http.StatusUnsupportedMediaType, "PATCH takes "+patchType+".")
	case c.Header.Get("X-Update-Range") == "append":
		return size, nil
	default:
		span = strings.TrimPrefix(c.Header.Get("X-Update-Range"), "bytes=")
	}
	from, to, _ := strings.Cut(span, "-")
	first, hasFirst := content.ParseDigits(from)
	last, hasLast := content.ParseDigits(to)
	switch {
	case hasFirst && first > size && c.Method == http.MethodPut: // it resumes an upload that was not kept
	case from == "" && hasLast && last <= size:
		return size - last, nil
	case hasFirst && to == "":
		return first, nil
	case hasFirst && hasLast && first <= last && last < store.ObjectSizeMax && (s.Size < 0 || s.Size == last-first+1):
		s.Size = last - first + 1
		return first, nil
	}
	return 0, errRange
}

// putDraft stores a body that goes to an offset, or whose length is not known.
func (c *call) putDraft(ctx context.Context, s *files.Saving, body io.Reader, offset int64) (string, error) {
	if err := c.Take(copyBytes); err != nil {
		return "", err
	}
	d := c.tree.NewDraft(*s, c.reopen)
	defer d.Close(ctx)
	var err error
	if offset == whole {
		offset, err = 0, d.Truncate(0)
	}
	buffer, got := make([]byte, copyBytes), int64(0)
	for err == nil {
		n, ended := body.Read(buffer)
		err = cmp.Or(d.WriteAt(ctx, buffer[:n], offset+got), ended)
		got += int64(n)
	}
	if err != io.EOF { //nolint:errorlint // only the plain end is that of the body
		return "", err
	}
	if s.Size >= 0 && got != s.Size {
		return "", store.ErrSizeMismatch
	}
	total := c.Header.Get("Content-Range")
	if size, ok := content.ParseDigits(total[strings.IndexByte(total, '/')+1:]); ok && size < d.Size() {
		if size < offset+got || d.Truncate(size) != nil { // the file that it replaces was longer
			return "", errRange
		}
	}
	return d.Commit(ctx)
}

// upload is a body that ends well only if the person can still open the bucket then.
type upload struct {
	io.ReadCloser
	holds  func() error
	began  time.Time
	broken bool
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	n, err := u.ReadCloser.Read(p)
	switch {
	case !errors.Is(err, io.EOF):
		u.broken = err != nil
	case time.Since(u.began) > time.Second:
		if err := u.holds(); err != nil {
			return n, fmt.Errorf("check the login: %w", err)
		}
	}
	return n, err
}

// parseTime reads seconds since 1970, or a date of HTTP; zero: it is neither.
func parseTime(text string) time.Time {
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > -1e10 && seconds < 1e11 {
		return time.UnixMilli(int64(seconds * 1000))
	}
	t, _ := http.ParseTime(text)
	return t
}
