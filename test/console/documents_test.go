//go:build accept

package main

import (
	"os"
	"testing"
)

func TestDocumentsAreReadOnAPhone(t *testing.T) {
	t.Parallel()
	c := newFilledNode(t)
	c.dav("bob", "MKCOL", "/files/bob-files/Papers", nil)
	for _, name := range []string{"libreoffice.docx", "libreoffice.ods", "reportlab.pdf", "qpdf-password.pdf"} {
		data, err := os.ReadFile("../../internal/lib/document/testdata/" + name)
		c.must(err)
		c.dav("bob", "PUT", "/files/bob-files/Papers/"+name, data)
	}
	browse(t, "documents_story.js", c)
}
