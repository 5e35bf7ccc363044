package ldap

import (
	"errors"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// The tags of ASN.1 that LDAP uses everywhere. Those of its own are beside what they name.
const (
	tagBoolean  asn1.Tag = 0x01
	tagInteger  asn1.Tag = 0x02
	tagString   asn1.Tag = 0x04
	tagEnum     asn1.Tag = 0x0a
	tagSequence asn1.Tag = 0x30
	tagSet      asn1.Tag = 0x31
)

// lengthSizeMax is how many bytes the length of an element may take: some clients always use four.
const lengthSizeMax = 4

// decoder reads elements one after the other, in the part of BER that LDAP allows (RFC 4511, 5.1). What it gives points
// into the bytes of the request, so reading takes no memory, whatever they claim. (Libraries build a tree first, which
// takes 150 times the size of a request of small elements.) The first error stays: callers look at it at the end.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = refuse(ProtocolError, "The request is malformed: "+format+".", args...)
	}
	d.rest = nil
}

// more tells whether another element follows.
func (d *decoder) more() bool { return d.err == nil && len(d.rest) > 0 }

// next gives the next element, whatever it is.
func (d *decoder) next() (asn1.Tag, []byte) {
	tag, header, length, err := parseHeader(d.rest)
	if err != nil {
		d.fail("%v", err)
		return 0, nil
	}
	if length > len(d.rest)-header {
		d.fail("an element is longer than what it stands in")
		return 0, nil
	}
	content := d.rest[header : header+length]
	d.rest = d.rest[header+length:]
	return tag, content
}

// expect gives the content of the next element, which has to have the tag.
func (d *decoder) expect(want asn1.Tag) []byte {
	tag, content := d.next()
	if d.err == nil && tag != want {
		d.fail("tag %#x stands where %#x is expected", uint8(tag), uint8(want))
		return nil
	}
	return content
}

// optional gives the content of the next element if it has the tag, and else leaves it there.
func (d *decoder) optional(tag asn1.Tag) ([]byte, bool) {
	if !d.more() || asn1.Tag(d.rest[0]) != tag {
		return nil, false
	}
	return d.expect(tag), true
}

// inside reads what the next element consists of, which has to be a sequence.
func (d *decoder) inside() *decoder {
	content := d.expect(tagSequence)
	return &decoder{rest: content, err: d.err}
}

func (d *decoder) text() string { return string(d.expect(tagString)) }

func (d *decoder) boolean() bool {
	b := d.expect(tagBoolean)
	if d.err == nil && len(b) != 1 {
		d.fail("a boolean has %d bytes", len(b))
	}
	return len(b) == 1 && b[0] != 0
}

// number reads an integer or an enumeration from 0 to 2³¹-1: LDAP has no others.
func (d *decoder) number(tag asn1.Tag) int {
	n, ok := parseNumber(d.expect(tag))
	if d.err == nil && !ok {
		d.fail("a number is not from 0 to 2147483647")
	}
	return n
}

func parseNumber(b []byte) (n int, ok bool) {
	if len(b) == 0 || len(b) > 4 || b[0] >= 0x80 {
		return 0, false
	}
	for _, c := range b {
		n = n<<8 | int(c)
	}
	return n, true
}

// parseHeader reads the tag and the length that begin an element, and tells how many bytes they take.
func parseHeader(b []byte) (tag asn1.Tag, size, length int, err error) {
	if len(b) < 2 || len(b) < 2+lengthSize(b[1]) {
		return 0, 0, 0, errors.New("it ends in the middle")
	}
	more := lengthSize(b[1])
	switch {
	case b[0]&0x1f == 0x1f:
		return 0, 0, 0, errors.New("a tag has several bytes")
	case b[1] == 0x80:
		return 0, 0, 0, errors.New("an element has no length")
	case more > lengthSizeMax || more == lengthSizeMax && b[2] >= 0x80:
		return 0, 0, 0, errors.New("an element is too long")
	case more == 0:
		length = int(b[1])
	}
	for _, c := range b[2 : 2+more] {
		length = length<<8 | int(c)
	}
	return asn1.Tag(b[0]), 2 + more, length, nil
}

// lengthSize is how many bytes follow the first one of a length.
func lengthSize(first byte) int {
	if first < 0x80 {
		return 0
	}
	return int(first & 0x7f)
}

// encoder writes elements.
type encoder = cryptobyte.Builder

func addText(b *encoder, tag asn1.Tag, text string) {
	b.AddASN1(tag, func(b *encoder) { b.AddBytes([]byte(text)) })
}
