package adminserver

import (
	"errors"
	"net/http"
	"strings"

	"grange/internal/admin"
	"grange/internal/dns/dnsprovider"
	"grange/internal/identity/audit"
)

// providerError gives the errors of package dnsprovider their codes.
func providerError(err error) error {
	switch {
	case errors.Is(err, dnsprovider.ErrInvalid), errors.Is(err, dnsprovider.ErrProvider):
		return &admin.Error{
			Code: admin.Invalid, Message: strings.TrimPrefix(err.Error(), dnsprovider.ErrInvalid.Error()+": "),
		}
	case errors.Is(err, dnsprovider.ErrExists):
		return &admin.Error{Code: admin.Exists, Message: err.Error()}
	case errors.Is(err, dnsprovider.ErrNotFound):
		return &admin.Error{Code: admin.NotFound, Message: err.Error()}
	default:
		return err
	}
}

func (s *Server) listDNSProviders(r *http.Request) ([]dnsprovider.ZoneStatus, error) {
	return s.o.Providers.Latest(r.Context())
}

func (s *Server) addDNSProvider(r *http.Request, settings dnsprovider.ZoneSettings) (dnsprovider.ZonePlan, error) {
	plan, err := s.o.Providers.Add(r.Context(), settings)
	if err != nil {
		return dnsprovider.ZonePlan{}, providerError(err)
	}
	s.auditProvider(r, plan.Zone, "provider="+string(settings.Kind))
	return *plan, nil
}

func (s *Server) planDNSProvider(r *http.Request) (dnsprovider.ZonePlan, error) {
	query := r.URL.Query()
	prune := query.Get("prune")
	if prune != "" && prune != "true" && prune != "false" {
		return dnsprovider.ZonePlan{}, invalid("prune must be true or false")
	}
	choices := dnsprovider.PlanChoices{Adopt: query["adopt"], Prune: prune == "true"}
	plan, err := s.o.Providers.Plan(r.Context(), r.PathValue("zone"), choices)
	if err != nil {
		return dnsprovider.ZonePlan{}, providerError(err)
	}
	return *plan, nil
}

func (s *Server) applyDNSProvider(r *http.Request, choices dnsprovider.PlanChoices) (dnsprovider.ZonePlan, error) {
	plan, err := s.o.Providers.Apply(r.Context(), r.PathValue("zone"), choices)
	if err != nil {
		return dnsprovider.ZonePlan{}, providerError(err)
	}
	s.auditProvider(r, plan.Zone, strings.Join(append([]string{"provider=applied"}, choices.Adopt...), " adopt="))
	return *plan, nil
}

func (s *Server) removeDNSProvider(r *http.Request) error {
	if err := s.o.Providers.Remove(r.Context(), r.PathValue("zone")); err != nil {
		return providerError(err)
	}
	s.auditProvider(r, r.PathValue("zone"), "provider=none")
	return nil
}

// auditProvider records a change of a zone at its provider, whoever made it.
func (s *Server) auditProvider(r *http.Request, zone, detail string) {
	s.writeAudit(r, audit.Entry{Action: audit.DNSZoneChanged, Name: zone, Detail: detail})
}
