package k2v

import (
	"encoding/base64"
	"encoding/binary"
	"errors"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/index/item"
)

// A causality token says up to which revision its holder has seen an item, and a marker the same of a range. Clients
// keep them as they are. Each ends with a check that binds it to what it was given for: with a token of another item, a
// writer would replace values that nobody has read.

var (
	errToken  = errors.New("k2v: not a causality token of this item")
	errMarker = errors.New("k2v: not a marker of this range")
)

const (
	revisionLen = 8
	checkLen    = 4
)

var encoding = base64.RawURLEncoding

// check is over everything that a token stands for.
func check(kind string, body []byte, names ...string) []byte {
	h := blake3.New()
	_, _ = h.WriteString(kind)
	_, _ = h.Write(binary.AppendUvarint(nil, uint64(len(body))))
	_, _ = h.Write(body)
	for _, n := range names {
		_, _ = h.Write(binary.AppendUvarint(nil, uint64(len(n))))
		_, _ = h.WriteString(n)
	}
	return h.Sum(nil)[:checkLen]
}

// tokenOf is what a client gets with an item.
func tokenOf(partition, key string, revision uint64) string {
	body := binary.BigEndian.AppendUint64(nil, revision)
	return encoding.EncodeToString(append(body, check("item", body, partition, key)...))
}

// parseToken gives the revision of a token, and errToken for what tokenOf never gave for the item.
func parseToken(text, partition, key string) (uint64, error) {
	raw, err := encoding.DecodeString(text)
	if err != nil || len(raw) != revisionLen+checkLen {
		return 0, errToken
	}
	body := raw[:revisionLen]
	if string(check("item", body, partition, key)) != string(raw[revisionLen:]) {
		return 0, errToken
	}
	return binary.BigEndian.Uint64(body), nil
}

// markerOf is what a client gets with the changes of a range. See item.Changes for what began means.
func markerOf(partition string, s item.Span, revision, began uint64) string {
	body := binary.BigEndian.AppendUint64(nil, revision)
	body = binary.BigEndian.AppendUint64(body, began)
	body = append(binary.AppendUvarint(body, uint64(len(s.From))), s.From...)
	if s.Bounded {
		body = append(body, s.To...)
	}
	last := byte(0)
	if s.Bounded {
		last = 1
	}
	body = append(body, last)
	return encoding.EncodeToString(append(body, check("range", body, partition)...))
}

// parseMarker reads a marker, which must be of a range that contains the span.
func parseMarker(text, partition string, s item.Span) (revision, began uint64, err error) {
	raw, err := encoding.DecodeString(text)
	if err != nil || len(raw) < 2*revisionLen+2+checkLen {
		return 0, 0, errMarker
	}
	body := raw[:len(raw)-checkLen]
	if string(check("range", body, partition)) != string(raw[len(body):]) {
		return 0, 0, errMarker
	}
	rest := body[2*revisionLen : len(body)-1]
	n, width := binary.Uvarint(rest)
	if width <= 0 || n > uint64(len(rest)-width) {
		return 0, 0, errMarker
	}
	of := item.Span{
		From: string(rest[width : width+int(n)]), To: string(rest[width+int(n):]),
		Bounded: body[len(body)-1] == 1,
	}
	if of.And(s) != s {
		return 0, 0, errMarker
	}
	return binary.BigEndian.Uint64(body), binary.BigEndian.Uint64(body[revisionLen:]), nil
}
