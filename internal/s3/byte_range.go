package s3

import (
	"strconv"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/netx/content"
)

func invalidRange(header string, size int64) *Error {
	return fail(InvalidRange).
		with("RangeRequested", header).
		with("ActualObjectSize", strconv.FormatInt(size, 10))
}

// partSpan is the span of one part of an object, and that part. An object that was put in one piece is its own part 1.
// Parts count from 1 without gaps, whatever numbers they were uploaded with: clients read them from 1 to PartsCount.
func partSpan(v *object.Version, parts []object.PartRef, number int) (content.Span, *object.PartRef, error) {
	if len(parts) == 0 {
		if number != 1 {
			return content.Span{}, nil, invalidPartNumber(number, 1)
		}
		return content.Span{Length: v.Size, Partial: v.Size > 0}, nil, nil
	}
	if number > len(parts) {
		return content.Span{}, nil, invalidPartNumber(number, len(parts))
	}
	p := &parts[number-1]
	return content.Span{Offset: p.Offset, Length: p.Size, Partial: p.Size > 0}, p, nil
}

func invalidPartNumber(number, parts int) *Error {
	return fail(InvalidPartNumber).
		with("PartNumberRequested", strconv.Itoa(number)).
		with("ActualPartCount", strconv.Itoa(parts))
}

// parseCopyRange reads x-amz-copy-source-range, which must be exact and lie within the source.
func parseCopyRange(header string, size int64) (content.Span, error) {
	if header == "" {
		return content.Span{Length: size}, nil
	}
	malformed := invalidArgument("x-amz-copy-source-range", header,
		"The x-amz-copy-source-range value must be of the form bytes=first-last where first and last are the zero-based "+
			"offsets of the first and last bytes to copy")
	spec, ok := strings.CutPrefix(header, "bytes=")
	if !ok {
		return content.Span{}, malformed
	}
	firstText, lastText, _ := strings.Cut(spec, "-")
	first, okFirst := content.ParseDigits(firstText)
	last, okLast := content.ParseDigits(lastText)
	if !okFirst || !okLast || first > last {
		return content.Span{}, malformed
	}
	if last >= size {
		return content.Span{}, invalidArgument("x-amz-copy-source-range", header,
			"Range specified is not valid for source object of size: "+strconv.FormatInt(size, 10))
	}
	return content.Span{Offset: first, Length: last - first + 1, Partial: true}, nil
}
