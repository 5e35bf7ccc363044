package message

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf8"
)

func table(t *testing.T, f func(string) string, cases map[string]string) {
	t.Helper()
	for in, want := range cases {
		if got := f(in); got != want {
			t.Errorf("%.300q: got %q, want %q", in, got, want)
		}
	}
}

func TestEncodedWordsAreDecodedHoweverTheyWereSplit(t *testing.T) {
	table(t, DecodeWords, map[string]string{
		"=?ISO-8859-1?Q?a?= b":                      "a b",
		"=?ISO-8859-1?Q?a?=  =?ISO-8859-2?Q?_=B3?=": "a ł",
		"=?utf-8?q?=C3?= =?UTF-8?b?qQ?=":            "é",
		"=?iso-2022-jp?b?GyRCRnxLXBsoQg==?=":        "日本",
		"caf\xe9 =? =?x?q?a=0D=0Ab?=":               "café =? a  b",
	})
}

func TestAddressesAreReadInAllFormsOfRFC5322(t *testing.T) {
	table(t, func(s string) (out string) {
		var b strings.Builder
		for _, g := range ParseAddresses(s) {
			b.WriteString(g.RawName + ":")
			for _, a := range g.Members {
				fmt.Fprintf(&b, "[%s|%s|%s]", a.Name, a.Route, a.Email())
			}
		}
		return b.String()
	}, map[string]string{
		`"Giant; \"Big\" Box" <s@x>, j@y (Jo)`:             `:[Giant; "Big" Box||s@x][Jo||j@y]`,
		`Pete(A \) chap) <pete(his)@silly.test(his host)>`: `:[Pete||pete@silly.test]`,
		`<me@x> Boss <b@x> via list, c@x`:                  `:[||me@x][Boss||b@x][||c@x]`,
		`A Group:Ed <c@a>,j@w;, x@y, Empty:;`:              `A Group:[Ed||c@a][||j@w]:[||x@y]Empty:`,
		`M <@a,@b:m@x>, , j@t  . e, "a b"@[IPv6:::1]`:      `:[M|@a,@b|m@x][||j@t.e][||"a b"@[IPv6:::1]]`,
	})
}

func TestAFloodOfGroupsHidesNoAddress(t *testing.T) {
	h := Header("From: me@x, " + strings.Repeat(":n <>;", 50_000) + "boss@x")
	if groups, all := ParseAddresses(h.Get("From")), h.Addresses("From"); len(groups) > maxGroups+1 || len(all) != 2 {
		t.Errorf("got %d groups and %d addresses", len(groups), len(all))
	}
}

func TestDatesAreReadInObsoleteFormsToo(t *testing.T) {
	table(t, func(s string) string { return ParseDate(s).Format(time.RFC3339) }, map[string]string{
		"Thu, 13 Feb 1969 23:32 -0330 (Newfoundland)": "1969-02-13T23:32:00-03:30",
		"21 Nov 97 09(comment):  55 : 06 EST":         "1997-11-21T09:55:06-05:00",
		"31 Feb 2020 10:00:00 +0000":                  "0001-01-01T00:00:00Z",
	})
}

func TestFileNamesArePutTogether(t *testing.T) {
	table(t, func(s string) string { return (&Part{Header: Header("Content-Disposition: x; " + s)}).FileName() },
		map[string]string{
			`filename*1=" b"; filename*0*=iso-8859-1'en'%E9`: "é b",
			`filename=my file.txt`:                           "my file.txt",
			`FILENAME="=?utf-8?q?=C3=A9?="`:                  "é",
		})
}

func describe(p *Part) string {
	if p.Message != nil {
		return "<" + describe(p.Message) + ">"
	}
	if !p.IsMultipart() {
		text, _ := io.ReadAll(p.Text())
		return string(text)
	}
	var parts []string
	for _, part := range p.Parts {
		parts = append(parts, describe(part))
	}
	return "(" + strings.Join(parts, "|") + ")"
}

const mixed = "Content-Type: multipart/mixed; boundary="

var trees = map[string]string{
	"Content-Type: message/rfc822\nContent-Transfer-Encoding: base64\n\nYQ==": "a",
	"Subject: no body": "",
	mixed + "a\r\n\r\npre\r\n--a\r\n\r\none\r\n\r\n--a \r\n\r\ntwo\r\n--a--\r\npost": "(one\r\n|two)",
	mixed + "ab\n\n--ab\n" + mixed + "a\n\n--a\n\nopen\n--ab\n--ab\n\nend":           "((open)||end)",
	mixed + "a\n\nno boundary": "(no boundary)",
	"Content-Type: multipart/digest; boundary=a\n\n--a\n\nTo: x\n\nin\n--a--": "(<in>)",
	"Content-Transfer-Encoding: BASE64\n\nYQ==\n!Yg":                          "ab",
	"Content-Transfer-Encoding: quoted-printable\n\na= \r\nb=e9=x  \r\nc=":    "abé=x\r\nc",
}

func TestBrokenMessagesStayReadable(t *testing.T) {
	table(t, func(s string) string {
		root, _ := Parse(strings.NewReader(s))
		return describe(root)
	}, trees)
}

func TestHostileMessagesGiveBoundedTrees(t *testing.T) {
	for _, s := range []string{
		strings.Repeat("Content-Type: message/rfc822\n\n", 100_000), mixed + "a\n\n" + strings.Repeat("--a\n", 100_000),
	} {
		root, _ := Parse(strings.NewReader(s))
		count := 0
		for range root.All() {
			count++
		}
		if count > maxParts+maxDepth {
			t.Errorf("%d parts", count)
		}
	}
}

func TestSummaryKeepsTheSubjectBehindTenThousandRecipients(t *testing.T) {
	s, _ := Summarize(strings.NewReader("To: " + strings.Repeat("somebody@example.org,\r\n ", 10_000) +
		"x@y\r\nSubject: hi\r\nReferences: <a@b> <c@d>\r\n" + mixed + "a\r\n\r\n--a\r\nContent-Type: text/html\r\n" +
		"\r\n<style>x</style><p>a&amp;b<p>c\r\n--a\r\nContent-Type: application/pdf\r\n\r\n--a--"))
	got := fmt.Sprintln(s.Truncated, s.Header.Get("subject"), s.ThreadRoot(), s.Preview, s.HasAttachment)
	if want := "true hi a@b a&b c true\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJoinedContentsReadAsOne(t *testing.T) {
	c := Join(strings.NewReader("one "), strings.NewReader(""), strings.NewReader("two"))
	if err := iotest.TestReader(Reader(c), []byte("one two")); err != nil {
		t.Error(err)
	}
}

func FuzzMessage(f *testing.F) {
	for s := range trees {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		ParseAddresses(string(b))
		ParseDate(string(b))
		DecodeSummary(b)
		root, _ := Parse(bytes.NewReader(b))
		for p := range root.All() {
			text, err := io.ReadAll(p.Text())
			if err != nil || !utf8.Valid(text) || !utf8.ValidString(p.FileName()) {
				t.Fatalf("text %q: %v", text, err)
			}
			if lines := bytes.Count(b[p.BodyStart:p.End], []byte("\n")); int64(lines) != p.Lines {
				t.Fatalf("got %d lines, want %d", p.Lines, lines)
			}
			for inner := range p.All() {
				if inner != p && (inner.Start < p.BodyStart || inner.End > p.End) {
					t.Fatalf("%+v lies outside of %+v", inner, p)
				}
			}
		}
		s, _ := Summarize(bytes.NewReader(b))
		if again, err := DecodeSummary(s.Encode()); err != nil || !bytes.Equal(again.Encode(), s.Encode()) {
			t.Fatalf("summary changed: %v", err)
		}
	})
}
