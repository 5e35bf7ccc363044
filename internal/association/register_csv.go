package association

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

// A file of the register has a line for each period.
const columns = "reference name email address people login vote status since until paid_until"

// synonyms are what spreadsheets are likely to have for the names of columns, and for the words in them.
var synonyms = map[string]string{
	"name":       "nom last_name surname family_name full_name nom_de_famille nom_complet",
	"first_name": "prenom given_name firstname",
	"email":      "courriel e_mail mail email_address e_mail_address adresse_mail adresse_email adresse_e_mail",
	"address":    "adresse postal_address adresse_postale",
	"people":     "personnes",
	"login":      "identifiant",
	"status":     "statut",
	"since":      "depuis joined member_since membre_depuis date_d_entree",
	"until":      "fin left date_de_sortie",
	"paid_until": "echeance",
	"born":       "birthday birth_date date_of_birth naissance date_de_naissance", // dates that are safely left out
	"member":     "membre", "user": "usager", "yes": "oui", "no": "non", "total": "totaux sum somme",
}

func english(word string) string {
	isGap := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune("-'’", r) }
	simple := strings.Join(strings.FieldsFunc(phrase.Fold(word), isGap), "_")
	for meaning, words := range synonyms {
		for one := range strings.FieldsSeq(words) {
			if one == simple {
				return meaning
			}
		}
	}
	return cmp.Or(simple, word)
}

// ExportCSV writes the register for an officer, as ImportCSV reads it.
func (s *Service) ExportCSV(ctx context.Context, by people.Actor, w io.Writer) error {
	all, err := s.Register(ctx, by)
	if err != nil {
		return err
	}
	rows := [][]string{strings.Fields(columns)}
	for _, p := range all {
		person, err := s.personOf(p)
		if err != nil {
			return err
		}
		if len(p.Periods) == 0 {
			p.Periods = []Period{{Status: "none"}}
		}
		for _, one := range p.Periods {
			rows = append(rows, []string{
				p.ID, p.Name, p.Email, p.Address, strconv.Itoa(p.People), person.Name,
				map[bool]string{false: "yes", true: "no"}[p.NoVote],
				string(one.Status), string(one.Since), string(one.Until), string(p.PaidUntil(one.Status)),
			})
		}
	}
	return WriteTable(w, rows)
}

// Imported tells what was taken from a file.
type Imported struct {
	Lines int
	// Note names the columns that have something in them and were left out; nil: there are none.
	Note *phrase.Phrase
}

// ImportCSV has an officer add and change parties. An empty cell changes nothing. With a wrong line nothing is
// imported; an import that broke off can be repeated.
func (s *Service) ImportCSV(ctx context.Context, by people.Actor, data []byte) (Imported, error) {
	if err := s.May(by, access.AssociationKeepRegister); err != nil {
		return Imported{}, err
	}
	file, err := readSheet(data)
	if err != nil {
		return Imported{}, err
	}
	done := Imported{Lines: len(file.rows)}
	if len(file.leftOut) > 0 {
		done.Note = new(phrase.New("affairs.left-out", fmt.Sprintf("%.500s", strings.Join(file.leftOut, ", "))))
	}
	err = s.View(ctx, Affairs, func(t *Step) error { return t.importRows(ctx, file, file.rows) })
	for some := range slices.Chunk(file.rows, (db.MaxWrites-1)/5) {
		if err == nil {
			err = s.keep(ctx, by, func(t *Step) error { return t.importRows(ctx, file, some) })
		}
	}
	return done, err
}

// sheet is what each part of an import knows of the whole file.
type sheet struct {
	header     []string // in English
	rows       []Row    // below it
	leftOut    []string // columns, as the file calls them
	references map[string]bool
}

// readSheet refuses what would put wrong voters on the roll unseen: they could only be taken off again one by one.
func readSheet(data []byte) (s sheet, _ error) {
	const titlesMax = 10
	rows, err := ReadTable(data)
	top := slices.IndexFunc(rows[:min(len(rows), titlesMax+1)], func(r Row) bool {
		return slices.ContainsFunc(r.Cells, func(cell string) bool { return english(cell) == "name" })
	})
	if top < 0 {
		return s, cmp.Or(err, Refuse(phrase.New("affairs.columns", strings.ReplaceAll(columns, " ", ", "))))
	}
	headings := rows[top].Cells
	s.rows, s.references = rows[top+1:], map[string]bool{}
	for _, heading := range headings {
		s.header = append(s.header, english(heading))
	}
	lacks := func(column string) bool { return !slices.Contains(s.header, column) }
	for i, column := range s.header {
		has := func(is func(string) bool) bool {
			return slices.ContainsFunc(s.rows, func(r Row) bool { return i < len(r.Cells) && is(r.Cells[i]) })
		}
		heading := fmt.Sprintf("%.40s", cmp.Or(headings[i], strconv.Itoa(i+1)))
		switch first := slices.Index(s.header, column); {
		case column == "first_name" || slices.Contains(strings.Fields(columns), column):
			if first < i {
				return s, Refuse(phrase.New("affairs.column-twice", headings[first], heading))
			}
		case column != "born" && (lacks("since") || lacks("until") || lacks("paid_until")) && has(looksLikeADay):
			return s, Refuse(phrase.New("affairs.column-of-days", heading))
		case has(func(cell string) bool { return cell != "" }):
			s.leftOut = append(s.leftOut, heading)
		}
	}
	for _, row := range s.rows {
		cells := s.cells(row)
		s.references[cells["reference"]] = true
		if cmp.Or(row.Cells[min(len(s.header), len(row.Cells)):]...) != "" {
			return s, row.Blame(Refuse(phrase.New("affairs.cells")))
		}
		if english(cells["name"]) == "total" && cells["first_name"]+cells["email"]+cells["reference"] == "" {
			return s, row.Blame(Refuse(phrase.New("affairs.total")))
		}
	}
	return s, nil
}

// dayForm is wider than what ParseDay takes, and narrower than a telephone number with dots.
var dayForm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\d{4}[-/.]\d\d?[-/.]\d\d?|\d\d?[-/.]\d\d?[-/.](\d\d|\d{4}))($|[ T])`)
})

func looksLikeADay(cell string) bool { return dayForm().MatchString(cell) }

func (s sheet) cells(row Row) map[string]string {
	cells := map[string]string{}
	for n, cell := range row.Cells[:min(len(s.header), len(row.Cells))] {
		cells[s.header[n]] = cell
	}
	return cells
}

// importer finds whom the lines of a file are about.
type importer struct {
	sheet
	byID, byLogin map[string]*Party
	byName        map[string][]*Party
	// lines are the earlier ones of the file, by party.
	lines map[*Party][]map[string]string
}

func (m *importer) add(p *Party) {
	for _, former := range p.FormerIDs {
		m.byID[former] = p
	}
	if m.byID[p.ID] = p; p.Person != "" && p.People == 0 {
		m.byLogin[p.Person] = p
	}
	if name := phrase.Fold(p.Name); !slices.Contains(m.byName[name], p) {
		m.byName[name] = append(m.byName[name], p)
	}
}

// likeness tells whether a line is about a party of its name, or may be. Who has a login chooses her own addresses, so
// they prove nothing; and anybody can apply under the name of a member.
func likeness(said, p *Party) (is, mayBe bool) {
	sameMail := strings.EqualFold(p.Email, said.Email)
	switch {
	case p.Person == "":
		moved := p.Email == "" && differ(p.Address, said.Address)
		return sameMail && !moved, sameMail || !differ(p.Email, said.Email)
	case p.Person == said.Person:
		is = !p.isNothing() || p.People > 0 // a person's request is taken over
		return is, is
	case p.isNothing():
		return false, false
	}
	return false, said.Person == "" || p.People > 0 || sameMail && p.Email != ""
}

func differ(a, b string) bool { return a != "" && b != "" && a != b }

// find is for a line without a reference that is known; nil: it is about somebody new. Where it could be either, a
// human must say: a wrong guess gives one person two votes, or two people one.
func (m *importer) find(said *Party) (*Party, error) {
	var same []*Party
	possible := 0
	for _, p := range m.byName[phrase.Fold(said.Name)] {
		is, mayBe := likeness(said, p)
		if !mayBe || IsID(said.ID) && m.references[p.ID] { // then the file tells them apart
			continue
		}
		if possible++; is {
			same = append(same, p)
		}
	}
	her := m.byLogin[said.Person]
	if said.People > 0 || her != nil && her.Person != said.Person {
		her = nil
	}
	switch {
	case IsID(said.ID):
	case her != nil && (said.Name == "" || slices.Contains(same, her)):
		return her, nil
	case her != nil && !her.isNothing() && (len(same) != 1 || same[0].People == 0):
		return nil, Refuse(phrase.New("affairs.other-name", her.Name))
	case len(same) == 1 && (possible == 1 || !same[0].isNothing()):
		return same[0], nil
	}
	if possible > 0 {
		return nil, Refuse(phrase.New("affairs.namesake", said.Name))
	}
	return nil, nil
}

// repeats tells whether an earlier line of a party has the same period, or another address or login, as a namesake
// would.
func (m *importer) repeats(p *Party, cells map[string]string) bool {
	status := func(cells map[string]string) Status { return cmp.Or(Status(english(cells["status"])), Member) }
	return slices.ContainsFunc(m.lines[p], func(earlier map[string]string) bool {
		return differ(earlier["address"], cells["address"]) || cells["reference"] != p.ID &&
			earlier["login"] != cells["login"] ||
			status(earlier) == status(cells) && !differ(earlier["since"], cells["since"])
	})
}

func (t *Step) importRows(ctx context.Context, file sheet, rows []Row) error {
	all, err := t.Parties(ctx)
	m := &importer{file, map[string]*Party{}, map[string]*Party{}, map[string][]*Party{}, map[*Party][]map[string]string{}}
	for _, p := range all {
		m.add(p)
	}
	for i := 0; err == nil && i < len(rows); i++ {
		err = rows[i].Blame(t.importRow(ctx, m, file.cells(rows[i])))
	}
	return err
}

func (t *Step) importRow(ctx context.Context, m *importer, cells map[string]string) error {
	said := &Party{ID: cells["reference"]}
	p, err := m.byID[said.ID], t.fill(said, cells, true)
	if p != nil && p.ID != said.ID && said.isNothing() { // the line of a request that was taken over
		return err
	}
	if err == nil && p == nil {
		p, err = m.find(said)
	}
	if err != nil {
		return err
	}
	if !IsID(said.ID) {
		said.ID = NewID()
	}
	if m.repeats(p, cells) {
		return Refuse(phrase.New("affairs.namesake", p.Name))
	}
	isNew := p == nil
	p = cmp.Or(p, &Party{ID: said.ID})
	err = cmp.Or(t.fill(p, cells, isNew), t.takeOverRequest(ctx, p), t.save(ctx, p))
	m.add(p)
	m.lines[p] = append(m.lines[p], cells)
	return err
}

// fill takes a line without a status for a member only if the party is new, or has been one.
func (t *Step) fill(p *Party, cells map[string]string, isNew bool) (err error) {
	wrong := func(column string) error {
		return Refuse(phrase.New("affairs.cell", fmt.Sprintf("%.40s", cells[column]), column))
	}
	p.Name = cmp.Or(strings.TrimSpace(cells["first_name"]+" "+cells["name"]), p.Name)
	p.Email, p.Address = cmp.Or(cells["email"], p.Email), cmp.Or(cells["address"], p.Address)
	if p.People, err = strconv.Atoi(cmp.Or(cells["people"], strconv.Itoa(p.People))); err != nil {
		return wrong("people")
	}
	if name, everybody := cells["login"], (people.Snapshot{View: t.s.Catalog.View()}); name != "" {
		p.Person, _ = everybody.Named(strings.ToLower(name)) // without an id the next line fails
		if _, err := everybody.Person(p.Person); err != nil {
			return wrong("login")
		}
	}
	if vote := english(cells["vote"]); vote == "yes" || vote == "no" {
		p.NoVote = vote == "no"
	} else if vote != "" {
		return wrong("vote")
	}
	said, err := ParsePeriod(cmp.Or(Status(english(cells["status"])), Member), cells["since"], cells["until"],
		cells["paid_until"])
	switch unsaid := cells["status"] == "" && !isNew && !p.hasHad(Member); {
	case err != nil || said.Status == "none":
		return err
	case unsaid && said == Period{Status: Member}:
		return nil
	case unsaid || !slices.Contains(Statuses, said.Status):
		return wrong("status")
	}
	p.mergePeriod(said, t.Today)
	return nil
}

// mergePeriod changes the period that begins on the same day, or without a day the last one.
func (p *Party) mergePeriod(said Period, today Day) {
	if said.Paid <= p.PaidUntil(said.Status) {
		said.Paid = ""
	}
	for i, one := range slices.Backward(p.Periods) {
		if one.Status == said.Status && cmp.Or(said.Since, one.Since) == one.Since {
			p.Periods[i] = Period{one.Status, one.Since, cmp.Or(said.Until, one.Until), cmp.Or(said.Paid, one.Paid)}
			return
		}
	}
	said.Since = cmp.Or(said.Since, today)
	p.Periods = append(p.Periods, said)
}

// ParsePeriod reads its days, which may be empty.
func ParsePeriod(s Status, since, until, paid string) (p Period, _ error) {
	var errs [3]error
	p.Status = s
	p.Since, errs[0] = OptionalDay(since)
	p.Until, errs[1] = OptionalDay(until)
	p.Paid, errs[2] = OptionalDay(paid)
	return p, cmp.Or(errs[:]...)
}
