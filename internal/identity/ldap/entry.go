package ldap

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/identity/people"
)

// entry is something of the tree, as a client sees it.
type entry struct {
	at         position
	dn         string
	attributes []attribute
}

// position is where an entry stands in the order in which searches give them.
type position struct {
	section section
	id      string // of a person or a group
}

type attribute struct {
	*attributeType
	values []string
}

// add gives the entry an attribute. Values that are empty do not count.
func (e *entry) add(name string, values ...string) {
	values = slices.DeleteFunc(values, func(v string) bool { return v == "" })
	if len(values) > 0 {
		e.attributes = append(e.attributes, attribute{attributeNamed(name), values})
	}
}

// values are those of an attribute; nil: the entry has none.
func (e *entry) values(t *attributeType) []string {
	for _, a := range e.attributes {
		if a.attributeType == t {
			return a.values
		}
	}
	return nil
}

// entry begins one, with its classes: the structural one first.
func (t *tree) entry(p place, classes ...string) *entry {
	e := &entry{at: position{section: p.section}, dn: t.dn(p), attributes: make([]attribute, 0, 24)}
	e.add("structuralObjectClass", classes[0])
	e.add("objectClass", append(classes, "top")...)
	e.add("entryDN", e.dn)
	e.add("subschemaSubentry", schemaDN)
	return e
}

func (t *tree) person(p *Person) *entry {
	classes := []string{"inetOrgPerson", "organizationalPerson", "person"}
	if p.Unix != nil {
		classes = append(classes, "posixAccount")
	}
	e := t.entry(place{aPerson, p.Name}, classes...)
	full := firstOf(p.DisplayName, strings.TrimSpace(p.GivenName+" "+p.Surname), p.Name)
	e.add("uid", p.Name)
	if t.showsOld && t.old.homes[aPerson].attribute == "cn" {
		e.add("cn", p.Name) // clients of such a directory log in by it, so no member may choose it
	} else {
		e.add("cn", full)
	}
	e.add("sn", firstOf(p.Surname, full)) // the class asks for one
	e.add("givenName", p.GivenName)
	e.add("displayName", full)
	e.add("mail", slices.Clone(p.Mail)...)
	e.add("preferredLanguage", p.Language)
	e.add("memberOf", t.names(aGroup, p.Groups)...)
	if u := p.Unix; u != nil {
		e.add("uidNumber", number(u.User))
		e.add("gidNumber", number(u.Group))
		e.add("homeDirectory", u.Home)
		e.add("loginShell", u.Shell)
		e.add("gecos", ascii(full))
	}
	e.stamp(p.ID, p.UUID, p.Created)
	return e
}

func (t *tree) group(g *Group) *entry {
	classes := []string{"groupOfNames"}
	if g.Number != 0 {
		classes = append(classes, "posixGroup")
	}
	e := t.entry(place{aGroup, g.Name}, classes...)
	e.add("cn", g.Name)
	e.add("description", g.Description)
	e.add("member", t.names(aPerson, g.Members)...)
	if g.Number != 0 {
		e.add("gidNumber", number(g.Number))
		e.add("memberUid", slices.Clone(g.Members)...)
	}
	e.stamp(g.ID, g.UUID, g.Created)
	return e
}

// names are the distinguished names of people or groups.
func (t *tree) names(s section, names []string) []string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = t.dn(place{s, name})
	}
	return all
}

// stamp adds what programs know an entry again by.
func (e *entry) stamp(id, uuid string, created time.Time) {
	e.at.id = id
	e.add("entryUUID", firstOf(uuid, people.DerivedUUID(id)))
	e.add("hasSubordinates", "FALSE")
	if !created.IsZero() {
		e.add("createTimestamp", created.UTC().Format("20060102150405Z"))
	}
}

// branch is an entry that others stand below.
func (t *tree) branch(s section) *entry {
	var e *entry
	switch p := (place{section: s}); s {
	case atPeople, atGroups:
		e = t.entry(p, "organizationalUnit")
		_, unit, _ := strings.Cut(t.dn(p)[:len(peopleRDN)], "=")
		e.add("ou", unit)
	default:
		first := t.parts[0]
		classes := []string{"organization"}
		if first.attribute == "dc" {
			classes = append(classes, "dcObject")
		}
		e = t.entry(p, classes...)
		e.add("o", first.value)
		if first.attribute != "o" && attributeNamed(first.attribute) != nil {
			e.add(first.attribute, first.value)
		}
	}
	e.add("hasSubordinates", "TRUE")
	return e
}

// schema tells programs which attributes and classes there are, and how values are compared.
func (t *tree) schema() *entry {
	e := t.entry(place{section: atSchema}, "subentry", "subschema")
	e.add("cn", "subschema")
	e.add("attributeTypes", describe(attributeTypes)...)
	e.add("objectClasses", describe(objectClasses)...)
	return e
}

func firstOf(texts ...string) string {
	for _, t := range texts {
		if t != "" {
			return t
		}
	}
	return ""
}

func number(n uint32) string { return strconv.FormatUint(uint64(n), 10) }

// ascii replaces what may not stand in a line of passwd.
func ascii(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || r == ':' || r == ',' {
			return '?'
		}
		return r
	}, text)
}
