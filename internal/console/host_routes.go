package console

import (
	"strings"

	"grange/internal/admin"
)

type hostRoutesPage struct {
	Routes       []admin.Route
	Certificates []admin.Certificate
}

func showHostRoutes(c *call) (err error) {
	var p hostRoutesPage
	if p.Routes, err = c.admin().Routes(c.ctx); err != nil {
		return err
	}
	if p.Certificates, err = c.admin().Certificates(c.ctx); err != nil {
		return err
	}
	return c.show("ops-routes", p)
}

type hostRoutePage struct {
	admin.Route
	Lines string // one for each backend: its URL, and its zone if it has one
}

func showHostRoute(c *call) (err error) {
	var p hostRoutePage
	if host := c.r.PathValue("host"); host != "" {
		if p.Route, err = c.admin().Route(c.ctx, host); err != nil {
			return err
		}
	}
	for _, b := range p.Backends {
		p.Lines += strings.TrimSpace(b.URL+" "+b.Zone) + "\n"
	}
	if c.r.PostForm.Has("backends") {
		p.AnyCertificate = c.field("any-certificate") != ""
	}
	return c.show("ops-route", p)
}

func saveHostRoute(c *call) (err error) {
	change := admin.RouteChange{
		Health: new(strings.TrimSpace(c.field("health"))), AnyCertificate: new(c.field("any-certificate") != ""),
		Login: new(strings.Fields(strings.ReplaceAll(c.field("login"), ",", " "))),
	}
	for line := range strings.Lines(c.field("backends")) {
		if url, zone, _ := strings.Cut(strings.TrimSpace(line), " "); url != "" {
			change.Backends = append(change.Backends, admin.NewProgram{URL: url, Zone: strings.TrimSpace(zone)})
		}
	}
	if host := c.r.PathValue("host"); host != "" {
		_, err = c.admin().ChangeRoute(c.ctx, host, change)
	} else {
		_, err = c.admin().AddRoute(c.ctx, admin.NewRoute{Host: strings.TrimSpace(c.field("host")), RouteChange: change})
	}
	if err != nil {
		return err
	}
	return c.done("ops-saved", "/routes")
}

func removeHostRoute(c *call) error {
	if err := c.typedName("confirm", c.r.PathValue("host")); err != nil {
		return err
	}
	if err := c.admin().RemoveRoute(c.ctx, c.r.PathValue("host")); err != nil {
		return err
	}
	return c.done("ops-deleted", "/routes")
}
