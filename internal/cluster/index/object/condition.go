package object

import (
	"bytes"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
)

// check decides a condition against the current version, nil when there is none, in the order of RFC 9110 §13.2.2.
//
// If-Match on a missing object is NotFound and not PreconditionFailed (S3: "How to prevent object overwrites with
// conditional writes": 404 when the key does not exist).
func check(p *indexpb.Condition, current *indexpb.Record) engine.Code {
	if len(p.GetIfMatch()) > 0 {
		if current == nil {
			return engine.NotFound
		}
		if !anyTag(p.GetIfMatch(), func(tag []byte) bool { return bytes.Equal(tag, current.Etag) }) {
			return engine.PreconditionFailed
		}
	}
	if p.GetIfSeq() != 0 && p.GetIfSeq() != current.GetSeq() {
		return engine.PreconditionFailed
	}
	if len(p.GetIfNoneMatch()) > 0 && current != nil {
		if anyTag(p.GetIfNoneMatch(), func(tag []byte) bool { return weakEqual(tag, current.Etag) }) {
			return engine.PreconditionFailed
		}
	}
	return engine.OK
}

// anyTag reports whether one of the tags is "*" or matches.
func anyTag(tags [][]byte, matches func(tag []byte) bool) bool {
	for _, tag := range tags {
		if string(tag) == "*" || matches(tag) {
			return true
		}
	}
	return false
}

// weakEqual compares as If-None-Match does: a weak tag equals a strong one (RFC 9110 §8.8.3.2).
func weakEqual(a, b []byte) bool {
	return bytes.Equal(bytes.TrimPrefix(a, []byte("W/")), bytes.TrimPrefix(b, []byte("W/")))
}
