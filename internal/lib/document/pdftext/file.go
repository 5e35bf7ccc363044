package pdftext

import (
	"bytes"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"sync"
)

// file finds the objects of a PDF file (7.5).
type file struct {
	source io.ReaderAt
	size   int64
	budget *budget
	cipher *documentCipher // nil: the file is not encrypted
	// damaged reports that something on the way to text could not be read.
	damaged bool

	trailer       dictionary
	locations     map[reference]location
	objects       map[reference]any
	objectStreams map[reference]map[reference][]byte // the source of each object in each stream
	fonts         map[reference]*font
	loading       int // how many objects wait for another one
}

// location is where an object is. Both fields are zero for one that was deleted.
type location struct {
	offset    int64
	container reference // an object stream
}

const locationBytes = 48

// open returns the root of the page tree.
func (f *file) open() (pages any, err error) {
	if !bytes.Contains(f.read(0, 1024), []byte("%PDF-")) {
		return nil, ErrDamaged
	}
	for _, index := range []func() error{f.readCrossReferences, f.rebuildCrossReferences} {
		f.trailer, f.cipher = dictionary{}, nil
		f.locations = map[reference]location{}
		f.forgetObjects()
		f.damaged = false
		if err := index(); err != nil {
			return nil, err
		}
		pages = f.dictionary(f.trailer["Root"])["Pages"]
		if f.dictionary(pages) != nil && !f.damaged {
			return pages, nil
		}
	}
	return nil, ErrDamaged
}

func (f *file) forgetObjects() {
	f.objects = map[reference]any{}
	f.objectStreams = map[reference]map[reference][]byte{}
	f.fonts = map[reference]*font{}
}

// read returns up to length bytes.
func (f *file) read(offset int64, length int) []byte {
	if offset < 0 || offset >= f.size || !f.budget.scan(length) {
		return nil
	}
	data := make([]byte, min(int64(length), f.size-offset))
	n, _ := f.source.ReadAt(data, offset) // the owner of source knows of its failures
	return data[:n]
}

func (f *file) lexerAt(offset int64) *lexer {
	if offset < 0 || offset > f.size {
		offset = f.size
	}
	l := newLexer(io.NewSectionReader(f.source, offset, f.size-offset), f.budget)
	l.position = offset
	return l
}

// readCrossReferences follows the sections from the newest to the oldest.
func (f *file) readCrossReferences() error {
	tail := f.read(max(0, f.size-2048), 2048)
	last := bytes.LastIndex(tail, []byte("startxref"))
	if last < 0 {
		return nil
	}
	start := newLexer(bytes.NewReader(tail[last+len("startxref"):]), f.budget).token()
	seen := map[int]bool{0: true}
	for queue := []int{toInt(start)}; len(queue) > 0; queue = queue[1:] {
		if seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		trailer := f.readSection(int64(queue[0]))
		if trailer == nil {
			f.damaged = true
			return nil
		}
		for _, key := range []name{"Root", "Encrypt", "ID"} {
			if f.trailer[key] == nil {
				f.trailer[key] = trailer[key]
			}
		}
		queue = append(queue, toInt(trailer["XRefStm"]), toInt(trailer["Prev"]))
	}
	return f.unlock()
}

func (f *file) addLocation(object reference, at location) {
	if _, known := f.locations[object]; !known && f.budget.keep(locationBytes) {
		f.locations[object] = at
	}
}

// readSection reads a cross-reference table (7.5.4) or stream, and returns its trailer.
func (f *file) readSection(offset int64) dictionary {
	l := f.lexerAt(offset)
	if l.token() != keyword("xref") {
		_, object := f.readObject(offset)
		s, ok := object.(*stream)
		if !ok || s.dictionary["Type"] != name("XRef") {
			return nil
		}
		f.readCrossReferenceStream(s)
		return s.dictionary
	}
	for next := reference(0); ; next++ {
		numbers, word := l.until()
		if word == "trailer" {
			return f.readTrailer(l)
		}
		if word != "n" && word != "f" || len(numbers) < 2 {
			return nil
		}
		if len(numbers) >= 4 { // a subsection begins
			next = reference(toInt(numbers[len(numbers)-4]))
		}
		// A free entry is left out: in a hybrid file it stands for an object that XRefStm has.
		if word == "n" {
			f.addLocation(next, location{offset: int64(toInt(numbers[len(numbers)-2]))})
		}
	}
}

func (f *file) readTrailer(l *lexer) dictionary {
	objects, _ := l.until()
	if len(objects) == 0 || !f.budget.keep(l.allocated) {
		return nil
	}
	trailer, _ := objects[0].(dictionary)
	return trailer
}

// readCrossReferenceStream reads the entries of 7.5.8.
func (f *file) readCrossReferenceStream(s *stream) {
	widths := f.list(s.dictionary["W"])
	if len(widths) != 3 || toInt(widths[1]) < 1 ||
		slices.ContainsFunc(widths, func(w any) bool { return toInt(w) < 0 || toInt(w) > 8 }) {
		f.damaged = true
		return
	}
	data := f.readStream(s)
	subsections := f.list(s.dictionary["Index"])
	if subsections == nil {
		subsections = []any{0.0, s.dictionary["Size"]}
	}
	for ; len(subsections) >= 2; subsections = subsections[2:] {
		for i := range toInt(subsections[1]) {
			fields := [3]int{1, 0, 0}
			for n, w := range widths {
				if len(data) < toInt(w) {
					return
				}
				if toInt(w) > 0 {
					fields[n] = bigEndian(string(data[:toInt(w)]))
				}
				data = data[toInt(w):]
			}
			var at location
			switch fields[0] {
			case 1:
				at.offset = int64(fields[1])
			case 2:
				at.container = reference(fields[1])
			}
			f.addLocation(reference(toInt(subsections[0])+i), at)
		}
	}
}

func bigEndian(digits string) (value int) {
	for i := range len(digits) {
		value = value<<8 | int(digits[i])
	}
	return value
}

var objectStart = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(\d{1,9})\s+\d{1,5}\s+$`) })

// rebuildCrossReferences searches the whole file for objects, as viewers do if the offsets are wrong.
func (f *file) rebuildCrossReferences() error {
	const chunkBytes, margin = 256 << 10, 32
	var containers []reference
	var current reference
	for start := int64(0); start < f.size && f.budget.err == nil; start += chunkBytes {
		from := max(0, start-margin)
		chunk := f.read(from, int(start-from)+chunkBytes+margin)
		for i := int(start - from); i < min(len(chunk), int(start-from)+chunkBytes); i++ {
			switch rest := chunk[i:]; {
			case rest[0] == 'o' && bytes.HasPrefix(rest, []byte("obj")):
				before := chunk[max(0, i-margin):i]
				if m := objectStart().FindSubmatch(before); m != nil && f.budget.keep(locationBytes) {
					number, _ := strconv.Atoi(string(m[1])) // the pattern has checked the digits
					current = reference(number)
					f.locations[current] = location{offset: from + int64(i-len(m[0]))}
				}
			case rest[0] == 't' && bytes.HasPrefix(rest, []byte("trailer")):
				maps.Copy(f.trailer, f.readTrailer(f.lexerAt(from+int64(i+len("trailer")))))
			case rest[0] != '/':
			case bytes.HasPrefix(rest, []byte("/Catalog")):
				f.trailer["Root"] = current
			case bytes.HasPrefix(rest, []byte("/ObjStm")) && f.budget.keep(locationBytes):
				containers = append(containers, current)
			case bytes.HasPrefix(rest, []byte("/XRef")):
				_, object := f.readObject(f.locations[current].offset)
				maps.Copy(f.trailer, f.dictionary(object))
			}
		}
	}
	if err := f.unlock(); err != nil {
		return err
	}
	for _, container := range slices.Backward(containers) {
		for object := range f.objectStream(container) {
			f.addLocation(object, location{container: container})
		}
	}
	f.objects = map[reference]any{}
	f.damaged = false
	return nil
}

// readObject reads the indirect object (7.3.10) at an offset. Its number is 0 if there is none.
func (f *file) readObject(offset int64) (reference, any) {
	l := f.lexerAt(offset)
	header, word := l.until()
	if word != "obj" || len(header) != 2 {
		return 0, nil
	}
	id := objectID{toInt(header[0]), toInt(header[1])}
	if f.cipher != nil {
		l.decrypt = func(s string) string { return f.cipher.decryptString(id, s) }
	}
	objects, word := l.until()
	if len(objects) == 0 || !f.budget.keep(l.allocated) {
		return reference(id.number), nil
	}
	if d, ok := objects[0].(dictionary); ok && word == "stream" {
		l.accept('\r')
		l.accept('\n')
		return reference(id.number), &stream{dictionary: d, offset: l.position, id: id}
	}
	return reference(id.number), objects[0]
}

// resolve returns the object that a reference leads to, and any other object itself.
func (f *file) resolve(object any) any {
	ref, ok := object.(reference)
	if !ok {
		return object
	}
	if known, ok := f.objects[ref]; ok {
		return known
	}
	if f.loading > maxNesting || !f.budget.keep(locationBytes) {
		return nil
	}
	f.objects[ref] = nil // which a loop of references finds
	f.loading++
	object = f.resolve(f.load(ref))
	f.loading--
	f.objects[ref] = object
	return object
}

func (f *file) load(ref reference) any {
	switch at := f.locations[ref]; {
	case at.container != 0:
		l := newLexer(bytes.NewReader(f.objectStream(at.container)[ref]), f.budget)
		if objects, _ := l.until(); len(objects) > 0 && f.budget.keep(l.allocated) {
			return objects[0]
		}
	case at.offset != 0:
		if number, object := f.readObject(at.offset); number == ref {
			return object
		}
	default:
		return nil
	}
	f.damaged = true
	return nil
}

// objectStream splits an object stream (7.5.7) into the sources of its objects.
func (f *file) objectStream(container reference) map[reference][]byte {
	if known, ok := f.objectStreams[container]; ok {
		return known
	}
	sources := map[reference][]byte{}
	f.objectStreams[container] = sources
	data := f.readStream(container)
	first := f.integer(f.dictionary(container)["First"])
	if first < 0 || first > len(data) {
		return sources
	}
	header, _ := newLexer(bytes.NewReader(data[:first]), f.budget).until()
	for ; len(header) >= 2 && f.budget.keep(locationBytes); header = header[2:] {
		start, end := first+toInt(header[1]), len(data)
		if len(header) >= 4 {
			end = first + toInt(header[3])
		}
		if 0 <= start && start <= end && end <= len(data) {
			sources[reference(toInt(header[0]))] = data[start:end]
		}
	}
	return sources
}

// dictionary returns a dictionary, or that of a stream, or nil.
func (f *file) dictionary(object any) dictionary {
	switch o := f.resolve(object).(type) {
	case dictionary:
		return o
	case *stream:
		return o.dictionary
	}
	return nil
}

// list returns the items of an array. Another object counts as an array of one.
func (f *file) list(object any) []any {
	switch o := f.resolve(object).(type) {
	case nil:
		return nil
	case []any:
		return o
	}
	return []any{object}
}

func (f *file) number(object any) float64 {
	number, _ := f.resolve(object).(float64)
	return number
}

func (f *file) integer(object any) int { return toInt(f.resolve(object)) }

func (f *file) name(object any) name {
	n, _ := f.resolve(object).(name)
	return n
}

func (f *file) text(object any) string {
	s, _ := f.resolve(object).(string)
	return s
}
