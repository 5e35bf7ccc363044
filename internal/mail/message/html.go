package message

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/microcosm-cc/bluemonday"
	"golang.org/x/net/html"
)

// The allowlist. Nothing on it runs code, makes a request by itself, or changes how the rest is parsed.
const (
	safeElements = " a abbr address article aside b big blockquote body br caption center cite code col colgroup dd del " +
		"div dl dt em figcaption figure font footer h1 h2 h3 h4 h5 h6 header hr i img ins kbd li main mark ol p pre q s " +
		"section small span strike strong style sub sup table tbody td tfoot th thead tr tt u ul wbr "
	safeAttributes = " align alt bgcolor border cellpadding cellspacing class color colspan dir face height id lang " +
		"nowrap rowspan size start style title type valign width "
)

// maxTokenBytes bounds one tag or run of text.
const maxTokenBytes = 1 << 20

// ErrCut reports HTML that was written only up to a tag or text of more than a megabyte.
var ErrCut = errors.New("message: the rest of the HTML is left out")

var safeLink = regexp.MustCompile(`(?i)^\s*(https?|mailto|tel):`)

var htmlPolicy = sync.OnceValue(func() *bluemonday.Policy {
	p := bluemonday.NewPolicy()
	p.AllowNoAttrs().OnElements(strings.Fields(safeElements)...)
	p.AllowAttrs(strings.Fields(safeAttributes)...).Globally()
	p.AllowAttrs("href").Matching(safeLink).OnElements("a")
	p.AllowAttrs("target", "rel").OnElements("a") // set by htmlRewriter
	p.AllowAttrs("src").OnElements("img")         // set by htmlRewriter
	// By default an unclosed one of these hides the rest of the message.
	p.AllowElementsContent("frame", "frameset", "nostyle", "object")
	// Only this keeps style sheets, which bluemonday then copies unchecked. It does not allow scripts.
	p.AllowUnsafe(true)
	return p
})

// WriteSafeHTML sanitises the HTML of a message. Links open in a new window. imageURL maps the source of each image to
// the URL to load; "" removes the source. Styles are kept and can name URLs, so the result belongs into a frame whose
// Content Security Policy forbids those.
func WriteSafeHTML(to io.Writer, from io.Reader, imageURL func(source string) string) error {
	in := &htmlRewriter{tokens: html.NewTokenizer(from), imageURL: imageURL}
	in.tokens.SetMaxBuf(maxTokenBytes)
	out := bufio.NewWriter(to)
	err := htmlPolicy().SanitizeReaderToWriter(in, out)
	if errors.Is(err, html.ErrBufferExceeded) {
		err = ErrCut
	}
	return cmp.Or(out.Flush(), err)
}

// htmlRewriter prepares HTML for bluemonday, and does what a policy cannot: it bounds the size of a token, escapes
// style sheets, replaces image sources, and opens mailto: links in a new window too.
type htmlRewriter struct {
	tokens   *html.Tokenizer
	imageURL func(string) string
	opened   string // the element whose start tag was the last token
	pending  bytes.Buffer
}

func (r *htmlRewriter) Read(p []byte) (int, error) {
	for r.pending.Len() == 0 {
		if r.tokens.Next() == html.ErrorToken {
			return 0, r.tokens.Err()
		}
		r.pending.WriteString(r.rewrite(r.tokens.Token()))
	}
	return r.pending.Read(p)
}

var (
	// hiddenElements have text that is not for the reader.
	hiddenElements = []string{"script", "title", "iframe", "noembed", "noframes", "noscript", "textarea"}
	styleEscaper   = strings.NewReplacer("<!--", "", "<", `\3c `)
)

// droppedToken keeps the texts around a removed token apart, so that they do not merge into one unbounded token.
const droppedToken = "<!---->"

// rewrite serialises a token anew. Of the elements with raw text only style is left, so that bluemonday and the browser
// see the same tokens as this function.
func (r *htmlRewriter) rewrite(t html.Token) string {
	parent := r.opened
	r.opened = ""
	switch t.Type {
	case html.TextToken:
		if parent == "style" {
			return styleEscaper.Replace(t.Data)
		}
		if slices.Contains(hiddenElements, parent) {
			return droppedToken
		}
		return t.String()
	case html.StartTagToken, html.SelfClosingTagToken:
		r.opened = t.Data
	case html.EndTagToken:
	default:
		return droppedToken
	}
	switch t.Data {
	case "a":
		t.Attr = openInNewWindow(t.Attr)
	case "img":
		t.Attr = r.replaceSource(t.Attr)
	case "style":
		if t.Type == html.SelfClosingTagToken { // browsers ignore the slash
			t.Type = html.StartTagToken
		}
	}
	if t.Data == "xmp" || t.Data == "plaintext" || slices.Contains(hiddenElements, t.Data) {
		return droppedToken
	}
	return t.String()
}

func openInNewWindow(attrs []html.Attribute) []html.Attribute {
	attrs = slices.DeleteFunc(attrs, func(a html.Attribute) bool { return a.Key == "target" || a.Key == "rel" })
	i := slices.IndexFunc(attrs, func(a html.Attribute) bool { return a.Key == "href" && safeLink.MatchString(a.Val) })
	if i < 0 {
		return attrs
	}
	return slices.Insert(attrs, i+1,
		html.Attribute{Key: "target", Val: "_blank"}, html.Attribute{Key: "rel", Val: "noopener noreferrer"})
}

func (r *htmlRewriter) replaceSource(attrs []html.Attribute) []html.Attribute {
	for i, a := range attrs {
		if a.Key == "src" {
			attrs[i].Val = r.imageURL(strings.TrimSpace(a.Val))
		}
	}
	return slices.DeleteFunc(attrs, func(a html.Attribute) bool { return a.Key == "src" && a.Val == "" })
}
