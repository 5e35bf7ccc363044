package document

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
)

const (
	maxDirectoryBytes = 3 << 20  // of the archive's list of files
	maxXMLBytes       = 64 << 20 // of all parts that are read, unpacked
	maxTokenBytes     = 1 << 20  // of one tag or text
	maxXMLDepth       = 200
)

// oleSignature begins the files of Office 97-2003, and newer ones that have a password ([MS-CFB] 2.2).
const oleSignature = "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"

// archive is the ZIP file of an OpenDocument or Office Open XML document.
type archive struct {
	interrupted func() error
	parts       map[string]*zip.File // by name in lower case
	xmlBytes    int
}

func readOffice(ctx context.Context, src *source, b *builder) error {
	head, err := src.head(blockBytes)
	if err != nil {
		return err
	}
	if bytes.HasPrefix(head, []byte(oleSignature)) {
		return explainOLE(src, head)
	}
	directory := &limitedReaderAt{r: src, remaining: maxDirectoryBytes}
	files, err := zip.NewReader(directory, src.size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return err
	}
	directory.remaining = maxSourceBytes
	a := &archive{interrupted: ctx.Err, parts: map[string]*zip.File{}}
	for _, f := range files.File {
		a.parts[strings.ToLower(strings.ReplaceAll(f.Name, `\`, "/"))] = f
	}
	if a.has("META-INF/manifest.xml") || a.has("content.xml") {
		return readOpenDocument(a, b)
	}
	return readOfficeOpenXML(a, b)
}

// explainOLE looks for the stream EncryptedPackage ([MS-OFFCRYPTO] 2.3.4.4). Its name is near the start or the end.
func explainOLE(src *source, head []byte) error {
	tail := make([]byte, len(head))
	if _, err := src.ReadAt(tail, src.size-int64(len(tail))); err != nil {
		return err
	}
	name := []byte(strings.Join(strings.Split("EncryptedPackage", ""), "\x00"))
	if bytes.Contains(head, name) || bytes.Contains(tail, name) {
		return ErrEncrypted
	}
	return fmt.Errorf("%w: it is that of Office 97-2003", ErrUnsupported)
}

type limitedReaderAt struct {
	r         io.ReaderAt
	remaining int
}

func (l *limitedReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	l.remaining -= len(p)
	if l.remaining < 0 {
		return 0, ErrTooComplex
	}
	return l.r.ReadAt(p, offset)
}

func (a *archive) has(part string) bool { return a.parts[strings.ToLower(part)] != nil }

// read calls visit for the root element of an XML part.
func (a *archive) read(name string, visit func(x *xmlReader, root element) error) error {
	part := a.parts[strings.ToLower(name)]
	if part == nil {
		return fmt.Errorf("%q is missing", name)
	}
	if part.Flags&1 != 0 {
		return ErrEncrypted
	}
	content, err := part.Open()
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	x := &xmlReader{archive: a, in: bufio.NewReader(content)}
	x.decoder = xml.NewDecoder(x)
	return x.children(func(root element) error { return visit(x, root) })
}

// readChildren calls visit for each child of the root element of a part, if there is such a part.
func (a *archive) readChildren(name string, visit func(x *xmlReader, e element) error) error {
	if !a.has(name) {
		return nil
	}
	return a.read(name, func(x *xmlReader, _ element) error {
		return x.children(func(e element) error { return visit(x, e) })
	})
}

// relationship leads from one part of an Office Open XML file to another (ECMA-376, part 2, 9.3).
type relationship struct{ id, kind, target string }

func (a *archive) relationships(part string) (all []relationship, err error) {
	const maxRelationshipBytes = 4 << 20
	folder, name := path.Split(part)
	size := 0
	err = a.readChildren(folder+"_rels/"+name+".rels", func(_ *xmlReader, e element) error {
		target, absolute := strings.CutPrefix(e.attribute("Target"), "/")
		if !absolute {
			target = path.Join(folder, target)
		}
		kind := path.Base(e.attribute("Type"))
		if kind == "hyperlink" {
			return nil
		}
		all = append(all, relationship{id: e.key("Id"), kind: kind, target: target})
		size += len(target) + len(e.attribute("Type"))
		if len(all) > maxStyles || size > maxRelationshipBytes {
			return ErrTooComplex
		}
		return nil
	})
	return all, err
}

// targetOf returns the first part of a kind, or "".
func targetOf(relationships []relationship, kind string) string {
	for _, r := range relationships {
		if r.kind == kind {
			return r.target
		}
	}
	return ""
}

func readOfficeOpenXML(a *archive, b *builder) error {
	top, err := a.relationships("")
	if err != nil {
		return err
	}
	main := targetOf(top, "officeDocument")
	if main == "" {
		return errors.New("the archive holds no document")
	}
	related, err := a.relationships(main)
	if err != nil {
		return err
	}
	return a.read(main, func(x *xmlReader, root element) error {
		switch root.name {
		case "document":
			return readDOCX(x, related, b)
		case "workbook":
			return readXLSX(x, related, b)
		}
		return ErrUnsupported
	})
}

// element is a start tag. Names are compared without their namespaces, which differ between versions of the formats.
type element struct {
	name       string
	attributes []xml.Attr
}

func (e element) attribute(name string) string {
	for _, a := range e.attributes {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// key returns an attribute that is kept in memory, such as a style's name.
func (e element) key(name string) string {
	return strings.Clone(cutText(e.attribute(name), maxNameBytes))
}

// number returns fallback for an attribute that is missing, negative or malformed.
func (e element) number(name string, fallback int) int {
	n, err := strconv.ParseInt(e.attribute(name), 10, 30)
	if err != nil || n < 0 {
		return fallback
	}
	return int(n)
}

func (e element) isTrue(name string) bool {
	return e.attribute(name) == "1" || e.attribute(name) == "true"
}

// xmlReader walks an XML part. It counts unpacked bytes, against ZIP bombs and endless tags.
type xmlReader struct {
	archive           *archive
	in                *bufio.Reader
	decoder           *xml.Decoder
	depth, tokenBytes int
}

// Read is there for xml.NewDecoder, which uses only ReadByte.
func (x *xmlReader) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

func (x *xmlReader) ReadByte() (byte, error) {
	x.tokenBytes++
	x.archive.xmlBytes++
	if x.tokenBytes > maxTokenBytes || x.archive.xmlBytes > maxXMLBytes {
		return 0, ErrTooComplex
	}
	if x.archive.xmlBytes%(16<<10) == 0 && x.archive.interrupted() != nil {
		return 0, x.archive.interrupted()
	}
	return x.in.ReadByte()
}

// content reads to the end of the current element. It calls visit for each child, and skips what visit leaves unread
// of it. text gets the text between the children, and may be nil.
func (x *xmlReader) content(visit func(element) error, text func(string) error) error {
	for level := x.depth; x.depth >= level; {
		x.tokenBytes = 0
		token, err := x.decoder.RawToken()
		switch {
		case errors.Is(err, io.EOF) && x.depth == 0:
			return nil
		case err != nil:
			return err
		}
		switch t := token.(type) {
		case xml.StartElement:
			x.depth++
			if x.depth > maxXMLDepth {
				return ErrTooComplex
			}
			if x.depth == level+1 {
				err = visit(element{t.Name.Local, t.Attr})
			}
		case xml.EndElement:
			x.depth--
		case xml.CharData:
			if text != nil && x.depth == level {
				err = text(string(t))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (x *xmlReader) children(visit func(element) error) error { return x.content(visit, nil) }

// descendants calls visit for all elements inside the current one. visit must not read.
func (x *xmlReader) descendants(visit func(element)) error {
	return x.children(func(e element) error {
		visit(e)
		return x.descendants(visit)
	})
}

// text returns the text of the current element.
func (x *xmlReader) text() (string, error) {
	var all strings.Builder
	err := x.content(func(element) error { return nil }, func(text string) error {
		all.WriteString(text)
		if all.Len() > maxTokenBytes {
			return ErrTooComplex
		}
		return nil
	})
	return all.String(), err
}
