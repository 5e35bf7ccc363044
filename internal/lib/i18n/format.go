package i18n

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// CountPrefix precedes the name of a counted noun in its key: {1:zones} refers to "count.zones".
const CountPrefix = "count."

// Number is a count with the way its language writes it, such as "12,000".
type Number struct {
	Value int64
	Text  string
}

func (n Number) String() string { return n.Text }

var placeholder = regexp.MustCompile(`\{[1-9](:[a-z-]+)?\}`)

// Format returns a message with its placeholders replaced by the arguments, as fmt.Sprint writes them. complete is
// false if the key is unknown or an argument is missing. The placeholder of a missing argument stays in the text, for
// the console's scripts to fill.
func (c *Catalog) Format(key string, args ...any) (text string, complete bool) {
	m, ok := c.messages[key]
	if !ok {
		return "", false
	}
	text = m.Forms[len(m.Forms)-1]
	complete = m.CountArg <= len(args)
	if m.CountArg > 0 && complete {
		if n, ok := countOf(args[m.CountArg-1]); ok {
			text = m.Forms[min(c.pluralRule.Eval(n), len(m.Forms)-1)]
		}
	}
	if !strings.Contains(text, "{") {
		return text, complete
	}
	text = placeholder.ReplaceAllStringFunc(text, func(place string) string {
		i := int(place[1] - '1')
		if i >= len(args) {
			complete = false
			return place
		}
		if _, noun, ok := strings.Cut(place[:len(place)-1], ":"); ok {
			counted, known := c.Format(CountPrefix+noun, args[i])
			complete = complete && known
			return counted
		}
		return fmt.Sprint(args[i])
	})
	return text, complete
}

// countOf returns the operand of a plural rule for a Number, or for anything that prints as an integer. Rules take 32
// bits and look only at the last digits of large numbers, so the leading digits of those are dropped.
func countOf(arg any) (uint32, bool) {
	if number, ok := arg.(Number); ok {
		arg = number.Value
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(fmt.Sprint(arg), "-"), 10, 64)
	const billion = 1_000_000_000
	if n > billion {
		n = billion + n%billion
	}
	return uint32(n), err == nil
}
