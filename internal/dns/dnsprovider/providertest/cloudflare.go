package providertest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"
)

type cloudflareRecord struct {
	ID       string         `json:"id"`
	Name     string         `json:"name"`
	Type     string         `json:"type"`
	Content  string         `json:"content"`
	Priority *uint16        `json:"priority,omitempty"`
	Data     map[string]any `json:"data,omitempty"`
	TTL      int            `json:"ttl"`
	Proxied  bool           `json:"proxied"`
}

type cloudflareBatch struct{ Deletes, Patches, Posts []cloudflareRecord }

// cloudflareRoutes follows Cloudflare's documentation for the free plan: 1,200 requests in five minutes and a block of
// five minutes beyond them, TTLs of 1 or from 60 s to a day, and batches of at most 200 changes.
func (m *Mock) cloudflareRoutes() {
	m.authorized = bearer("Bearer")
	windows := &slidingWindows{limits: map[time.Duration]int{time.Second: 200, 5 * time.Minute: 1200}}
	var blockedUntil time.Time
	m.throttle = func(r *http.Request) time.Duration {
		if time.Now().After(blockedUntil) && windows.take(r) > 0 {
			blockedUntil = time.Now().Add(5 * time.Minute)
		}
		return time.Until(blockedUntil)
	}
	m.api.HandleFunc("GET /client/v4/zones", func(w http.ResponseWriter, r *http.Request) {
		zones := []map[string]string{}
		if r.URL.Query().Get("name") == m.zone {
			zones = append(zones, map[string]string{"id": "023e105f", "name": m.zone})
		}
		answer(w, http.StatusOK, map[string]any{"success": true, "result": zones})
	})
	const records = "/client/v4/zones/023e105f/dns_records"
	m.api.HandleFunc("GET "+records, func(w http.ResponseWriter, r *http.Request) {
		var all []cloudflareRecord
		for _, stored := range m.records {
			all = append(all, cloudflareRecordOf(stored))
		}
		items, _, _ := pageOf(r, all, 100, 100)
		answer(w, http.StatusOK, map[string]any{
			"success": true, "result": items, "result_info": map[string]int{"total_count": len(all)},
		})
	})
	m.api.HandleFunc("POST "+records+"/batch", func(w http.ResponseWriter, r *http.Request) {
		var batch cloudflareBatch
		if !readBody(w, r, &batch) {
			return
		}
		zone, err := m.cloudflareApply(batch)
		if err != nil {
			refuse(w, http.StatusBadRequest, err.Error())
			return
		}
		m.records = zone
		answer(w, http.StatusOK, map[string]any{"success": true})
	})
}

// cloudflareRecordOf writes names without the final dot, and the priority apart from the content.
func cloudflareRecordOf(r record) cloudflareRecord {
	listed := cloudflareRecord{
		ID: strconv.Itoa(r.id), Name: strings.TrimSuffix(r.name(), "."), Type: r.recordType(), TTL: int(r.Header().Ttl),
		Content: strings.TrimSuffix(r.data(), "."), Proxied: r.proxied,
	}
	switch rr := r.RR.(type) {
	case *dns.MX:
		listed.Priority = &rr.Preference
	case *dns.SRV:
		listed.Priority = &rr.Priority
	}
	if listed.Priority != nil {
		_, listed.Content, _ = strings.Cut(r.data(), " ")
		if listed.Content != "." && !strings.HasSuffix(listed.Content, " .") {
			listed.Content = strings.TrimSuffix(listed.Content, ".")
		}
	}
	return listed
}

func (m *Mock) cloudflareApply(batch cloudflareBatch) ([]record, error) {
	if len(batch.Deletes)+len(batch.Patches)+len(batch.Posts) > 200 {
		return nil, errors.New("the batch is too large")
	}
	for _, change := range slices.Concat(batch.Patches, batch.Posts) {
		if change.TTL != 1 && (change.TTL < 60 || change.TTL > 86400) {
			return nil, errors.New("TTL must be between 60 and 86400 seconds, or 1 for Automatic")
		}
	}
	zone := slices.Clone(m.records)
	for n, change := range slices.Concat(batch.Deletes, batch.Patches) {
		i := slices.IndexFunc(zone, func(r record) bool { return strconv.Itoa(r.id) == change.ID })
		if i < 0 {
			return nil, errors.New("record does not exist")
		}
		if n < len(batch.Deletes) {
			zone = slices.Delete(zone, i, i+1)
			continue
		}
		zone[i].RR = dns.Copy(zone[i].RR)
		zone[i].Header().Ttl = uint32(change.TTL) //nolint:gosec // checked above
	}
	for _, post := range batch.Posts {
		r, err := m.parse(dns.Fqdn(post.Name), post.Type, post.zoneFileData(), post.TTL)
		if err != nil {
			return nil, err
		}
		zone = append(zone, r)
		if err := checkName(zone, r.name()); err != nil {
			return nil, err
		}
	}
	return zone, nil
}

// zoneFileData is empty or invalid where a type's required fields are missing.
func (r *cloudflareRecord) zoneFileData() string {
	d := r.Data
	switch r.Type {
	case "MX":
		if r.Priority == nil {
			return ""
		}
		return fmt.Sprint(*r.Priority, " ", dns.Fqdn(r.Content))
	case "CNAME", "NS", "PTR":
		return dns.Fqdn(r.Content)
	case "SRV":
		return fmt.Sprintf("%v %v %v %s", d["priority"], d["weight"], d["port"], dns.Fqdn(fmt.Sprint(d["target"])))
	case "CAA":
		return fmt.Sprintf("%v %v %q", d["flags"], d["tag"], d["value"])
	case "TLSA":
		return fmt.Sprintf("%v %v %v %v", d["usage"], d["selector"], d["matching_type"], d["certificate"])
	default:
		return r.Content
	}
}
