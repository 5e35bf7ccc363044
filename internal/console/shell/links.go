package shell

import (
	"cmp"
	"fmt"
	"html"
	"net/url"
	"strings"

	"grange/internal/calendar"
	"grange/internal/lib/phrase"
)

// Slug makes a name for addresses of a title.
func Slug(title string) string {
	words := strings.FieldsFunc(phrase.Fold(title), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	})
	return cmp.Or(fmt.Sprintf("%.30s", strings.Join(words, "-")), calendar.NewID()[:8])
}

// Paginate is so many of a list, and where the next page begins; 0: there is none.
func Paginate[T any](all []T, from, most int) (page []T, next int) {
	if page = all[min(from, len(all)):]; len(page) > most {
		return page[:most], from + most
	}
	return page, 0
}

func EmbedCode(address, title string) string {
	return fmt.Sprintf(`<iframe src="%s" title="%s" width="100%%" height="500" style="border:0"></iframe>`,
		html.EscapeString(address), html.EscapeString(title))
}

// WithQuery adds names and values to a path, but for the empty ones.
func WithQuery(path string, more ...any) string {
	q := url.Values{}
	for ; len(more) > 0; more = more[2:] {
		if value := fmt.Sprint(more[1]); value != "" {
			q.Set(fmt.Sprint(more[0]), value)
		}
	}
	return strings.TrimSuffix(path+"?"+q.Encode(), "?")
}
