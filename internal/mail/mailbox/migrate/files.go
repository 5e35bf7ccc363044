package migrate

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"path"
	"strings"
	"time"

	"grange/internal/lib/phrase"
	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

const (
	// ZIPBytesMax is the size of the largest ZIP archive, which has to be here as a whole before it can be read.
	ZIPBytesMax = 400 << 20
	// zipDirectoryMax bounds the list of its files, which is kept in memory.
	zipDirectoryMax = 2 << 20
)

var (
	// ErrZIPTooLarge reports a ZIP archive that has to be unpacked first.
	ErrZIPTooLarge = phrase.NewError(phrase.Invalid, "mail.move.unpack", "migrate: the ZIP archive is too large")
	// ErrDamaged reports an archive that cannot be read to its end.
	ErrDamaged = phrase.NewError(phrase.Invalid, "mail.move.damaged", "migrate: the archive is damaged")
)

// File is one that may hold mail.
type File struct {
	Path     string    // with slashes
	Modified time.Time // zero: not known
	Content  io.Reader
}

// fileImport is an import from files.
type fileImport struct {
	*writer
	keywordsDir string // the Maildir whose keywords were read last
	keywords    [26]string
}

// Files imports mbox files, the files of Maildirs, single messages (.eml), and archives of such (tar, gzip, ZIP). Other
// files are passed over. next gives one after the other, and then io.EOF. It is admission.ErrBusy when too many run.
func (i *Importer) Files(ctx context.Context, m *mailbox.Mailbox, next func() (File, error)) (Counts, error) {
	ctx, w, err := i.begin(ctx, m)
	if err != nil {
		return Counts{}, err
	}
	defer w.end()
	for in := (&fileImport{writer: w}); ; {
		f, err := next()
		if err == io.EOF { //nolint:errorlint // one that is wrapped says that something broke off
			err = w.flush(ctx)
			return w.Counts, err
		}
		if err == nil {
			err = in.unpack(ctx, f)
		}
		if err != nil {
			return w.Counts, err
		}
	}
}

func hasAt(r *bufio.Reader, offset int, text string) bool {
	front, _ := r.Peek(offset + len(text)) // an error comes again with the reading
	return len(front) > offset && string(front[offset:]) == text
}

// unpacked is what comes out of an archive. That can be a thousand times as much as went in: it ends with the import.
type unpacked struct {
	io.Reader
	ended func() error
}

// Read implements io.Reader.
func (u unpacked) Read(p []byte) (int, error) {
	n, err := u.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = errors.Join(ErrDamaged, err)
	}
	return n, cmp.Or(u.ended(), err)
}

// unpack opens no archive within an archive.
func (in *fileImport) unpack(ctx context.Context, f File) error {
	r := bufio.NewReader(f.Content)
	if hasAt(r, 0, "\x1f\x8b") {
		plain, err := gzip.NewReader(r)
		if err != nil {
			return errors.Join(ErrDamaged, err)
		}
		r, f.Path = bufio.NewReader(unpacked{plain, ctx.Err}), strings.TrimSuffix(f.Path, ".gz")
	}
	switch f.Content = r; {
	case hasAt(r, 0, "PK\x03\x04"):
		return in.unzip(ctx, r)
	case !hasAt(r, 257, "ustar\x00") && !hasAt(r, 257, "ustar  \x00"):
		return in.file(ctx, f)
	}
	for archive := tar.NewReader(r); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return errors.Join(ErrDamaged, err)
		}
		if h.Typeflag == tar.TypeReg {
			if err := in.file(ctx, File{h.Name, h.ModTime, unpacked{archive, ctx.Err}}); err != nil {
				return err
			}
		}
	}
}

// rationed gives so many bytes, from anywhere.
type rationed struct {
	io.ReaderAt
	left int64
}

// ReadAt implements io.ReaderAt.
func (r *rationed) ReadAt(p []byte, off int64) (int, error) {
	if r.left -= int64(len(p)); r.left < 0 {
		return 0, ErrZIPTooLarge
	}
	return r.ReaderAt.ReadAt(p, off)
}

func (in *fileImport) unzip(ctx context.Context, r io.Reader) error {
	whole, err := in.o.Spool.Take(io.LimitReader(r, ZIPBytesMax+1))
	if err != nil {
		return err
	}
	defer whole.Close()
	if whole.Size() > ZIPBytesMax {
		return ErrZIPTooLarge
	}
	source := &rationed{whole, zipDirectoryMax}
	archive, err := zip.NewReader(source, whole.Size())
	if err != nil {
		return errors.Join(ErrDamaged, err)
	}
	source.left = 2 * whole.Size() // files that overlap make a bomb
	for _, f := range archive.File {
		content, err := f.Open()
		if err != nil {
			return errors.Join(ErrDamaged, err)
		}
		err = in.file(ctx, File{f.Name, f.Modified, unpacked{content, ctx.Err}})
		if _ = content.Close(); err != nil {
			return err
		}
	}
	return nil
}

func (in *fileImport) file(ctx context.Context, f File) error {
	r := bufio.NewReader(f.Content)
	dir, name := path.Split(f.Path)
	m, folder := mailbox.NewMessage{Received: f.Modified}, dir
	switch within := path.Base(dir); {
	case name == "" || strings.HasPrefix(name, "."):
		return nil
	case name == keywordsFile:
		return in.readKeywords(path.Clean(dir), r)
	case within == "cur" || within == "new":
		folder = path.Dir(path.Clean(dir))
		in.describeMaildirFile(&m, folder, name)
	case strings.EqualFold(path.Ext(name), ".eml"):
		m.Received, m.Flags = time.Time{}, mailbox.Seen.Names()
	case hasAt(r, 0, "From "):
		return in.mbox(ctx, folderOf(f.Path), r)
	default:
		return nil
	}
	text := in.newText()
	for {
		piece, err := r.ReadSlice('\n')
		if text.write(piece); errors.Is(err, io.EOF) {
			return in.take(ctx, text, m, func(message.Header, *mailbox.NewMessage) string { return folderOf(folder) })
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			text.file.Close()
			return err
		}
	}
}

// text collects one message. If its first line ends with LF alone, as in most files, all get the CRLF of mail.
type text struct {
	file  *spool.File
	sum   hash.Hash
	out   *bufio.Writer
	left  int64 // bytes; below 0: it is too large
	lines int
	unix  bool
	last  byte
}

func (w *writer) newText() *text {
	t := &text{file: w.o.Spool.Create(), sum: sha256.New(), left: w.o.MessageBytes}
	t.out = bufio.NewWriterSize(io.MultiWriter(t.file, t.sum), 32<<10)
	return t
}

// write takes a line, or a piece of one. Errors come with Flush.
func (t *text) write(piece []byte) {
	if t.left -= int64(len(piece)); t.left < 0 {
		return
	}
	piece, ends := bytes.CutSuffix(piece, []byte("\n"))
	if _, _ = t.out.Write(piece); len(piece) > 0 {
		t.last = piece[len(piece)-1]
	}
	if !ends {
		return
	}
	if t.lines++; t.lines == 1 {
		t.unix = t.last != '\r'
	}
	if t.unix && t.last != '\r' {
		_ = t.out.WriteByte('\r')
	}
	t.last = '\n'
	_ = t.out.WriteByte('\n')
}

// take stores a message that is complete. place names its folder, and may tell more of it by its header.
func (w *writer) take(
	ctx context.Context, t *text, m mailbox.NewMessage, place func(message.Header, *mailbox.NewMessage) string,
) error {
	flushed := t.out.Flush()
	h, err := message.ReadHeader(t.file)
	if err = cmp.Or(flushed, err); err == nil {
		err = w.enter(ctx, place(h, &m))
	}
	if err != nil || t.left < 0 || t.file.Size() == 0 {
		t.file.Close()
		w.Skipped++
		return err
	}
	m.Content, m.Received, m.Once = t.file, cmp.Or(m.Received, h.Date()), w.once(fmt.Sprintf("%x", t.sum.Sum(nil)))
	return w.add(ctx, m, t.file.Close)
}
