package association

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

// registerLayouts is the kind of file under which choices are remembered.
const registerLayouts = "register"

// RegisterFile is a list of members to import.
type RegisterFile struct {
	Content []byte
	Choices table.Choices
	// Logins replaces login names of the file, given in lower case. "" leaves a line without a login.
	Logins map[string]string
}

// Effect is what a line does to the register.
type Effect string

// The effects. All lines about one party have the same.
const (
	PartyAdded     Effect = "added"
	PartyChanged   Effect = "changed"
	PartyUnchanged Effect = "unchanged"
)

// LineEffect is a line of a file, with its party as it is after the import.
type LineEffect struct {
	Line   int
	Party  *Party
	Effect Effect
}

// RegisterImport tells what a file does, or would do, to the register.
type RegisterImport struct {
	Table *table.Table
	// Problem is why the file cannot be imported as it is; nil: it can. With a problem the fields below are empty.
	Problem error
	Lines   []LineEffect
	// Added, Changed and Unchanged count parties. NewVoters counts those that get a vote today.
	Added, Changed, Unchanged, NewVoters int
	// Notes name lines that an officer should look at, besides those in Table.Notes.
	Notes []phrase.Phrase

	lines      []registerLine
	references map[string]bool
}

// PreviewRegister tells an officer what ImportRegister would do.
func (s *Service) PreviewRegister(ctx context.Context, by people.Actor, file RegisterFile) (*RegisterImport, error) {
	if err := s.May(by, access.AssociationKeepRegister); err != nil {
		return nil, err
	}
	layouts, err := viewed(ctx, s, func(t *Step) ([]table.Layout, error) { return t.Layouts(ctx, registerLayouts) })
	if err != nil {
		return nil, fmt.Errorf("read remembered columns: %w", err)
	}
	parsed, err := table.Parse(file.Content, RegisterSchema, file.Choices, layouts...)
	if err != nil {
		return nil, err
	}
	if problem := registerProblem(parsed); problem != nil {
		return &RegisterImport{Table: parsed, Problem: problem}, nil //nolint:nilerr // the preview shows it
	}
	lines, references := registerLines(parsed), map[string]bool{}
	for _, line := range lines {
		references[line.cells["reference"]] = true
		if name, ok := file.Logins[strings.ToLower(line.cells["login"])]; ok {
			line.cells["login"] = name
		}
	}
	preview, err := viewed(ctx, s, func(t *Step) (*RegisterImport, error) {
		preview := &RegisterImport{Table: parsed, lines: lines, references: references}
		return preview, preview.try(ctx, t)
	})
	if _, refused := phrase.AsRefusal(err); refused {
		return &RegisterImport{Table: parsed, Problem: err}, nil
	}
	return preview, err
}

// ImportRegister has an officer add and change parties. An empty cell changes nothing. With a wrong line nothing is
// imported; an import that broke off can be repeated.
func (s *Service) ImportRegister(ctx context.Context, by people.Actor, file RegisterFile) (*RegisterImport, error) {
	preview, err := s.PreviewRegister(ctx, by, file)
	if err != nil {
		return nil, err
	}
	return preview, s.ApplyPreview(ctx, by, preview)
}

// ApplyPreview is the second half of ImportRegister. It returns the preview's Problem, if there is one.
func (s *Service) ApplyPreview(ctx context.Context, by people.Actor, preview *RegisterImport) error {
	if preview.Problem != nil {
		return preview.Problem
	}
	for some := range slices.Chunk(preview.lines, (db.MaxWrites-1)/5) {
		err := s.keep(ctx, by, func(t *Step) error {
			all, err := t.Parties(ctx)
			if err == nil {
				_, err = t.importLines(ctx, all, preview.references, some)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return s.keep(ctx, by, func(t *Step) error { return t.RememberLayout(ctx, registerLayouts, preview.Table) })
}

func (p *Party) votesOn(d Day) bool { return p.Is(Member, d) && !p.NoVote }

// try imports all lines in a step that is not committed, and notes their effects.
func (r *RegisterImport) try(ctx context.Context, t *Step) error {
	all, err := t.Parties(ctx)
	if err != nil {
		return err
	}
	versions, voted := map[*Party]string{}, map[*Party]bool{}
	for _, p := range all {
		versions[p], voted[p] = p.Version(), p.votesOn(t.Today)
	}
	parties, err := t.importLines(ctx, all, r.references, r.lines)
	if err != nil {
		return err
	}
	counted := map[*Party]bool{}
	for i, p := range parties {
		effect, count := PartyChanged, &r.Changed
		switch versions[p] {
		case "":
			effect, count = PartyAdded, &r.Added
		case p.Version():
			effect, count = PartyUnchanged, &r.Unchanged
		}
		r.Lines = append(r.Lines, LineEffect{r.lines[i].number, p, effect})
		if !counted[p] {
			*count++
			if p.votesOn(t.Today) && !voted[p] {
				r.NewVoters++
			}
		}
		counted[p] = true
	}
	r.noteDoubts(t.Today)
	return nil
}

func (r *RegisterImport) noteDoubts(today Day) {
	const maxNames = 20
	var onlyNames, former, stillMembers []string
	oneCell, hasFullRows := map[int]bool{}, false
	for _, record := range r.Table.Records {
		oneCell[record.Line] = hasOneCell(record)
		hasFullRows = hasFullRows || !hasOneCell(record)
	}
	for i, line := range r.Lines {
		switch {
		case r.lines[i].isFormer && line.Party.Is(Member, today):
			stillMembers = append(stillMembers, line.Party.Name)
		case r.lines[i].isFormer:
			former = append(former, line.Party.Name)
		case hasFullRows && oneCell[line.Line] && line.Effect == PartyAdded:
			onlyNames = append(onlyNames, line.Party.Name)
		}
	}
	list := func(names []string) string {
		if len(names) > maxNames {
			names = append(names[:maxNames], fmt.Sprintf("… (+%d)", len(names)-maxNames))
		}
		return strings.Join(names, ", ")
	}
	if stillMembers != nil {
		r.Notes = append(r.Notes, phrase.New("affairs.still-members", list(stillMembers)))
	}
	if former != nil {
		r.Notes = append(r.Notes, phrase.New("affairs.former-members", list(former)))
	}
	if onlyNames != nil {
		r.Notes = append(r.Notes, phrase.New("affairs.only-names", list(onlyNames)))
	}
}

// importer finds whom the lines of a file are about.
type importer struct {
	references    map[string]bool // of the whole file
	byID, byLogin map[string]*Party
	byName        map[string][]*Party
	// lines are the earlier ones of the file, by party.
	lines map[*Party][]map[string]string
}

func (m *importer) add(p *Party) {
	for _, former := range p.FormerIDs {
		m.byID[former] = p
	}
	m.byID[p.ID] = p
	if p.Person != "" && p.People == 0 {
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
	status := func(cells map[string]string) Status { return cmp.Or(Status(cells["status"]), Member) }
	return slices.ContainsFunc(m.lines[p], func(earlier map[string]string) bool {
		return differ(earlier["address"], cells["address"]) || cells["reference"] != p.ID &&
			earlier["login"] != cells["login"] ||
			status(earlier) == status(cells) && !differ(earlier["since"], cells["since"])
	})
}

// importLines returns the party of each line. all are the parties of the register.
func (t *Step) importLines(
	ctx context.Context, all []*Party, references map[string]bool, lines []registerLine,
) (parties []*Party, _ error) {
	m := &importer{
		references: references, byID: map[string]*Party{}, byLogin: map[string]*Party{}, byName: map[string][]*Party{},
		lines: map[*Party][]map[string]string{},
	}
	for _, p := range all {
		m.add(p)
	}
	for _, line := range lines {
		p, err := t.importLine(ctx, m, line.cells)
		if err != nil {
			return nil, table.AtLine(line.number, err)
		}
		parties = append(parties, p)
	}
	return parties, nil
}

func (t *Step) importLine(ctx context.Context, m *importer, cells map[string]string) (*Party, error) {
	said := &Party{ID: cells["reference"]}
	p, err := m.byID[said.ID], t.fill(said, cells, true)
	if p != nil && p.ID != said.ID && said.isNothing() { // the line of a request that was taken over
		return p, err
	}
	if err == nil && p == nil {
		p, err = m.find(said)
	}
	if err != nil {
		return nil, err
	}
	if !IsID(said.ID) {
		said.ID = NewID()
	}
	if m.repeats(p, cells) {
		return nil, Refuse(phrase.New("affairs.namesake", p.Name))
	}
	isNew := p == nil
	p = cmp.Or(p, &Party{ID: said.ID})
	err = cmp.Or(t.fill(p, cells, isNew), t.takeOverRequest(ctx, p), t.save(ctx, p))
	m.add(p)
	m.lines[p] = append(m.lines[p], cells)
	return p, err
}

// fill takes a line without a status for a member only if the party is new, or has been one.
func (t *Step) fill(p *Party, cells map[string]string, isNew bool) (err error) {
	wrong := func(column string) error {
		return Refuse(phrase.New("affairs.cell", fmt.Sprintf("%.40s", cells[column]), column))
	}
	p.Name = cmp.Or(cells["name"], p.Name)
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
	if cells["vote"] != "" {
		p.NoVote = cells["vote"] == "no"
	}
	ordered, err := OptionalDay(cells["order_date"])
	if err != nil {
		return err
	}
	said, err := ParsePeriod(cmp.Or(Status(cells["status"]), Member), cells["since"], cells["until"],
		cells["paid_until"])
	switch unsaid := cells["status"] == "" && ordered == "" && !isNew && !p.hasHad(Member); {
	case err != nil || said.Status == noStatus:
		return err
	case unsaid && said == Period{Status: Member}:
		return nil
	case unsaid || !slices.Contains(Statuses, said.Status):
		return wrong("status")
	}
	if said.Since == "" && !p.hasHad(said.Status) { // a later order is a renewal, and begins no period
		said.Since = ordered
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
