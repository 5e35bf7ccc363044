package backend

import (
	"cmp"
	"context"
	"crypto/sha1" //nolint:gosec // OVH's request signature is defined with it
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/lib/panics"
)

// ovhAPI signs requests with an application key and a consumer key.
type ovhAPI struct {
	*restAPI

	clockOffset atomic.Int64 // seconds by which OVH's clock is ahead
}

var ovhEndpoints = map[string]string{
	"ovh-eu": "https://eu.api.ovh.com/1.0",
	"ovh-ca": "https://ca.api.ovh.com/1.0",
	"ovh-us": "https://api.us.ovhcloud.com/1.0",
}

// newOVHAPI reads credentials in the form of ovh.conf: lines of name=value.
func newOVHAPI(a Account, transport http.RoundTripper) (*ovhAPI, error) {
	values := map[string]string{}
	for line := range strings.Lines(a.Credentials) {
		name, value, ok := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		if !ok || strings.IndexAny(name, "#;") == 0 {
			continue
		}
		if _, ok := values[name]; ok {
			return nil, errors.New("the credentials file has a name twice: keep the keys of one account in it")
		}
		values[name] = strings.TrimSpace(value)
	}
	for _, name := range []string{"application_key", "application_secret", "consumer_key"} {
		if !tokenPattern.MatchString(values[name]) {
			return nil, fmt.Errorf("the credentials file needs a line %s=VALUE", name)
		}
	}
	endpoint := cmp.Or(a.Endpoint, values["endpoint"], "ovh-eu")
	// OVH documents no rate limit for these calls.
	rest, err := newRESTAPI(cmp.Or(ovhEndpoints[endpoint], endpoint), transport, rateWindow{20, time.Second})
	if err != nil {
		return nil, err
	}
	api := &ovhAPI{restAPI: rest}
	key, secret, consumer := values["application_key"], values["application_secret"], values["consumer_key"]
	api.secrets = []string{key, secret, consumer}
	api.authorize = func(r *http.Request, body []byte) {
		now := strconv.FormatInt(time.Now().Unix()+api.clockOffset.Load(), 10)
		signed := strings.Join([]string{secret, consumer, r.Method, r.URL.String(), string(body), now}, "+")
		r.Header.Set("X-Ovh-Application", key)
		r.Header.Set("X-Ovh-Consumer", consumer)
		r.Header.Set("X-Ovh-Timestamp", now)
		r.Header.Set("X-Ovh-Signature", fmt.Sprintf("$1$%x", sha1.Sum([]byte(signed)))) //nolint:gosec // see the import
	}
	return api, nil
}

// readClock learns OVH's time, because a signature with another one is refused.
func (api *ovhAPI) readClock(ctx context.Context) error {
	var now int64
	if err := api.get(ctx, "/auth/time", &now); err != nil {
		return err
	}
	api.clockOffset.Store(now - time.Now().Unix())
	return nil
}

// ovhZone speaks OVH's zone API. Each record takes a request of its own, and changes are published by a refresh.
type ovhZone struct {
	api  *ovhAPI
	sets sync.Map // zone → map[int64]setKey: the RRset of each id at the last full read
}

type ovhRecord struct {
	SubDomain string `json:"subDomain"`
	FieldType string `json:"fieldType,omitempty"` // cannot be changed
	Target    string `json:"target"`
	TTL       int    `json:"ttl"` // 0: the zone's default
}

const ovhParallelReads = 4

func newOVH(a Account, transport http.RoundTripper) (driver, error) {
	api, err := newOVHAPI(a, transport)
	return &ovhZone{api: api}, err
}

func (*ovhZone) limits(context.Context, string) (Limits, error) {
	return Limits{MinTTL: time.Minute, MaxTTL: seconds(math.MaxInt32), Types: []string{
		"A", "AAAA", "CAA", "CNAME", "DNAME", "LOC", "MX", "NAPTR", "NS", "PTR", "SRV", "SSHFP", "TLSA", "TXT",
	}}, nil
}

func (*ovhZone) path(zone string) string { return "/domain/zone/" + zone + "/record" }

func (o *ovhZone) read(ctx context.Context, zone string, only map[setKey]bool) ([]storedRecord, error) {
	if err := o.api.readClock(ctx); err != nil {
		return nil, err
	}
	var ids []int64
	if err := o.api.get(ctx, o.path(zone), &ids); err != nil {
		return nil, err
	}
	if len(ids) > maxZoneRecords {
		return nil, errZoneTooLarge
	}
	if sets, ok := o.sets.Load(zone); ok && only != nil {
		ids = slices.DeleteFunc(ids, func(id int64) bool {
			key, known := sets.(map[int64]setKey)[id]
			return known && !only[key]
		})
	}
	records := make([]storedRecord, len(ids))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(ovhParallelReads)
	for i, id := range ids {
		reads.Go(func() (err error) {
			defer panics.Recover("DNS provider", &err)
			records[i], err = o.readRecord(ctx, zone, strconv.FormatInt(id, 10))
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return nil, err
	}
	if only == nil {
		sets := map[int64]setKey{}
		for i, id := range ids {
			sets[id] = keyOf(records[i].RR)
		}
		o.sets.Store(zone, sets)
	}
	return records, nil
}

func (o *ovhZone) readRecord(ctx context.Context, zone, id string) (storedRecord, error) {
	var r ovhRecord
	err := o.api.get(ctx, o.path(zone)+"/"+id, &r)
	if refusal, ok := errors.AsType[*RefusedError](err); ok && refusal.Status == http.StatusNotFound {
		err = ErrZoneChanged
	}
	if err != nil {
		return storedRecord{}, err
	}
	recordType := r.FieldType
	if recordType == "SPF" || recordType == "DKIM" || recordType == "DMARC" {
		recordType = "TXT"
	}
	return storedRecord{
		RR: fromText(zone, r.SubDomain, recordType, r.Target, r.TTL), id: id, raw: r.Target, nativeType: r.FieldType,
	}, nil
}

func (o *ovhZone) write(ctx context.Context, zone string, changes []setChange) error {
	err := writeEach(changes, func(c *setChange) error { return o.writeSet(ctx, zone, c) })
	return cmp.Or(err, o.refresh(ctx, zone))
}

// writeSet overwrites records where it can: a name cannot have two CNAME records even for a moment.
func (o *ovhZone) writeSet(ctx context.Context, zone string, c *setChange) error {
	name := bareName(c.name)
	remove := slices.Clone(c.remove)
	for _, r := range c.add {
		record := ovhRecord{SubDomain: name, Target: zoneFileData(r), TTL: inSeconds(r.TTL)}
		var err error
		i := slices.IndexFunc(remove, func(old storedRecord) bool { return old.nativeType == r.Type })
		if i >= 0 {
			err = o.api.send(ctx, http.MethodPut, o.path(zone)+"/"+remove[i].id, record, nil)
			remove = slices.Delete(remove, i, i+1)
		} else {
			record.FieldType = r.Type
			err = o.api.send(ctx, http.MethodPost, o.path(zone), record, nil)
		}
		if err != nil {
			return err
		}
	}
	for _, r := range remove {
		if err := o.api.send(ctx, http.MethodDelete, o.path(zone)+"/"+r.id, nil, nil); err != nil {
			return err
		}
	}
	for _, r := range c.retimed {
		record := ovhRecord{SubDomain: name, Target: r.raw, TTL: inSeconds(r.TTL)}
		if err := o.api.send(ctx, http.MethodPut, o.path(zone)+"/"+r.id, record, nil); err != nil {
			return err
		}
	}
	return nil
}

func (o *ovhZone) refresh(ctx context.Context, zone string) error {
	if err := o.api.send(ctx, http.MethodPost, "/domain/zone/"+zone+"/refresh", nil, nil); err != nil {
		return fmt.Errorf("refresh the zone: %w", err)
	}
	return nil
}
