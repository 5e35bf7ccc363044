package adminclient

import (
	"context"
	"net/url"
	"strconv"

	"grange/internal/admin"
	"grange/internal/dns/dnsprovider"
)

// DeleteSite deletes a web site with its files and releases.
func (c *Client) DeleteSite(ctx context.Context, name string) error {
	return errorOf(fetch(ctx, c, admin.OpDeleteSite, url.Values{"confirm": {name}}, name))
}

// RollbackSite rolls a web site back to a release; 0 selects the previous one.
func (c *Client) RollbackSite(ctx context.Context, name string, release uint64) (admin.Release, error) {
	return call(ctx, c, admin.OpRollbackSite, admin.Rollback{Release: release}, nil, name)
}

// PlanDNSProvider previews what ApplyDNSProvider would change.
func (c *Client) PlanDNSProvider(
	ctx context.Context, zone string, choices dnsprovider.PlanChoices,
) (dnsprovider.ZonePlan, error) {
	query := url.Values{"adopt": choices.Adopt}
	if choices.Prune {
		query.Set("prune", "true")
	}
	return fetch(ctx, c, admin.OpPlanDNSProvider, query, zone)
}

// Journal reads the newest entries of the audit log about a person, or about everyone if person is empty.
func (c *Client) Journal(ctx context.Context, person string, maxEntries int) (admin.Journal, error) {
	query := url.Values{"max": {strconv.Itoa(maxEntries)}}
	if person != "" {
		query.Set("person", person)
	}
	return fetch(ctx, c, admin.OpJournal, query)
}
