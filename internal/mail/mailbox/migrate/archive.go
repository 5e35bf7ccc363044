package migrate

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"grange/internal/lib/decompress"
	"grange/internal/lib/phrase"
)

const (
	// ZIPBytesMax is the size of the largest ZIP archive, which has to be here as a whole before it can be read.
	ZIPBytesMax = 400 << 20
	// zipDirectoryMax bounds the list of its files, which is kept in memory.
	zipDirectoryMax = 2 << 20

	// An import may unpack freeExpansionBytes, and maxExpansion times what was uploaded. Each layer counts.
	freeExpansionBytes = 128 << 20
	maxExpansion       = 400
)

var (
	// ErrZIPTooLarge reports an archive that has to be unpacked first.
	ErrZIPTooLarge = phrase.NewError(phrase.Invalid, "mail.move.unpack", "migrate: the archive is too large")
	// ErrDamaged reports an archive that cannot be read to its end.
	ErrDamaged = phrase.NewError(phrase.Invalid, "mail.move.damaged", "migrate: the archive is damaged")
)

// sourceReader remembers the first error of a stream and repeats it. So looking ahead loses no error, and a failure can
// be traced to the layer in which it began: the upload, the archive, or one file's compression.
type sourceReader struct {
	source io.Reader
	// account is told how many bytes were read, and may end the stream with an error.
	account func(n int, err error) error
	err     error
}

// Read implements io.Reader.
func (r *sourceReader) Read(p []byte) (n int, err error) {
	if r.err == nil {
		n, err = r.source.Read(p)
		r.err = r.account(n, err)
	}
	return n, r.err
}

// failure is the stream's error, unless that is its regular end.
func (r *sourceReader) failure() error {
	if r.err == io.EOF { //nolint:errorlint // a wrapped one is a failure
		return nil
	}
	return r.err
}

// unpacked reads what comes out of an archive or a decompressor. Their errors become ErrDamaged.
func (in *fileImport) unpacked(ctx context.Context, r io.Reader) *sourceReader {
	return &sourceReader{source: r, account: func(n int, err error) error {
		in.unpackedBytes += int64(n)
		if err != nil && err != io.EOF { //nolint:errorlint // a wrapped one is a failure
			err = errors.Join(ErrDamaged, err)
		}
		return cmp.Or(ctx.Err(), in.checkExpansion(), err)
	}}
}

func (in *fileImport) checkExpansion() error {
	if in.unpackedBytes > freeExpansionBytes+maxExpansion*in.uploadedBytes {
		return ErrZIPTooLarge
	}
	return nil
}

func (in *fileImport) importUpload(ctx context.Context, f File) error {
	upload := &sourceReader{source: f.Content, account: func(n int, err error) error {
		in.uploadedBytes += int64(n)
		return err
	}}
	if f.Path == "" { // a form's field in which no file was chosen
		return nil
	}
	return in.importFile(ctx, f, upload, true)
}

// importFile imports an uploaded file or an archive's entry. If only the file's own compression is damaged, that is
// reported and the import goes on. A failure of the source or of an archive ends the import.
func (in *fileImport) importFile(ctx context.Context, f File, source *sourceReader, mayBeArchive bool) error {
	f.Path = normalizePath(f.Path)
	r := bufio.NewReader(source)
	var plain *sourceReader
	if decompress.Detect(r) != decompress.None {
		decoder, err := decompress.NewReader(r)
		if err != nil {
			reason := DamagedFile
			if errors.Is(err, decompress.ErrUnsupported) {
				reason = UnsupportedCompression
			}
			in.report.add(SkippedItem{Path: f.Path, Reason: reason})
			return source.failure()
		}
		defer decoder.Close()
		plain = in.unpacked(ctx, decoder)
		r = bufio.NewReader(plain)
	}
	isZIP := hasAt(r, 0, "PK\x03\x04")
	isTar := hasAt(r, 257, "ustar\x00") || hasAt(r, 257, "ustar  \x00")
	var err error
	switch {
	case (isZIP || isTar) && !mayBeArchive:
		in.report.add(SkippedItem{Path: f.Path, Reason: NestedArchive})
	case isZIP:
		err = in.importZIP(ctx, r)
	case isTar:
		err = in.importTar(ctx, r)
	case plain == nil:
		err = in.importPlain(ctx, f, r)
	default:
		err = in.importDecompressed(ctx, f, r, plain)
	}
	return cmp.Or(source.failure(), in.checkExpansion(), err)
}

// importDecompressed imports the content r of a compressed file, which is read from plain.
func (in *fileImport) importDecompressed(ctx context.Context, f File, r *bufio.Reader, plain *sourceReader) error {
	damaged := SkippedItem{Path: f.Path, Reason: DamagedFile}
	extension := path.Ext(f.Path)
	if slices.Contains([]string{".gz", ".bz2", ".zst", ".lz4"}, strings.ToLower(extension)) {
		f.Path = strings.TrimSuffix(f.Path, extension)
	}
	err := plain.failure()
	if len(peek(r, 1)) > 0 || err == nil {
		err = in.importPlain(ctx, f, r)
	}
	if errors.Is(err, ErrDamaged) {
		in.report.add(damaged)
		return nil
	}
	return err
}

// normalizePath gives a path slashes and UTF-8. Windows writes the names in a ZIP archive in a DOS code page.
func normalizePath(name string) string {
	if !utf8.ValidString(name) {
		name, _ = charmap.CodePage850.NewDecoder().String(name) // every byte has a character
	}
	if !strings.Contains(name, "/") {
		name = strings.ReplaceAll(name, `\`, "/")
	}
	return name
}

func (in *fileImport) importTar(ctx context.Context, r io.Reader) error {
	for archive := tar.NewReader(r); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return errors.Join(ErrDamaged, err)
		}
		switch h.Typeflag {
		case tar.TypeDir, tar.TypeXGlobalHeader:
		case tar.TypeReg, tar.TypeGNUSparse:
			err = in.importFile(ctx, File{Path: h.Name, Modified: h.ModTime}, in.unpacked(ctx, archive), false)
		case tar.TypeLink, tar.TypeSymlink:
			in.report.add(SkippedItem{Path: h.Name, Reason: LinkedFile})
		default:
			in.report.add(SkippedItem{Path: h.Name, Reason: NoMail})
		}
		if err != nil {
			return err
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
	r.left -= int64(len(p))
	if r.left < 0 {
		return 0, ErrZIPTooLarge
	}
	return r.ReaderAt.ReadAt(p, off)
}

func (in *fileImport) importZIP(ctx context.Context, r io.Reader) error {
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
	if errors.Is(err, ErrZIPTooLarge) {
		return err
	}
	if err != nil {
		return errors.Join(ErrDamaged, err)
	}
	source.left = 2 * whole.Size() // files that overlap make a bomb

	for _, wantKeywords := range []bool{true, false} { // the names of keywords are needed before the messages
		for _, f := range archive.File {
			if (path.Base(f.Name) == keywordsFile) != wantKeywords || f.Mode().IsDir() {
				continue
			}
			if err := in.importZIPEntry(ctx, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func (in *fileImport) importZIPEntry(ctx context.Context, f *zip.File) error {
	const encryptedFlag = 0x1
	if f.Flags&encryptedFlag != 0 || f.Method != zip.Store && f.Method != zip.Deflate {
		in.report.add(SkippedItem{Path: f.Name, Reason: UnsupportedCompression})
		return nil
	}
	if !f.Mode().IsRegular() {
		in.report.add(SkippedItem{Path: f.Name, Reason: LinkedFile})
		return nil
	}
	content, err := f.Open()
	if err != nil {
		return errors.Join(ErrDamaged, err)
	}
	defer content.Close()
	return in.importFile(ctx, File{Path: f.Name, Modified: f.Modified}, in.unpacked(ctx, content), false)
}
