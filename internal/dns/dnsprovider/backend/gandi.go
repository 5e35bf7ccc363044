package backend

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"
)

// gandiZone speaks Gandi's LiveDNS API, which stores whole RRsets.
type gandiZone struct{ api *restAPI }

type gandiSet struct {
	Name   string   `json:"rrset_name,omitempty"`
	Type   string   `json:"rrset_type,omitempty"`
	TTL    int      `json:"rrset_ttl,omitempty"`
	Values []string `json:"rrset_values"`
}

func newGandiAPI(a Account, transport http.RoundTripper) (*restAPI, error) {
	api, err := newRESTAPI(cmp.Or(a.Endpoint, "https://api.gandi.net/v5"), transport, rateWindow{1000, time.Minute})
	if err != nil {
		return nil, err
	}
	return api, api.useToken("Bearer", a.Credentials)
}

func newGandi(a Account, transport http.RoundTripper) (driver, error) {
	api, err := newGandiAPI(a, transport)
	return &gandiZone{api}, err
}

func (*gandiZone) limits(context.Context, string) (Limits, error) {
	return Limits{MinTTL: 5 * time.Minute, MaxTTL: 30 * 24 * time.Hour}, nil
}

func (*gandiZone) path(zone string) string { return "/livedns/domains/" + zone + "/records" }

func (g *gandiZone) read(ctx context.Context, zone string, _ map[setKey]bool) ([]storedRecord, error) {
	sets, err := getLinked[gandiSet](ctx, g.api, g.path(zone), "")
	var records []storedRecord
	for _, set := range sets {
		for _, value := range set.Values {
			records = append(records, storedRecord{RR: fromText(zone, set.Name, set.Type, value, set.TTL), raw: value})
		}
	}
	return records, err
}

func (g *gandiZone) write(ctx context.Context, zone string, changes []setChange) error {
	return writeEach(changes, func(c *setChange) error {
		path := g.path(zone) + "/" + url.PathEscape(c.name) + "/" + c.recordType
		set := gandiSet{TTL: inSeconds(c.ttl), Values: c.values()}
		switch {
		case len(set.Values) == 0:
			return g.api.send(ctx, http.MethodDelete, path, nil, nil)
		case len(c.before) == 0: // unlike PUT, POST fails if somebody has made the set meanwhile
			set.Name = c.name
			set.Type = c.recordType
			return g.api.send(ctx, http.MethodPost, g.path(zone), set, nil)
		default:
			return g.api.send(ctx, http.MethodPut, path, set, nil)
		}
	})
}
