package console

import (
	"html"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

func (b *browser) uploadSample(path, sample string) {
	b.Helper()
	data, err := os.ReadFile("../lib/document/testdata/" + sample)
	if err != nil {
		b.Fatal(err)
	}
	b.upload(path, string(data), time.Now())
}

func TestDocumentsAreReadOnTheirPageAndBehindALink(t *testing.T) {
	w := newWorld(t)
	bob, guest := w.bobWithFiles("broken.docx"), w.browser()
	bob.uploadSample("minutes.odt", "libreoffice.odt")
	bob.uploadSample("accounts.xlsx", "openpyxl.xlsx")
	bob.uploadSample("secret.xlsx", "msoffcrypto-password.xlsx")
	bob.upload("long.csv", "A title\n"+strings.Repeat("<b>;;1\n", 2000), time.Now())
	for name, parts := range map[string][]string{
		"minutes.odt": {
			`<h2 dir="auto">Assemblée générale</h2>`, "<span>2.</span><span>Voter le budget</span>",
			`<td colspan="1" rowspan="2"><p dir="auto">Femmes</p>`, "has hidden is not shown",
		},
		"accounts.xlsx": {`<th scope="row">4</th><td class="number">24/12/2026</td>`, "-29.99 €", "show their formula"},
		"long.csv":      {`<td colspan="2">A title</td>`, `<th scope="col">C</th>`, "Only the first 1"},
		"secret.xlsx":   {"protected by a password"},
		"broken.docx":   {"is damaged"},
	} {
		for _, page := range []seen{bob.get("/files/bobs?path=" + name), guest.get(bob.share(name))} {
			for _, part := range parts {
				if page.status != 200 || !strings.Contains(page.text, part) {
					t.Errorf("%s: status %d, and no %q", name, page.status, part)
				}
			}
		}
	}
	if page := bob.exchange("GET", "/files/bobs?path=long.csv", "", "").text; strings.Contains(page, "<td><b>") {
		t.Error("a cell has become markup")
	}
}

func TestPDFViewerHasNoOriginAndEndsWithItsSession(t *testing.T) {
	w := newWorld(t)
	bob := w.bobWithFiles("a.pdf", "a.txt")
	viewer := regexp.MustCompile(`data-viewer="([^"]+)`).FindStringSubmatch(bob.get("/files/bobs?path=a.pdf").text)[1]
	frame := w.fetch(viewer)
	if policy := frame.header.Get("Content-Security-Policy"); !strings.HasSuffix(policy, "; sandbox allow-scripts") ||
		strings.Contains(frame.text, "in a.pdf") {
		t.Errorf("the frame has %q and %s", policy, frame.text)
	}
	query := html.UnescapeString(regexp.MustCompile(`data-file="([^"]+)`).FindStringSubmatch(frame.text)[1])
	file := w.fetch("http://dl.localhost/a.pdf" + query)
	bob.want("the file", file, 200, "", "in a.pdf")
	const allowOrigin = "Access-Control-Allow-Origin"
	other := w.fetch(bob.contentOf("/files/bobs?path=a.txt"))
	if file.header.Get(allowOrigin) != "*" || other.header.Get(allowOrigin) != "" {
		t.Error("the viewer must be able to read PDF files, and no others")
	}
	bob.post("/logout")
	bob.want("after the logout", w.fetch(viewer), 403, "", "")
}
