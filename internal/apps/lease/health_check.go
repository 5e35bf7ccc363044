package lease

import (
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/netx/route"
)

// HealthCheck is the health check of a route that follows a lease, as the holder's machine makes it.
type HealthCheck struct {
	URL string `json:"url"`
	// Host is the request's Host header. Empty: that of the URL.
	Host           string `json:"host,omitempty"`
	AnyCertificate bool   `json:"any_certificate,omitempty"`
}

// healthChecks lists the checks of the routes that follow the lease and have a health path.
func (l *leaseState) healthChecks() (checks []HealthCheck) {
	// A route that cannot be read is reported by the proxy, and must not cost the holder its lease.
	_ = l.view.EachSetting(route.Settings, func(setting catalog.Setting) error {
		r, err := route.Decode(setting.Name, setting.Value)
		if err == nil && r.Lease == l.name && r.Health != "" && len(r.Backends) > 0 {
			check := HealthCheck{URL: r.Backends[0].URL + r.Health, AnyCertificate: r.AnyCertificate}
			if !strings.HasPrefix(r.Host, "*") {
				check.Host = r.Host
			}
			checks = append(checks, check)
		}
		return nil
	})
	return checks
}
