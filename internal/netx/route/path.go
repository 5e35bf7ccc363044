package route

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// maxNameLength bounds a route's host and path together, since the name of a setting has 128 bytes.
const maxNameLength = hostMax

// TicketPath is where the hosts of routes with a login take their tickets.
const TicketPath = "/.well-known/grange/login"

// reservedPaths are answered by Grange on every host.
var reservedPaths = []string{"/.well-known/grange", "/.well-known/acme-challenge"}

// plainSegment has only characters that no client escapes, and not only dots.
var plainSegment = regexp.MustCompile(`^\.*[A-Za-z0-9_~@-][A-Za-z0-9._~@-]*$`)

// ParseName reads the name of a route: a host, as for ParseHost, and optionally a path prefix, as in
// example.org/_matrix. The path is returned without a final "/" or "/*", so it is empty for a whole host. The error is
// ErrInvalid.
func ParseName(text string) (host, path string, err error) {
	hostText, path, _ := strings.Cut(strings.TrimSpace(text), "/")
	if strings.Contains(text, "://") {
		hostText = text // which ParseHost refuses, and quotes whole
	}
	host, err = ParseHost(hostText)
	if err != nil {
		return "", "", err
	}
	path = strings.TrimSuffix(strings.TrimSuffix("/"+path, "/*"), "/")
	if path == "" {
		return host, "", nil
	}
	overlaps := func(reserved string) bool {
		return strings.HasPrefix(reserved+"/", path+"/") || strings.HasPrefix(path+"/", reserved+"/")
	}
	switch {
	case slices.ContainsFunc(strings.Split(path[1:], "/"), func(s string) bool { return !plainSegment.MatchString(s) }):
		err = fmt.Errorf("%w: path %q: use letters, digits and . _ ~ @ -, as in /_matrix", ErrInvalid, path)
	case strings.HasPrefix(host, anyLabel):
		err = fmt.Errorf("%w: a route with a path needs a host without \"*\"", ErrInvalid)
	case slices.ContainsFunc(reservedPaths, overlaps):
		err = fmt.Errorf("%w: path %q: Grange answers %s itself", ErrInvalid, path, strings.Join(reservedPaths, " and "))
	case len(host)+len(path) > maxNameLength:
		err = fmt.Errorf("%w: host and path are longer than %d characters", ErrInvalid, maxNameLength)
	}
	return host, path, err
}

// Name is the route's host and path, as ParseName reads them.
func (r *Route) Name() string { return r.Host + r.Path }

// SplitSetting returns the host and the path of the route that a setting holds.
func SplitSetting(setting string) (host, path string) {
	name := strings.TrimPrefix(setting, settings)
	host, _, _ = strings.Cut(name, "/")
	return host, name[len(host):]
}

// MatchPath finds, among the path routes of one host, the route with the longest prefix of whole segments; nil if there
// is none. escapedPath is as the client sent it.
//
// Paths are passed on unchanged, and upstreams disagree on what they mean: some resolve "..", merge slashes, split at
// "%2F" or "\", drop ";parameters" or ignore case. A request could so reach a path that no route exposes, or one that
// needs a login. isAmbiguous reports a path with a dot segment, or one that such a reading gives to another route.
func MatchPath(routes []*Route, escapedPath string) (match *Route, isAmbiguous bool) {
	segments := strings.Split(strings.TrimPrefix(escapedPath, "/"), "/")
	withoutParameters := make([]string, len(segments))
	for i, segment := range segments {
		segments[i] = unescape(segment)
		segment, _, _ = strings.Cut(segment, ";")
		withoutParameters[i] = unescape(segment)
	}
	match, depth := longestPrefix(routes, segments, func(a, b string) bool { return a == b })
	for _, reading := range [][]string{normalize(segments), normalize(withoutParameters)} {
		_, otherDepth := longestPrefix(routes, reading, strings.EqualFold)
		if otherDepth != depth || slices.Contains(reading, ".") || slices.Contains(reading, "..") {
			return nil, true
		}
	}
	return match, false
}

func unescape(segment string) string {
	if decoded, err := url.PathUnescape(segment); err == nil {
		return decoded
	}
	return segment
}

// normalize reads decoded segments as the most lenient upstream would, but leaves dot segments in place.
func normalize(segments []string) (normal []string) {
	for _, segment := range segments {
		for part := range strings.FieldsFuncSeq(segment, func(c rune) bool { return c == '/' || c == '\\' }) {
			part, _, _ = strings.Cut(part, ";")
			if part != "" {
				normal = append(normal, part)
			}
		}
	}
	return normal
}

// longestPrefix also returns the number of segments in the match's path.
func longestPrefix(routes []*Route, segments []string, equal func(a, b string) bool) (match *Route, depth int) {
	for _, r := range routes {
		prefix := strings.Split(r.Path[1:], "/")
		if len(prefix) > depth && len(prefix) <= len(segments) && slices.EqualFunc(prefix, segments[:len(prefix)], equal) {
			match, depth = r, len(prefix)
		}
	}
	return match, depth
}
