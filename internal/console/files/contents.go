package files

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/files/thumbnail"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/netx/content"
	"grange/internal/store"
)

// contentLasts is how long such an address holds at most. It holds half as long at least: a long film.
const contentLasts = 6 * time.Hour

// contentURL is where a browser gets a version of a file ("": the present one), or a folder. For a folder, version
// is a files.SelectionKey, or "" for all that is in it.
func (c *request) contentURL(at *spaces.Location, version string, d shell.Disposition) (string, error) {
	q := url.Values{"path": {at.Path}, "as": {string(d)}}
	if at.Link != nil {
		q.Set("link", at.Link.Code)
		q.Set("pass", at.Pass)
		if at.IsFolder() {
			q.Set("version", version)
		}
	} else {
		q.Set("bucket", at.Tree.ID())
		q.Set("version", version)
		q.Set("until", c.ContentExpiry(contentLasts))
		token, err := c.People.TokenAt(c.Ctx, c.Session, contentScope(q))
		if err != nil {
			return "", err
		}
		q.Set("token", token)
	}
	return c.ContentURL + "/" + url.PathEscape(at.Name()) + "?" + q.Encode(), nil
}

// previewURL is what the page of a file shows: the screen-sized copy of a photograph, else the file. It is "" if there
// is nothing to show.
func (c *request) previewURL(at *spaces.Location, file *object.Version) (string, error) {
	if shell.HasThumbnail(at.Path) {
		picture, err := spaces.NewPictures(c.Request, at).At(at.Path, file.ETag)
		if err != nil {
			return "", err
		}
		return picture.Screen, nil
	}
	if !shell.PreviewOf(at.Path).Fits(file.Size) {
		return "", nil
	}
	c.AllowPreviews()
	return c.contentURL(at, "", shell.Inline)
}

// contentScope is what a token opens. It has blanks, so it is no host of a program.
func contentScope(q url.Values) string {
	return fmt.Sprintf("content %q %q %q %q", q.Get("bucket"), q.Get("path"), q.Get("version"), q.Get("until"))
}

// openContent finds what an address opens.
func (c *request) openContent() (at *spaces.Location, err error) {
	q := c.HTTP.URL.Query()
	c.contentChecked = c.Now()
	at = &spaces.Location{Path: q.Get("path"), Top: q.Get("bucket"), Pass: q.Get("pass")}
	if q.Has("link") {
		if at.Link, err = c.app.Spaces.Files.Link(c.Ctx, q.Get("link")); err != nil {
			return nil, err
		}
		return at, c.visit(at)
	}
	scope := contentScope(q)
	if c.WantsPictureCopy() {
		scope = spaces.PictureScope(q)
	}
	one, _, err := c.People.SessionAt(c.Ctx, scope, q.Get("token"), func(catalog.View, []string) error { return nil })
	if errors.Is(err, people.ErrRefused) {
		return nil, files.ErrNoPass
	}
	if err != nil {
		return nil, err
	}
	c.Budget.Permit(c.HTTP.Context())
	c.contentPerson = one.Person.ID
	at.Tree, err = c.app.Spaces.Files.Open(c.Ctx, one.Person, at.Top, c.app.Spaces.FilesRequest(c.Request))
	if err == nil {
		at.Top = at.Tree.Name()
	}
	return at, err
}

// recheckEvery is how long a download may go on when its session or link has ended.
const recheckEvery = 2 * time.Second

// recheckContent returns the error with which the request's address would be refused now.
func (c *request) recheckContent() error {
	at, err := c.openContent()
	if errors.Is(err, admission.ErrBusy) { // which says that the link holds, and is popular
		return nil
	}
	if err != nil {
		return err
	}
	at.Tree.Close()
	return nil
}

// rechecked is a content that ends when its address opens nothing any more.
type rechecked struct {
	io.Reader
	req *request
	at  time.Time
}

// Read implements io.Reader.
func (r *rechecked) Read(p []byte) (int, error) {
	if now := r.req.Now(); now.Sub(r.at).Abs() > recheckEvery {
		if err := r.req.recheckContent(); err != nil {
			return 0, err
		}
		r.at = r.req.Now()
	}
	return r.Reader.Read(p)
}

func (c *request) sendSpan(span content.Span, body io.Reader) error {
	return content.Send(c.Ctx, c.Writer, span, &rechecked{body, c, c.Now()}, shell.ContentIdleTimeout)
}

func sendContent(c *request) error {
	if c.WantsPictureCopy() {
		c.Thumbnails.Prefetch(c.Ctx)
		c.app.Spaces.Files.Prefetch(c.Ctx, c.Param("bucket"))
	}
	at, err := c.openContent()
	if err != nil {
		return err
	}
	defer at.Tree.Close()
	switch {
	case c.WantsPictureCopy(): // first, since its token opens nothing else
		err = c.sendPicture(at)
	case at.IsFolder():
		c.DescribeContent(at.Name()+".zip", shell.FilePreview{})
		c.Writer.Header().Set("Content-Type", "application/zip")
		err = c.sendArchive(at)
	case c.Param(renderParam) != "" && isPDF(at.Path):
		err = c.sendPDFViewer(at)
	case c.Param(renderParam) != "":
		err = c.sendRenderedText(at)
	default:
		if isPDF(at.Path) {
			c.allowPDFViewer()
		}
		c.AllowCaching(shell.CacheRevalidated)
		c.DescribeContent(at.Name(), shell.PreviewOf(at.Path))
		err = c.sendFile(at)
	}
	if err != nil {
		c.Writer.Header().Del("Content-Disposition")
		c.Aborted = c.Writer.Status != 0
	}
	return err
}

func (c *request) sendFile(at *spaces.Location) error {
	var version *id.Version
	if text := c.Param("version"); text != "" {
		v, err := id.ParseVersion(text)
		if err != nil {
			return files.ErrNotFound
		}
		version = &v
	}
	o, err := at.Tree.File(c.Ctx, at.Path, version)
	if err != nil {
		return err
	}
	defer o.Close()
	return c.sendObject(o)
}

// sendPicture sends a smaller copy of the present version of a picture.
func (c *request) sendPicture(at *spaces.Location) error {
	o, err := at.Tree.File(c.Ctx, at.Path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	policy := shell.CacheRevalidated
	if c.Param(spaces.ContentParam) == spaces.ContentTag(o.ETag) {
		policy = shell.CacheUnchanging
	}
	if c.DescribeOriginalPicture(at.Name(), o.Size) {
		c.AllowCaching(policy)
		return c.sendObject(o)
	}
	if !shell.HasThumbnail(at.Path) {
		return c.SendPicture(nil, thumbnail.ErrNoPreview, policy)
	}
	requester := c.contentPerson
	if at.Link != nil {
		requester = thumbnail.Visitor(at.Link.Code)
	}
	picture, err := c.Thumbnails.Object(c.Ctx, o, c.PictureSize(), requester)
	if err == nil && c.Now().Sub(c.contentChecked) > recheckEvery { // it has waited for a decoder
		err = c.recheckContent()
	}
	return c.SendPicture(picture, err, policy)
}

func (c *request) sendObject(o *store.Object) error {
	span, wanted := c.PrepareRange(&o.Version)
	if !wanted {
		return nil
	}
	body, err := o.Open(c.Ctx, span.Offset, span.Length)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return c.sendSpan(span, body)
}

func (c *request) sendArchive(at *spaces.Location) error {
	archive, err := at.Tree.ArchiveSelection(c.Ctx, at.Path, c.Param("version"), c.Budget.Take)
	if err != nil {
		return err
	}
	span, wanted := c.PrepareRange(&object.Version{ETag: archive.Tag, Size: archive.Size})
	if !wanted {
		return nil
	}
	r, w := io.Pipe()
	var writing sync.WaitGroup
	defer writing.Wait()
	defer func() { _ = r.Close() }()
	writing.Go(func() {
		_ = w.CloseWithError(panics.Do("archive download", func() error { return archive.Write(c.Ctx, w) }))
	})
	if span.Offset > 0 {
		// What the browser has is read again, for its checksums. No line slows that down, so one does it at a time.
		if !c.app.skipping.TryLock() {
			return admission.ErrBusy
		}
		_, err := io.CopyN(io.Discard, r, span.Offset)
		if c.app.skipping.Unlock(); err != nil {
			return err
		}
	}
	return c.sendSpan(span, io.LimitReader(r, span.Length))
}
