package certificates

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
)

func TestLimitsEndBeforeThoseOfTheAuthority(t *testing.T) {
	now := time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)
	ago := func(n int, d time.Duration) (times []time.Time) {
		for range n {
			times = append(times, now.Add(-d))
		}
		return times
	}
	names := func(n int, domain string, r record) (all []*record) {
		for i := range n {
			one := r
			one.Name = fmt.Sprintf("name%d.%s", i, domain)
			all = append(all, &one)
		}
		return all
	}
	old := []byte("a certificate")
	fresh := record{Name: "www.example.co.uk"}
	for name, c := range map[string]struct {
		record record
		others []*record
		want   bool
	}{
		"the first of all": {record: fresh, want: true},
		"50 names of a domain in a week": {
			record: fresh, others: names(domainMax, "example.co.uk", record{First: now.Add(-6 * 24 * time.Hour)}),
		},
		"and one is renewed": {
			record: record{Name: fresh.Name, Chain: old},
			others: names(domainMax, "example.co.uk", record{First: now.Add(-6 * 24 * time.Hour)}), want: true,
		},
		"50 names a week later": {
			record: fresh, others: names(domainMax, "example.co.uk", record{First: now.Add(-8 * 24 * time.Hour)}), want: true,
		},
		"50 names of others below the same public suffix": {
			record: fresh, others: names(domainMax, "other.co.uk", record{First: now}), want: true,
		},
		"300 orders in 3 hours": {record: fresh, others: names(100, "example.org", record{Ordered: ago(2, time.Hour)})},
		"which leave room for renewals": {
			record: record{Chain: old}, others: names(100, "example.org", record{Ordered: ago(2, time.Hour)}), want: true,
		},
		"5 validations in an hour": {
			record: record{Name: fresh.Name, Ordered: ago(triesMax, 59*time.Minute)},
		},
		"5 validations an hour ago": {
			record: record{Name: fresh.Name, Ordered: ago(triesMax, 61*time.Minute)}, want: true,
		},
		"5 certificates for one name in a week": {
			record: record{Name: fresh.Name, Chain: old, Issued: ago(sameMax, time.Hour)},
		},
	} {
		c.record.forget(now)
		if f := allowed(&c.record, c.others, now); (f == nil) != c.want {
			t.Errorf("%s: got %v", name, f)
		}
	}
}

// What an earlier version stored is read by every later one.
func TestStoredRecordsStayReadable(t *testing.T) {
	stored := `{"format":1,"name":"www.example.org","chain":"Y2hhaW4=","key":"a2V5","ends":"2027-03-22T12:00:00Z",` +
		`"renew":"2027-02-20T12:00:00Z","ordered":["2026-12-22T12:00:00Z"],"failure":{"why":"w","remedy":"r",` +
		`"asked":true,"times":2,"until":"2026-12-22T13:00:00Z"}}`
	r, err := decode(catalog.Setting{Name: "x", Value: []byte(stored), Revision: 7})
	must(t, err)
	again, err := json.Marshal(r)
	must(t, err)
	if string(again) != stored || r.revision != 7 || !r.Failure.Asked || string(r.Key) != "key" {
		t.Errorf("got %s", again)
	}
	if _, err := decode(catalog.Setting{Name: "x", Value: []byte(`{"format":2}`)}); err == nil {
		t.Error("a newer format was taken for an old one")
	}
}
