package backend

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"time"
)

// hetznerZone speaks the zones of Hetzner's Cloud API. A write starts an action, which may fail later.
type hetznerZone struct{ api *restAPI }

type hetznerRecord struct {
	Value   string `json:"value"`
	Comment string `json:"comment,omitempty"`
}

type hetznerSet struct {
	Name    string          `json:"name,omitempty"`
	Type    string          `json:"type,omitempty"`
	TTL     int             `json:"ttl,omitempty"` // absent: the zone's default
	Records []hetznerRecord `json:"records,omitempty"`
}

type hetznerAction struct {
	ID     int64  `json:"id"`
	Status string `json:"status"`
	Error  struct {
		Message string `json:"message"`
	} `json:"error"`
}

type hetznerAnswer struct {
	Action hetznerAction `json:"action"`
}

const hetznerPollInterval = time.Second

func newHetzner(a Account, transport http.RoundTripper) (driver, error) {
	api, err := newRESTAPI(cmp.Or(a.Endpoint, "https://api.hetzner.cloud/v1"), transport, rateWindow{3600, time.Hour})
	if err != nil {
		return nil, err
	}
	return &hetznerZone{api}, api.useToken("Bearer", a.Credentials)
}

func (*hetznerZone) limits(context.Context, string) (Limits, error) {
	return Limits{MinTTL: time.Minute, MaxTTL: seconds(math.MaxInt32), Types: []string{
		"A", "AAAA", "CAA", "CNAME", "DS", "HINFO", "HTTPS", "MX", "NS", "PTR", "RP", "SRV", "SVCB", "TLSA", "TXT",
	}}, nil
}

func (h *hetznerZone) read(ctx context.Context, zone string, _ map[setKey]bool) ([]storedRecord, error) {
	sets, err := getNumbered(func(number int) ([]hetznerSet, int, error) {
		var page struct {
			Sets []hetznerSet `json:"rrsets"`
			Meta struct {
				Pagination struct {
					Total int `json:"total_entries"`
				} `json:"pagination"`
			} `json:"meta"`
		}
		err := h.api.get(ctx, fmt.Sprintf("/zones/%s/rrsets?per_page=100&page=%d", zone, number), &page)
		return page.Sets, page.Meta.Pagination.Total, err
	})
	var records []storedRecord
	for _, set := range sets {
		for _, r := range set.Records {
			records = append(records, storedRecord{
				RR: fromText(zone, set.Name, set.Type, r.Value, set.TTL), raw: r.Value, comment: r.Comment,
			})
		}
	}
	return records, err
}

// write starts the changes of all RRsets before it waits for any, so that a failover is not spread over many seconds.
func (h *hetznerZone) write(ctx context.Context, zone string, changes []setChange) error {
	started := map[setKey]hetznerAction{}
	startErr := writeEach(changes, func(c *setChange) error {
		action, err := h.start(ctx, zone, c)
		if err == nil {
			started[c.setKey] = action
		}
		return err
	})
	return cmp.Or(startErr, writeEach(changes, func(c *setChange) error { return h.await(ctx, started[c.setKey]) }))
}

// start sends the requests for one RRset, and returns the action of the last one.
func (h *hetznerZone) start(ctx context.Context, zone string, c *setChange) (hetznerAction, error) {
	var set hetznerSet
	for _, r := range c.keep {
		set.Records = append(set.Records, hetznerRecord{Value: r.raw, Comment: r.comment})
	}
	for _, r := range c.add {
		set.Records = append(set.Records, hetznerRecord{Value: zoneFileData(r)})
	}
	path := "/zones/" + zone + "/rrsets/" + url.PathEscape(c.name) + "/" + c.recordType
	if len(set.Records) == 0 {
		return h.act(ctx, http.MethodDelete, path, nil)
	}
	if len(c.before) == 0 {
		created := hetznerSet{Name: c.name, Type: c.recordType, TTL: inSeconds(c.ttl), Records: set.Records}
		return h.act(ctx, http.MethodPost, "/zones/"+zone+"/rrsets", created)
	}
	if c.ttl != c.before[0].TTL {
		action, err := h.act(ctx, http.MethodPost, path+"/actions/change_ttl", hetznerSet{TTL: inSeconds(c.ttl)})
		if err != nil || len(c.add)+len(c.remove) == 0 {
			return action, err
		}
		if err := h.await(ctx, action); err != nil {
			return action, err
		}
	}
	return h.act(ctx, http.MethodPost, path+"/actions/set_records", set)
}

func (h *hetznerZone) act(ctx context.Context, method, path string, in any) (hetznerAction, error) {
	var answer hetznerAnswer
	err := h.api.send(ctx, method, path, in, &answer)
	return answer.Action, err
}

func (h *hetznerZone) await(ctx context.Context, action hetznerAction) error {
	for polls := 0; action.Status == "running"; polls++ {
		if polls > 0 {
			if err := sleep(ctx, hetznerPollInterval); err != nil {
				return err
			}
		}
		var err error
		if action, err = h.act(ctx, http.MethodGet, fmt.Sprint("/zones/actions/", action.ID), nil); err != nil {
			return err
		}
	}
	if action.Status == "error" {
		return fmt.Errorf("the action failed: %s", h.api.printable(action.Error.Message))
	}
	return nil
}
