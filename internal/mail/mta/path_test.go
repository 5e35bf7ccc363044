package mta

import (
	"strings"
	"testing"
)

func FuzzAnAddressIsSentAsItWasUnderstood(f *testing.F) {
	for _, seed := range []string{
		"ada@example.org", `"a@b\"c"@example.org`, "a> NOTIFY=x@bücher.test", "a\r\nDATA@x.test", `a\b@x`, `""a""@x`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, ok := parsePath(text)
		if !ok {
			return
		}
		sent := p.String()
		again, _ := parsePath(sent)
		if again != p || strings.ContainsAny(sent, "\r\n\x00") || sent[0] != '"' && strings.ContainsAny(sent, "<> ") {
			t.Errorf("%q is sent as %q, which is %#v", text, sent, again)
		}
	})
}
