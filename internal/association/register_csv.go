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
	err = s.View(ctx, Affairs, func(t *Step) error {
		defer clear(t.written)
		return t.importRows(ctx, header, rows[1:])
	})
	for some := range slices.Chunk(rows[1:], WritesMax/5) {
		if err == nil {
			err = s.keep(ctx, by, "CSV", func(t *Step) error { return t.importRows(ctx, header, some) })
		}
	}
	return len(rows) - 1, err
}

// importRows finds a party by its reference; without one by its name and mail address, or a person by her login.
func (t *Step) importRows(ctx context.Context, header []string, rows []Row) error {
	all, err := t.Parties(ctx)
	known := map[string]*Party{}
	byName := func(c Contact) string { return phrase.Fold(c.Name + "\n" + c.Email) }
	note := func(p *Party) {
		if known[p.ID], known[byName(p.Contact)] = p, p; p.Person != "" && p.People == 0 {
			known[p.Person] = p
		}
	}
	for _, p := range all {
		if known[p.ID] = p; p.Person == "" || len(p.Periods) > 0 { // else anybody could wait under the name of a member
			note(p)
		}
	}
	for i := 0; err == nil && i < len(rows); i++ {
		cells := map[string]string{}
		for n, cell := range rows[i].Cells[:min(len(header), len(rows[i].Cells))] {
			cells[header[n]] = cell
		}
		said := &Party{ID: NewID()}
		if err := t.fill(said, cells, true); err != nil {
			return rows[i].Blame(err)
		}
		p := known[byName(said.Contact)]
		if p != nil && p.Person != "" && said.Person != "" && p.Person != said.Person {
			p = nil // a namesake
		}
		if isID(cells["reference"]) {
			said.ID, p = cells["reference"], known[cells["reference"]]
		} else if said.People == 0 {
			p = cmp.Or(known[said.Person], p)
		}
		p = cmp.Or(p, &Party{ID: said.ID})
		before := p.Person
		err = rows[i].Blame(cmp.Or(t.fill(p, cells, known[p.ID] == nil), t.takeOverRequest(ctx, p), t.save(ctx, p, before)))
		note(p)
	}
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
