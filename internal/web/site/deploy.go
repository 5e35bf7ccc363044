package site

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/web/website"
)

// File is one that a deploy changes.
type File struct {
	Path string `json:"path"` // with '/', and none at the beginning
	Size int64  `json:"size,omitempty"`
	// Was is the ETag that the file had when the change was made up; empty: there was none.
	Was string `json:"was,omitempty"`
}

// Plan is what a deploy changes.
type Plan struct {
	Message string `json:"message,omitempty"`
	Files   []File `json:"files"`   // that come or change; their contents follow in this order
	Deletes []File `json:"deletes"` // without sizes
}

// smallFile is up to which size contents are stored side by side, in bytes.
const smallFile = 256 << 10

// deploy is one on its way.
type deploy struct {
	sites *Sites
	site  *Site
	batch *store.Batch
	small *errgroup.Group
	ctx   context.Context //nolint:containedctx // that of small
}

// Deploy changes many files of a site in one step, and gives the new release. next gives the contents. What somebody
// else has changed meanwhile is not changed: the error names it.
func (s *Sites) Deploy(ctx context.Context, name string, p *Plan, next func() (io.Reader, error)) (*Release, error) {
	one, err := s.Site(ctx, name)
	if err != nil {
		return nil, err
	}
	if n := len(p.Files) + len(p.Deletes); n > object.ChangesMax {
		return nil, TooMuch.refuse(
			"%d files change, and one step can have %d: deploy some folders first, each with --into",
			n, object.ChangesMax)
	}
	if err := s.keepReleases(ctx, one.Bucket); err != nil {
		return nil, err
	}
	d := &deploy{sites: s, site: one, batch: s.o.Store.NewBatch(one.Bucket)}
	defer d.batch.Close()
	d.small, d.ctx = errgroup.WithContext(ctx)
	d.small.SetLimit(atATime)
	err = d.take(p, next)
	if waited := d.small.Wait(); err == nil || errors.Is(err, context.Canceled) {
		err = errors.Join(waited, err)
	}
	if err == nil {
		err = d.checkIndex(ctx, p)
	}
	if err == nil {
		err = s.noteOthers(ctx, one.Bucket)
	}
	if err != nil {
		return nil, err
	}
	r := Release{Message: p.Message, Changed: len(p.Files), Deleted: len(p.Deletes)}
	r.Seq, err = d.batch.Commit(ctx)
	if errors.Is(err, store.ErrFileLocked) {
		return nil, errFileLocked
	}
	if changed, ok := errors.AsType[*store.ChangedError](err); ok {
		return nil, Changed.refuse(
			"somebody else has changed %s meanwhile, so that nothing was deployed: look at it, and "+
				"deploy again", some(changed.Keys))
	}
	if err != nil {
		return nil, err
	}
	if r.Files, err = s.filesAt(ctx, one.Bucket, r.Seq); err != nil {
		return nil, err
	}
	return s.note(ctx, one.Bucket, r)
}

// Replacing makes a plan that names all files of a site one that leaves no others, for whoever does not know what the
// site has now.
func (s *Sites) Replacing(ctx context.Context, one *Site, p *Plan) error {
	coming := make(map[string]*File, len(p.Files))
	for i := range p.Files {
		coming[p.Files[i].Path] = &p.Files[i]
	}
	p.Deletes = nil
	for o := (store.ListOptions{Max: 1000}); len(p.Deletes) <= object.ChangesMax; { // Deploy refuses more
		page, err := s.o.Store.List(ctx, one.Bucket, o)
		for i := range page.Entries {
			if e := &page.Entries[i]; coming[e.Key] != nil {
				coming[e.Key].Was = e.ETag
			} else {
				p.Deletes = append(p.Deletes, File{Path: e.Key, Was: e.ETag})
			}
		}
		if o.After = page.Next; err != nil || !page.Truncated {
			return err
		}
	}
	return nil
}

// some names a few of many.
func some(names []string) string {
	const few = 3
	if len(names) > few+1 {
		return fmt.Sprintf("%s and %d more files", strings.Join(names[:few], ", "), len(names)-few)
	}
	return strings.Join(names, ", ")
}

// take stores all contents.
func (d *deploy) take(p *Plan, next func() (io.Reader, error)) error {
	for i := range p.Files {
		f := &p.Files[i]
		if err := checkPath(f.Path); err != nil {
			return err
		}
		content, err := next()
		if err != nil {
			return fmt.Errorf("read %s: %w", f.Path, err)
		}
		if content, err = checkRules(d.site, f, content); err != nil {
			return err
		}
		if f.Size > smallFile {
			if err := d.put(f, content); err != nil {
				return err
			}
			continue
		}
		text, err := io.ReadAll(io.LimitReader(content, smallFile+1))
		if err != nil {
			return fmt.Errorf("read %s: %w", f.Path, err)
		}
		d.small.Go(func() (err error) {
			defer panics.Recover("site deploy", &err)
			return d.put(f, bytes.NewReader(text))
		})
	}
	for i := range p.Deletes {
		f := &p.Deletes[i]
		o := store.DeleteOptions{Key: f.Path, Owner: d.site.Bucket.Account, Condition: f.is()}
		if err := d.batch.Delete(o); err != nil {
			return err
		}
	}
	return nil
}

// is says that the file must be as it was.
func (f *File) is() object.Condition {
	if f.Was == "" {
		return object.Condition{IfNoneMatch: []string{"*"}}
	}
	return object.Condition{IfMatch: []string{f.Was}}
}

func checkPath(p string) error {
	if p == "" || p[0] == '/' || path.Clean(p) != p || strings.HasPrefix(p, "..") || len(p) > object.KeyMax {
		return refuse("%q is no path of a file in a site", p)
	}
	return nil
}

// checkRules reads a file with rules as it is stored, and refuses one with a line that cannot be understood.
func checkRules(one *Site, f *File, content io.Reader) (io.Reader, error) {
	var parse func([]byte) error
	switch f.Path {
	case website.RedirectsFile:
		parse = func(text []byte) error { _, err := website.ParseRedirects(text); return err }
	case website.HeadersFile:
		parse = func(text []byte) error { return checkHeaders(one, text) }
	default:
		if !website.MayRestrict(f.Path) {
			return content, nil
		}
		parse = func(text []byte) error {
			if len(text) > website.FileMax || website.Restricts(f.Path, text) {
				return fmt.Errorf("%s restricts access in a way that is not honoured here, so the files would be "+
					"public: use Basic-Auth in the site's top %s", f.Path, website.HeadersFile)
			}
			return nil
		}
	}
	text, err := io.ReadAll(io.LimitReader(content, website.FileMax+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", f.Path, err)
	}
	if err := parse(text); err != nil {
		return nil, refuse("%v; nothing was deployed", err)
	}
	return bytes.NewReader(text), nil
}

// checkHeaders refuses a file "_headers" that cannot be honoured in a site.
func checkHeaders(one *Site, text []byte) error {
	headers, err := website.ParseHeaders(text)
	if err == nil && one.Password != "" && headers.HasLocks() {
		return errors.New("a browser sends one password at a time: remove the site's password, or Basic-Auth from " +
			website.HeadersFile)
	}
	return err
}

func (d *deploy) put(f *File, content io.Reader) error {
	const sum = checksum.CRC64NVME
	b := d.site.Bucket
	err := d.batch.Put(d.ctx, store.PutOptions{
		Key: f.Path, Body: content, Size: f.Size, Condition: f.is(),
		Meta: object.Meta{Owner: b.Account, Headers: map[string]string{"content-type": website.TypeOf(f.Path)}},
		Sums: checksum.SetOf(sum), Verify: func(h *checksum.Hasher) (checksum.Value, error) { return h.Sum(sum), nil },
		Encryption: store.Encryption{Account: b.Account},
	})
	switch {
	case errors.Is(err, store.ErrSizeMismatch):
		return refuse("%s has changed while it was sent: deploy again", f.Path)
	case errors.Is(err, store.ErrTooLarge):
		return refuse("%s is larger than 5 GiB, which no file of a site can be", f.Path)
	case errors.Is(err, store.ErrTooManyChanges):
		return TooMuch.refuse("too much changes for one step: deploy some folders first, each with --into")
	case err != nil:
		return fmt.Errorf("store %s: %w", f.Path, err)
	}
	return nil
}

// checkIndex refuses to leave a site without its first page, which is most often a wrong folder.
func (d *deploy) checkIndex(ctx context.Context, p *Plan) error {
	if d.site.Website.Index == nil {
		return nil // it sends all visitors elsewhere
	}
	index := d.site.Website.Index.Suffix
	for _, f := range p.Files {
		if f.Path == index {
			return nil
		}
	}
	missing := NoIndex.refuse(
		"there would be no %s, the first page of the site, so that nothing was deployed: is it the right "+
			"folder?", index)
	for _, f := range p.Deletes {
		if f.Path == index {
			return missing
		}
	}
	o, err := d.sites.o.Store.Head(ctx, d.site.Bucket, index, nil)
	if errors.Is(err, store.ErrNoObject) {
		return missing
	}
	if err == nil {
		o.Close()
	}
	return err
}

var errFileLocked = refuse("somebody has a file of the site open and locked: the console tells who")
