//go:build accept

package main

import (
	"encoding/base64"
	"fmt"
	"os"
	"testing"
)

func TestHEICIsShownByABrowserWithoutADecoder(t *testing.T) {
	t.Parallel()
	c := newFilledNode(t)
	sample := func(name string) []byte {
		data, err := os.ReadFile("../../internal/files/thumbnail/testdata/" + name)
		c.must(err)
		return data
	}
	photograph := sample("photograph.heic")
	c.dav("bob", "MKCOL", "/files/bob-files/iPhone", nil)
	for name, data := range map[string][]byte{
		"1 cut.heic":          photograph[:300],
		"2 whole.HEIC":        photograph,
		"3 no thumbnail.heic": sample("picture.heic"),
		"4 converted.heic":    sample("progressive.jpg"),
	} {
		c.dav("bob", "PUT", "/files/bob-files/iPhone/"+name, data)
	}
	message := crlf("From: ada@barn.example\nSubject: From my phone\nContent-Type: multipart/mixed; boundary=b\n\n" +
		"--b\n\nLook.\n--b\nContent-Type: image/heic; name=IMG_1.HEIC\nContent-Transfer-Encoding: base64\n\n" +
		base64.StdEncoding.EncodeToString(photograph) + "\n--b--\n")
	c.imap("bob")(fmt.Sprintf("APPEND INBOX {%d+}\r\n%s", len(message), message))
	browse(t, "heic_story.js", c)
}
