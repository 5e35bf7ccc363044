package alert

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"strings"
	"testing"

	"grange/internal/lib/phrase"
)

func TestWrongTargetsAreRefusedWithoutRepeatingSecrets(t *testing.T) {
	w := newWorld(t)
	const web, relay = "http://127.0.0.1/hush", "smtp://127.0.0.1"
	for want, s := range map[string]TargetSettings{
		"a name has":         {Name: "../x", Channel: Webhook, URL: web},
		"the channel is":     {Name: "x", Channel: "pigeon", URL: web},
		"begin with https":   {Name: "x", Channel: Webhook, URL: "file:///hush"},
		"apart from the URL": {Name: "x", Channel: Ntfy, URL: "http://ada:hush@127.0.0.1/x"},
		"whsec_":             {Name: "x", Channel: Webhook, URL: web, Secret: "hush"},
		"with the topic":     {Name: "x", Channel: Ntfy, URL: "http://127.0.0.1/"},
		"a room such as":     {Name: "x", Channel: Matrix, URL: web, Secret: "hush", To: "ops"},
		"one line":           {Name: "x", Channel: Mail, URL: relay, From: "a@b.test", To: "a@b.test\r\nBcc: c@d.test"},
		"that it goes to":    {Name: "x", Channel: Mail, URL: relay, From: "a@b.test", To: "nobody:;"},
		"in the language":    {Name: "x", Channel: Webhook, URL: web, Language: "xx"},
		"that name already":  {Name: "hook", Channel: Webhook, URL: web},
	} {
		_, err := w.nodes[0].Add(t.Context(), s)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := w.nodes[0].Remove(t.Context(), "x"); !errors.Is(err, ErrNotFound) {
		t.Errorf("got %v, want ErrNotFound", err)
	}
}

func TestASecretFollowsNoRedirectAndIsInNoError(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/hush/moved":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		case "/hush/broken":
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	for _, path := range []string{"/hush/moved", "/hush/broken"} {
		err := send(t.Context(), &Target{TargetSettings: TargetSettings{Channel: Ntfy, URL: server.URL + path}}, message{})
		if err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestNothingGoesToARelayThatRefusesTLS(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.2:0") // which is not taken for this machine
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	heard := make(chan string, 1)
	go func() {
		var all strings.Builder
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			io.WriteString(conn, "220 hello\r\n")
			for lines := bufio.NewScanner(io.TeeReader(conn, &all)); lines.Scan(); {
				io.WriteString(conn, "250-go on\r\n250 AUTH PLAIN\r\n")
			}
		}
		heard <- all.String()
	}()
	err = send(t.Context(), &Target{TargetSettings: TargetSettings{
		Channel: Mail, URL: "smtp://" + l.Addr().String(), From: "a@b.test", To: "c@d.test",
	}}, message{})
	if got := <-heard; err == nil || got != "EHLO b.test\r\nSTARTTLS\r\n" {
		t.Errorf("%v, after %q", err, got)
	}
}

func TestAFindingAddsNoHeaderToAMail(t *testing.T) {
	w, ada := writer{language: phrase.English(), cloud: "Grange d’été"}, &mail.Address{Address: "ada@b.test"}
	m := w.troubles([]Entry{{Stage: Open, Finding: Finding{Text: "x\r\nBcc: eve@b.test\r\n" + strings.Repeat("é", 900)}}})
	parsed, err := mail.ReadMessage(bytes.NewReader(formatMail(ada, []*mail.Address{ada}, m)))
	if err != nil {
		t.Fatal(err)
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(parsed.Header.Get("Subject"))
	if err != nil || subject != m.Title || parsed.Header.Get("Bcc") != "" {
		t.Errorf("%v: %q", err, parsed.Header)
	}
}
