package association

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"grange/internal/access"
	"grange/internal/people"
	"grange/internal/phrase"
)

// A file of the register has a line for each period.
const columns = "reference name email address people login vote status since until paid_until"

// english has the words that a French spreadsheet is likely to have.
func english(word string) string {
	word = strings.Join(strings.Fields(phrase.Fold(word)), "_")
	return cmp.Or(map[string]string{
		"nom": "name", "prenom": "first_name", "last_name": "name", "courriel": "email", "e-mail": "email", "mail": "email",
		"adresse": "address", "personnes": "people", "identifiant": "login", "statut": "status", "depuis": "since",
		"fin": "until", "echeance": "paid_until", "membre": "member", "usager": "user", "oui": "yes", "non": "no",
	}[word], word)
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

// ImportCSV has an officer add and change parties, and tells how many lines the file has. An empty cell changes
// nothing. With a wrong line nothing is imported; an import that broke off can be repeated.
func (s *Service) ImportCSV(ctx context.Context, by people.Actor, data []byte) (int, error) {
	rows, err := ReadTable(data)
	if err = cmp.Or(s.May(by, access.AssociationKeepRegister), err); err != nil {
		return 0, err
	}
	var header []string
	if len(rows) > 0 {
		for _, word := range rows[0].Cells {
			header = append(header, english(word))
		}
	}
	if !slices.Contains(header, "name") {
		return 0, Refuse(phrase.New("affairs.columns", strings.ReplaceAll(columns, " ", ", ")))
	}
	file := sheet{header, map[string]bool{}}
	for _, row := range rows[1:] {
		file.references[file.cells(row)["reference"]] = true
	}
	err = s.View(ctx, Affairs, func(t *Step) error {
		defer clear(t.written)
		return t.importRows(ctx, file, rows[1:])
	})
	for some := range slices.Chunk(rows[1:], (WritesMax-1)/5) {
		if err == nil {
			err = s.keep(ctx, by, func(t *Step) error { return t.importRows(ctx, file, some) })
		}
	}
	return len(rows) - 1, err
}

// sheet is what each part of an import knows of the whole file.
type sheet struct {
	header     []string
	references map[string]bool
}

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
