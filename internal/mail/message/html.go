package message

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// What is kept of HTML. Nothing of it runs, asks or leads on by itself, or changes how the rest is parsed.
const (
	safeElements = " a abbr address article aside b big blockquote body br caption center cite code col colgroup dd del " +
		"div dl dt em figcaption figure font footer h1 h2 h3 h4 h5 h6 header hr i img ins kbd li main mark ol p pre q s " +
		"section small span strike strong style sub sup table tbody td tfoot th thead tr tt u ul wbr "
	safeAttributes = " align alt bgcolor border cellpadding cellspacing class color colspan dir face height id lang " +
		"nowrap rowspan size start style title type valign width "
	// hiddenElements have text that is not for the reader.
	hiddenElements = " script title iframe noembed noframes noscript textarea "
	// tagBytesMax bounds one tag or run of text.
	tagBytesMax = 1 << 20
)

// ErrCut reports HTML that was written only up to a tag or text of more than a megabyte.
var ErrCut = errors.New("message: the rest of the HTML is left out")

// WriteSafeHTML writes what is harmless of a stranger's HTML. Links open in a new window. picture gives the address for
// that of a picture; "": it is left out. Styles are kept and can name addresses, so the result belongs into a frame
// whose Content Security Policy forbids those.
func WriteSafeHTML(to io.Writer, from io.Reader, picture func(address string) string) error {
	in, out := html.NewTokenizer(from), bufio.NewWriter(to)
	in.SetMaxBuf(tagBytesMax)
	among := func(names, name string) bool { return strings.Contains(names, " "+name+" ") }
	for opened := ""; in.Next() != html.ErrorToken; {
		t, text := in.Token(), ""
		switch {
		case t.Type == html.TextToken && opened == "style":
			text = strings.NewReplacer("<!--", "", "<", `\3c `).Replace(t.Data)
		case t.Type == html.TextToken && !among(hiddenElements, opened):
			text = t.String()
		case t.Type != html.TextToken && t.Type != html.CommentToken && t.Type != html.DoctypeToken &&
			among(safeElements, t.Data):
			var kept []html.Attribute
			for _, a := range t.Attr {
				scheme, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(a.Val)), ":")
				switch {
				case t.Data == "a" && a.Key == "href" && slices.Contains([]string{"http", "https", "mailto", "tel"}, scheme):
					kept = append(kept, a, html.Attribute{Key: "target", Val: "_blank"},
						html.Attribute{Key: "rel", Val: "noopener noreferrer"})
				case t.Data == "img" && a.Key == "src":
					if a.Val = picture(strings.TrimSpace(a.Val)); a.Val != "" {
						kept = append(kept, a)
					}
				case among(safeAttributes, a.Key):
					kept = append(kept, a)
				}
			}
			t.Attr = kept
			text = t.String()
		}
		if opened = ""; t.Type == html.StartTagToken || t.Type == html.SelfClosingTagToken {
			opened = t.Data
		}
		if _, err := out.WriteString(text); err != nil {
			return err
		}
	}
	switch err := cmp.Or(out.Flush(), in.Err()); {
	case errors.Is(err, io.EOF):
		return nil
	case errors.Is(err, html.ErrBufferExceeded):
		return ErrCut
	default:
		return err
	}
}
