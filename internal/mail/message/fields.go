package message

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"
)

// token is a piece of a structured field (RFC 5322, 3.2).
type token struct {
	kind   byte   // atom, quoted, comment, or the special character itself
	spaced bool   // white space or a comment stands before it
	text   string // without quotes, brackets and backslashes
}

const (
	atom    = 'a'
	quoted  = '"'
	comment = '('
)

func tokens(s, specials string) iter.Seq[token] {
	ends := specials + " \t\r\n\"("
	return func(yield func(token) bool) {
		for spaced := false; s != ""; {
			t, n := token{kind: s[0], spaced: spaced, text: s[:1]}, 1
			switch c := s[0]; {
			case c == ' ' || c == '\t' || c == '\r' || c == '\n':
				s, spaced = s[1:], true
				continue
			case c == quoted || c == comment:
				t.text, n = enclosed(s)
			case strings.IndexByte(specials, c) < 0:
				if c == '[' { // a domain literal may hold colons
					n = max(1, strings.IndexByte(s[:min(len(s), 64)], ']'))
				}
				for n < len(s) && strings.IndexByte(ends, s[n]) < 0 {
					n++
				}
				t.kind, t.text = atom, s[:n]
			}
			if !yield(t) {
				return
			}
			s, spaced = s[n:], t.kind == comment
		}
	}
}

// enclosed reads the quoted string or the comment with which s begins, and tells how long it was.
func enclosed(s string) (string, int) {
	var text []byte
	for i, depth := 1, 1; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\' && i+1 < len(s):
			i++
		case s[0] == comment && c == '(':
			depth++
		case s[0] == comment && c == ')', s[0] == quoted && c == '"':
			if depth--; depth == 0 {
				return string(text), i + 1
			}
		}
		text = append(text, s[i])
	}
	return string(text), len(s)
}

// Address is a mailbox of RFC 5322, 3.4. It is what the sender wrote, and need not be valid.
type Address struct {
	Name          string // for people to read
	RawName       string // the same with its encoded words
	Route         string // the obsolete "@a,@b"
	Local, Domain string // without quotes
}

// Email is local@domain, with quotes where they are needed.
func (a Address) Email() string {
	local := a.Local
	if strings.ContainsAny(local, " \t\"(),:;<>@[]\\") {
		local = `"` + strings.ReplaceAll(strings.ReplaceAll(local, `\`, `\\`), `"`, `\"`) + `"`
	}
	if a.Domain == "" {
		return toUTF8(local)
	}
	return toUTF8(local + "@" + a.Domain)
}

// Group is a named list of addresses, or a run of addresses outside of any.
type Group struct {
	Named   bool
	RawName string
	Members []Address
}

// Groups beyond their bound join the last one. So an address is lost only behind thousands of others.
const maxGroups, maxAddresses, maxAddressTokens = 100, 12_000, 1000

// ParseAddresses reads the value of a field like To, with the obsolete forms of RFC 5322, 4.4.
func ParseAddresses(value string) (groups []Group) {
	var pending []token
	open, angle, routed := false, false, false // the last group takes more; inside <>; inside its route
	count := 0
	behind := false // pending follows a ">": it is another address if it looks like one, so that none can hide there
	flush := func() {
		if behind && !slices.ContainsFunc(pending, is('@')) {
			pending = pending[:0]
		}
		if a := addressOf(pending); a.Email() != "" || count < maxGroups && a.Name != "" && angle {
			count++
			if !open {
				groups, open = append(groups, Group{}), true
			}
			last := &groups[len(groups)-1]
			last.Members = append(last.Members, a)
		}
		pending, angle, routed, behind = pending[:0], false, false, false
	}
	for t := range tokens(value, "<>@,:;") {
		if count >= maxAddresses {
			return groups
		} else if len(pending) == maxAddressTokens {
			flush()
		}
		switch {
		case t.kind == ',' && !routed:
			flush()
		case t.kind == ';':
			flush()
			open = open && !groups[len(groups)-1].Named
		case t.kind == ':' && !angle && !slices.ContainsFunc(pending[max(0, len(pending)-8):], is('@')):
			if len(groups) < maxGroups {
				groups = append(groups, Group{Named: true, RawName: phrase(pending)})
			}
			pending, open = pending[:0], true
		case t.kind == '>' && angle:
			flush()
			behind = true
		default:
			routed = routed && t.kind != ':' || angle && t.kind == '@' && pending[len(pending)-1].kind == '<'
			angle = angle || t.kind == '<'
			pending = append(pending, t)
		}
	}
	flush()
	return groups
}

func is(kind byte) func(token) bool { return func(t token) bool { return t.kind == kind } }

func addressOf(list []token) (a Address) {
	if i := slices.IndexFunc(list, is('<')); i >= 0 {
		a.RawName, list = phrase(list[:i]), list[i+1:]
		if end := slices.IndexFunc(list, is(':')); end > 0 && list[0].kind == '@' {
			a.Route, list = compact(list[:end]), list[end+1:]
		}
	} else if len(list) > 0 && list[len(list)-1].kind == comment {
		a.RawName = list[len(list)-1].text // ada@example.org (Ada)
	}
	a.Name = strings.TrimSpace(DecodeWords(a.RawName))
	if at := slices.IndexFunc(list, is('@')); at >= 0 {
		a.Local, a.Domain = compact(list[:at]), compact(list[at+1:])
	} else {
		a.Local = phrase(list)
	}
	return a
}

// phrase joins tokens with one space where there was some, and leaves comments out.
func phrase(list []token) string { return join(list, " ") }

// compact joins tokens without space and comments.
func compact(list []token) string { return join(list, "") }

func join(list []token, space string) string {
	var b strings.Builder
	for _, t := range list {
		if t.kind == comment {
			continue
		}
		if t.spaced && b.Len() > 0 {
			b.WriteString(space)
		}
		b.WriteString(t.text)
	}
	return b.String()
}

// ParseMessageIDs reads what stands in angle brackets, without them, and without quotes, comments and white space.
func ParseMessageIDs(value string) (ids []string) {
	var id []byte
	inside := false
	for t := range tokens(value, "<>") {
		switch {
		case t.kind == '<':
			id, inside = id[:0], true
		case t.kind == '>':
			if inside && len(id) > 0 {
				ids = append(ids, string(id))
			}
			inside = false
		case t.kind != comment:
			id = append(id, t.text...)
		}
	}
	return ids
}

// ParseDate reads a date of RFC 5322, 3.3 and 4.3. An unknown zone is UTC. What is no date gives the zero time.
func ParseDate(value string) time.Time {
	var numbers []int // day, year, hour, minute, second
	month, offset := 0, 0
	for t := range tokens(value, ",:") {
		if t.kind != atom {
			continue
		}
		word := strings.ToLower(t.text)
		n, err := strconv.Atoi(word)
		if len(numbers) >= 4 && (err != nil || word[0] == '+' || word[0] == '-') {
			if err == nil && n > -2400 && n < 2400 {
				offset = n/100*3600 + n%100*60
			}
			offset = cmp.Or(offset, 3600*zoneHours[word])
			break
		}
		if err == nil {
			numbers = append(numbers, n)
		} else if len(word) >= 3 {
			month = strings.Index("    jan feb mar apr may jun jul aug sep oct nov dec", word[:3]) / 4
		}
	}
	if month == 0 || len(numbers) < 2 || slices.Min(numbers) < 0 {
		return time.Time{}
	}
	numbers = append(numbers, 0, 0, 0)
	day, year, hour, minute, second := numbers[0], numbers[1], numbers[2], numbers[3], numbers[4]
	if year < 50 {
		year += 2000
	} else if year < 1000 {
		year += 1900
	}
	date := time.Date(year, time.Month(month), day, hour, minute, min(second, 59), 0, time.FixedZone("", offset))
	if year > 9998 || date.Day() != day || hour > 23 || minute > 59 || second > 60 {
		return time.Time{}
	}
	return date
}

var zoneHours = map[string]int{"edt": -4, "est": -5, "cdt": -5, "cst": -6, "mdt": -6, "mst": -7, "pdt": -7, "pst": -8}

// Param is a parameter of a MIME field as it was written, without quotes.
type Param struct{ Name, Value string }

// Params are the parameters of one field, in their order.
type Params []Param

const maxParams = 64

// ParseParams splits the value of a field like Content-Type (RFC 2045, 5.1). The first result is in lower case.
func ParseParams(field string) (value string, params Params) {
	list := slices.Collect(tokens(field[:min(len(field), 16<<10)], ";="))
	list = append(list, token{kind: ';'})
	for first := true; len(list) > 0 && len(params) < maxParams; first = false {
		end := slices.IndexFunc(list, is(';'))
		if first {
			value = strings.ToLower(compact(list[:end]))
		} else if equal := slices.IndexFunc(list[:end], is('=')); equal > 0 {
			params = append(params, Param{compact(list[:equal]), phrase(list[equal+1 : end])})
		}
		list = list[end+1:]
	}
	return value, params
}

func (ps Params) find(name string) (string, bool) {
	for _, p := range ps {
		if strings.EqualFold(p.Name, name) {
			return p.Value, true
		}
	}
	return "", false
}

// Get is the value of a parameter, put together and decoded as RFC 2231 says.
func (ps Params) Get(name string) string {
	var value []byte
	charset := ""
	for i := 0; ; i++ {
		numbered := name + "*" + strconv.Itoa(i)
		piece, encoded := ps.find(numbered + "*")
		if !encoded && i == 0 {
			piece, encoded = ps.find(name + "*")
		}
		if encoded {
			if split := strings.SplitN(piece, "'", 3); i == 0 && len(split) == 3 {
				charset, piece = split[0], split[2]
			}
			value = appendUnescaped(value, piece, '%')
			continue
		}
		piece, found := ps.find(numbered)
		switch {
		case found:
			value = append(value, piece...)
		case i > 0:
			return fromCharset(charset, value)
		default:
			piece, _ = ps.find(name)
			return piece
		}
	}
}
