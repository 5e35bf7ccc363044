package vcard

import (
	"slices"
	"strings"
	"testing"
)

func text(lines string) string {
	return "BEGIN:VCARD\r\n" + strings.ReplaceAll(lines, "|", "\r\n") + "\r\nEND:VCARD\r\n"
}

func parse(t *testing.T, data string) Card {
	t.Helper()
	card, err := Parse([]byte(data))
	if err != nil {
		t.Fatal(err)
	}
	return card
}

var (
	phone = text("VERSION:2.1|N;CHARSET=ISO-8859-2;QUOTED-PRINTABLE:Wa=B3=|=EAsa;Lech|TEL;CELL;PREF:1|UID:u")
	rich  = text(`VERSION:4.0|CATEGORIES:a,b\,c|item1.EMAIL;LABEL="a:b":a@b|NOTE:a\, b\n\\n|ORG:a\;b;c|PHOTO:data:a;b,c|UID:v`)
)

func TestAFileIsSplitIntoCardsThatCardDAVCarries(t *testing.T) {
	cards, err := Split([]byte(phone + "BEGIN:VCARD\nFN:broken\n" + rich + text("VERSION:3.0|TEL:2")))
	want := text("VERSION:3.0|FN:Lech Wałęsa|N:Wałęsa;Lech|TEL;TYPE=CELL,PREF:1|UID:u")
	if len(cards) != 4 || string(cards[0]) != want || string(cards[2]) != rich || UID(parse(t, string(cards[3]))) == "" {
		t.Errorf("got %q, %v", cards, err)
	}
}

func TestEscapesSurviveAChange(t *testing.T) {
	if card := parse(t, rich); string(Encode(card)) != rich || card.Value("NOTE") != "a, b\n\\n" {
		t.Errorf("got %s", Encode(card))
	}
}

func TestGroupsAreKnownInBothForms(t *testing.T) {
	for _, prefix := range []string{"", "X-ADDRESSBOOKSERVER-"} {
		card := parse(t, text(prefix+"KIND:group|"+prefix+"MEMBER:urn:uuid:1"))
		if !IsGroup(card) || !slices.Equal(Members(card), []string{"1"}) {
			t.Errorf("got %v", card)
		}
	}
}

func TestMergeLosesNoValue(t *testing.T) {
	got := Encode(Merge(parse(t, text("UID:1|FN:Ada|TEL:1 2|item1.URL:a|item1.X-ABLABEL:blog")),
		parse(t, text("UID:2|FN:Ada L.|TEL:12|TEL:3|item1.URL:b|item1.X-ABLABEL:blog|NOTE:n"))))
	want := text(`VERSION:3.0|FN:Ada|NOTE:FN: Ada L.\nn|TEL:1 2|TEL:3|UID:1|item1.URL:a|item2.URL:b|` +
		"item1.X-ABLABEL:blog|item2.X-ABLABEL:blog")
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(phone))
	f.Add([]byte(rich))
	f.Fuzz(func(t *testing.T, data []byte) {
		Split(data)
		if card, err := Parse(data); err == nil {
			again := parse(t, string(Encode(card)))
			for name := range card {
				if len(again[name]) != len(card[name]) && name != "VERSION" {
					t.Errorf("%s has changed in %q", name, Encode(card))
				}
			}
			Merge(card, again)
		}
	})
}
