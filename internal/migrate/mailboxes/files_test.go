package mailboxes

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"grange/internal/mail/imapwire"
)

func TestUIDLists(t *testing.T) {
	for text, want := range map[string]string{
		"3 V7 N3 Gabc\n1 :a\n5 W12 S10 :b:2,S\n": "7 6 map[a:1 b:5]",
		"\ufeff3 N9 V7\r\n\r\n1 :a b\r\n":        "7 9 map[a b:1]",
		"1 7 9\n2 a\n":                           "7 9 map[a:2]",
		"":                                       "0 0 map[]",
		"2 7 9\n":                                "the first line has no known version with a UIDVALIDITY",
		"3 V7\nx :a\n":                           "line 2 is not a UID and a file name",
		"3 V7\n2 :a\n2 :b\n":                     "the UID in line 3 is not above the one before",
	} {
		list, err := parseUIDList(strings.NewReader(text))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(list.validity, list.next, list.uids)
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestNoPasswordIsSentInTheClearToAnotherMachine(t *testing.T) {
	for _, c := range []struct {
		host             string
		offered, allowed bool
		want             string
	}{
		{"old.test", true, false, "STARTTLS"},
		{"old.test", true, true, "STARTTLS"},
		{"old.test", false, false, "refused"},
		{"old.test", false, true, "plain"},
		{"127.0.0.1", true, false, "plain"},
	} {
		conn := &connection{server: &server{host: c.host}}
		conn.server.security.AllowPlaintext = c.allowed
		needed, err := conn.needsSTARTTLS(c.offered, false)
		got := map[bool]string{true: "STARTTLS", false: "plain"}[needed]
		if errors.Is(err, errNoConnection) {
			got = "refused"
		}
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestPersonalPrefixIsDroppedAndForeignFoldersAreKnown(t *testing.T) {
	near, far := net.Pipe()
	defer near.Close()
	go func() {
		defer far.Close()
		bufio.NewReader(far).ReadString('\n')
		fmt.Fprint(far, `* NAMESPACE (("INBOX." ".")) NIL (("#shared." ".")("shared." "." "X" ("y")))`+"\r\ng OK\r\n")
	}()
	conn := &connection{conn: near}
	conn.in = bufio.NewReader(conn)
	s := &imapStore{imapClient: &imapClient{
		connection: conn, reader: imapwire.Reader{In: conn.in, TextBytes: 1000},
		capabilities: map[string]bool{"NAMESPACE": true},
	}}
	spaces, err := s.readNamespaces()
	if err != nil {
		t.Fatal(err)
	}
	own, foreign := &listedFolder{name: "INBOX.&AMk-t&AOk-.a/b", separator: "."}, &listedFolder{name: "shared.x"}
	got := spaces.levels(own)
	if !slices.Equal(got, []string{"Été", "a/b"}) || spaces.isForeign(own) || !spaces.isForeign(foreign) {
		t.Errorf("got the levels %q from %+v", got, spaces)
	}
}

var bareLineFeed = regexp.MustCompile(`\r?\n`)

func FuzzLineEnds(f *testing.F) {
	f.Add([]byte("a\nb\r\n\n\r\r\nc\r"), uint8(3))
	f.Fuzz(func(t *testing.T, text []byte, piece uint8) {
		var got bytes.Buffer
		w := &crlfWriter{to: &got}
		for p := range slices.Chunk(text, int(piece)+1) {
			w.Write(p)
		}
		if want := bareLineFeed.ReplaceAll(text, []byte("\r\n")); !bytes.Equal(got.Bytes(), want) {
			t.Errorf("got %q, want %q", got.Bytes(), want)
		}
	})
}

func FuzzReaders(f *testing.F) {
	for _, seed := range []string{
		"3 V7 N3\n1 W5 :a\n", "0 $Junk\n", "V\t2\n\na\t&AOk-\\2e\n", "@a.test b,\n c@d.test\n", "1.M2.h,S=3:2,Sa",
		"1 FETCH (UID 1 FLAGS (\\Seen a) BODY[] {1}\r\nx)\r\n", "(\\Sent) \"/\" Sent\r\n",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(_ *testing.T, text string) {
		parseUIDList(strings.NewReader(text))
		parseSubscriptions([]byte(text), ".")
		keywords, _ := parseKeywords([]byte(text))
		_, letters := splitFileName(text)
		flagsOfLetters(letters, &keywords)
		if table, err := parseVirtual(text); err == nil {
			for _, e := range table.entries {
				e.declaresDomain()
				e.check()
			}
		}
		reader := imapwire.Reader{In: bufio.NewReader(strings.NewReader(text + text)), TextBytes: 1 << 16}
		if p, err := reader.Read(); err == nil {
			parseFetch(p)
		}
		if p, err := reader.Read(); err == nil {
			parseListed(p)
		}
	})
}
