package console

import (
	"archive/zip"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestMembersTakeTheirDataWithThem(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("bob")
	b.want("the page", b.get("/account/data"), 200, "/account/data", "for 30 days")
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, w.site.URL+"/account/data", nil)
	w.must(err)
	r.Header = b.header
	answer, err := b.Do(r)
	w.must(err)
	defer answer.Body.Close()
	raw, err := io.ReadAll(answer.Body)
	w.must(err)
	if got := answer.Header.Get("Content-Disposition"); got != "attachment; filename=bob.zip" {
		t.Errorf("Content-Disposition: %q", got)
	}
	archive, err := zip.NewReader(strings.NewReader(string(raw)), int64(len(raw)))
	if err != nil || archive.File[0].Name != "person.json" {
		t.Errorf("the archive: %v", err)
	}
}
