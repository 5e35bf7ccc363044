package console

import (
	"cmp"
	"io"
	"strings"

	"grange/internal/association"
)

var membershipRoutes = []*route{
	page("/membership", ourAffairs, inAffairs(showMembership)),
	form("/membership", "", ourAffairs, inAffairs(pledge)),
	form("/membership", "resign", ourAffairs, inAffairs(resign)),
	form("/membership", "addresses", ourAffairs, inAffairs(changePartyAddresses)),
	page("/membership/receipt", ourAffairs, inAffairs(sendReceipt)),
}

// standing is where a party stands with one status.
type standing struct {
	Status    association.Status
	Period    *association.Period // nil: it does not have it
	Pledge    *association.Pledge
	Paid      association.Day
	Suggested association.Cents
	// Open says that it can ask for the status, or renew it.
	Lapsed, Open bool
	// Text says it in words.
	Text string
}

// Standings are those of a party on a day.
func (a *affairs) Standings(p *association.Party, d association.Day) (all []standing) {
	say := a.call.language.say
	for _, s := range association.Statuses {
		one := standing{
			Status: s, Period: p.PeriodOn(s, d), Pledge: p.Pledged(s), Paid: p.PaidUntil(s), Suggested: a.Suggests(p, s),
			Lapsed: p.Lapsed(s, d), Open: !p.Is(s, d) || p.IsDue(s, d), Text: say("status." + string(s)),
		}
		switch {
		case one.Period == nil:
		case one.Period.Until != "":
			one.Text = say("party.from-to", one.Text, a.Date(one.Period.Since), a.Date(one.Period.Until))
		case one.Paid != "":
			one.Text = say("party.paid", one.Text, a.Date(one.Period.Since), a.Date(one.Paid))
		default:
			one.Text = say("party.since", one.Text, a.Date(one.Period.Since))
		}
		all = append(all, one)
	}
	return all
}

// Payments are what the template of that name needs.
func (a *affairs) Payments(p *association.Party) any {
	return struct {
		*association.Party
		Affairs *affairs
	}{p, a}
}

func showMembership(c *call, a *affairs) error {
	hers, err := a.service.PartiesOf(c.ctx, c.person().ID)
	if err != nil {
		return err
	}
	if len(hers) == 0 || hers[0].People > 0 {
		hers = append([]*association.Party{{Contact: association.Contact{Name: c.person().Label()}}}, hers...)
	}
	return c.show("membership", struct {
		Parties  []*association.Party
		Statuses []association.Status
	}{hers, association.Statuses})
}

func pledge(c *call, a *affairs) (err error) {
	status := association.Status(c.field("status"))
	who := association.Contact{Name: cmp.Or(c.lines("name"), c.person().Label()), People: int(number32(c.field("people")))}
	amount := a.Suggests(&association.Party{Contact: who}, status)
	if c.field("amount") != "" {
		amount, err = association.ParseCents(c.field("amount"))
	}
	switch {
	case err != nil:
	case c.field("party") == "":
		_, err = a.service.Apply(c.ctx, c.person(), who, status, amount)
	default:
		err = a.service.Pledge(c.ctx, c.person(), c.field("party"), status, amount)
	}
	return c.saved("/membership", err)
}

func resign(c *call, a *affairs) error {
	party, status, _ := strings.Cut(c.field("which"), "-")
	return c.saved("/membership", a.service.Resign(c.ctx, c.person(), party, association.Status(status)))
}

func changePartyAddresses(c *call, a *affairs) error {
	err := a.service.SetAddresses(c.ctx, c.person(), c.field("party"), c.lines("email"), c.lines("address"))
	return c.saved("/membership", err)
}

func sendReceipt(c *call, a *affairs) error {
	p, err := a.service.Party(c.ctx, c.actor(), c.param("party"))
	if err != nil {
		return err
	}
	return c.sendExport(slug(c.language.say("phrase.receipt", c.param("payment")))+".pdf", "application/pdf",
		func(w io.Writer) error { return a.WriteReceipt(w, c.language.phrases(), p, c.param("payment")) })
}
