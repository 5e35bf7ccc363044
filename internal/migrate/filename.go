package migrate

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// EscapeName turns a name that a member chose into one path segment of an export. It percent-encodes slashes, percent
// signs, control characters, invalid UTF-8 and the names "." and "..", so url.PathUnescape gives the name back. The
// caller handles the empty name and file systems' limit of 255 bytes.
func EscapeName(name string) string {
	if name == "." || name == ".." {
		return strings.Repeat("%2E", len(name))
	}
	var escaped strings.Builder
	for name != "" {
		r, size := utf8.DecodeRuneInString(name)
		invalid := r == utf8.RuneError && size == 1
		if invalid || unicode.IsControl(r) || strings.ContainsRune(`/\%`, r) {
			for i := range size {
				fmt.Fprintf(&escaped, "%%%02X", name[i])
			}
		} else {
			escaped.WriteString(name[:size])
		}
		name = name[size:]
	}
	return escaped.String()
}
