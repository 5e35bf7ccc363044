package console

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtasts"
	"grange/internal/mail/mta/outbound"
	"grange/internal/store/access"
)

// postRoutes are for who looks after the mail server.
var postRoutes = []*route{
	page("/post", access.AdminReadSettings, showPost),
	form("/post", "", access.AdminManageSettings, addPostDomain),
	form("/post", "limits", access.AdminManageSettings, setPostLimits).afterLogin(),
	form("/post", "resume", access.AdminManageSettings, resumePostSender),
	page("/post/domains/{host}", access.AdminManageSettings, showPostDomain).afterLogin(),
	form("/post/domains/{host}", "", access.AdminManageSettings, addPostAddress).afterLogin(),
	form("/post/domains/{host}", "remove", access.AdminManageSettings, removePostAddress).afterLogin(),
	form("/post/domains/{host}", "exit", access.AdminManageSettings, setPostExit).afterLogin(),
	form("/post/domains/{host}", "security", access.AdminManageSettings, setPostSecurity).afterLogin(),
	form("/post/domains/{host}", "delete", access.AdminManageSettings, removePostDomain).afterLogin(),
	page("/post/check", access.AdminReadSettings, showPostCheck),
	page("/post/queue", access.AdminReadSettings, showPostQueue),
	form("/post/queue", "retry", access.AdminManageSettings, retryPost),
	form("/post/queue", "drop", access.AdminManageSettings, dropPost).afterLogin(),
	page("/post/trace", access.AdminReadSettings, showPostTrace),
}

func (c *call) trimmed(field string) string { return strings.TrimSpace(c.field(field)) }

// listed reads a field with commas or spaces between its values.
func (c *call) listed(field string) []string {
	return strings.Fields(strings.ReplaceAll(c.field(field), ",", " "))
}

func showPost(c *call) (err error) {
	var p struct {
		Domains []admin.MailDomain
		Limits  []mta.Limits
	}
	if p.Domains, err = c.admin().MailDomains(c.ctx); err != nil {
		return err
	}
	if p.Limits, err = c.admin().MailLimits(c.ctx); err != nil {
		return err
	}
	return c.show("ops-post", p)
}

// postOwner reads the one field for a person or a group: no two of them have the same name.
func (c *call) postOwner() admin.MailOwner {
	name := strings.ToLower(c.trimmed("owner"))
	if _, err := c.server.o.People.GroupByName(c.ctx, name); err == nil {
		return admin.MailOwner{Group: name}
	}
	return admin.MailOwner{Person: name}
}

func addPostDomain(c *call) error {
	d, err := c.admin().AddMailDomain(c.ctx, admin.NewMailDomain{Name: c.trimmed("domain"), MailOwner: c.postOwner()})
	if err != nil {
		return err
	}
	return c.done("post-records", "/post/domains/"+d.Name)
}

func setPostLimits(c *call) error {
	hourly, errHourly := c.amount("per-hour", 1)
	daily, errDaily := c.amount("per-day", 1)
	if err := cmp.Or(errHourly, errDaily); err != nil {
		return err
	}
	return c.changePostLimits(mta.LimitsChange{PerHour: new(int(hourly)), PerDay: new(int(daily))})
}

func resumePostSender(c *call) error {
	return c.changePostLimits(mta.LimitsChange{Stopped: new(false)})
}

func (c *call) changePostLimits(ch mta.LimitsChange) error {
	_, err := c.admin().ChangeMailLimits(c.ctx, admin.MailLimitsChange{Person: c.trimmed("person"), LimitsChange: ch})
	if err != nil {
		return err
	}
	return c.done("post-saved", "/post")
}

func showPostDomain(c *call) error {
	all, err := c.admin().MailDomains(c.ctx)
	i := slices.IndexFunc(all, func(d admin.MailDomain) bool { return d.Name == c.r.PathValue("host") })
	if i < 0 {
		return cmp.Or(err, error(&admin.Error{Code: admin.NotFound}))
	}
	addresses, err := c.admin().MailAddresses(c.ctx, all[i].Name)
	if err != nil {
		return err
	}
	return c.show("ops-post-domain", struct {
		admin.MailDomain
		Addresses []admin.MailAddress
		RelayUser string
	}{all[i], addresses, cmp.Or(all[i].Exit.Relay, &outbound.Relay{}).User})
}

func addPostAddress(c *call) error {
	at := "@" + c.r.PathValue("host")
	_, err := c.admin().AddMailAddress(c.ctx, admin.MailAddress{
		Address: strings.TrimSuffix(c.trimmed("local"), at) + at, MailOwner: c.postOwner(), Forward: c.listed("forward"),
		MembersOnly: c.field("members-only") != "",
	})
	if err != nil {
		return err
	}
	return c.done("post-saved", c.r.URL.EscapedPath())
}

func removePostAddress(c *call) error {
	if err := c.admin().RemoveMailAddress(c.ctx, c.field("address")); err != nil {
		return err
	}
	return c.done("ops-deleted", c.r.URL.EscapedPath())
}

func setPostExit(c *call) (err error) {
	e := mta.Exit{Nodes: c.listed("nodes"), Source: c.trimmed("source"), Host: c.trimmed("exit-host")}
	if relay := c.trimmed("relay"); relay != "" {
		e.SPFInclude = c.trimmed("spf")
		if e.Relay, err = outbound.ParseRelay(relay, c.trimmed("user"), c.field("secret")); err != nil {
			c.wrong = "relay"
			return sentence("alerts.mail.url.hint")
		}
	}
	return c.changePostDomain(admin.MailDomainChange{Exit: &e})
}

func setPostSecurity(c *call) error {
	return c.changePostDomain(admin.MailDomainChange{STS: mtasts.Mode(c.field("sts")), RotateKey: c.field("rotate") != ""})
}

func (c *call) changePostDomain(ch admin.MailDomainChange) error {
	if _, err := c.admin().ChangeMailDomain(c.ctx, c.r.PathValue("host"), ch); err != nil {
		return err
	}
	return c.done("post-records", c.r.URL.EscapedPath())
}

func removePostDomain(c *call) error {
	if err := c.admin().RemoveMailDomain(c.ctx, c.r.PathValue("host")); err != nil {
		return err
	}
	return c.done("ops-deleted", "/post")
}

func showPostCheck(c *call) error {
	all, err := c.admin().CheckMail(c.ctx, "")
	if err != nil {
		return err
	}
	bySubject := map[string][]admin.MailCheck{}
	for _, one := range all {
		bySubject[one.Subject] = append(bySubject[one.Subject], one)
	}
	return c.show("ops-post-check", bySubject)
}

func showPostQueue(c *call) error {
	q, err := c.admin().MailQueue(c.ctx, "")
	if err != nil {
		return err
	}
	byID := map[string][]mta.Waiting{}
	for _, w := range q.Waiting {
		byID[w.ID] = append(byID[w.ID], w)
	}
	return c.show("ops-post-queue", struct {
		Messages map[string][]mta.Waiting
		More     int64
	}{byID, int64(q.Total - len(q.Waiting))})
}

func retryPost(c *call) error {
	if _, err := c.admin().RetryMail(c.ctx, admin.MailSelection{}); err != nil {
		return err
	}
	return c.done("post-retry", "/post/queue")
}

func dropPost(c *call) error {
	if _, err := c.admin().DropMail(c.ctx, admin.MailSelection{ID: c.field("id"), Person: c.field("person")}); err != nil {
		return err
	}
	return c.done("ops-deleted", "/post/queue")
}

func showPostTrace(c *call) error {
	id := strings.TrimSpace(c.r.URL.Query().Get("id"))
	all, err := c.admin().TraceMail(c.ctx, id)
	if err != nil && !errors.Is(err, &admin.Error{Code: admin.NotFound}) {
		return err
	}
	if id == "" {
		slices.Reverse(all)
	}
	return c.show("ops-post-trace", struct {
		ID     string
		Events []admin.MailEvent
	}{id, all})
}
