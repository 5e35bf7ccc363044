package recipe

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"grange/internal/lib/textfile"
)

// Error is a mistake in a recipe.
type Error struct {
	Line    int
	Message string
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Message) }

// Parse reads and checks a recipe. A mistake within the text is an *Error.
func Parse(text string) (*Recipe, error) {
	if len(text) > MaxBytes {
		return nil, fmt.Errorf("a recipe has at most %d KiB", MaxBytes>>10)
	}
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return nil, errors.New("a recipe must be saved as UTF-8")
	}
	// Scripts and files would keep the carriage returns of an editor on Windows.
	text = strings.ReplaceAll(strings.TrimPrefix(text, textfile.ByteOrderMark), "\r\n", "\n")
	r := new(Recipe)
	err := toml.NewDecoder(strings.NewReader(text)).DisallowUnknownFields().Decode(r)
	if unknown, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		line, _ := unknown.Errors[0].Position()
		return nil, &Error{line, fmt.Sprintf("there is no key %.60q", strings.Join(unknown.Errors[0].Key(), "."))}
	}
	if syntax, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ := syntax.Position()
		return nil, &Error{line, describeDecodeError(syntax)}
	}
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "toml: "))
	}
	c := checker{lines: indexLines(text)}
	c.checkRecipe(r)
	if c.first != nil {
		return nil, c.first
	}
	return r, nil
}

// wantedValues describe the Go types that the library names at the end of its errors.
var wantedValues = map[string]string{
	"string": "a text in quotes", "int": "a number", "*int": "a number", "bool": "true or false",
	"[]string": `a list such as ["a", "b"]`,
}

func describeDecodeError(err *toml.DecodeError) string {
	message := strings.TrimPrefix(err.Error(), "toml: ")
	if !strings.Contains(message, "cannot decode") && !strings.Contains(message, "cannot store") {
		return message
	}
	if wanted, found := wantedValues[message[strings.LastIndexByte(message, ' ')+1:]]; found {
		return "this key takes " + wanted
	}
	return "the value has the wrong type for its key; a table that can be repeated is written as [[name]]"
}

// keyLines maps keys such as "container.0.file.1.path" to their lines.
type keyLines map[string]keyLine

type keyLine struct {
	key int
	// value is the line on which a string's content begins.
	value int
}

// find returns the line of a key, or else that of the nearest table around it.
func (k keyLines) find(key string) keyLine {
	for {
		if line, found := k[key]; found {
			return line
		}
		dot := strings.LastIndexByte(key, '.')
		if dot < 0 {
			return keyLine{1, 1}
		}
		key = key[:dot]
	}
}

// indexLines reads a text that is valid TOML.
func indexLines(text string) keyLines {
	lines := keyLines{}
	counts := map[string]int{} // of the arrays of tables so far
	var parser unstable.Parser
	parser.Reset([]byte(text))
	table := ""
	for parser.NextExpression() {
		expression := parser.Expression()
		key := ""
		if expression.Kind == unstable.KeyValue {
			key = table
		}
		var line keyLine
		for parts := expression.Key(); parts.Next(); {
			line.key = parser.Shape(parts.Node().Raw).Start.Line
			key = strings.TrimPrefix(key+"."+string(parts.Node().Data), ".")
			if expression.Kind == unstable.ArrayTable && parts.IsLast() {
				counts[key]++
			}
			if count := counts[key]; count > 0 {
				key = fmt.Sprint(key, ".", count-1)
			}
		}
		line.value = line.key
		if expression.Kind != unstable.KeyValue {
			table = key
		} else if value := expression.Value(); value.Kind == unstable.String && skipsFirstLine(parser.Raw(value.Raw)) {
			line.value++
		}
		lines[key] = line
	}
	return lines
}

// skipsFirstLine reports whether a multi-line string begins with the line break that TOML drops.
func skipsFirstLine(raw []byte) bool { return len(raw) > 3 && raw[3] == '\n' }
