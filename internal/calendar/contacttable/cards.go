package contacttable

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"grange/internal/calendar/contentline"
	"grange/internal/calendar/vcard"
	"grange/internal/lib/table"
)

// Contact is a record as a vCard 3.0 (RFC 2426). The card has no UID: an import derives one from its content.
type Contact struct {
	Line int
	Card vcard.Card
}

// Contacts converts the records of a table that was parsed with Schema. A birthday that is no date goes into the notes.
func Contacts(t *table.Table, now time.Time) iter.Seq[Contact] {
	headings := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		headings[i] = table.NormalizeHeading(c.Heading)
	}
	return func(yield func(Contact) bool) {
		for _, r := range t.Records {
			b := &cardBuilder{card: vcard.Card{}, record: r}
			for n, c := range t.Columns {
				b.addColumn(c, headings[n], r.Cell(n))
			}
			b.addAddresses()
			b.addBirthday(t.Column("birthday").Label(), now)
			b.add("NOTE", strings.Join(b.notes, "\n"))
			b.addNames()
			if !yield(Contact{r.Line, b.card}) {
				return
			}
		}
	}
}

// addressParts are the fields of an address, by their place in ADR.
var addressParts = []string{2: "street", "city", "region", "postal_code", "country"}

type postalAddress struct {
	group string // what the headings of its columns have in common
	types []string
	parts [7]string
	full  string
}

type cardBuilder struct {
	card      vcard.Card
	record    table.Record
	addresses []*postalAddress
	notes     []string
	// group is that of the last address column: Thunderbird's French headings say "Ville" twice.
	group string
	// label is what Google's last label column says about the columns that share labelPrefix.
	label, labelPrefix string
}

func (b *cardBuilder) add(name, value string, types ...string) {
	if value == "" {
		return
	}
	field := &vcard.Field{Value: value}
	if len(types) > 0 {
		field.Params = vcard.Params{"TYPE": types}
	}
	b.card.Add(name, field)
}

// typesOf returns the vCard types that a normalized heading or label names.
func typesOf(text string) (types []string) {
	for _, t := range [][2]string{
		{"HOME", "home,domicile,privee,personnel,personal"},
		{"WORK", "work,business,bureau,professionnel,professionnelle"},
		{"CELL", "mobile,portable"},
		{"FAX", "fax,telecopie"},
		{"PAGER", "pager"},
	} {
		if table.HasWord(text, t[1]) {
			types = append(types, t[0])
		}
	}
	return types
}

// splitValues separates the values that Google joins in one cell.
func splitValues(cell string) (values []string) {
	for value := range strings.SplitSeq(cell, ":::") {
		value = strings.Join(strings.Fields(value), " ")
		if value != "" {
			values = append(values, value)
		}
	}
	return values
}

func (b *cardBuilder) addColumn(c table.Column, heading, cell string) {
	isAddress := c.Field == "full_address" || c.Field != "" && slices.Contains(addressParts, c.Field)
	if isAddress {
		b.group = cmp.Or(addressGroup(heading), b.group)
	}
	if c.Field == "label" {
		b.label = table.Normalize(cell)
		b.labelPrefix = heading[:strings.LastIndexByte(heading, ' ')+1]
	}
	if cell == "" {
		return
	}
	described := heading
	if b.labelPrefix != "" && strings.HasPrefix(heading, b.labelPrefix) {
		described = b.label
	}
	switch property := map[string]string{"email": "EMAIL", "phone": "TEL", "website": "URL"}[c.Field]; {
	case property != "":
		for _, value := range splitValues(cell) {
			b.add(property, value, typesOf(described)...)
		}
	case isAddress:
		b.addAddressPart(c.Field, cell, typesOf(described))
	case c.Field == "groups":
		var groups []string
		for _, group := range splitValues(strings.ReplaceAll(cell, ";", ":::")) {
			if !table.InList(group, "* myContacts,* My Contacts") { // Google's group of everybody
				groups = append(groups, contentline.Escape(strings.TrimPrefix(group, "* ")))
			}
		}
		b.add("CATEGORIES", strings.Join(groups, ","))
	case c.Field == "notes" && table.InList(heading, "notes,note"):
		b.notes = append(b.notes, cell)
	case c.Field == "notes":
		b.notes = append(b.notes, c.Label()+": "+cell)
	}
}

func addressGroup(heading string) string {
	if words := strings.Fields(heading); len(words) > 2 && words[0] == "address" {
		return words[1]
	}
	if table.HasWord(heading, "other,autre") {
		return "other"
	}
	return strings.Join(typesOf(heading), " ")
}

func (b *cardBuilder) addAddressPart(field, cell string, types []string) {
	i := slices.IndexFunc(b.addresses, func(a *postalAddress) bool { return a.group == b.group })
	if i < 0 {
		i = len(b.addresses)
		if types == nil {
			types = typesOf(strings.ToLower(b.group))
		}
		b.addresses = append(b.addresses, &postalAddress{group: b.group, types: types})
	}
	text := &b.addresses[i].full
	if part := slices.Index(addressParts, field); part >= 0 {
		text = &b.addresses[i].parts[part]
	}
	*text = strings.TrimSpace(*text + "\n" + cell)
}

// structured joins the parts of a value such as N or ADR. It returns "" if all are empty.
func structured(parts ...string) string {
	if cmp.Or(parts...) == "" {
		return ""
	}
	escaped := make([]string, len(parts))
	for i, part := range parts {
		escaped[i] = contentline.Escape(part)
	}
	return strings.Join(escaped, ";")
}

func (b *cardBuilder) addAddresses() {
	for _, a := range b.addresses {
		b.add("ADR", cmp.Or(structured(a.parts[:]...), structured("", "", a.full, "", "", "", "")), a.types...)
	}
}

func (b *cardBuilder) addBirthday(label string, now time.Time) {
	r := b.record
	given, text := r.Get("birthday"), r.Date("birthday")
	if given == "" && r.Get("birth_year")+r.Get("birth_month")+r.Get("birth_day") != "" {
		text = fmt.Sprintf("%s-%02s-%02s", cmp.Or(r.Get("birth_year"), "-"), r.Get("birth_month"), r.Get("birth_day"))
		given, label = text, "BDAY"
	}
	if date, err := time.Parse(time.DateOnly, text); err == nil {
		if date.After(now) && !strings.Contains(given, text[:4]) { // a year of two digits
			date = date.AddDate(-100, 0, 0)
		}
		b.add("BDAY", date.Format(time.DateOnly))
	} else if _, err := time.Parse("--01-02", text); err == nil {
		b.add("BDAY", text)
	} else if strings.Trim(given, "0/.-") != "" { // Outlook writes 0/0/00 for none
		b.notes = append(b.notes, label+": "+given)
	}
}

func isEmpty(text string) bool { return text == "" }

func (b *cardBuilder) addNames() {
	get := b.record.Get
	b.add("N", cmp.Or(
		structured(get("last_name"), get("first_name"), get("middle_name"), get("name_prefix"), get("name_suffix")), ";;;;"))
	b.add("ORG", structured(slices.DeleteFunc([]string{get("organization"), get("department")}, isEmpty)...))
	b.add("TITLE", get("job_title"))
	b.add("NICKNAME", structured(get("nickname")))
	name := strings.Join(strings.Fields(get("first_name")+" "+get("middle_name")+" "+get("last_name")), " ")
	b.add("FN", cmp.Or(get("full_name"), name, get("organization"), get("nickname"), b.card.Value("EMAIL"),
		b.card.Value("TEL"), "?"))
}
