package message

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"time"
)

// Header is the fields of a message or a part as they were written, without the empty line that ends them.
type Header []byte

// Field is one field as it was written: name, colon, and value with all its line ends.
type Field []byte

// ReadHeader reads the header of a message. Of a longer one than MaxHeaderBytes it gives the beginning.
func ReadHeader(c Content) (Header, error) {
	root, err := ParseHeader(c)
	return root.Header, err
}

// Fields yields the fields in their order. A line without a colon is a field without a name.
func (h Header) Fields() iter.Seq[Field] {
	return func(yield func(Field) bool) {
		for start, end := 0, 0; end < len(h); {
			if i := bytes.IndexByte(h[end:], '\n'); i >= 0 {
				end += i + 1
			} else {
				end = len(h)
			}
			if end < len(h) && (h[end] == ' ' || h[end] == '\t') {
				continue
			}
			if !yield(Field(h[start:end:end])) {
				return
			}
			start = end
		}
	}
}

// Name is the name as it was written.
func (f Field) Name() string {
	return string(bytes.TrimRight(f[:max(0, bytes.IndexByte(f, ':'))], " \t"))
}

// Is says whether the field has this name, in whichever case.
func (f Field) Is(name string) bool {
	n := len(name)
	for n < len(f) && (f[n] == ' ' || f[n] == '\t') {
		n++
	}
	return n < len(f) && f[n] == ':' && strings.EqualFold(string(f[:len(name)]), name)
}

// Raw is all that follows the colon, but for the last line end.
func (f Field) Raw() []byte { return bytes.TrimRight(f[bytes.IndexByte(f, ':')+1:], "\r\n") }

// Value is the value on one line (RFC 5322, 2.2.3), without white space around it, and not decoded.
func (f Field) Value() string {
	value := string(bytes.Trim(f.Raw(), " \t\r\n"))
	return strings.ReplaceAll(strings.ReplaceAll(value, "\r", ""), "\n", "")
}

// Text is the value for people to read: see DecodeWords.
func (f Field) Text() string { return DecodeWords(f.Value()) }

// Field is the first field of a name, or nil.
func (h Header) Field(name string) Field {
	for f := range h.Fields() {
		if f.Is(name) {
			return f
		}
	}
	return nil
}

// Get is the Value of the first field of a name, or "".
func (h Header) Get(name string) string { return h.Field(name).Value() }

// Text is the Text of the first field of a name, or "".
func (h Header) Text(name string) string { return h.Field(name).Text() }

// All is the Value of each field of a name.
func (h Header) All(name string) (values []string) {
	for f := range h.Fields() {
		if f.Is(name) {
			values = append(values, f.Value())
		}
	}
	return values
}

// Addresses are those of all fields of a name, also from within groups.
func (h Header) Addresses(name string) (addresses []Address) {
	for _, value := range h.All(name) {
		for _, group := range ParseAddresses(value) {
			addresses = append(addresses, group.Members...)
		}
	}
	return slices.DeleteFunc(addresses, func(a Address) bool { return a.Email() == "" }) // "Mailer <>"
}

// MessageIDs are those in the first field of a name: see ParseMessageIDs.
func (h Header) MessageIDs(name string) []string { return ParseMessageIDs(h.Get(name)) }

// Date is when the message says it was written, in the writer's zone. It is zero if that cannot be read.
func (h Header) Date() time.Time { return ParseDate(h.Get("Date")) }
