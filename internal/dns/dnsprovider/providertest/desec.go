package providertest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"
)

const (
	desecMinTTL   = 3600
	desecPageSize = 500
)

type desecSet struct {
	Subname string   `json:"subname"`
	Type    string   `json:"type"`
	TTL     *int     `json:"ttl"`
	Records []string `json:"records"`
}

// desecRoutes follows the documentation in deSEC's repository: its table of rate limits, the cursor that a list of more
// than 500 needs, and bulk requests that are atomic.
func (m *Mock) desecRoutes() {
	m.authorized = bearer("Token")
	m.retryAfter = true
	user := &slidingWindows{limits: map[time.Duration]int{24 * time.Hour: 2000}}
	reads := &slidingWindows{limits: map[time.Duration]int{time.Second: 10, time.Minute: 50}}
	writes := &slidingWindows{limits: map[time.Duration]int{
		time.Second: 2, time.Minute: 15, time.Hour: 100, 24 * time.Hour: 300,
	}}
	m.throttle = func(r *http.Request) time.Duration {
		if r.Method == http.MethodGet {
			return max(user.take(r), reads.take(r))
		}
		return max(user.take(r), writes.take(r))
	}
	domain := "/api/v1/domains/" + m.zone + "/"
	m.api.HandleFunc("GET "+domain+"{$}", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, map[string]any{"name": m.zone, "minimum_ttl": desecMinTTL})
	})
	m.api.HandleFunc("GET "+domain+"rrsets/{$}", m.desecList)
	m.api.HandleFunc("PATCH "+domain+"rrsets/{$}", m.desecPatch)
}

func (m *Mock) desecList(w http.ResponseWriter, r *http.Request) {
	all := []desecSet{}
	for _, set := range m.sets() {
		all = append(all, desecSet{m.relative(set[0], ""), set[0].recordType(), new(int(set[0].Header().Ttl)), texts(set)})
	}
	if len(all) > desecPageSize && !r.URL.Query().Has("cursor") {
		refuse(w, http.StatusBadRequest, "pagination required")
		return
	}
	start, _ := strconv.Atoi(r.URL.Query().Get("cursor"))
	end := min(start+desecPageSize, len(all))
	link := fmt.Sprintf(`<https://desec.io%s?cursor=>; rel="first"`, r.URL.Path)
	if end < len(all) {
		link += fmt.Sprintf(`, <https://desec.io%s?cursor=%d>; rel="next"`, r.URL.Path, end)
	}
	w.Header().Set("Link", link)
	answer(w, http.StatusOK, all[start:end])
}

func (m *Mock) desecPatch(w http.ResponseWriter, r *http.Request) {
	var sets []desecSet
	if !readBody(w, r, &sets) {
		return
	}
	zone := m.records
	faults := make([]map[string][]string, len(sets))
	refused := false
	for i, set := range sets {
		faults[i] = map[string][]string{}
		next, err := m.desecApply(zone, set)
		if err != nil {
			faults[i]["non_field_errors"] = []string{err.Error()}
			refused = true
			continue
		}
		zone = next
	}
	if refused {
		answer(w, http.StatusBadRequest, faults)
		return
	}
	m.records = zone
	answer(w, http.StatusOK, sets)
}

func (m *Mock) desecApply(zone []record, set desecSet) ([]record, error) {
	old := slices.IndexFunc(zone, m.inSet(set.Subname, set.Type))
	switch {
	case set.Subname == "@" || len(set.Subname) > 178 || set.Records == nil:
		return nil, errors.New("invalid subname, or no records")
	case set.TTL != nil && (*set.TTL < desecMinTTL || *set.TTL > 86400):
		return nil, errors.New("the TTL is out of range")
	case set.TTL != nil:
		return m.withSet(zone, set.Subname, set.Type, set.Records, *set.TTL)
	case old < 0:
		return nil, errors.New("the TTL is required")
	default:
		return m.withSet(zone, set.Subname, set.Type, set.Records, int(zone[old].Header().Ttl))
	}
}
