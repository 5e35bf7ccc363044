package pgwire

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
)

func TestSCRAMGivesTheMessagesOfRFC7677(t *testing.T) {
	const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	final, verifier, err := answerChallenge("pencil", "n=user,r=rOprNGfwEbeRWgbNEkqO",
		"r="+nonce+",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096")
	if err != nil || final != "c=biws,r="+nonce+",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=" ||
		verifier != "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=" {
		t.Errorf("got %q, %q, %v", final, verifier, err)
	}
}

func TestPasswordIsNotSentToAServerThatAsksForIt(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	received := make(chan string, 1)
	go func() {
		defer close(received)
		if c, err := l.Accept(); err == nil {
			defer c.Close()
			io.WriteString(c, "R\x00\x00\x00\x08\x00\x00\x00\x03") // AuthenticationCleartextPassword
			all, _ := io.ReadAll(c)
			received <- string(all)
		}
	}()
	_, err = Dial(t.Context(), l.Addr().String(), Login{User: "postgres", Password: "the password"})
	if sent := <-received; !errors.Is(err, ErrAuthentication) || strings.Contains(sent, "the password") {
		t.Errorf("got %v, after sending %q", err, sent)
	}
}

func FuzzParseRow(f *testing.F) {
	f.Add([]byte("\x00\x02\x00\x00\x00\x01t\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, body []byte) {
		if row, _ := parseRow(body); len(strings.Join(row, "")) > len(body) {
			t.Errorf("got %q", row)
		}
	})
}
