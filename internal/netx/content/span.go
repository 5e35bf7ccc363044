package content

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
)

// ErrOutside reports a range that lies outside of the object. The answer is 416, with Unsatisfied as its Content-Range.
var ErrOutside = errors.New("content: the range lies outside of the object")

// Span is a run of bytes of an object.
type Span struct {
	Offset, Length int64
	Partial        bool // the answer is 206
}

// SpanOf is what a request wants to read of a version (RFC 9110 §14). One range is honoured. Several, another unit and
// what is not understood are ignored, as AWS and the RFC have it: the answer is the whole object. So it is when
// If-Range names another state of the object. The error is ErrOutside.
func SpanOf(h http.Header, v *object.Version) (Span, error) {
	header := h.Get("Range")
	if header == "" || !rangeStands(h.Get("If-Range"), v) {
		return Span{Length: v.Size}, nil
	}
	return parseRange(header, v.Size)
}

// rangeStands decides If-Range (RFC 9110 §13.1.5): if the object is another one, the range means nothing.
func rangeStands(condition string, v *object.Version) bool {
	if condition == "" {
		return true
	}
	if date, err := http.ParseTime(condition); err == nil {
		return v.Modified.Truncate(time.Second).Equal(date)
	}
	return strings.Trim(condition, `"`) == v.ETag
}

func parseRange(header string, size int64) (Span, error) {
	whole := Span{0, size, false}
	spec, ok := strings.CutPrefix(header, "bytes=")
	if !ok || strings.Contains(spec, ",") {
		return whole, nil
	}
	firstText, lastText, ok := strings.Cut(strings.TrimSpace(spec), "-")
	if !ok {
		return whole, nil
	}
	if firstText == "" {
		n, ok := ParseDigits(lastText)
		if !ok {
			return whole, nil
		}
		n = min(n, size)
		if n == 0 {
			return Span{}, ErrOutside
		}
		return Span{size - n, n, true}, nil
	}
	first, ok := ParseDigits(firstText)
	if !ok {
		return whole, nil
	}
	last := size - 1
	if lastText != "" {
		n, ok := ParseDigits(lastText)
		if !ok || n < first {
			return whole, nil
		}
		last = min(last, n)
	}
	if first >= size {
		return Span{}, ErrOutside
	}
	return Span{first, last - first + 1, true}, nil
}

// ParseDigits reads digits and nothing else. A number beyond int64 is as large as it gets.
func ParseDigits(s string) (int64, bool) {
	if s == "" || strings.Trim(s, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return 1<<63 - 1, true // only the range can be wrong
	}
	return n, true
}

// Status is that of the answer.
func (s Span) Status() int {
	if s.Partial {
		return http.StatusPartialContent
	}
	return http.StatusOK
}

// ContentRange is the value of Content-Range for a partial answer about an object of the size.
func (s Span) ContentRange(size int64) string {
	return "bytes " + strconv.FormatInt(s.Offset, 10) + "-" + strconv.FormatInt(s.Offset+s.Length-1, 10) + "/" +
		strconv.FormatInt(size, 10)
}

// Unsatisfied is the value of Content-Range that goes with ErrOutside.
func Unsatisfied(size int64) string { return "bytes */" + strconv.FormatInt(size, 10) }
