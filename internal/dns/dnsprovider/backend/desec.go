package backend

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// desecZone speaks deSEC's API. It allows few writes, so all changes go into one atomic bulk request.
type desecZone struct {
	api           *restAPI
	writeLimiters sync.Map // zone → *rateLimiter
}

type desecSet struct {
	Subname string   `json:"subname"`
	Type    string   `json:"type"`
	TTL     int      `json:"ttl,omitempty"`
	Records []string `json:"records"`
}

func newDeSEC(a Account, transport http.RoundTripper) (driver, error) {
	// Writes count towards the windows of reads too, which errs on the safe side.
	api, err := newRESTAPI(cmp.Or(a.Endpoint, "https://desec.io/api/v1"), transport,
		rateWindow{10, time.Second}, rateWindow{50, time.Minute}, rateWindow{2000, 24 * time.Hour})
	if err != nil {
		return nil, err
	}
	return &desecZone{api: api}, api.useToken("Token", a.Credentials)
}

func (d *desecZone) limits(ctx context.Context, zone string) (Limits, error) {
	var domain struct {
		MinimumTTL int `json:"minimum_ttl"`
	}
	err := d.api.get(ctx, "/domains/"+zone+"/", &domain)
	return Limits{MinTTL: seconds(domain.MinimumTTL), MaxTTL: 24 * time.Hour}, err
}

func (d *desecZone) read(ctx context.Context, zone string, _ map[setKey]bool) ([]storedRecord, error) {
	sets, err := getLinked[desecSet](ctx, d.api, "/domains/"+zone+"/rrsets/", "?cursor=")
	var records []storedRecord
	for _, set := range sets {
		for _, value := range set.Records {
			records = append(records, storedRecord{RR: fromText(zone, set.Subname, set.Type, value, set.TTL), raw: value})
		}
	}
	return records, err
}

func (d *desecZone) write(ctx context.Context, zone string, changes []setChange) error {
	// A refusal has one object for each part of the request, empty for the parts that are in order.
	var faults []map[string]json.RawMessage
	err := d.patch(ctx, zone, changes, &faults)
	if err == nil || len(faults) != len(changes) {
		return err
	}
	var accepted []setChange
	var refusal error
	for i, fault := range faults {
		if len(fault) == 0 {
			accepted = append(accepted, changes[i])
		} else if refusal == nil {
			reason, _ := json.Marshal(fault) // it was JSON
			refusal = &RefusedError{
				Status:  http.StatusBadRequest,
				Message: fmt.Sprintf("write %s: %s", changes[i].setKey, d.api.printable(string(reason))),
			}
		}
	}
	if refusal == nil {
		return err
	}
	if len(accepted) == 0 {
		return refusal
	}
	return cmp.Or(d.patch(ctx, zone, accepted, nil), refusal)
}

func (d *desecZone) patch(ctx context.Context, zone string, changes []setChange, refusal any) error {
	sets := make([]desecSet, len(changes))
	for i, c := range changes {
		sets[i] = desecSet{Subname: bareName(c.name), Type: c.recordType, Records: c.values()}
		// A set may have a TTL below today's minimum, which is refused if it is sent again.
		if len(c.before) == 0 || c.before[0].TTL != c.ttl {
			sets[i].TTL = inSeconds(c.ttl)
		}
	}
	limiter, _ := d.writeLimiters.LoadOrStore(zone, newRateLimiter(rateWindow{2, time.Second},
		rateWindow{15, time.Minute}, rateWindow{100, time.Hour}, rateWindow{300, 24 * time.Hour}))
	_, err := d.api.do(ctx, restCall{
		method: http.MethodPatch, path: "/domains/" + zone + "/rrsets/", in: sets, limiter: limiter.(*rateLimiter),
		refusal: refusal,
	})
	return err
}
