package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
	"time"
	"unicode"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/admission"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/web/website"
)

const (
	// partSizeMin is how many bytes an interruption costs at most, for each part that was on its way, in files of up to
	// 80 GB.
	partSizeMin = 8 << 20
	// mtimeKey is the user metadata that says when a file was changed where it came from, in seconds, as rclone has it.
	mtimeKey = "mtime"
	// ctimeKey is the same for its creation.
	ctimeKey = "ctime"
	// sizeKey is that which says how long the file of an upload in parts is.
	sizeKey = "upload-size"
)

// Source is a file where it comes from. Two with the same path, size and time count as the same.
type Source struct {
	Path     string
	Size     int64     // bytes; -1: not known
	Modified time.Time // zero: not known
}

func (t *Tree) meta(s Source) object.Meta {
	m := object.Meta{
		Owner: t.Bucket.Account, Headers: map[string]string{"content-type": website.TypeOf(s.Path)},
		User: map[string]string{},
	}
	if !s.Modified.IsZero() {
		m.User[mtimeKey] = mtime(s.Modified)
	}
	return m
}

func mtime(t time.Time) string { return strconv.FormatFloat(float64(t.UnixMilli())/1000, 'f', 3, 64) }

// Changed is when a version was changed where it came from, or else when it came.
func Changed(v *object.Version) time.Time {
	return cmp.Or(parseSeconds(v.Meta.User[mtimeKey]), v.Modified)
}

// parseSeconds reads what mtime writes; zero: it is something else.
func parseSeconds(text string) time.Time {
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(seconds) || math.Abs(seconds) > 1e10 { // S3 clients write what they like
		return time.Time{}
	}
	return time.UnixMilli(int64(math.Round(seconds * 1000)))
}

// MediaTypeOf is the stored media type of a file, unless that says nothing: S3 clients often send none, and an earlier
// release may not have known the ending.
func MediaTypeOf(path string, m *object.Meta) string {
	if stored := m.Headers["content-type"]; stored != "" && !strings.HasSuffix(stored, "/octet-stream") {
		return stored
	}
	return website.TypeOf(path)
}

// mayWrite tells why nothing new can come to a path.
func (t *Tree) mayWrite(path string) error {
	name := strings.TrimSuffix(path, "/")
	refused := func(r rune) bool { return r == 0 || !t.drive && unicode.IsControl(r) }
	if name == "." || !fs.ValidPath(name) || strings.ContainsFunc(name, refused) {
		return ErrPath
	}
	return t.May(access.PutObject, path)
}

// Put stores a file, or with the path of a folder and no bytes makes that. What was there becomes an earlier version,
// where the bucket keeps such. The errors are ErrPath, ErrDenied, ErrLinkFull, and those of store.PutObject.
func (t *Tree) Put(ctx context.Context, s Source, body io.Reader) (err error) {
	if s.Path, err = t.MatchSpelling(ctx, s.Path); err != nil {
		return err
	}
	if IsFolder(s.Path) && s.Size != 0 {
		return ErrPath
	}
	if err := t.mayWrite(s.Path); err != nil {
		return err
	}
	if err := t.endOrphanedShares(ctx, s.Path); err != nil {
		return err
	}
	o := store.PutOptions{Key: t.root + s.Path, Meta: t.meta(s), Body: body, Size: s.Size, Encryption: t.encryption()}
	if t.link != nil {
		return t.putBeside(ctx, s, o)
	}
	if t.top.Kind != OwnFolder && s.Size != 0 { // the access may be taken away while the body comes
		o.Verify = func(*checksum.Hasher) (checksum.Value, error) { return checksum.Value{}, t.Recheck(ctx) }
	}
	_, err = t.store.PutObject(ctx, t.Bucket, o)
	return err
}

// namesakesMax is how many files of one name a visitor can send.
const namesakesMax = 100

// putBeside stores a visitor's file, and replaces none. Phones call every picture "image.jpg": the second one becomes
// "image (2).jpg".
func (t *Tree) putBeside(ctx context.Context, s Source, o store.PutOptions) error {
	ending := path.Ext(s.Path)
	stem := strings.TrimSuffix(s.Path, ending)
	for n := 2; ; n++ {
		err := cmp.Or(t.mayWrite(s.Path), t.isFree(ctx, s.Path))
		if err == nil {
			break
		}
		if !errors.Is(err, ErrExists) || n > namesakesMax {
			return err
		}
		if same, err := t.Has(ctx, []Source{s}); same[0] || err != nil || IsFolder(s.Path) {
			return err
		}
		s.Path = fmt.Sprintf("%s (%d)%s", stem, n, ending)
	}
	o.Key, o.Condition = t.root+s.Path, absent
	o.Verify = func(*checksum.Hasher) (checksum.Value, error) { // the link may have ended while the body came
		_, err := t.files.Link(ctx, t.link.Code)
		return checksum.Value{}, err
	}
	return t.counted(ctx, s.Size, o.Body, func(body io.Reader) error {
		o.Body = body
		_, err := t.store.PutObject(ctx, t.Bucket, o)
		if errors.Is(err, store.ErrPrecondition) { // two came at once: the next try finds another name
			return admission.ErrBusy
		}
		return err
	})
}

// Has tells which of the files are there already, so that an upload that was interrupted leaves them out.
func (t *Tree) Has(ctx context.Context, sources []Source) ([]bool, error) {
	there := make([]bool, len(sources))
	return there, together(ctx, len(sources), func(ctx context.Context, i int) error {
		s := sources[i]
		if t.mayWrite(s.Path) != nil {
			return nil // Put says why
		}
		o, err := t.headAnySpelling(ctx, s.Path)
		if o != nil {
			defer o.Close()
		}
		there[i] = err == nil && o.Size == s.Size && Changed(&o.Version).Equal(s.Modified)
		if errors.Is(err, store.ErrNoObject) {
			return nil
		}
		return err
	})
}

// Upload is a large file on its way, in parts. Any node takes any part.
type Upload struct {
	ID       id.Upload
	PartSize int64 // bytes of every part but the last
	Stored   []int // numbers of the parts that have come, which count from 1
}

// Begin begins an upload in parts, or finds the one of the same file that was interrupted.
func (t *Tree) Begin(ctx context.Context, s Source) (u Upload, err error) {
	if s.Path, err = t.MatchSpelling(ctx, s.Path); err != nil {
		return u, err
	}
	if IsFolder(s.Path) {
		return u, ErrPath
	}
	if s.Size < 0 || s.Size > store.ObjectSizeMax {
		return u, store.ErrTooLarge
	}
	if err := t.mayWrite(s.Path); err != nil {
		return u, err
	}
	if err := t.endOrphanedShares(ctx, s.Path); err != nil {
		return u, err
	}
	if t.link != nil {
		if err := t.isFree(ctx, s.Path); err != nil {
			return u, err
		}
	}
	key, meta := t.root+s.Path, t.meta(s)
	meta.User[sizeKey] = strconv.FormatInt(s.Size, 10)
	u.PartSize = max(partSizeMin, s.Size/object.PartNumberMax+1)
	begun, err := t.store.Uploads(ctx, t.Bucket, object.UploadsQuery{Prefix: key, Max: 20})
	if err != nil {
		return u, err
	}
	for i := range begun.Entries {
		e := &begun.Entries[i]
		if e.Key != key || s.Modified.IsZero() {
			break
		}
		page, err := t.store.Parts(ctx, t.Bucket, key, e.ID, 0, object.PartNumberMax)
		if err != nil && !errors.Is(err, store.ErrNoUpload) {
			return u, err
		}
		if was := page.Upload.Meta.User; was[sizeKey] == meta.User[sizeKey] && was[mtimeKey] == meta.User[mtimeKey] {
			u.ID = e.ID
			for n := range page.Parts {
				u.Stored = append(u.Stored, page.Parts[n].Number)
			}
			return u, nil
		}
	}
	err = t.counted(ctx, 0, nil, func(io.Reader) error {
		made, err := t.store.CreateUpload(ctx, t.Bucket, store.UploadOptions{
			Key: key, Meta: meta, Initiator: t.Bucket.Account, Encryption: t.encryption(),
		})
		u.ID = made.ID
		return err
	})
	return u, err
}

// PutPart stores a part of an upload, of size bytes. It may be repeated.
func (t *Tree) PutPart(ctx context.Context, path string, u id.Upload, number int, body io.Reader, size int64) error {
	if number < 1 || number > object.PartNumberMax {
		return store.ErrInvalidPart
	}
	path, err := t.MatchSpelling(ctx, path)
	if err := cmp.Or(err, t.mayWrite(path)); err != nil {
		return err
	}
	return t.counted(ctx, size, body, func(body io.Reader) error {
		_, err := t.store.PutPart(ctx, t.Bucket, store.PartOptions{
			Key: t.root + path, Upload: u, Number: number, Body: body, Size: size, Opener: t.opener(),
		})
		return err
	})
}

// Complete makes the file of an upload whose parts have all come, else it is store.ErrSizeMismatch. It may be repeated.
func (t *Tree) Complete(ctx context.Context, s Source, u id.Upload) (err error) {
	if s.Path, err = t.MatchSpelling(ctx, s.Path); err != nil {
		return err
	}
	if err := t.mayWrite(s.Path); err != nil {
		return err
	}
	if err := t.endOrphanedShares(ctx, s.Path); err != nil {
		return err
	}
	page, err := t.store.Parts(ctx, t.Bucket, t.root+s.Path, u, 0, object.PartNumberMax)
	if errors.Is(err, store.ErrNoUpload) { // the first answer may have been lost
		there, failed := t.Has(ctx, []Source{s})
		if there[0] {
			return nil
		}
		err = cmp.Or(failed, err)
	}
	if err != nil {
		return err
	}
	o := store.CompleteOptions{
		Key: t.root + s.Path, Upload: u, Stored: page, Size: max(s.Size, 0), Account: t.Bucket.Account,
	}
	for i := range page.Parts {
		o.Parts = append(o.Parts, store.CompletePart{Number: page.Parts[i].Number, ETag: page.Parts[i].ETag})
	}
	if t.link != nil {
		o.Condition = absent
	}
	if _, err = t.store.CompleteUpload(ctx, t.Bucket, o); errors.Is(err, store.ErrPrecondition) {
		return ErrExists
	}
	return err
}
