package runner

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"

	"grange/internal/apps/lease"
	"grange/internal/lib/panics"
)

// routeProbe makes the health checks of the routes that follow a lease.
//
// Once one check has passed, those that never have are ignored: a mistyped route must not stop a program that works.
type routeProbe struct {
	current func() []lease.HealthCheck

	mu     sync.Mutex // held during a probe
	checks []lease.HealthCheck
	passed []bool
}

func (p *routeProbe) probe(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	current := p.current()
	if !slices.Equal(current, p.checks) {
		p.checks = current
		p.passed = make([]bool, len(current))
		return errProbeChanged
	}
	failures := make([]error, len(p.checks))
	var requests sync.WaitGroup
	for i, check := range p.checks {
		requests.Go(func() {
			failures[i] = panics.Do("health probe", func() error { return getHealth(ctx, check) })
		})
	}
	requests.Wait()
	var regression error
	for i, err := range failures {
		p.passed[i] = p.passed[i] || err == nil
		if p.passed[i] {
			regression = cmp.Or(regression, err)
		}
	}
	if slices.Contains(p.passed, true) {
		return regression
	}
	return cmp.Or(failures...)
}

// getHealth judges as the reverse proxy does: any status below 400 passes.
func getHealth(ctx context.Context, check lease.HealthCheck) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, check.URL, nil)
	if err != nil {
		return err
	}
	request.Host = cmp.Or(check.Host, request.Host)
	request.Header.Set("User-Agent", "grange-health")
	secure := &tls.Config{InsecureSkipVerify: check.AnyCertificate} //nolint:gosec // as the route says
	if net.ParseIP(request.URL.Hostname()) != nil {
		secure.ServerName = check.Host
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("GET %s: %w", check.URL, err)
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("GET %s: %s", check.URL, response.Status)
	}
	return nil
}
