package console

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"html"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/calendar"
)

// Operations is what everybody may know of how the machines have done.
type Operations struct {
	// LastBackup is zero if there was none.
	LastBackup time.Time
	// Incidents counts the troubles of the last 30 days; nil: they are not recorded.
	Incidents *int
}

// FiguresSnippet shows the figures on a home page.
func (a *affairs) FiguresSnippet() string { return frameFor(a.call.server.o.URL+"/figures", a.Name) }

func frameFor(address, title string) string {
	return fmt.Sprintf(`<iframe src="%s" title="%s" width="100%%" height="500" style="border:0"></iframe>`,
		html.EscapeString(address), html.EscapeString(title))
}

// coming says the next events of a calendar.
func (a *affairs) coming(most int, in *calendar.Collection, err error) (lines [][2]string, _ error) {
	if errors.Is(err, calendar.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	now, words := a.service.Now().In(a.Location()), calendar.Words{Language: a.call.language.phrases()}
	all, _, err := calendar.Agenda(a.call.ctx, calendar.Range{From: now, To: now.AddDate(1, 0, 0)}, in)
	for _, o := range all {
		if !o.Off && !o.Task && len(lines) < most {
			when := words.When(o.Start, o.End, o.AllDay)
			lines = append(lines, [2]string{o.Title, strings.TrimSuffix(when+" · "+o.Location, " · ")})
		}
	}
	return lines, err
}

// showFigures is the one page that other sites may frame. It has no form, and is the same whoever is logged in.
func showFigures(c *call) error {
	c.language = cmp.Or(c.server.languages.find(c.param("lang")), c.language)
	a, err := c.Affairs()
	if a == nil || !a.On || !a.Public {
		return cmp.Or(err, errNoPage)
	}
	var p struct {
		Operations
		Figures map[association.Status]association.Figures
		Events  [][2]string
	}
	if p.Figures, err = a.service.Figures(c.ctx); err == nil && c.server.o.Operations != nil {
		p.Operations, err = c.server.o.Operations(c.ctx)
	}
	if owner, name, ok := strings.Cut(a.Calendar, "/"); ok && err == nil {
		in, failure := c.server.o.Calendars.Published(c.ctx, owner, name)
		p.Events, err = a.coming(5, in, failure)
	}
	var text bytes.Buffer
	if err = cmp.Or(err, c.language.pages.ExecuteTemplate(&text, "figures", &view{call: c, Data: p})); err != nil {
		return err
	}
	c.w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'none'")
	return c.send("text/html; charset=utf-8", text.Bytes())
}
