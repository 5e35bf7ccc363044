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

// ImportBooks imports a CSV file of entries for a ledger account; "" selects the bank account.
func (c *Client) ImportBooks(ctx context.Context, file []byte, account string) (admin.ImportedLines, error) {
	return call(ctx, c, admin.OpImportBooks, admin.CSVFile{Content: file}, url.Values{"account": {account}})
}

// ImportMembers updates the member register from a CSV file.
func (c *Client) ImportMembers(ctx context.Context, file []byte) (admin.ImportedLines, error) {
	return call(ctx, c, admin.OpImportMembers, admin.CSVFile{Content: file}, nil)
}
