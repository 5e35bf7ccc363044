package console

import (
	"cmp"
	"strings"

	"grange/internal/admin"
	"grange/internal/ops/alert"
	"grange/internal/store/access"
)

var alertRoutes = []*route{
	page("/alerts", access.AdminReadSettings, showAlerts),
	form("/alerts", "test", access.AdminManageSettings, testAlertTarget),
	form("/alerts", "remove", access.AdminManageSettings, removeAlertTarget).afterLogin(),
	page("/alerts/new/{channel}", access.AdminManageSettings, showNewAlertTarget).afterLogin(),
	form("/alerts/new/{channel}", "", access.AdminManageSettings, addAlertTarget).afterLogin(),
}

func showAlerts(c *call) error {
	l, err := c.admin().Alerts(c.ctx)
	if err != nil {
		return err
	}
	return c.show("ops-alerts", l)
}

type newAlertTargetPage struct {
	Channel, Language string
	Languages         []*language
}

func showNewAlertTarget(c *call) error {
	switch channel := c.r.PathValue("channel"); alert.Channel(channel) {
	case alert.Mail, alert.Ntfy, alert.Matrix, alert.Webhook:
		return c.show("ops-alert-new", newAlertTargetPage{
			Channel: channel, Language: cmp.Or(c.field("language"), c.language.Code), Languages: c.server.languages.all,
		})
	default:
		return &admin.Error{Code: admin.NotFound}
	}
}

func addAlertTarget(c *call) error {
	text := func(field string) string { return strings.TrimSpace(c.field(field)) }
	_, err := c.admin().AddAlertTarget(c.ctx, alert.TargetSettings{
		Name: text("name"), Channel: alert.Channel(c.r.PathValue("channel")), URL: text("url"), Secret: c.field("secret"),
		User: text("user"), From: text("from"), To: text("to"), Language: text("language"), NoLetter: text("no-letter") != "",
	})
	if err != nil {
		return err
	}
	return c.done("alert-added", "/alerts")
}

func testAlertTarget(c *call) error {
	test := admin.AlertTest{Letter: c.field("letter") != ""}
	if err := c.admin().TestAlertTarget(c.ctx, c.field("target"), test); err != nil {
		return err
	}
	return c.done("alert-sent", "/alerts")
}

func removeAlertTarget(c *call) error {
	if err := c.admin().RemoveAlertTarget(c.ctx, c.field("target")); err != nil {
		return err
	}
	return c.done("ops-deleted", "/alerts")
}
