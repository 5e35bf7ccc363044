package association

import (
	"cmp"
	"io"
	"strings"

	"grange/internal/association"
	"grange/internal/console/shell"
)

var membershipRoutes = []*route{
	shell.Page("/membership", ourAffairs, inAffairs(showMembership)),
	shell.Form("/membership", "", ourAffairs, inAffairs(pledge)),
	shell.Form("/membership", "resign", ourAffairs, inAffairs(resign)),
	shell.Form("/membership", "addresses", ourAffairs, inAffairs(changePartyAddresses)),
	shell.Page("/membership/receipt", ourAffairs, inAffairs(sendReceipt)),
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
	say := a.req.Language.Say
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

func showMembership(c *request, a *affairs) error {
	hers, err := a.service.PartiesOf(c.Ctx, c.Person().ID)
	if err != nil {
		return err
	}
	if len(hers) == 0 || hers[0].People > 0 {
		hers = append([]*association.Party{{Contact: association.Contact{Name: c.Person().Label()}}}, hers...)
	}
	return c.Show("membership", struct {
		Parties  []*association.Party
		Statuses []association.Status
	}{hers, association.Statuses})
}

func pledge(c *request, a *affairs) (err error) {
	status := association.Status(c.Field("status"))
	who := association.Contact{
		Name: cmp.Or(c.TextField("name"), c.Person().Label()), People: int(shell.ParseUint32(c.Field("people"))),
	}
	amount := a.Suggests(&association.Party{Contact: who}, status)
	if c.Field("amount") != "" {
		amount, err = association.ParseCents(c.Field("amount"))
	}
	switch {
	case err != nil:
	case c.Field("party") == "":
		_, err = a.service.Apply(c.Ctx, c.Person(), who, status, amount)
	default:
		err = a.service.Pledge(c.Ctx, c.Person(), c.Field("party"), status, amount)
	}
	return c.Saved("/membership", err)
}

func resign(c *request, a *affairs) error {
	party, status, _ := strings.Cut(c.Field("which"), "-")
	return c.Saved("/membership", a.service.Resign(c.Ctx, c.Person(), party, association.Status(status)))
}

func changePartyAddresses(c *request, a *affairs) error {
	err := a.service.SetAddresses(c.Ctx, c.Person(), c.Field("party"), c.TextField("email"), c.TextField("address"))
	return c.Saved("/membership", err)
}

func sendReceipt(c *request, a *affairs) error {
	p, err := a.service.Party(c.Ctx, c.Actor(), c.Param("party"))
	if err != nil {
		return err
	}
	return c.SendDownload(shell.Slug(c.Language.Say("phrase.receipt", c.Param("payment")))+".pdf", "application/pdf",
		func(w io.Writer) error { return a.WriteReceipt(w, c.Language.Phrases(), p, c.Param("payment")) })
}
