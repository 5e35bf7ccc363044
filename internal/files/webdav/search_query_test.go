package webdav

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"grange/internal/files"
	"grange/internal/files/dav"
)

func FuzzLike(f *testing.F) {
	for _, pattern := range []string{"", "%", "a%", "%a", "a%a", "%b%a%", "aba", "ab%ba"} {
		f.Add("aba", pattern)
	}
	f.Fuzz(func(t *testing.T, text, pattern string) {
		reference, err := regexp.Compile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), "%", ".*") + "$")
		if err == nil && utf8.ValidString(text) && isLike(text, pattern) != reference.MatchString(text) {
			t.Errorf("%q like %q: got %t", text, pattern, isLike(text, pattern))
		}
	})
}

func FuzzSearchQuery(f *testing.F) {
	f.Add(`<b xmlns="DAV:"><where><not><gt><prop><size/></prop><literal>1</literal></gt></not></where>` +
		`<orderby><order><prop><displayname/></prop></order></orderby></b>`)
	f.Fuzz(func(t *testing.T, document string) {
		basic, err := dav.ParseXML([]byte(document))
		if err != nil {
			return
		}
		if q, err := parseSearch(basic); err == nil {
			if p := planSearch(basic); p.name != nil && len(p.name) == 0 {
				t.Error("the index is asked for no name")
			}
			one := candidate{&resource{}, &files.Info{Path: "a"}}
			if q.matches(one.info); q.compare(one, one) != 0 {
				t.Error("a file differs from itself")
			}
		}
	})
}
