package ldap

import (
	"encoding/hex"
	"slices"
	"strings"
)

// rdn is one part of a distinguished name, in the form in which names are compared.
type rdn struct{ attribute, value string }

// longNames are other names of the attributes that distinguished names here consist of.
var longNames = map[string]string{
	"userid": "uid", "commonname": "cn", "organizationalunitname": "ou", "domaincomponent": "dc", "organizationname": "o",
}

// parseDN splits a distinguished name (RFC 4514), the entry itself first. It returns false if it is none. A part with
// several attributes is no entry's here, so it is kept as if it were one value.
func parseDN(name string) (parts []rdn, ok bool) {
	for rest := strings.TrimSpace(name); rest != ""; {
		attribute, after, found := strings.Cut(rest, "=")
		value, more, whole := unescape(after)
		if !found || !whole {
			return nil, false
		}
		attribute = strings.ToLower(strings.TrimSpace(attribute))
		if short := longNames[attribute]; short != "" {
			attribute = short
		}
		parts = append(parts, rdn{attribute, ignoreCase(value)})
		rest = more
	}
	return parts, true
}

// unescape reads a value up to the comma that ends it. What follows is the rest; after a comma there has to be some.
func unescape(s string) (value, rest string, ok bool) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case ',', ';':
			return b.String(), s[i+1:], strings.TrimSpace(s[i+1:]) != ""
		case '\\':
			if code, err := hex.DecodeString(s[i+1 : min(i+3, len(s))]); err == nil && len(code) == 1 {
				b.Write(code)
				i += 2
			} else if i++; i < len(s) {
				b.WriteByte(s[i])
			} else {
				return "", "", false
			}
		default:
			b.WriteByte(s[i])
		}
	}
	return b.String(), "", true
}

// escape writes a value so that it can stand in a distinguished name.
func escape(value string) string {
	if !strings.ContainsAny(value, `,+"\<>;=# `+"\x00") {
		return value
	}
	var b strings.Builder
	for i := range len(value) {
		switch c := value[i]; {
		case c == 0:
			b.WriteString(`\00`)
			continue
		case strings.IndexByte(`,+"\<>;=`, c) >= 0, c == '#' && i == 0, c == ' ' && (i == 0 || i == len(value)-1):
			b.WriteByte('\\')
		}
		b.WriteByte(value[i])
	}
	return b.String()
}

// foldDN is the form in which names are compared as values, or false if it is none.
func foldDN(name string) (string, bool) {
	parts, ok := parseDN(name)
	var b strings.Builder
	for _, p := range parts {
		b.WriteString(p.attribute + "=" + p.value + "\x00")
	}
	return b.String(), ok
}

// section is a part of the tree. Their order is that in which a search gives entries.
type section uint8

const (
	atBase section = iota
	atPeople
	aPerson
	atGroups
	aGroup
	// These two stand apart from the tree, and are read by their names only.
	atRoot
	atSchema
)

// place is the name of an entry, also of one that does not exist.
type place struct {
	section section
	name    string // of a person or a group
}

const (
	peopleRDN = "ou=people"
	groupsRDN = "ou=groups"
	schemaDN  = "cn=subschema"
)

// tree knows the names of entries.
type tree struct {
	base  string // as the settings have it
	parts []rdn
	// old is nil unless entries were imported. showsOld gives people and groups their DNs in it.
	old      *oldTree
	showsOld bool
}

// newTree makes the tree below a distinguished name. It returns false if that is none.
func newTree(base string) (*tree, bool) {
	parts, ok := parseDN(base)
	return &tree{base: base, parts: parts}, ok && len(parts) > 0
}

func (t *tree) dn(p place) string {
	if t.showsOld {
		if dn := t.old.dn(p); dn != "" {
			return dn
		}
	}
	switch p.section {
	case atBase:
		return t.base
	case atPeople:
		return peopleRDN + "," + t.base
	case aPerson:
		return "uid=" + escape(p.name) + "," + peopleRDN + "," + t.base
	case atGroups:
		return groupsRDN + "," + t.base
	case aGroup:
		return "cn=" + escape(p.name) + "," + groupsRDN + "," + t.base
	case atSchema:
		return schemaDN
	default:
		return ""
	}
}

// findPresent tells which place a distinguished name means, with the name of a person or group in lower case.
func (t *tree) findPresent(name string) (place, error) {
	parts, ok := parseDN(name)
	if !ok {
		return place{}, refuse(InvalidDNSyntax, "%.200q is not a distinguished name such as %s.", name, t.base)
	}
	if len(parts) == 0 {
		return place{section: atRoot}, nil
	}
	if len(parts) == 1 && parts[0] == (rdn{"cn", "subschema"}) {
		return place{section: atSchema}, nil
	}
	above := len(parts) - len(t.parts)
	if above < 0 || !slices.Equal(parts[above:], t.parts) {
		return place{}, refuse(NoSuchObject, "There is no such entry: all names here end in %s.", t.base)
	}
	p, ok := below(parts[:above])
	if !ok {
		e := refuse(NoSuchObject, "There is no such entry: below %s are %s and %s only.", t.base, peopleRDN, groupsRDN)
		e.matched = t.base
		return place{}, e
	}
	return p, nil
}

// below finds the place of a name without the base.
func below(parts []rdn) (place, bool) {
	if len(parts) == 0 {
		return place{section: atBase}, true
	}
	leaf, branch := parts[0], parts[len(parts)-1]
	switch people := branch == (rdn{"ou", "people"}); {
	case !people && branch != (rdn{"ou", "groups"}) || len(parts) > 2:
		return place{}, false
	case len(parts) == 1 && people:
		return place{section: atPeople}, true
	case len(parts) == 1:
		return place{section: atGroups}, true
	case people && leaf.attribute == "uid":
		return place{aPerson, leaf.value}, true
	case !people && leaf.attribute == "cn":
		return place{aGroup, leaf.value}, true
	}
	return place{}, false
}
