package providertest

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/time/rate"
)

type hetznerRecord struct {
	Value   string `json:"value"`
	Comment string `json:"comment"`
}

type hetznerSet struct {
	Name    string          `json:"name"`
	Type    string          `json:"type"`
	TTL     int             `json:"ttl"`
	Records []hetznerRecord `json:"records"`
}

type hetznerAction struct {
	ID     int               `json:"id"`
	Status string            `json:"status"`
	Error  map[string]string `json:"error"`
	polls  int
}

// HetznerFailingName is a name whose RRsets the mock of Hetzner accepts, and whose actions then fail.
const HetznerFailingName = "action-fails"

// hetznerRoutes follows the OpenAPI description of the Cloud API: 3,600 requests of which one comes back each second,
// pages of at most 100, TTLs from 60 s, at most 50 records in a set, and actions that end later.
func (m *Mock) hetznerRoutes() {
	m.authorized = bearer("Bearer")
	m.actions = map[int]*hetznerAction{}
	bucket := rate.NewLimiter(1, 3600)
	m.throttle = func(*http.Request) time.Duration {
		if bucket.Allow() {
			return 0
		}
		return time.Second
	}
	sets := "/v1/zones/" + m.zone + "/rrsets"
	m.api.HandleFunc("GET "+sets, func(w http.ResponseWriter, r *http.Request) {
		var all []hetznerSet
		for _, set := range m.sets() {
			all = append(all, m.hetznerSetOf(set))
		}
		items, _, _ := pageOf(r, all, 25, 100)
		answer(w, http.StatusOK, map[string]any{
			"rrsets": items, "meta": map[string]any{"pagination": map[string]int{"total_entries": len(all)}},
		})
	})
	m.api.HandleFunc("POST "+sets, func(w http.ResponseWriter, r *http.Request) {
		var set hetznerSet
		if !readBody(w, r, &set) {
			return
		}
		if slices.ContainsFunc(m.records, m.inSet(set.Name, set.Type)) {
			refuse(w, http.StatusConflict, "uniqueness_error")
			return
		}
		m.hetznerStore(w, set)
	})
	m.api.HandleFunc("POST "+sets+"/{name}/{type}/actions/{action}", m.hetznerChange)
	m.api.HandleFunc("DELETE "+sets+"/{name}/{type}", func(w http.ResponseWriter, r *http.Request) {
		m.records = slices.DeleteFunc(m.records, m.inSet(r.PathValue("name"), r.PathValue("type")))
		m.hetznerStart(w, nil)
	})
	m.api.HandleFunc("GET /v1/zones/actions/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, _ := strconv.Atoi(r.PathValue("id"))
		action := m.actions[id]
		action.polls++
		if action.polls > 1 || id%10 != 1 { // some are slow
			action.Status = map[bool]string{true: "success", false: "error"}[action.Error == nil]
		}
		answer(w, http.StatusOK, map[string]any{"action": action})
	})
}

func (m *Mock) hetznerSetOf(records []record) hetznerSet {
	set := hetznerSet{Name: m.relative(records[0], "@"), Type: records[0].recordType(), TTL: int(records[0].Header().Ttl)}
	for _, r := range records {
		set.Records = append(set.Records, hetznerRecord{r.text, r.comment})
	}
	return set
}

func (m *Mock) hetznerChange(w http.ResponseWriter, r *http.Request) {
	inSet := m.inSet(r.PathValue("name"), r.PathValue("type"))
	old := slices.DeleteFunc(slices.Clone(m.records), func(r record) bool { return !inSet(r) })
	if len(old) == 0 {
		refuse(w, http.StatusNotFound, "not_found")
		return
	}
	set := m.hetznerSetOf(old)
	switch r.PathValue("action") {
	case "change_ttl":
		var body struct{ TTL int }
		if !readBody(w, r, &body) {
			return
		}
		set.TTL = body.TTL
	case "set_records":
		var body struct{ Records []hetznerRecord }
		if !readBody(w, r, &body) {
			return
		}
		set.Records = body.Records
	}
	m.hetznerStore(w, set)
}

func (m *Mock) hetznerStore(w http.ResponseWriter, set hetznerSet) {
	types := strings.Fields("A AAAA CAA CNAME DS HINFO HTTPS MX NS PTR RP SOA SRV SVCB TLSA TXT")
	if set.TTL < 60 || len(set.Records) == 0 || len(set.Records) > 50 || set.Name == "" ||
		!slices.Contains(types, set.Type) {
		refuse(w, http.StatusUnprocessableEntity, "invalid_input")
		return
	}
	if set.Name == HetznerFailingName {
		m.hetznerStart(w, map[string]string{"code": "action_failed", "message": "Action failed"})
		return
	}
	var values []string
	for _, r := range set.Records {
		values = append(values, r.Value)
	}
	zone, err := m.withSet(m.records, set.Name, set.Type, values, set.TTL)
	if err != nil {
		refuse(w, http.StatusUnprocessableEntity, err.Error())
		return
	}
	for i, r := range set.Records {
		zone[len(zone)-len(values)+i].comment = r.Comment
	}
	m.records = zone
	m.hetznerStart(w, nil)
}

func (m *Mock) hetznerStart(w http.ResponseWriter, failure map[string]string) {
	id := len(m.actions) + 1
	m.actions[id] = &hetznerAction{ID: id, Status: "running", Error: failure}
	answer(w, http.StatusCreated, map[string]any{"action": hetznerAction{ID: id, Status: "running"}})
}
