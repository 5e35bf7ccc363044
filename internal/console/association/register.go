package association

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

var registerRoutes = []*route{
	shell.Page("/register", ourAffairs, inAffairs(showRegister)),
	shell.Form("/register", "answer", ourAffairs, inAffairs(answerPledge)),
	shell.Form("/register", "preview", ourAffairs, inAffairs(previewRegister)).Streaming(),
	shell.Form("/register", "import", ourAffairs, inAffairs(importRegister)).Streaming(),
	shell.Form("/register", "export", ourAffairs, inAffairs(exportRegister)).Streaming(),
	shell.Page("/register/party", ourAffairs, inAffairs(showParty)),
	shell.Form("/register/party", "", ourAffairs, inAffairs(saveParty)),
	shell.Form("/register/party", "forget", ourAffairs, inAffairs(forgetParty)).AfterLogin(),
}

const registerPage = 200

func showRegister(c *request, a *affairs) error { return showRegisterAfter(c, a, nil) }

// showRegisterAfter also tells what an import has done, if there was one.
func showRegisterAfter(c *request, a *affairs, imported *association.RegisterImport) error {
	all, err := a.service.Register(c.Ctx, c.Actor())
	day, wrong := association.OptionalDay(c.Param("day"))
	if err = cmp.Or(err, wrong); err != nil {
		return err
	}
	p := struct {
		Day            association.Day
		Query          string
		Figures        map[association.Status]association.Figures
		Waiting, Found []*association.Party
		Next           int
		Imported       *association.RegisterImport
		// Voices are the names of the members for which each login votes.
		Voices map[string][]string
	}{Day: cmp.Or(day, a.Today), Query: c.Param("q"), Imported: imported}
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
		searched := phrase.FoldForSearch(one.Name + "\n" + one.Email + "\n" + one.ID)
		if strings.Contains(searched, phrase.FoldForSearch(strings.TrimSpace(p.Query))) {
			p.Found = append(p.Found, one)
		}
	}
	p.Found, p.Next = shell.Paginate(p.Found, c.OffsetParam("from"), registerPage)
	if p.Waiting = p.Waiting[:min(len(p.Waiting), registerPage)]; day != "" {
		p.Waiting = nil // she is looking for something
	}
	return c.Show("register", p)
}

func answerPledge(c *request, a *affairs) error {
	status := association.Status(c.Field("status"))
	return c.Saved("/register", a.service.Answer(c.Ctx, c.Actor(), c.Field("party"), status, c.Field("admit") != ""))
}

func exportRegister(c *request, a *affairs) error {
	return c.SendDownload("register-"+string(a.Today)+".csv", "text/csv; charset=utf-8", func(w io.Writer) error {
		return a.service.ExportCSV(c.Ctx, c.Actor(), w, c.CSVDialect())
	})
}

func showParty(c *request, a *affairs) error {
	p := &association.Party{ID: cmp.Or(c.Field("id"), association.NewID())}
	err := a.service.May(c.Actor(), access.AssociationReadRegister)
	if err == nil && c.Param("id") != "" {
		p, err = a.service.Party(c.Ctx, c.Actor(), c.Param("id"))
	}
	everybody, failure := c.People.Directory(c.Ctx)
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
	return c.Show("party", struct {
		Party  *association.Party
		Rows   []association.Period
		Logins []*people.Listed
	}{p, rows, logins})
}

func saveParty(c *request, a *affairs) error {
	p := &association.Party{ID: c.Field("id"), NoVote: c.Field("no-vote") != "", Contact: association.Contact{
		Name: c.TextField("name"), Email: c.TextField("email"), Address: c.TextField("address"),
		People: int(shell.ParseUint32(c.Field("people"))),
	}}
	if who := a.Who(c.Field("person")); who != nil {
		p.Person = who.ID
	}
	for i, status := range c.HTTP.PostForm["status"] {
		field := func(name string) string { return c.Field(fmt.Sprint(name, i)) }
		if field("since")+field("until")+field("paid") == "" {
			continue
		}
		one, err := association.ParsePeriod(association.Status(status), field("since"), field("until"), field("paid"))
		if err != nil {
			return err
		}
		p.Periods = append(p.Periods, one)
	}
	return c.Saved(shell.WithQuery("/register/party", "id", p.ID), a.service.Save(c.Ctx, c.Actor(), p, c.Field("version")))
}

func forgetParty(c *request, a *affairs) error {
	return c.Saved("/register", a.service.Forget(c.Ctx, c.Actor(), c.Param("id")))
}
