package console

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

var registerRoutes = []*route{
	page("/register", ourAffairs, inAffairs(showRegister)),
	form("/register", "answer", ourAffairs, inAffairs(answerPledge)),
	form("/register", "import", ourAffairs, inAffairs(importRegister)).transfer(),
	form("/register", "export", ourAffairs, inAffairs(exportRegister)).transfer(),
	page("/register/party", ourAffairs, inAffairs(showParty)),
	form("/register/party", "", ourAffairs, inAffairs(saveParty)),
	form("/register/party", "forget", ourAffairs, inAffairs(forgetParty)).afterLogin(),
}

const registerPage = 200

func showRegister(c *call, a *affairs) error { return showRegisterAfter(c, a, nil) }

// showRegisterAfter also tells what an import has done, if there was one.
func showRegisterAfter(c *call, a *affairs, imported *association.Imported) error {
	all, err := a.service.Register(c.ctx, c.actor())
	day, wrong := association.OptionalDay(c.param("day"))
	if err = cmp.Or(err, wrong); err != nil {
		return err
	}
	p := struct {
		Day            association.Day
		Query          string
		Figures        map[association.Status]association.Figures
		Waiting, Found []*association.Party
		Next           int
		Imported       *association.Imported
		// Voices are the names of the members for which each login votes.
		Voices map[string][]string
	}{Day: cmp.Or(day, a.Today), Query: c.param("q"), Imported: imported}
	p.Figures, p.Voices = association.Count(all, p.Day), map[string][]string{}
	for _, one := range all {
		if one.Person != "" && one.Is(association.Member, a.Today) && !one.NoVote {
			p.Voices[one.Person] = append(p.Voices[one.Person], one.Name)
		}
		owes := func(s association.Status) bool { return one.Lapsed(s, a.Today) || a.NeverPaid(one, s, a.Today) }
		if len(one.Pledges) > 0 {
			p.Waiting = slices.Insert(p.Waiting, 0, one)
		} else if slices.ContainsFunc(association.Statuses, owes) {
			p.Waiting = append(p.Waiting, one)
		}
		if strings.Contains(phrase.Fold(one.Name+"\n"+one.Email+"\n"+one.ID), phrase.Fold(strings.TrimSpace(p.Query))) {
			p.Found = append(p.Found, one)
		}
	}
	p.Found, p.Next = pageFrom(p.Found, c.position("from"), registerPage)
	if p.Waiting = p.Waiting[:min(len(p.Waiting), registerPage)]; day != "" {
		p.Waiting = nil // she is looking for something
	}
	return c.show("register", p)
}

func answerPledge(c *call, a *affairs) error {
	status := association.Status(c.field("status"))
	return c.saved("/register", a.service.Answer(c.ctx, c.actor(), c.field("party"), status, c.field("admit") != ""))
}

func importRegister(c *call, a *affairs) error {
	if err := a.service.May(c.actor(), access.AssociationKeepRegister); err != nil {
		return err
	}
	return c.receiveFile(association.CSVMax, func(data []byte) error {
		done, err := a.service.ImportCSV(c.ctx, c.actor(), data)
		if err != nil {
			return err
		}
		return showRegisterAfter(c, a, &done)
	})
}

func exportRegister(c *call, a *affairs) error {
	return c.sendExport("register-"+string(a.Today)+".csv", "text/csv; charset=utf-8", func(w io.Writer) error {
		return a.service.ExportCSV(c.ctx, c.actor(), w)
	})
}

func showParty(c *call, a *affairs) error {
	p := &association.Party{ID: cmp.Or(c.field("id"), association.NewID())}
	err := a.service.May(c.actor(), access.AssociationReadRegister)
	if err == nil && c.param("id") != "" {
		p, err = a.service.Party(c.ctx, c.actor(), c.param("id"))
	}
	everybody, failure := c.server.o.People.Directory(c.ctx)
	if err = cmp.Or(err, failure); err != nil {
		return err
	}
	rows := slices.Clone(p.Periods)
	for _, s := range association.Statuses {
		if !slices.ContainsFunc(rows, func(one association.Period) bool { return one.Status == s && one.Until == "" }) {
			rows = append(rows, association.Period{Status: s})
		}
	}
	logins := byLabel(everybody)
	if who := a.Who(p.Person); who != nil && everybody.PersonByID(who.ID) == nil { // she is suspended, or has left
		logins = append(logins, &people.Listed{Person: who})
	}
	return c.show("party", struct {
		Party  *association.Party
		Rows   []association.Period
		Logins []*people.Listed
	}{p, rows, logins})
}

func saveParty(c *call, a *affairs) error {
	p := &association.Party{ID: c.field("id"), NoVote: c.field("no-vote") != "", Contact: association.Contact{
		Name: c.lines("name"), Email: c.lines("email"), Address: c.lines("address"), People: int(number32(c.field("people"))),
	}}
	if who := a.Who(c.field("person")); who != nil {
		p.Person = who.ID
	}
	for i, status := range c.r.PostForm["status"] {
		field := func(name string) string { return c.field(fmt.Sprint(name, i)) }
		if field("since")+field("until")+field("paid") == "" {
			continue
		}
		one, err := association.ParsePeriod(association.Status(status), field("since"), field("until"), field("paid"))
		if err != nil {
			return err
		}
		p.Periods = append(p.Periods, one)
	}
	return c.saved(withQuery("/register/party", "id", p.ID), a.service.Save(c.ctx, c.actor(), p, c.field("version")))
}

func forgetParty(c *call, a *affairs) error {
	return c.saved("/register", a.service.Forget(c.ctx, c.actor(), c.param("id")))
}
