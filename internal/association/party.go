package association

import (
	"cmp"
	"net/mail"
	"slices"

	"grange/internal/lib/phrase"
)

// Status is what a party is to the association. It can be both.
type Status string

// Members decide; users use the services.
const (
	Member Status = "member"
	User   Status = "user"
)

// Statuses are both.
var Statuses = []Status{Member, User}

// Party is a person or an organisation in the register.
type Party struct {
	// ID has eight capitals and digits. It is also the reference that she gives with a transfer.
	ID string `json:"id"`
	// FormerIDs are those of requests to join that were taken into this record. A transfer may name one of them.
	FormerIDs []string `json:"former_ids,omitempty"`
	// Person is the id of who logs in for it, and may speak for others, too; "": nobody does.
	Person string `json:"person,omitempty"`
	Contact
	// NoVote is for members who take part without a vote.
	NoVote   bool      `json:"no_vote,omitempty"`
	Periods  []Period  `json:"periods,omitempty"`
	Payments []Payment `json:"payments,omitempty"`
	Pledges  []Pledge  `json:"pledges,omitempty"`
	// Reminded is, for each status, the day for which the last reminder was due.
	Reminded map[Status]Day `json:"reminded,omitempty"`
}

// Contact is who a party is.
type Contact struct {
	Name    string `json:"name"`
	Email   string `json:"email,omitempty"`
	Address string `json:"address,omitempty"`
	// People is how many an organisation has; 0: it is a person.
	People int `json:"people,omitempty"`
}

// Period is a time with a status. Both days belong to it. It has no end until a human gives it one.
type Period struct {
	Status Status `json:"status"`
	Since  Day    `json:"since"`
	Until  Day    `json:"until,omitempty"`
	// Paid is until when it was paid before this register was kept.
	Paid Day `json:"paid,omitempty"`
}

func (p Period) has(d Day) bool { return p.Since <= d && (p.Until == "" || d <= p.Until) }

// Payment is dues, or without a status a gift.
type Payment struct {
	// ID is the number of its entry in the books, and of its receipt.
	ID     string `json:"id"`
	Status Status `json:"status,omitempty"`
	Day    Day    `json:"day"`
	Amount Cents  `json:"amount"`
	// Until is how long dues hold. RecordPayment sets it.
	Until Day `json:"until,omitempty"`
}

// Pledge is a wish to have or to keep a status, with what she will pay.
type Pledge struct {
	Status Status `json:"status"`
	Day    Day    `json:"day"`
	Amount Cents  `json:"amount"`
}

// Is tells whether it has a status on a day, paid or not.
func (p *Party) Is(s Status, d Day) bool { return p.PeriodOn(s, d) != nil }

// PeriodOn is nil if it does not.
func (p *Party) PeriodOn(s Status, d Day) *Period {
	if i := slices.IndexFunc(p.Periods, func(one Period) bool { return one.Status == s && one.has(d) }); i >= 0 {
		return &p.Periods[i]
	}
	return nil
}

// isNothing tells whether it has never been or paid anything.
func (p *Party) isNothing() bool { return len(p.Periods)+len(p.Payments) == 0 }

func (p *Party) hasHad(s Status) bool {
	return slices.ContainsFunc(p.Periods, func(one Period) bool { return one.Status == s })
}

// stays tells whether it has a status without a last day.
func (p *Party) stays(s Status) bool {
	return slices.ContainsFunc(p.Periods, func(one Period) bool { return one.Status == s && one.Until == "" })
}

// PaidUntil is "" if nothing is known.
func (p *Party) PaidUntil(s Status) (until Day) {
	for _, one := range p.Periods {
		if one.Status == s {
			until = max(until, one.Paid)
		}
	}
	for _, one := range p.Payments {
		if one.Status == s {
			until = max(until, one.Until)
		}
	}
	return until
}

// Lapsed tells whether it has a status on a day for which it has not renewed.
func (p *Party) Lapsed(s Status, d Day) bool {
	return p.Is(s, d) && p.PaidUntil(s) != "" && p.PaidUntil(s) < d
}

// renewMonths is how long before its dues end a party can pay the next ones, and how long afterwards they still follow.
const renewMonths = 3

// IsDue tells whether dues that are paid on a day hold for longer than those that it has.
func (p *Party) IsDue(s Status, d Day) bool { return p.PaidUntil(s) < d.Add(0, renewMonths, 0) }

// covers is how long dues hold that are paid on a day. Who pays every month does not pile up years.
func (p *Party) covers(settings *Settings, s Status, d Day) Day {
	from := d
	switch until := p.PaidUntil(s); {
	case !p.IsDue(s, d):
		return until
	case until >= d.Add(0, -renewMonths, 0):
		from = until.Add(0, 0, 1)
	}
	if settings.ByYear {
		return settings.YearEnd(max(from, d))
	}
	return from.Add(1, 0, -1)
}

// recount says anew how long the dues hold that were paid from a day on, so that it does not matter in which order
// they were booked or taken back.
func (p *Party) recount(settings *Settings, s Status, from Day) {
	slices.SortStableFunc(p.Payments, func(a, b Payment) int { return cmp.Compare(a.Day, b.Day) })
	for i, one := range p.Payments {
		if s != "" && one.Status == s && one.Day >= from {
			before := Party{Periods: p.Periods, Payments: p.Payments[:i]}
			p.Payments[i].Until = before.covers(settings, s, one.Day)
		}
	}
}

// Pledged is nil if it has not.
func (p *Party) Pledged(s Status) *Pledge {
	if i := slices.IndexFunc(p.Pledges, func(one Pledge) bool { return one.Status == s }); i >= 0 {
		return &p.Pledges[i]
	}
	return nil
}

func (p *Party) dropPledge(s Status) {
	p.Pledges = slices.DeleteFunc(p.Pledges, func(one Pledge) bool { return one.Status == s })
}

// admit gives it a status from a day on, or from the end of the time that it had it last.
func (p *Party) admit(s Status, d Day) {
	for _, one := range p.Periods {
		if one.Status == s && one.Until == "" {
			return
		}
		if one.Status == s {
			d = max(d, one.Until.Add(0, 0, 1))
		}
	}
	p.Periods = append(p.Periods, Period{Status: s, Since: d})
}

// Suggests is the amount for a year.
func (p *Profile) Suggests(to *Party, s Status) Cents {
	return p.Suggested[s] * Cents(max(1, to.People))
}

// NeverPaid tells whether a party has had a status for a month without any dues, not even of 0, where some are
// suggested. No reminder goes to it: it may have paid before the register was kept.
func (p *Profile) NeverPaid(by *Party, s Status, d Day) bool {
	return p.Suggested[s] > 0 && by.PaidUntil(s) == "" && by.stays(s) && by.Is(s, d.Add(0, -1, 0))
}

func (p *Party) check() error {
	if a, err := mail.ParseAddress(p.Email); p.Email != "" && (err != nil || a.Address != p.Email) {
		return Refuse(phrase.New("affairs.email"))
	}
	if p.People < 0 || p.People > 100_000 || len(p.Periods) > 100 || len(p.Payments) > 2000 {
		return Refuse(phrase.New("affairs.too-many"))
	}
	for i, one := range p.Periods {
		overlaps := func(other Period) bool {
			return other.Status == one.Status && (other.has(one.Since) || one.has(other.Since))
		}
		if !slices.Contains(Statuses, one.Status) || one.Since == "" || !one.has(one.Since) ||
			slices.ContainsFunc(p.Periods[:i], overlaps) {
			return Refuse(phrase.New("affairs.period"))
		}
	}
	return cmp.Or(CheckName(p.Name), CheckTexts(500, p.Email, p.Address))
}
