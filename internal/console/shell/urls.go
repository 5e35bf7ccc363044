package shell

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"html"
	"net/url"
	"strings"

	"grange/internal/lib/phrase"
)

// Slug makes a short ASCII name for URLs and files of a title. It is random if the title has no letter or digit.
func Slug(title string) string {
	words := strings.FieldsFunc(phrase.Fold(title), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	})
	return cmp.Or(fmt.Sprintf("%.30s", strings.Join(words, "-")), strings.ToLower(rand.Text()[:8]))
}

// Paginate returns at most most elements from the index from on, and the index of the next page; 0: there is none.
func Paginate[T any](all []T, from, most int) (page []T, next int) {
	if page = all[min(from, len(all)):]; len(page) > most {
		return page[:most], from + most
	}
	return page, 0
}

// EmbedCode returns the HTML of an iframe that shows a URL, for members to paste into a site.
func EmbedCode(address, title string) string {
	return fmt.Sprintf(`<iframe src="%s" title="%s" width="100%%" height="500" style="border:0"></iframe>`,
		html.EscapeString(address), html.EscapeString(title))
}

// WithQuery adds a query to a path. more are names and values in turn; empty values are left out.
func WithQuery(path string, more ...any) string {
	q := url.Values{}
	for ; len(more) > 0; more = more[2:] {
		if value := fmt.Sprint(more[1]); value != "" {
			q.Set(fmt.Sprint(more[0]), value)
		}
	}
	return strings.TrimSuffix(path+"?"+q.Encode(), "?")
}
