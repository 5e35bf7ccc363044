package search

import (
	"strings"
	"testing"

	"grange/internal/lib/words"
	"grange/internal/mail/message"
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
	const passageBytes = 32 << 10
	for shift := range 16 {
		root, err := message.Parse(strings.NewReader("\r\n" + strings.Repeat("x", passageBytes-shift) + "un été 日本語"))
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]bool{"ÉTÉ 日本": true, "ete": true, "hiver": false} {
			if got, err := partContains(root, words.Fold(text)); got != want || err != nil {
				t.Errorf("%s: got %v, %v", text, got, err)
			}
		}
	}
}
