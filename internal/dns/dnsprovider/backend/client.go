package backend

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libdns/libdns"
)

// driver speaks one API. Zones are in lower case, without the final dot.
type driver interface {
	limits(ctx context.Context, zone string) (Limits, error)
	// read lists the zone. If only is not nil, records of other RRsets may be left out.
	read(ctx context.Context, zone string, only map[setKey]bool) ([]storedRecord, error)
	// write makes the changes in their order, and goes on after one that is refused. An RRset that keeps records is
	// never empty in between.
	write(ctx context.Context, zone string, changes []setChange) error
}

// setKey names an RRset.
type setKey struct{ name, recordType string }

func keyOf(r libdns.RR) setKey { return setKey{r.Name, r.Type} }

// String is the name and the type.
func (k setKey) String() string { return k.name + " " + k.recordType }

// storedRecord is a record with what the provider keeps besides.
type storedRecord struct {
	libdns.RR

	id         string // where records have ids
	raw        string // the data as the provider wrote it
	comment    string
	nativeType string // OVH's SPF, DKIM and DMARC are TXT records
}

// setChange is the change of one RRset.
type setChange struct {
	setKey

	ttl     time.Duration  // of the set afterwards
	before  []storedRecord // the set as it is
	keep    []storedRecord // stay, with the TTLs that they will have
	retimed []storedRecord // those of keep whose TTL changes
	add     []libdns.RR
	remove  []storedRecord
}

// values is the data of the set afterwards. Records that stay keep their spelling.
func (c *setChange) values() []string {
	values := []string{}
	for _, r := range c.keep {
		values = append(values, r.raw)
	}
	for _, r := range c.add {
		values = append(values, zoneFileData(r))
	}
	return values
}

// Client is the connection to one account. Calls for different zones may run at the same time.
type Client struct {
	driver driver
	seen   sync.Map // zone → []storedRecord, as GetRecords last returned it
}

var (
	_ libdns.RecordGetter  = (*Client)(nil)
	_ libdns.RecordSetter  = (*Client)(nil)
	_ libdns.RecordDeleter = (*Client)(nil)
)

func zoneName(zone string) string { return strings.ToLower(strings.TrimSuffix(zone, ".")) }

// Limits tells what the provider accepts in a zone.
func (c *Client) Limits(ctx context.Context, zone string) (Limits, error) {
	return c.driver.limits(ctx, zoneName(zone))
}

// GetRecords implements libdns.RecordGetter.
func (c *Client) GetRecords(ctx context.Context, zone string) ([]libdns.Record, error) {
	stored, err := c.driver.read(ctx, zoneName(zone), nil)
	if err != nil {
		return nil, err
	}
	c.seen.Store(zoneName(zone), stored)
	records := make([]libdns.Record, len(stored))
	for i, r := range stored {
		records[i] = r.RR
	}
	return records, nil
}

// SetRecords implements libdns.RecordSetter for records in the canonical form. It fails with ErrZoneChanged rather than
// remove a record that the last GetRecords did not show, or bring back one that has gone since.
func (c *Client) SetRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	zone = zoneName(zone)
	changes, wanted, err := c.readSets(ctx, zone, records)
	if err != nil {
		return nil, err
	}
	for i := range changes {
		change := &changes[i]
		if c.changedSinceGet(zone, change) {
			return nil, ErrZoneChanged
		}
		change.replaceWith(wanted[change.setKey])
	}
	return records, c.write(ctx, zone, changes)
}

func (c *setChange) replaceWith(wanted []libdns.RR) {
	c.ttl = wanted[0].TTL
	for _, old := range c.before {
		i := slices.IndexFunc(wanted, hasData(old.Data))
		if i < 0 {
			c.remove = append(c.remove, old)
			continue
		}
		if old.TTL != wanted[i].TTL {
			old.TTL = wanted[i].TTL
			c.retimed = append(c.retimed, old)
		}
		c.keep = append(c.keep, old)
	}
	for _, r := range wanted {
		exists := slices.ContainsFunc(c.before, func(old storedRecord) bool { return old.Data == r.Data })
		if !exists && !slices.ContainsFunc(c.add, hasData(r.Data)) {
			c.add = append(c.add, r)
		}
	}
}

func hasData(data string) func(libdns.RR) bool {
	return func(r libdns.RR) bool { return r.Data == data }
}

func (c *Client) changedSinceGet(zone string, change *setChange) bool {
	seen, ok := c.seen.Load(zone)
	if !ok {
		return false
	}
	return !slices.Equal(sortedData(seen.([]storedRecord), change.setKey), sortedData(change.before, change.setKey))
}

func sortedData(records []storedRecord, key setKey) (data []string) {
	for _, r := range records {
		if keyOf(r.RR) == key {
			data = append(data, r.Data)
		}
	}
	slices.Sort(data)
	return data
}

// DeleteRecords implements libdns.RecordDeleter for records in the canonical form. A record must match in name, type
// and data: empty fields are no wildcards.
func (c *Client) DeleteRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	zone = zoneName(zone)
	changes, unwanted, err := c.readSets(ctx, zone, records)
	if err != nil {
		return nil, err
	}
	var deleted []libdns.Record
	for i := range changes {
		change := &changes[i]
		for _, old := range change.before {
			change.ttl = old.TTL
			if slices.ContainsFunc(unwanted[change.setKey], hasData(old.Data)) {
				change.remove = append(change.remove, old)
				deleted = append(deleted, old.RR)
			} else {
				change.keep = append(change.keep, old)
			}
		}
	}
	return deleted, c.write(ctx, zone, changes)
}

// Publish makes the name servers answer with what the API lists. Only OVH needs it, after an interrupted write.
func (c *Client) Publish(ctx context.Context, zone string) error {
	if d, ok := c.driver.(*ovhZone); ok {
		return d.refresh(ctx, zoneName(zone))
	}
	return nil
}

// readSets reads the RRsets that records belong to, in their order, and groups records by them.
func (c *Client) readSets(
	ctx context.Context, zone string, records []libdns.Record,
) (changes []setChange, given map[setKey][]libdns.RR, err error) {
	if len(records) == 0 {
		return nil, nil, nil
	}
	given = map[setKey][]libdns.RR{}
	only := map[setKey]bool{}
	for _, record := range records {
		key := keyOf(record.RR())
		if !only[key] {
			changes = append(changes, setChange{setKey: key})
		}
		only[key] = true
		given[key] = append(given[key], record.RR())
	}
	stored, err := c.driver.read(ctx, zone, only)
	if err != nil {
		return nil, nil, err
	}
	sets := map[setKey][]storedRecord{}
	for _, r := range stored {
		sets[keyOf(r.RR)] = append(sets[keyOf(r.RR)], r)
	}
	for i := range changes {
		changes[i].before = sets[changes[i].setKey]
	}
	return changes, given, nil
}

func (c *Client) write(ctx context.Context, zone string, changes []setChange) error {
	changes = slices.DeleteFunc(changes, func(c setChange) bool { return len(c.add)+len(c.remove)+len(c.retimed) == 0 })
	if len(changes) == 0 {
		return nil
	}
	return c.driver.write(ctx, zone, changes)
}

// writeEach makes changes one by one. It goes on after a refusal that concerns one RRset, and stops at other errors.
func writeEach(changes []setChange, write func(*setChange) error) error {
	var first error
	for i := range changes {
		err := write(&changes[i])
		if err == nil {
			continue
		}
		err = fmt.Errorf("write %s: %w", changes[i].setKey, err)
		refusal, ok := errors.AsType[*RefusedError](err)
		if !ok || refusal.Status == http.StatusUnauthorized {
			return err
		}
		if first == nil {
			first = err
		}
	}
	return first
}
