package pdftext

import (
	"bufio"
	"io"
	"strconv"
	"strings"
)

// An object (7.3) is nil, a float64, a string, a []any, or one of these types. Booleans are keywords.
type (
	name       string
	keyword    string
	dictionary map[name]any
	reference  int // an object's number
	stream     struct {
		dictionary dictionary
		offset     int64 // of the data, in the file
		id         objectID
	}
)

type objectID struct{ number, generation int }

// endOfInput is also what follows input that breaks a limit.
const endOfInput = keyword("")

// maxObjectBytes bounds the memory of one object, or of the operands of one operator.
const maxObjectBytes = 4 << 20

// Estimates of the memory that values take, in bytes.
const (
	valueBytes      = 40
	dictionaryBytes = 400
)

// lexer reads the objects of a file, a content stream or a CMap.
type lexer struct {
	in        *bufio.Reader
	budget    *budget
	position  int64
	allocated int // since the last call of until
	scratch   []byte
	decrypt   func(string) string // nil: strings are not encrypted
}

func newLexer(r io.Reader, b *budget) *lexer {
	return &lexer{in: bufio.NewReaderSize(meteredReader{r, b}, 1024), budget: b}
}

func (l *lexer) readByte() (byte, bool) {
	if l.allocated+len(l.scratch) > maxObjectBytes {
		l.budget.keep(maxKeptBytes + 1)
	}
	if l.budget.err != nil {
		return 0, false
	}
	c, err := l.in.ReadByte()
	if err != nil {
		return 0, false
	}
	l.position++
	return c, true
}

func (l *lexer) unreadByte() {
	if l.in.UnreadByte() == nil {
		l.position--
	}
}

// accept consumes the next byte if it is c.
func (l *lexer) accept(c byte) bool {
	next, ok := l.readByte()
	if ok && next != c {
		l.unreadByte()
	}
	return ok && next == c
}

func isSpace(c byte) bool {
	return c == ' ' || c == '\n' || c == '\r' || c == '\t' || c == '\f' || c == 0
}

func isDelimiter(c byte) bool { return strings.IndexByte("()<>[]{}/%", c) >= 0 }

// until returns the objects before the next keyword, and that keyword.
func (l *lexer) until() ([]any, keyword) {
	l.allocated = 0
	return l.sequence(0)
}

// sequence reads objects up to a keyword. Inside an array or a dictionary, only a closing one ends it.
func (l *lexer) sequence(depth int) (objects []any, end keyword) {
	if depth > maxNesting {
		l.budget.keep(maxKeptBytes + 1)
	}
	for {
		object := l.token()
		l.allocated += valueBytes + len(l.scratch)
		word, isKeyword := object.(keyword)
		switch {
		case !isKeyword, word == "true", word == "false":
		case word == "null":
			object = nil
		case word == "[":
			object, _ = l.sequence(depth + 1)
		case word == "<<":
			pairs, _ := l.sequence(depth + 1)
			l.allocated += dictionaryBytes
			object = toDictionary(pairs)
		case word == "R" && len(objects) >= 2:
			object = reference(toInt(objects[len(objects)-2]))
			objects = objects[:len(objects)-2]
		case depth == 0, word == "]", word == ">>", word == "endobj", word == endOfInput:
			return objects, word
		}
		objects = append(objects, object)
	}
}

func toDictionary(pairs []any) dictionary {
	d := make(dictionary, len(pairs)/2)
	for i := 0; i+1 < len(pairs); i += 2 {
		if key, ok := pairs[i].(name); ok {
			d[key] = pairs[i+1]
		}
	}
	return d
}

// toInt returns 0 for what is no number, or is too large to be an offset.
func toInt(object any) int {
	number, _ := object.(float64)
	if number > 1<<40 || number < -(1<<40) {
		return 0
	}
	return int(int64(number))
}

func (l *lexer) token() any {
	l.scratch = l.scratch[:0]
	c, ok := l.readByte()
	for inComment := false; ok && (inComment || isSpace(c) || c == '%'); c, ok = l.readByte() {
		inComment = c == '%' || inComment && c != '\n' && c != '\r'
	}
	switch {
	case !ok:
		return endOfInput
	case c == '<' && l.accept('<'):
		return keyword("<<")
	case c == '>' && l.accept('>'):
		return keyword(">>")
	case c == '(':
		l.readLiteralString()
		return l.takeString()
	case c == '<':
		l.readHexString()
		return l.takeString()
	case c == '/':
		l.readWord()
		return decodeName(l.scratch)
	case isDelimiter(c):
		return keyword(rune(c))
	}
	l.scratch = append(l.scratch, c)
	l.readWord()
	word := string(l.scratch)
	if c > '9' {
		return keyword(word)
	}
	if strings.Trim(word, "+-.0123456789") != "" {
		return keyword(word)
	}
	number, _ := strconv.ParseFloat(word, 64) // viewers take a malformed number for 0
	return number
}

func (l *lexer) takeString() string {
	if l.decrypt != nil {
		return l.decrypt(string(l.scratch))
	}
	return string(l.scratch)
}

func (l *lexer) readWord() {
	for c, ok := l.readByte(); ok; c, ok = l.readByte() {
		if isSpace(c) || isDelimiter(c) {
			l.unreadByte()
			return
		}
		l.scratch = append(l.scratch, c)
	}
}

func hexDigit(c byte) (value byte, ok bool) {
	switch lower := c | 0x20; {
	case '0' <= c && c <= '9':
		return c - '0', true
	case 'a' <= lower && lower <= 'f':
		return lower - 'a' + 10, true
	}
	return 0, false
}

func decodeName(raw []byte) name {
	decoded := raw[:0]
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		if c == '#' && i+2 < len(raw) {
			high, _ := hexDigit(raw[i+1])
			low, _ := hexDigit(raw[i+2])
			c = high<<4 | low
			i += 2
		}
		decoded = append(decoded, c)
	}
	return name(decoded)
}

func (l *lexer) readHexString() {
	isLow := false
	for c, ok := l.readByte(); ok && c != '>'; c, ok = l.readByte() {
		digit, isDigit := hexDigit(c)
		if !isDigit {
			continue
		}
		if isLow {
			l.scratch[len(l.scratch)-1] |= digit
		} else {
			l.scratch = append(l.scratch, digit<<4)
		}
		isLow = !isLow
	}
}

func (l *lexer) readLiteralString() {
	open := 1
	for c, ok := l.readByte(); ok; c, ok = l.readByte() {
		switch c {
		case '(':
			open++
		case ')':
			open--
		case '\\':
			l.readEscape()
			continue
		}
		if open == 0 {
			return
		}
		l.scratch = append(l.scratch, c)
	}
}

// readEscape reads what follows a backslash in a string (7.3.4.2).
func (l *lexer) readEscape() {
	c, _ := l.readByte()
	switch letter := strings.IndexByte("nrtbf", c); {
	case letter >= 0:
		c = "\n\r\t\b\f"[letter]
	case c == '\r':
		l.accept('\n')
		return
	case c == '\n':
		return
	case '0' <= c && c <= '7':
		c -= '0'
		for range 2 {
			next, ok := l.readByte()
			if !ok {
				break
			}
			if next < '0' || next > '7' {
				l.unreadByte()
				break
			}
			c = c<<3 | (next - '0')
		}
	}
	l.scratch = append(l.scratch, c)
}

// skipInlineImage reads up to the operator EI (8.9.7). The image's length is not given, so it ends at the first "EI"
// between white space that text follows.
func (l *lexer) skipInlineImage() {
	var last [3]byte
	for c, ok := l.readByte(); ok; c, ok = l.readByte() {
		if isSpace(c) && (isSpace(last[0]) || last[0] == '>') && last[1] == 'E' && last[2] == 'I' {
			next, _ := l.in.Peek(8)
			if !strings.ContainsFunc(string(next), func(r rune) bool { return r > '~' || r < '\t' }) {
				return
			}
		}
		last = [3]byte{last[1], last[2], c}
	}
}
