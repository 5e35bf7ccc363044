package webdav

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/lib/phrase"
)

// This file reads the conditions and the order of a basicsearch (RFC 5323 §5). Properties are known by their local
// names, since the Android app binds the prefix "oc" to two namespaces.

// maxSearchTerms is how many conditions and sort keys a search may have.
const maxSearchTerms = 64

func badSearch(why string) error {
	return dav.Refuse(http.StatusUnprocessableEntity, "This search is not possible: "+why+".")
}

// candidate is a file or a folder that a search looks at.
type candidate struct {
	in   *resource
	info *files.Info
}

var searchTexts = map[string]func(*files.Info) string{
	"displayname": func(i *files.Info) string {
		_, name := files.Split(i.Path)
		return phrase.FoldForSearch(name)
	},
	"getcontenttype": func(i *files.Info) string {
		return cmp.Or(strings.ToLower(i.MediaType), "httpd/unix-directory")
	},
}

var searchNumbers = map[string]func(*files.Info) int64{
	"getlastmodified":  func(i *files.Info) int64 { return i.Modified.Unix() },
	"upload_time":      func(i *files.Info) int64 { return i.Stored.Unix() },
	"creation_time":    func(i *files.Info) int64 { return max(0, i.Created.Unix()) },
	"getcontentlength": func(i *files.Info) int64 { return i.Size },
	"size":             func(i *files.Info) int64 { return i.Size },
}

// comparisons has the results of cmp.Compare that each operator accepts.
var comparisons = map[string][]int{"eq": {0}, "lt": {-1}, "lte": {-1, 0}, "gt": {1}, "gte": {0, 1}}

type condition func(*files.Info) bool

// searchQuery is what a search asks for.
type searchQuery struct {
	matches condition
	order   []func(a, b *files.Info) int
	// onlyStarred and onlyID narrow the search before any file is looked at.
	onlyStarred bool
	onlyID      *files.FileID

	terms int
}

func parseSearch(basic *dav.Element) (q *searchQuery, err error) {
	q = &searchQuery{}
	where := cmp.Or(basic.Child(dav.NS, "where"), dav.D("where"))
	if q.matches, err = q.parse(dav.D("and", where.Children...), true); err != nil {
		return nil, err
	}
	for _, order := range basic.Child(dav.NS, "orderby").All(dav.NS, "order") {
		compare := comparatorOf(propertyOf(order))
		q.terms++
		if compare == nil || q.terms > maxSearchTerms {
			return nil, badSearch("it cannot be sorted by " + propertyOf(order))
		}
		if ascending := compare; order.Child(dav.NS, "descending") != nil {
			compare = func(a, b *files.Info) int { return ascending(b, a) }
		}
		q.order = append(q.order, compare)
	}
	return q, nil
}

func propertyOf(term *dav.Element) string {
	if prop := term.Child(dav.NS, "prop"); prop != nil && len(prop.Children) == 1 {
		return prop.Children[0].Name.Local
	}
	return ""
}

func comparatorOf(property string) func(a, b *files.Info) int {
	if text := searchTexts[property]; text != nil {
		return func(a, b *files.Info) int { return strings.Compare(text(a), text(b)) }
	}
	if number := searchNumbers[property]; number != nil {
		return func(a, b *files.Info) int { return cmp.Compare(number(a), number(b)) }
	}
	return nil
}

// compare orders two results. Ties are broken by their URLs, so that pages follow each other.
func (q *searchQuery) compare(a, b candidate) int {
	for _, compare := range q.order {
		if result := compare(a.info, b.info); result != 0 {
			return result
		}
	}
	return cmp.Or(strings.Compare(a.in.base, b.in.base), strings.Compare(a.info.Path, b.info.Path))
}

// parse reads a condition. isRequired says that only "and" stands above it.
func (q *searchQuery) parse(term *dav.Element, isRequired bool) (condition, error) {
	q.terms++
	if q.terms > maxSearchTerms {
		return nil, badSearch("it has too many conditions")
	}
	operator := term.Name.Local
	switch operator {
	case "is-collection":
		return func(i *files.Info) bool { return files.IsFolder(i.Path) }, nil
	case "and", "or", "not":
	default:
		return q.parseComparison(term, isRequired)
	}
	var operands []condition
	for _, child := range term.Children {
		operand, err := q.parse(child, isRequired && operator == "and")
		if err != nil {
			return nil, err
		}
		operands = append(operands, operand)
	}
	return func(i *files.Info) bool {
		if operator == "and" {
			return !slices.ContainsFunc(operands, func(matches condition) bool { return !matches(i) })
		}
		return slices.ContainsFunc(operands, func(matches condition) bool { return matches(i) }) == (operator == "or")
	}, nil
}

func (q *searchQuery) parseComparison(term *dav.Element, isRequired bool) (condition, error) {
	operator, property, literal := term.Name.Local, propertyOf(term), term.Child(dav.NS, "literal").Value()
	text, number, accepted := searchTexts[property], searchNumbers[property], comparisons[operator]
	value, isNumber := parseSearchNumber(literal)
	literal = phrase.FoldForSearch(literal)
	switch {
	case operator == "like" && text != nil:
		return func(i *files.Info) bool { return isLike(text(i), literal) }, nil
	case accepted != nil && text != nil:
		return func(i *files.Info) bool { return slices.Contains(accepted, strings.Compare(text(i), literal)) }, nil
	case accepted != nil && number != nil && isNumber:
		return func(i *files.Info) bool { return slices.Contains(accepted, cmp.Compare(number(i), value)) }, nil
	case operator == "eq" && isRequired && property == "favorite" && (literal == "yes" || literal == "1") &&
		q.onlyID == nil:
		q.onlyStarred = true
	case operator == "eq" && isRequired && property == "fileid" && isNumber && !q.onlyStarred && q.onlyID == nil:
		q.onlyID = new(files.FileID(max(0, value)))
	default:
		return nil, badSearch(strconv.Quote(operator) + " does not apply to " + strconv.Quote(property) + " here")
	}
	return func(*files.Info) bool { return true }, nil
}

// parseSearchNumber reads a number, or a date as seconds since 1970.
func parseSearchNumber(literal string) (int64, bool) {
	if date, err := time.Parse(time.RFC3339, literal); err == nil {
		return date.Unix(), true
	}
	number, err := strconv.ParseInt(literal, 10, 64)
	return number, err == nil
}

// isLike matches a pattern in which "%" stands for any text. The apps escape nothing, so "_" stands for itself.
func isLike(text, pattern string) bool {
	first, pattern, hasWildcard := strings.Cut(pattern, "%")
	text, matches := strings.CutPrefix(text, first)
	if !hasWildcard {
		return matches && text == ""
	}
	for matches {
		piece, rest, more := strings.Cut(pattern, "%")
		if !more {
			return strings.HasSuffix(text, piece)
		}
		_, text, matches = strings.Cut(text, piece)
		pattern = rest
	}
	return false
}
