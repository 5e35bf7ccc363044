package engine

import (
	"bytes"
	"strings"
	"testing"
)

// FuzzKeysKeepTheirOrder checks the encoding of key text: it is reversible, keeps the order of the texts, keeps
// beginnings as beginnings, and no encoded text begins another.
func FuzzKeysKeepTheirOrder(f *testing.F) {
	for _, pair := range [][2]string{
		{"", "a"},
		{"a", "a\x00"},
		{"a\x00", "a\x00\x00"},
		{"a\x00\xff", "a\x00\x01"},
		{"a\xff", "b"},
		{"a/b", "a0"},
		{"\x00", ""},
		{"ü", "u"},
	} {
		f.Add(pair[0], pair[1])
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		ka, kb := AppendText(nil, a), AppendText(nil, b)
		if got, want := bytes.Compare(ka, kb), strings.Compare(a, b); got != want {
			t.Errorf("order of %q and %q: got %d, want %d", a, b, got, want)
		}
		if a != b && bytes.HasPrefix(kb, ka) {
			t.Errorf("%q begins the encoded %q", a, b)
		}
		if got, want := bytes.HasPrefix(kb, appendPrefix(nil, a)), strings.HasPrefix(b, a); got != want {
			t.Errorf("text of %q begins that of %q: got %t, want %t", a, b, got, want)
		}
		got, rest, err := CutText(append(ka, "rest"...))
		if err != nil || got != a || string(rest) != "rest" {
			t.Errorf("cut %q: got %q, %q, %v", a, got, rest, err)
		}
	})
}

// FuzzCutText gives it bytes that nobody encoded.
func FuzzCutText(f *testing.F) {
	for _, seed := range []string{
		"", "a", "a\x00", "a\x00\x01", "a\x00\x02\x00\x01", "\x00\xff\x00\x01x",
		"\x00\x00\x01",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		key, rest, err := CutText(src)
		if err == nil && !bytes.Equal(append(AppendText(nil, key), rest...), src) {
			t.Errorf("%x was read as %q and %x, which is written differently", src, key, rest)
		}
	})
}
