package analysis

import (
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"grange/internal/lib/phrase"
	"grange/internal/lib/words"
	"grange/internal/mail/message"
)

const sample = "From: =?iso-8859-1?q?Andr=E9?= <andre@example.org>\r\nTo: ada@example.net\r\nCc: Zoé <z@example.net>\r\n" +
	"Subject: =?utf-8?b?UsOpdW5pb24=?= de mars\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n" +
	"--b\r\nContent-Type: text/html; charset=koi8-r\r\n\r\n<head><title>hidden</title><style>p{color:red}</style></head>" +
	"<table><td>assembl&eacute;e\r\n g&eacute;<b>n&eacute;</b>rale</td><td>\xcd\xc9\xd2<img alt=logo src=pixel>" +
	"&#26481;&#20140;&#37117; 1 &lt; 2 l&rsquo;&eacute;cole</table>\r\n" +
	"--b\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment; filename*=utf-8''proc%C3%A8s_verbal.pdf\r\n" +
	"\r\nbinary\r\n--b\r\nContent-Type: message/rfc822\r\n\r\nSubject: inner\r\n\r\nforwarded\r\n--b--\r\n"

func parse(t testing.TB, text string) *message.Part {
	t.Helper()
	root, err := message.Parse(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func terms(t testing.TB, text string) []Term {
	t.Helper()
	q, err := ParseQuery(text, time.UTC)
	if err != nil {
		t.Fatal(err)
	}
	return q.Terms
}

func TestQueriesMatchWhatAReaderSees(t *testing.T) {
	root := parse(t, sample)
	for query, want := range map[string]bool{
		"reunion": true, "REUN": true, "union": false, `"reun"`: false, "r": false, "r*": true, "generale": true,
		`"assemblée générale"`: true, "« assemblee generale »": true, "'assemblee generale'": true,
		`"générale assemblée"`: false, `"mars assemblée"`: false, "générale assemblée": true, `"générale`: true,
		"table": false, "color": false, "hidden": false, "pixel": false, "binary": false, "logo": true, "МИР": true,
		"l'école": true, "d’école": true, `"l'école"`: true, "東京": true, "京東": false, "verbal": true,
		"filename:proc": true, "filename:mars": false, "inner forwarded": true, "subject:inner": false,
		"from:andre": true, "De: André": true, "from:ada": false, "to:zoe": true, "from:andre@example.org": true,
		"from:andre@example.net": false, `subject:"de mars"`: true, "mars -avril": true, "mars -logo": false,
		"-from:ada": true, "?!": false, "mars ?": true, "Fwd: mars": false, "": true,
	} {
		if got, err := Match(root, terms(t, query)); got != want || err != nil {
			t.Errorf("%s: got %v, %v; want %v", query, got, err, want)
		}
	}
}

func TestLongTextsAreSearchedToTheirEnd(t *testing.T) {
	const plain, html = "Subject: x\r\n\r\n", "Content-Type: text/html\r\n\r\n"
	for name, text := range map[string]string{
		"a phrase across passages": plain + strings.Repeat("a ", passageBytes/2-3) + "last words",
		"no white space":           plain + strings.Repeat("語", passageBytes) + "last-words",
		"an oversized tag":         html + `<img src="data:` + strings.Repeat("junk/", maxTokenBytes/2) + `">last words`,
		"an oversized text":        html + "<p>" + strings.Repeat("text ", maxTokenBytes/2) + "last words",
		"a closed title":           html + "<title/><p>last words",
	} {
		if got, err := Match(parse(t, text), terms(t, `"last words" -junk`)); !got || err != nil {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
	}
}

func TestFiltersAndDates(t *testing.T) {
	zone := time.FixedZone("", 3600)
	q, err := ParseQuery("has:attachment -is:unread is:starred après:2026/3/1 before:2026-04 before:2027", zone)
	if err != nil || !*q.HasAttachment || *q.Unread || !*q.Starred || len(q.Terms) != 0 {
		t.Fatalf("got %+v, %v", q, err)
	}
	march := time.Date(2026, 3, 1, 0, 0, 0, 0, zone)
	if !q.InPeriod(march) || q.InPeriod(march.Add(-time.Second)) || q.InPeriod(march.AddDate(0, 1, 0)) {
		t.Errorf("got the period from %v to %v, want March", q.After, q.Before)
	}
	for query, want := range map[string]string{
		"before:03/04/2026": "03/04/2026", "after:2026-02-30": "2026-02-30", "after:": "year", "is:big": "is:big",
		strings.Repeat("a ", MaxTerms+1): "too long", strings.Repeat("a", MaxQueryBytes+1): "too long",
	} {
		_, err := ParseQuery(query, zone)
		if e, ok := errors.AsType[*phrase.Error](err); !ok || !strings.Contains(e.Phrase.String(), want) {
			t.Errorf("%.20s: got %v, want an error that says %q", query, err, want)
		}
	}
}

func TestSnippetsAreMarkedAndEscaped(t *testing.T) {
	for query, want := range map[string]string{
		`generale "l'ecole" -logo`: "assemblée <mark>générale</mark> мир logo 東京都 1 &lt; 2 <mark>l’école</mark>",
		"verb":                     "procès_<mark>verbal</mark>.pdf",
		"mars":                     "",
	} {
		if got, err := BodySnippet(parse(t, sample), terms(t, query)); got.HTML() != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", query, got.HTML(), err, want)
		}
	}
}

func FuzzQuery(f *testing.F) {
	f.Add(`from:"a b" -c* l'é after:2026-1 « x » 'y\' z'`, sample)
	f.Add("a", "Subject: x\r\n\r\n"+strings.Repeat("<a& ", 200))
	f.Add("語 ŉ", "Content-Type: text/html\r\n\r\n語ŉ<p title='語'>")
	f.Fuzz(func(t *testing.T, query, text string) {
		q, err := ParseQuery(query, time.UTC)
		if err != nil {
			if _, ok := errors.AsType[*phrase.Error](err); !ok {
				t.Fatalf("got %v, want an error for the user", err)
			}
			return
		}
		root := parse(t, text)
		snippet, err := BodySnippet(root, q.Terms)
		got := snippet.HTML()
		bare := strings.NewReplacer("<mark>", "", "</mark>", "").Replace(got)
		if err != nil || len(got) > words.MaxSnippetBytes || !utf8.ValidString(got) || strings.ContainsAny(bare, "<>") {
			t.Fatalf("got the snippet %q, %v", got, err)
		}
		for w := range words.Split(text) {
			if len(w.Folded) == 0 || len(w.Folded) > words.MaxBytes || w.Start >= w.End || w.End > len(text) {
				t.Fatalf("got the word %+v", w)
			}
		}
	})
}
