package website

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// HeadersFile is the name of the file with the headers that a site adds to its answers, in the format that Netlify made
// common.
const HeadersFile = "_headers"

// Headers are the rules of a file "_headers". They are read-only.
type Headers struct{ rules []headerRule }

type headerRule struct {
	path   pattern
	fields []field
	// lock is that of Basic-Auth, and lockedPath the path as it is compared for that; nil: there is none.
	lock       Lock
	lockedPath pattern
}

type field struct{ name, value string }

// ownHeaders are those that say how an answer is sent, so that no file can. They are left out, as elsewhere.
var ownHeaders = []string{
	"Accept-Ranges", "Age", "Allow", "Alt-Svc", "Connection", "Content-Encoding", "Content-Length", "Content-Range",
	"Date",
	"Etag", "Last-Modified", "Location", "Server", "Trailer", "Transfer-Encoding", "Upgrade", "Vary",
}

// ParseHeaders reads a file: a path, and below it the headers of what it stands for, each indented. The error is a
// *LineError.
func ParseHeaders(text []byte) (*Headers, error) {
	h := new(Headers)
	fields := 0
	return h, eachLine(HeadersFile, text, func(text string) error {
		line := strings.TrimSpace(text)
		switch {
		case line == "" || line[0] == '#':
			return nil
		case text[0] != ' ' && text[0] != '\t':
			if Restricts(HeadersFile, []byte(line)) && line[0] != '/' { // the error would repeat the password
				return errors.New("Basic-Auth has to be indented below its path")
			}
			if line[0] != '/' {
				return fmt.Errorf("%q is no path: paths begin with '/', and their headers are indented below them", line)
			}
			if strings.ContainsAny(line, " \t") && Restricts(HeadersFile, []byte(line)) {
				return errors.New("Basic-Auth needs a line of its own, indented below its path")
			}
			h.rules = append(h.rules, headerRule{path: newPattern(line, unescape), lockedPath: newLockedPattern(line)})
			return nil
		case len(h.rules) == 0:
			return errors.New("a header needs the path that it is for in a line above it")
		}
		name, value, ok := strings.Cut(line, ":")
		name, value = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(value)
		if Restricts(HeadersFile, []byte(name)) {
			if name != basicAuthHeader {
				value = ""
			}
			lock, err := parseLogins(value)
			last := &h.rules[len(h.rules)-1]
			last.lock = append(last.lock, lock...)
			return err
		}
		if !ok || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return fmt.Errorf("%q is no header: write \"Name: value\"", line)
		}
		if fields++; fields > LinesMax {
			return fmt.Errorf("there are more than %d headers", LinesMax)
		}
		if !slices.Contains(ownHeaders, name) {
			last := &h.rules[len(h.rules)-1]
			last.fields = append(last.fields, field{name, value})
		}
		return nil
	})
}

// Apply sets the headers for a path, with the leading '/'. Where several rules name the same one, it has all values.
func (h *Headers) Apply(path string, to http.Header) {
	set := map[string]bool{}
	for i := range h.rules {
		r := &h.rules[i]
		if _, ok := r.path.match(path); !ok {
			continue
		}
		for _, f := range r.fields {
			switch {
			case !set[f.name]:
				to.Set(f.name, f.value)
			case f.name == "Set-Cookie": // the one that cannot be a list
				to.Add(f.name, f.value)
			default:
				to.Set(f.name, to.Get(f.name)+", "+f.value)
			}
			set[f.name] = true
		}
	}
}
