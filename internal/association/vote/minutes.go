package vote

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/identity/people"
	"grange/internal/lib/pdf"
	"grange/internal/lib/phrase"
)

// NotesMax is how many characters can be added to the minutes.
const NotesMax = 20_000

// signers are the offices of the two people who sign.
var signers = []association.Office{association.Chair, association.Secretary}

// Section is a part of the minutes.
type Section struct {
	Heading string `json:"heading"`
	Text    string `json:"text"`
}

// Minutes are kept as words, so that what was signed does not change with a name, a setting or the program.
type Minutes struct {
	Title string `json:"title"`
	// Facts are written once, from what happened. Notes are what was said.
	Facts []Section `json:"facts"`
	Notes Section   `json:"notes"`
	// Signatures are all for the present Digest.
	Signatures []Signature           `json:"signatures,omitempty"`
	File       *association.Document `json:"file,omitempty"`
}

// Signature says that an officer, who had just logged in, agreed to the minutes.
type Signature struct {
	Office association.Office `json:"office"`
	Person string             `json:"person"`
	Name   string             `json:"name"`
	Time   time.Time          `json:"time"`
}

// Sections are all that is signed, below the title.
func (m *Minutes) Sections() []Section {
	return slices.DeleteFunc(append(slices.Clone(m.Facts), m.Notes), func(s Section) bool { return s.Text == "" })
}

// Digest changes with any word.
func (m *Minutes) Digest() string {
	text := fmt.Appendf(nil, "%d:%s", len(m.Title), m.Title)
	for _, s := range m.Sections() {
		text = fmt.Appendf(text, "%d:%s%d:%s", len(s.Heading), s.Heading, len(s.Text), s.Text)
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// OfficesOf lists as what a person can still sign. Who holds both offices signs for one.
func (m *Minutes) OfficesOf(p *people.Person, settings *association.Settings) []association.Office {
	return slices.DeleteFunc(slices.Clone(signers), func(o association.Office) bool {
		return !slices.Contains(settings.Officers[o], p.ID) ||
			slices.ContainsFunc(m.Signatures, func(s Signature) bool { return s.Office == o || s.Person == p.ID })
	})
}

// End closes an assembly whose votes are over, and drafts its minutes.
func (s Service) End(ctx context.Context, by *people.Person, id string) error {
	return s.preside(ctx, by, id, Begun, func(t step) error {
		for _, v := range t.Votes {
			if !v.IsOver() || v.State == Counted && v.File == nil {
				return association.Refuse(phrase.New("assembly.vote-open", v.Title))
			}
		}
		t.Assembly.Stage, t.Assembly.Ended = Ended, t.Now
		m, err := t.draft(ctx, s.Affairs.LanguageOf(t.Settings.Language))
		minutesTable.Put(t.Txn, "", m)
		return err
	})
}

func (t step) draft(ctx context.Context, l phrase.Language) (*Minutes, error) {
	say := func(p phrase.Phrase) string { return association.Say(l, p) }
	a := t.Assembly
	m := &Minutes{Title: say(phrase.New("minutes.title", a.Title))}
	m.Notes.Heading = say(phrase.New("minutes.notes"))
	add := func(heading string, lines ...string) {
		lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
		m.Facts = append(m.Facts, Section{heading, strings.Join(lines, "\n")})
	}
	invited := say(phrase.New("minutes.not-invited"))
	if n := len(t.Invited()); n > 0 {
		last := slices.Max(slices.Collect(maps.Values(a.Mailed)))
		invited = say(phrase.New("minutes.invited", n, len(t.Roll), last.Time()))
	}
	add(t.Settings.Name, t.Settings.Address, t.Settings.Registration,
		say(phrase.New("minutes.called", When(a.Starts, t.Settings), a.Place)), invited,
		say(phrase.New("minutes.held", When(a.Began, t.Settings), When(a.Ended, t.Settings))), say(t.Words()),
		say(phrase.New("minutes.at-end", t.Attendance())))
	add(say(phrase.New("minutes.agenda")), a.Agenda)
	add(say(phrase.New("minutes.present")), strings.Join(t.attendees(l), ", "))
	proxies, err := t.proxyLines(ctx, l)
	add(say(phrase.New("minutes.proxies")), proxies...)
	for _, v := range t.Votes {
		lines := []string{
			v.Text, say(v.Manner()), say(v.Rule()), say(v.Times(t.Settings)), say(t.Turnout(v)),
			say(v.Outcome()),
		}
		if v.State == Counted {
			for _, p := range v.Result.Ranking {
				lines = append(lines, fmt.Sprintf("%d. %s – %s", p.Rank, p.Candidate, p.Median))
			}
			lines = append(lines, v.File.Name+", SHA-256 "+v.File.SHA256)
		}
		add(say(phrase.New("minutes.vote", v.Number, v.Title)), lines...)
	}
	return m, err
}

func (t step) attendees(l phrase.Language) (all []string) {
	for _, voter := range t.Roll {
		stayed, came := t.Assembly.Present[voter.ID]
		var remarks []string
		var missed []int
		for _, v := range t.Votes {
			if v.Able != nil && !v.Able.has(voter) {
				missed = append(missed, v.Number)
			}
		}
		if !stayed {
			remarks = append(remarks, association.Say(l, phrase.New("minutes.left")))
		}
		if voter.NoVote {
			remarks = append(remarks, association.Say(l, phrase.New("minutes.no-vote")))
		} else if missed != nil {
			remarks = append(remarks, association.Say(l, phrase.New("minutes.missed", ranges(missed))))
		}
		if came {
			all = append(all, withBrackets(voter.Name, strings.Join(remarks, "; ")))
		}
	}
	return all
}

// proxyLines has each that was used, whatever became of it, and each whose holder came instead of its giver.
func (t step) proxyLines(ctx context.Context, l phrase.Language) (lines []string, _ error) {
	used := map[Deputy][]int{}
	for _, v := range t.Roll {
		if _, holderCame := t.Assembly.Present[t.Proxies[v.ID].Holder]; holderCame && !t.IsPresent(v) {
			used[*t.deputyOf(v)] = nil
		}
	}
	for _, v := range t.Votes {
		deputies, err := t.deputies(ctx, v)
		if err != nil {
			return nil, err
		}
		for _, d := range deputies {
			used[*d] = append(used[*d], v.Number)
		}
	}
	for d, votes := range used {
		p := d.Words()
		if votes != nil {
			p = phrase.New("minutes.used", p, ranges(votes))
		}
		lines = append(lines, association.Say(l, p))
	}
	slices.Sort(lines)
	return lines, nil
}

// ranges writes rising numbers as "1–3, 5".
func ranges(numbers []int) string {
	var parts []string
	first := 0
	for i, n := range numbers {
		if i > 0 && n == numbers[i-1]+1 {
			parts[len(parts)-1] = fmt.Sprintf("%d–%d", first, n)
		} else {
			parts, first = append(parts, strconv.Itoa(n)), n
		}
	}
	return strings.Join(parts, ", ")
}

// Minutes are nil while there are none. Until they are signed, only those who preside read them.
func (s Service) Minutes(ctx context.Context, by *people.Person, id string) (m *Minutes, err error) {
	err = s.view(ctx, by, id, func(t step) (err error) {
		if a := t.Assembly; a != nil && (a.Stage == Signed || a.Stage == Ended && t.Presides) {
			m, err = minutesTable.Get(ctx, t.Step, "")
		}
		return err
	})
	return m, err
}

// amend changes minutes that are not signed by both, and are still as she has read them.
func (s Service) amend(ctx context.Context, by *people.Person, id, digest string, f func(step, *Minutes) error) error {
	return s.preside(ctx, by, id, Ended, func(t step) error {
		m, err := minutesTable.Get(ctx, t.Step, "")
		if err != nil || m.Digest() != digest {
			return cmp.Or(err, refuse("minutes.changed"))
		}
		err = f(t, m)
		minutesTable.Put(t.Txn, "", m)
		return err
	})
}

// SetNotes replaces them. Any change voids the signature that is there.
func (s Service) SetNotes(ctx context.Context, by *people.Person, id, digest, notes string) error {
	return s.amend(ctx, by, id, digest, func(_ step, m *Minutes) error {
		if m.Notes.Text != notes {
			m.Notes.Text, m.Signatures = notes, nil
		}
		return association.CheckTexts(NotesMax, notes)
	})
}

// Sign adds a signature. The caller has seen to a fresh login. The second one makes the minutes final.
func (s Service) Sign(ctx context.Context, by *people.Person, id, digest string, as association.Office) error {
	err := s.amend(ctx, by, id, digest, func(t step, m *Minutes) error {
		if !slices.Contains(m.OfficesOf(by, t.Settings), as) {
			return refuse("minutes.signers")
		}
		if m.Signatures = append(m.Signatures, Signature{as, by.ID, nameOf(by), t.Now}); len(m.Signatures) == len(signers) {
			t.Assembly.Stage = Signed
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.PublishMinutes(ctx, by, id)
}

// PublishMinutes is Publish for the PDF of minutes that both have signed.
func (s Service) PublishMinutes(ctx context.Context, by *people.Person, id string) error {
	m, err := s.Minutes(ctx, by, id)
	settings, failure := s.Affairs.Settings()
	if err = cmp.Or(err, failure); err != nil || m == nil || m.File != nil || len(m.Signatures) < len(signers) {
		return err
	}
	l, d := s.Affairs.LanguageOf(settings.Language), pdf.New(m.Title, m.Signatures[1].Time)
	for _, section := range m.Sections() {
		d.Heading(section.Heading)
		d.Text(section.Text)
	}
	d.Heading(association.Say(l, phrase.New("minutes.signatures")))
	for _, signature := range m.Signatures {
		d.Text(association.Say(l, signature.Words(settings)))
	}
	d.Text("SHA-256 " + m.Digest())
	var out bytes.Buffer
	if err := d.Write(&out); err != nil {
		return err
	}
	document, err := s.lock(ctx, "minutes-"+id+".pdf", out.Bytes())
	if err != nil {
		return err
	}
	return s.change(ctx, by, id, func(t step) error {
		m, err := minutesTable.Get(ctx, t.Step, "")
		if err == nil && m.File == nil {
			m.File = &document
			minutesTable.Put(t.Txn, "", m)
		}
		return err
	})
}
