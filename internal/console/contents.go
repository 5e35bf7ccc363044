package console

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/netx/content"
)

// What members have uploaded is sent from another origin than the pages, which knows no cookies and has nothing else.
// An address there opens one file or folder, for some hours, and only while its session or link holds. Besides that,
// nothing is sent as a type that runs scripts, whatever its owner says that it is.

// contentLasts is how long such an address holds: a long film, with its pauses.
const contentLasts = 6 * time.Hour

// disposition is whether a browser shows a content or saves it (RFC 6266).
type disposition string

const (
	inline     disposition = "inline"
	attachment disposition = "attachment"
)

// preview is how a file is shown.
type preview struct {
	kind      string // as the templates and the style sheet call it
	mediaType string // "": it is not shown
}

// textPreviewMax is the longest text that is shown, in bytes.
const textPreviewMax = 2 << 20

func (p preview) fits(size int64) bool {
	return p.mediaType != "" && (p.kind != "text" || size <= textPreviewMax)
}

// previewOf goes by the name of a file alone.
func previewOf(name string) preview {
	if files.IsFolder(name) {
		return preview{kind: "folder"}
	}
	switch ending := strings.ToLower(strings.TrimPrefix(path.Ext(name), ".")); ending {
	case "png", "jpeg", "gif", "webp", "avif", "bmp":
		return preview{"picture", "image/" + ending}
	case "jpg":
		return preview{"picture", "image/jpeg"}
	case "svg":
		return preview{"picture", "image/svg+xml"}
	case "wav", "flac", "aac":
		return preview{"sound", "audio/" + ending}
	case "ogg", "oga", "opus":
		return preview{"sound", "audio/ogg"}
	case "mp3":
		return preview{"sound", "audio/mpeg"}
	case "m4a":
		return preview{"sound", "audio/mp4"}
	case "mp4", "m4v", "mov":
		return preview{"film", "video/mp4"}
	case "webm", "mkv":
		return preview{"film", "video/webm"}
	case "pdf":
		return preview{"pdf", "application/pdf"}
	case "txt", "md", "csv", "tsv", "log", "json", "xml", "yaml", "yml", "toml", "ini", "conf", "html", "htm", "css", "js",
		"go", "py", "sh", "c", "tex", "srt", "ics", "vcf":
		return preview{"text", "text/plain; charset=utf-8"}
	default:
		return preview{kind: "other"}
	}
}

// allowPreviews lets this page show contents.
func (c *call) allowPreviews() {
	const name = "Content-Security-Policy"
	from := c.server.contents.String()
	policy := strings.Replace(c.w.Header().Get(name), "img-src", "img-src "+from, 1)
	c.w.Header().Set(name, policy+"; media-src "+from+"; frame-src "+from)
}

// contentURL is where a browser gets a version of a file ("": the present one), or a folder.
func (c *call) contentURL(at *location, version string, d disposition) (string, error) {
	q := url.Values{"path": {at.Path}, "as": {string(d)}}
	if at.Link != nil {
		q.Set("link", at.Link.Code)
		q.Set("pass", at.pass)
	} else {
		q.Set("bucket", at.tree.Bucket.Name)
		q.Set("version", version)
		q.Set("until", strconv.FormatInt(c.server.o.Now().Add(contentLasts).Unix(), 10))
		token, err := c.server.o.People.TokenAt(c.ctx, c.session, contentScope(q))
		if err != nil {
			return "", err
		}
		q.Set("token", token)
	}
	return c.server.contents.String() + "/" + url.PathEscape(at.Name()) + "?" + q.Encode(), nil
}

// contentScope is what a token opens. It has blanks, so it is no host of a program.
func contentScope(q url.Values) string {
	return fmt.Sprintf("content %q %q %q %q", q.Get("bucket"), q.Get("path"), q.Get("version"), q.Get("until"))
}

// HasContents tells whether a request is for the origin of contents, where nothing else may be served.
func (s *Server) HasContents(r *http.Request) bool {
	return strings.EqualFold(strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), "."), s.contents.Hostname())
}

// contentRoutes are all that there is at that origin.
var contentRoutes = []*route{page("(content)", "", sendContent).forAll()}

// openContent finds what an address opens.
func (c *call) openContent() (at *location, err error) {
	q := c.r.URL.Query()
	at = &location{Path: q.Get("path"), Top: q.Get("bucket"), pass: q.Get("pass")}
	if q.Has("link") {
		if at.Link, err = c.server.o.Files.Link(c.ctx, q.Get("link")); err != nil {
			return nil, err
		}
		return at, c.visit(at)
	}
	one, _, err := c.server.o.People.SessionAt(c.ctx, contentScope(q), q.Get("token"),
		func(catalog.View, []string) error { return nil })
	if errors.Is(err, people.ErrRefused) {
		return nil, files.ErrNoPass
	}
	if err != nil {
		return nil, err
	}
	c.share.Permit(c.r.Context())
	at.tree, err = c.server.o.Files.Open(c.ctx, one.Person, at.Top, c.filesRequest())
	return at, err
}

// recheckEvery is how long a download may go on when its session or link has ended.
const recheckEvery = 2 * time.Second

// rechecked is a content that ends when its address opens nothing any more.
type rechecked struct {
	io.Reader
	call *call
	at   time.Time
}

// Read implements io.Reader.
func (r *rechecked) Read(p []byte) (int, error) {
	if now := r.call.server.o.Now(); now.Sub(r.at).Abs() > recheckEvery {
		at, err := r.call.openContent()
		if err == nil {
			at.tree.Close()
		} else if !errors.Is(err, admission.ErrBusy) { // which says that the link holds, and is popular
			return 0, err
		}
		r.at = r.call.server.o.Now()
	}
	return r.Reader.Read(p)
}

func (c *call) sendSpan(span content.Span, body io.Reader) error {
	return content.Send(c.ctx, c.w, span, &rechecked{body, c, c.server.o.Now()}, contentIdle)
}

func sendContent(c *call) error {
	if until, ok := content.ParseDigits(c.param("until")); ok && c.server.o.Now().Unix() > until { // the token covers it
		return files.ErrNoPass
	}
	if c.param("document") != "" {
		return c.sendDocument()
	}
	if c.param("mail") != "" {
		return c.sendLetterPart()
	}
	if c.r.URL.Path == letterPath {
		return errNoPage
	}
	at, err := c.openContent()
	if err != nil {
		return err
	}
	defer at.tree.Close()
	if at.IsFolder() {
		c.describeContent(at.Name()+".zip", preview{})
		c.w.Header().Set("Content-Type", "application/zip")
		err = c.sendArchive(at)
	} else {
		c.describeContent(at.Name(), previewOf(at.Path))
		err = c.sendFile(at)
	}
	if err != nil {
		c.w.Header().Del("Content-Disposition")
		c.brokenOff = c.w.Status != 0
	}
	return err
}

// describeContent sets the header for a content that is saved under a name, or shown if the query asks for that.
func (c *call) describeContent(name string, p preview) {
	d, mediaType := attachment, "application/octet-stream"
	policy := "default-src 'none'; style-src 'unsafe-inline'; img-src data:"
	if c.param("as") == string(inline) && p.mediaType != "" {
		d, mediaType = inline, p.mediaType
	}
	if p.kind != "pdf" { // browsers show none in a sandbox; their viewers are one
		policy += "; sandbox allow-downloads"
	}
	h := c.w.Header()
	h.Del("Cross-Origin-Opener-Policy")
	h.Set("Content-Security-Policy", policy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Robots-Tag", "noindex")
	h.Set("Content-Type", mediaType)
	h.Set("Content-Disposition", cmp.Or(mime.FormatMediaType(string(d), map[string]string{"filename": name}), string(d)))
}

// contentIdle is how long a browser may take nothing. One that has paused a film asks again for the rest.
const contentIdle = time.Minute

func (c *call) sendFile(at *location) error {
	var version *id.Version
	if text := c.param("version"); text != "" {
		v, err := id.ParseVersion(text)
		if err != nil {
			return files.ErrNotFound
		}
		version = &v
	}
	o, err := at.tree.File(c.ctx, at.Path, version)
	if err != nil {
		return err
	}
	defer o.Close()
	span, wanted := c.announce(&o.Version)
	if !wanted {
		return nil
	}
	body, err := o.Open(c.ctx, span.Offset, span.Length)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return c.sendSpan(span, body)
}

// announce sets the header for the part of a content that is asked for. If no bytes are wanted, it answers.
func (c *call) announce(v *object.Version) (span content.Span, wanted bool) {
	h := c.w.Header()
	h.Set("ETag", `"`+v.ETag+`"`)
	h.Set("Accept-Ranges", "bytes")
	if match := c.r.Header.Get("If-Match"); match != "" && match != h.Get("ETag") { // how Firefox goes on with a download
		c.w.WriteHeader(http.StatusPreconditionFailed)
		return span, false
	}
	span, err := content.SpanOf(c.r.Header, v)
	if err != nil {
		h.Set("Content-Range", content.Unsatisfied(v.Size))
		c.w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		return span, false
	}
	h.Set("Content-Length", strconv.FormatInt(span.Length, 10))
	if span.Partial {
		h.Set("Content-Range", span.ContentRange(v.Size))
	}
	if c.r.Method == http.MethodHead {
		c.w.WriteHeader(span.Status())
	}
	return span, c.r.Method != http.MethodHead
}

func (c *call) sendArchive(at *location) error {
	archive, err := at.tree.Archive(c.ctx, at.Path, c.share.Take)
	if err != nil {
		return err
	}
	span, wanted := c.announce(&object.Version{ETag: archive.Tag, Size: archive.Size})
	if !wanted {
		return nil
	}
	r, w := io.Pipe()
	var writing sync.WaitGroup
	defer writing.Wait()
	defer func() { _ = r.Close() }()
	writing.Go(func() {
		_ = w.CloseWithError(panics.Do("archive download", func() error { return archive.Write(c.ctx, w) }))
	})
	if span.Offset > 0 {
		// What the browser has is read again, for its checksums. No line slows that down, so one does it at a time.
		if !c.server.skipping.TryLock() {
			return admission.ErrBusy
		}
		_, err := io.CopyN(io.Discard, r, span.Offset)
		if c.server.skipping.Unlock(); err != nil {
			return err
		}
	}
	return c.sendSpan(span, io.LimitReader(r, span.Length))
}
