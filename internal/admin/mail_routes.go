package admin

import (
	"context"
	"net/http"
	"net/url"

	"grange/internal/mail/mta"
	"grange/internal/store/access"
)

func (s *Server) mailRoutes() []route {
	// Who may forward an address or name a relay can read people's future mail, so that is no mere setting.
	const read, manage = access.AdminReadSettings, access.PeopleManage
	return []route{
		{
			method: "GET", path: "/v1/mail/domains", action: read, handle: s.listMailDomains,
			summary: "List the mail domains.", response: []MailDomain{},
		},
		{
			method: "POST", path: "/v1/mail/domains", action: manage, handle: s.addMailDomain,
			summary: "Add a mail domain.", request: NewMailDomain{}, response: MailDomain{},
		},
		{
			method: "PATCH", path: "/v1/mail/domains/{domain}", action: manage, handle: s.changeMailDomain,
			summary: "Change the exit, the MTA-STS mode or the DKIM key of a mail domain.",
			request: MailDomainChange{}, response: MailDomain{},
		},
		{
			method: "DELETE", path: "/v1/mail/domains/{domain}", action: manage, handle: s.removeMailDomain,
			summary: "Remove a mail domain that has no addresses.",
		},
		{
			method: "GET", path: "/v1/mail/addresses", action: manage, handle: s.listMailAddresses,
			summary: "List mail addresses.", query: []string{"domain"}, response: []MailAddress{},
		},
		{
			method: "POST", path: "/v1/mail/addresses", action: manage, handle: s.addMailAddress,
			summary: "Add a mail address.", request: MailAddress{}, response: MailAddress{},
		},
		{
			method: "PATCH", path: "/v1/mail/addresses/{address}", action: manage, handle: s.changeMailAddress,
			summary: "Change where a mail address forwards to, or who may write to it.", request: MailAddressChange{},
		},
		{
			method: "DELETE", path: "/v1/mail/addresses/{address}", action: manage, handle: s.removeMailAddress,
			summary: "Remove a mail address. Nobody else will get it.",
		},
		{
			method: "GET", path: "/v1/mail/check", action: read, handle: s.checkMail,
			summary: "Check the DNS records, the ports and the exits of mail.",
			query:   []string{"domain"}, response: []MailCheck{},
		},
		{
			method: "GET", path: "/v1/mail/queue", action: manage, handle: s.listMailQueue,
			summary: "List the 500 oldest entries of the mail queue.",
			query:   []string{"person"}, response: MailQueue{},
		},
		{
			method: "POST", path: "/v1/mail/queue/retry", action: manage, handle: s.retryMail,
			summary: "Try queued mail now.", request: MailSelection{}, response: MailQueue{},
		},
		{
			method: "POST", path: "/v1/mail/queue/drop", action: manage, handle: s.dropMail,
			summary: "Remove a message, or all of a person, from the mail queue.",
			request: MailSelection{}, response: MailQueue{},
		},
		{
			method: "GET", path: "/v1/mail/trace", action: manage, handle: s.traceMail,
			summary: "Tell the steps of a message, or without an id those of the latest.",
			query:   []string{"id"}, response: []MailEvent{},
		},
		{
			method: "GET", path: "/v1/mail/limits", action: manage, handle: s.listMailLimits,
			summary: "List how much mail people may send, and who is stopped.", response: []mta.Limits{},
		},
		{
			method: "PATCH", path: "/v1/mail/limits", action: manage, handle: s.changeMailLimits,
			summary: "Change how much mail people may send, or stop or resume a person.",
			request: MailLimitsChange{}, response: []mta.Limits{},
		},
	}
}

// MailDomains lists the mail domains.
func (c *Client) MailDomains(ctx context.Context) (out []MailDomain, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/mail/domains", nil, nil, &out)
}

// AddMailDomain adds one.
func (c *Client) AddMailDomain(ctx context.Context, d NewMailDomain) (out MailDomain, err error) {
	return out, c.call(ctx, http.MethodPost, "/v1/mail/domains", nil, d, &out)
}

// ChangeMailDomain changes one.
func (c *Client) ChangeMailDomain(ctx context.Context, name string, ch MailDomainChange) (out MailDomain, err error) {
	return out, c.call(ctx, http.MethodPatch, "/v1/mail/domains/"+url.PathEscape(name), nil, ch, &out)
}

// RemoveMailDomain removes one.
func (c *Client) RemoveMailDomain(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, "/v1/mail/domains/"+url.PathEscape(name), nil, nil, nil)
}

// MailAddresses lists the addresses of a domain, or of all.
func (c *Client) MailAddresses(ctx context.Context, domain string) (out []MailAddress, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/mail/addresses", url.Values{"domain": {domain}}, nil, &out)
}

// AddMailAddress adds one.
func (c *Client) AddMailAddress(ctx context.Context, a MailAddress) (out MailAddress, err error) {
	return out, c.call(ctx, http.MethodPost, "/v1/mail/addresses", nil, a, &out)
}

// ChangeMailAddress changes one.
func (c *Client) ChangeMailAddress(ctx context.Context, address string, ch MailAddressChange) error {
	return c.call(ctx, http.MethodPatch, "/v1/mail/addresses/"+url.PathEscape(address), nil, ch, nil)
}

// RemoveMailAddress removes one.
func (c *Client) RemoveMailAddress(ctx context.Context, address string) error {
	return c.call(ctx, http.MethodDelete, "/v1/mail/addresses/"+url.PathEscape(address), nil, nil, nil)
}

// CheckMail checks a domain, or all and the servers.
func (c *Client) CheckMail(ctx context.Context, domain string) (out []MailCheck, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/mail/check", url.Values{"domain": {domain}}, nil, &out)
}

// MailQueue lists what waits of a person, or of all.
func (c *Client) MailQueue(ctx context.Context, person string) (out MailQueue, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/mail/queue", url.Values{"person": {person}}, nil, &out)
}

// RetryMail has queued mail tried now.
func (c *Client) RetryMail(ctx context.Context, s MailSelection) (out MailQueue, err error) {
	return out, c.call(ctx, http.MethodPost, "/v1/mail/queue/retry", nil, s, &out)
}

// DropMail removes mail from the queue.
func (c *Client) DropMail(ctx context.Context, s MailSelection) (out MailQueue, err error) {
	return out, c.call(ctx, http.MethodPost, "/v1/mail/queue/drop", nil, s, &out)
}

// TraceMail tells the steps of a message, or without an id those of the latest.
func (c *Client) TraceMail(ctx context.Context, id string) (out []MailEvent, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/mail/trace", url.Values{"id": {id}}, nil, &out)
}

// MailLimits lists those for everybody, and then those of persons, by name.
func (c *Client) MailLimits(ctx context.Context) (out []mta.Limits, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/mail/limits", nil, nil, &out)
}

// ChangeMailLimits changes them.
func (c *Client) ChangeMailLimits(ctx context.Context, ch MailLimitsChange) (out []mta.Limits, err error) {
	return out, c.call(ctx, http.MethodPatch, "/v1/mail/limits", nil, ch, &out)
}
