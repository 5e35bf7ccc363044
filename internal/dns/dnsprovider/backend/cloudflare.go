package backend

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"
)

// cloudflareZone speaks Cloudflare's API. Records have ids; the changes of one RRset are one batch, a transaction.
type cloudflareZone struct{ api *restAPI }

type cloudflareRecord struct {
	ID       string         `json:"id,omitempty"`
	Name     string         `json:"name,omitempty"`
	Type     string         `json:"type,omitempty"`
	Content  string         `json:"content,omitempty"`
	Priority *uint16        `json:"priority,omitempty"`
	Data     map[string]any `json:"data,omitempty"`
	TTL      int            `json:"ttl,omitempty"` // 1 is "automatic"
	Proxied  bool           `json:"proxied,omitempty"`
}

func newCloudflare(a Account, transport http.RoundTripper) (driver, error) {
	api, err := newRESTAPI(cmp.Or(a.Endpoint, "https://api.cloudflare.com/client/v4"), transport,
		rateWindow{200, time.Second}, rateWindow{1200, 5 * time.Minute})
	if err != nil {
		return nil, err
	}
	api.throttlePause = 5 * time.Minute
	return &cloudflareZone{api}, api.useToken("Bearer", a.Credentials)
}

func (*cloudflareZone) limits(context.Context, string) (Limits, error) {
	return Limits{MinTTL: time.Minute, MaxTTL: 24 * time.Hour, Types: []string{
		"A", "AAAA", "CAA", "CNAME", "MX", "NS", "PTR", "SRV", "TLSA", "TXT",
	}}, nil
}

// recordsPath looks up the zone's id each time, because it changes when a zone is deleted and added again.
func (c *cloudflareZone) recordsPath(ctx context.Context, zone string) (string, error) {
	var answer struct {
		Result []struct {
			ID string `json:"id"`
		} `json:"result"`
	}
	if err := c.api.get(ctx, "/zones?name="+zone, &answer); err != nil {
		return "", err
	}
	if len(answer.Result) != 1 {
		return "", &RefusedError{
			Status:  http.StatusNotFound,
			Message: fmt.Sprintf("the token sees %d zones named %s, and must see one", len(answer.Result), zone),
		}
	}
	return "/zones/" + answer.Result[0].ID + "/dns_records", nil
}

func (c *cloudflareZone) read(ctx context.Context, zone string, _ map[setKey]bool) ([]storedRecord, error) {
	path, err := c.recordsPath(ctx, zone)
	if err != nil {
		return nil, err
	}
	listed, err := getNumbered(func(number int) ([]cloudflareRecord, int, error) {
		var page struct {
			Result []cloudflareRecord `json:"result"`
			Info   struct {
				Total int `json:"total_count"`
			} `json:"result_info"`
		}
		err := c.api.get(ctx, fmt.Sprintf("%s?per_page=100&page=%d", path, number), &page)
		return page.Result, page.Info.Total, err
	})
	records := make([]storedRecord, len(listed))
	for i, r := range listed {
		records[i] = storedRecord{RR: r.canonical(zone), id: r.ID}
	}
	return records, err
}

func (r *cloudflareRecord) canonical(zone string) libdns.RR {
	data := r.Content
	switch r.Type {
	case "CNAME", "NS", "PTR":
		data = dns.Fqdn(data)
	case "MX", "SRV": // the content lacks the priority
		data = fmt.Sprint(*cmp.Or(r.Priority, new(uint16)), " ", dns.Fqdn(data))
	}
	rr := fromText(zone, relativeName(r.Name, zone), r.Type, data, r.TTL)
	if r.Proxied { // visitors get Cloudflare's addresses, so this is not the same record as ours
		rr.Data += " (proxied)"
	}
	return rr
}

func (c *cloudflareZone) write(ctx context.Context, zone string, changes []setChange) error {
	path, err := c.recordsPath(ctx, zone)
	if err != nil {
		return err
	}
	return writeEach(changes, func(change *setChange) error {
		batch := map[string][]cloudflareRecord{}
		for _, r := range change.remove {
			batch["deletes"] = append(batch["deletes"], cloudflareRecord{ID: r.id})
		}
		for _, r := range change.retimed {
			batch["patches"] = append(batch["patches"], cloudflareRecord{ID: r.id, TTL: inSeconds(r.TTL)})
		}
		for _, r := range change.add {
			created, err := newCloudflareRecord(r, zone)
			if err != nil {
				return &RefusedError{Message: err.Error()}
			}
			batch["posts"] = append(batch["posts"], created)
		}
		return c.api.send(ctx, http.MethodPost, path+"/batch", batch, nil)
	})
}

func newCloudflareRecord(r libdns.RR, zone string) (cloudflareRecord, error) {
	rr, err := toDNS(r, zone)
	if err != nil {
		return cloudflareRecord{}, err
	}
	created := cloudflareRecord{Name: zoneName(rr.Header().Name), Type: r.Type, TTL: inSeconds(r.TTL)}
	switch rr := rr.(type) {
	case *dns.MX:
		created.Priority = &rr.Preference
		created.Content = withoutRootDot(rr.Mx)
	case *dns.SRV:
		created.Data = map[string]any{
			"priority": rr.Priority, "weight": rr.Weight, "port": rr.Port, "target": withoutRootDot(rr.Target),
		}
	case *dns.CAA:
		created.Data = map[string]any{"flags": rr.Flag, "tag": rr.Tag, "value": rr.Value}
	case *dns.TLSA:
		created.Data = map[string]any{
			"usage": rr.Usage, "selector": rr.Selector, "matching_type": rr.MatchingType, "certificate": rr.Certificate,
		}
	case *dns.CNAME, *dns.NS, *dns.PTR:
		created.Content = withoutRootDot(r.Data)
	default:
		created.Content = zoneFileData(r)
	}
	return created, nil
}

// withoutRootDot leaves "." itself, which means "no such service" in MX and SRV records.
func withoutRootDot(name string) string { return cmp.Or(strings.TrimSuffix(name, "."), ".") }
