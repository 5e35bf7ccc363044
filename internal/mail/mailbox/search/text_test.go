package search

import (
	"strings"
	"testing"
	"testing/iotest"
)

// Finding, sorting and threading are tested by the dialogues of package imap.

func TestBaseSubjectFollowsRFC5256(t *testing.T) {
	for in, want := range map[string]string{
		"Re: [list] RE[2] :  a \t b (fwd) ": "A B", "[Fwd: re: x]": "X", "[a] [b]": "[B]", "Ready: x": "READY: X", "re:": "",
	} {
		if got, _ := baseSubject(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestTextIsFoundAcrossReads(t *testing.T) {
	for text, want := range map[string]bool{"ÉTÉ 日本": true, "hiver": false} {
		got, err := streamContains(iotest.OneByteReader(strings.NewReader("un été 日本語")), Fold(text))
		if got != want || err != nil {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}
