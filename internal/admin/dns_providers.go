package admin

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"grange/internal/dns/dnsprovider"
	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

// dnsProviderRoutes that read a zone from its provider are bounded by package dnsprovider, not by requestTimeout.
func (s *Server) dnsProviderRoutes() []route {
	// Whoever sets MX records or proves names to an authority can read people's future mail.
	const read, manage = access.AdminReadSettings, access.PeopleManage
	return []route{
		{
			method: "GET", path: "/v1/dns/providers", action: read, handle: s.listDNSProviders,
			summary: "List the zones at DNS providers.", response: []dnsprovider.ZoneStatus{},
		},
		{
			method: "POST", path: "/v1/dns/providers", action: manage, raw: s.unhurried(s.addDNSProvider),
			summary: "Store the credentials for a zone at a DNS provider, and return its plan. No record is changed.",
			request: dnsprovider.ZoneSettings{}, response: dnsprovider.ZonePlan{},
		},
		{
			method: "GET", path: "/v1/dns/providers/{zone}/plan", action: manage, raw: s.unhurried(s.planDNSProvider),
			summary: "Tell what applying would change at the provider. adopt may be repeated.",
			query:   []string{"adopt", "prune"}, response: dnsprovider.ZonePlan{},
		},
		{
			method: "POST", path: "/v1/dns/providers/{zone}/apply", action: manage, raw: s.unhurried(s.applyDNSProvider),
			summary: "Keep the zone current from now on. Its state is \"syncing\" until the plan is carried out.",
			request: dnsprovider.PlanChoices{}, response: dnsprovider.ZonePlan{},
		},
		{
			method: "DELETE", path: "/v1/dns/providers/{zone}", action: manage, handle: s.removeDNSProvider,
			summary: "Forget a zone's provider. The records stay there.",
		},
	}
}

// providerError gives the errors of package dnsprovider their codes.
func providerError(err error) error {
	switch {
	case errors.Is(err, dnsprovider.ErrInvalid), errors.Is(err, dnsprovider.ErrProvider):
		return &Error{Code: Invalid, Message: strings.TrimPrefix(err.Error(), dnsprovider.ErrInvalid.Error()+": ")}
	case errors.Is(err, dnsprovider.ErrExists):
		return &Error{Code: Exists, Message: err.Error()}
	case errors.Is(err, dnsprovider.ErrNotFound):
		return &Error{Code: NotFound, Message: err.Error()}
	default:
		return err
	}
}

func (s *Server) listDNSProviders(r *http.Request) (any, error) {
	return s.o.Providers.Latest(r.Context())
}

func (s *Server) addDNSProvider(r *http.Request) (any, error) {
	settings, err := body[dnsprovider.ZoneSettings](r)
	if err != nil {
		return nil, err
	}
	plan, err := s.o.Providers.Add(r.Context(), settings)
	if err != nil {
		return nil, providerError(err)
	}
	s.auditProvider(r, plan.Zone, "provider="+string(settings.Kind))
	return plan, nil
}

func (s *Server) planDNSProvider(r *http.Request) (any, error) {
	query := r.URL.Query()
	prune := query.Get("prune")
	if prune != "" && prune != "true" && prune != "false" {
		return nil, invalid("prune must be true or false")
	}
	choices := dnsprovider.PlanChoices{Adopt: query["adopt"], Prune: prune == "true"}
	plan, err := s.o.Providers.Plan(r.Context(), r.PathValue("zone"), choices)
	return plan, providerError(err)
}

func (s *Server) applyDNSProvider(r *http.Request) (any, error) {
	choices, err := body[dnsprovider.PlanChoices](r)
	if err != nil {
		return nil, err
	}
	plan, err := s.o.Providers.Apply(r.Context(), r.PathValue("zone"), choices)
	if err != nil {
		return nil, providerError(err)
	}
	s.auditProvider(r, plan.Zone, strings.Join(append([]string{"provider=applied"}, choices.Adopt...), " adopt="))
	return plan, nil
}

func (s *Server) removeDNSProvider(r *http.Request) (any, error) {
	if err := s.o.Providers.Remove(r.Context(), r.PathValue("zone")); err != nil {
		return nil, providerError(err)
	}
	s.auditProvider(r, r.PathValue("zone"), "provider=none")
	return nil, nil
}

// auditProvider writes a change that has been made to the audit log, even if the client has hung up.
func (s *Server) auditProvider(r *http.Request, zone, detail string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), requestTimeout)
	defer cancel()
	entry := audit.Entry{Action: audit.DNSZoneChanged, Name: zone, Detail: detail}
	if err := s.o.People.AuditLog().Record(ctx, operator(r), entry); err != nil {
		s.log.LogAttrs(ctx, slog.LevelError, "a change is missing in the journal", slog.String("by", operator(r).Name),
			slog.String("action", string(entry.Action)), slog.String("name", zone), slog.Any("error", err))
	}
}

func providerPath(zone string) string { return "/v1/dns/providers/" + url.PathEscape(zone) }

// DNSProviders lists the zones at DNS providers.
func (c *Client) DNSProviders(ctx context.Context) (zones []dnsprovider.ZoneStatus, err error) {
	return zones, c.call(ctx, http.MethodGet, "/v1/dns/providers", nil, nil, &zones)
}

// AddDNSProvider stores the credentials for a zone, and returns its plan.
func (c *Client) AddDNSProvider(ctx context.Context, s dnsprovider.ZoneSettings) (p dnsprovider.ZonePlan, err error) {
	return p, c.call(ctx, http.MethodPost, "/v1/dns/providers", nil, s, &p)
}

// PlanDNSProvider tells what ApplyDNSProvider would change.
func (c *Client) PlanDNSProvider(
	ctx context.Context, zone string, choices dnsprovider.PlanChoices,
) (p dnsprovider.ZonePlan, err error) {
	query := url.Values{"adopt": choices.Adopt}
	if choices.Prune {
		query.Set("prune", "true")
	}
	return p, c.call(ctx, http.MethodGet, providerPath(zone)+"/plan", query, nil, &p)
}

// ApplyDNSProvider has the cluster keep a zone current. It returns before the records are written.
func (c *Client) ApplyDNSProvider(
	ctx context.Context, zone string, choices dnsprovider.PlanChoices,
) (p dnsprovider.ZonePlan, err error) {
	return p, c.call(ctx, http.MethodPost, providerPath(zone)+"/apply", nil, choices, &p)
}

// RemoveDNSProvider forgets a zone's provider.
func (c *Client) RemoveDNSProvider(ctx context.Context, zone string) error {
	return c.call(ctx, http.MethodDelete, providerPath(zone), nil, nil, nil)
}
