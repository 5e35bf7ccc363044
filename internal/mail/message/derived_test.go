package message

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// A derived Message never parses its header again, so its tree is compared with that of its bytes.
func FuzzDerivedMessageParsesLikeItsBytes(f *testing.F) {
	for _, seed := range []string{
		"", "\r\n", "Subject: no end", " folded\n\n\nbody", "Bcc: a\r\n b\r\nTo: c\r\n\r\nBcc: body\r\n",
		"Content-Type: multipart/mixed; boundary=b\r\nBcc: a\r\n\r\n--b\r\n\r\none\r\n--b\n" +
			"Content-Type: message/rfc822\n\nTo: d\n\ntwo\n--b--\r\n",
		"X: " + strings.Repeat("x", MaxHeaderBytes) + "\r\nTo: c\r\n\r\nbody",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m, err := Read(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		m = m.EditFields(func(f Field) Field {
			if f.Is("Bcc") {
				return nil
			}
			return f
		}).Prepend("Received: by us\r\n")
		raw, _ := io.ReadAll(Reader(m))
		got, _ := Parse(m)
		want, _ := Parse(bytes.NewReader(raw))
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Part{}), cmpopts.EquateEmpty()); diff != "" {
			t.Error(diff)
		}
		if again, _ := Parse(m); again != got {
			t.Error("the tree was parsed twice")
		}
	})
}
