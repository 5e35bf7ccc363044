package mta_test

import (
	"strings"
	"testing"
	"time"

	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/mtasts"
	"grange/internal/mail/mta/srs"
	"grange/internal/mail/mta/tlsrpt"
)

func FuzzWhatOtherServersSayDoesNoHarm(f *testing.F) {
	f.Add("version: STSv1\r\nmode: enforce\r\nmx: *.example.net\r\nmax_age: 604800\r\n")
	f.Add("5.1.1 no such\n5.1.1 user\r\nX: y")
	f.Add(srs.Key("another").Rewrite("zoe", "far.test", time.Now()))
	f.Add(string(new(tlsrpt.Report).Compressed()))
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := mtasts.Parse(text); err == nil {
			if again, err := mtasts.Parse(p.String()); err != nil || again.String() != p.String() {
				t.Errorf("the policy %q becomes %q: %v", p, again, err)
			}
		}
		if s := dsn.New(450, text); strings.ContainsAny(s.Error(), "\r\n") || s.Enhanced[0] != '4' {
			t.Errorf("the reply becomes %q", s)
		}
		if sender, ok := srs.Key("ours").Reverse(text, time.Now()); ok {
			t.Errorf("a bounce would go to %q", sender)
		}
		tlsrpt.Read(strings.NewReader(text))
	})
}
