package message

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

func safeHTML(t *testing.T, text string) string {
	var out strings.Builder
	if err := WriteSafeHTML(&out, strings.NewReader(text), func(string) string { return "" }); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestSafeHTMLKeepsTheLookAndTheLinks(t *testing.T) {
	got := safeHTML(t, `<title>x</title><style>p>b{color:red}</style><P onclick=x class=a>1 &lt; 2 <a href=mailto:a>a</a>`)
	want := `<style>p>b{color:red}</style><p class="a">1 &lt; 2 ` +
		`<a href="mailto:a" target="_blank" rel="noopener noreferrer">a</a>`
	if got != want {
		t.Error(got)
	}
}

func TestSafeHTMLSurvivesWhatBluemondayAloneGetsWrong(t *testing.T) {
	for in, want := range map[string]string{
		`</title><script>x</script>a<frame><object>b`:   `ab`,
		`<style/>p>b{content:"<b>"}</style>`:            `<style>p>b{content:"\3c b>"}</style>`,
		`<xmp><img src=x></xmp>`:                        `&lt;img src=x&gt;`,
		`<a target=_top rel=opener href=/logout>a</a>`:  `<a>a</a>`,
		`<img src=http://far.test/a srcset=b alt=text>`: `<img alt="text">`,
	} {
		if got := safeHTML(t, in); got != want {
			t.Errorf("%s: got %s, want %s", in, got, want)
		}
	}
}

func TestSafeHTMLStopsAtAnOversizedToken(t *testing.T) {
	var out strings.Builder
	in := `<p>a</p><p title="` + strings.Repeat("x", 2*maxTokenBytes) + `">b`
	err := WriteSafeHTML(&out, strings.NewReader(in), nil)
	if !errors.Is(err, ErrCut) || out.String() != "<p>a</p>" {
		t.Errorf("got %.40q, %v", out.String(), err)
	}
}

// What is written is parsed as a browser does, and must hold nothing that acts.
func FuzzSafeHTML(f *testing.F) {
	for _, seed := range []string{
		`<script>alert(1)</script><img src=x onerror=alert(1)><a href=" jAvascript:alert(1)">`,
		`<svg><style><img src=x onerror=alert(1)></style></svg><math><mtext><table><mglyph><style><!--</style>`,
		`<meta http-equiv=refresh content=0><link rel=dns-prefetch><base href=x><form><input><iframe srcdoc=x>`,
		`<style/><p title="</style><script>">`, `<noscript><p title="</noscript><img src=x>">`, `<xmp><script>`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		page, err := html.Parse(strings.NewReader(safeHTML(t, text)))
		if err != nil {
			t.Skip("too deep for this parser")
		}
		for n := range page.Descendants() {
			if n.Type == html.ElementNode && !strings.Contains(" html head"+safeElements, " "+n.Data+" ") {
				t.Errorf("<%s> is left", n.Data)
			}
			for _, a := range n.Attr {
				runs := a.Key == "href" && strings.HasPrefix(strings.ToLower(strings.TrimSpace(a.Val)), "javascript")
				if runs || a.Key == "src" || strings.HasPrefix(a.Key, "on") {
					t.Errorf("%s=%q is left", a.Key, a.Val)
				}
			}
		}
	})
}
