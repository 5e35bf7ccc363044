package providertest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"
)

type gandiSet struct {
	Name   string   `json:"rrset_name"`
	Type   string   `json:"rrset_type"`
	TTL    int      `json:"rrset_ttl"`
	Values []string `json:"rrset_values"`
}

type gandiHost struct {
	Name string   `json:"name"`
	IPs  []string `json:"ips"`
}

// gandiRoutes follows api.gandi.net/docs: 1,000 requests a minute, TTLs from 300 s to 30 days, pages chained by Link.
func (m *Mock) gandiRoutes() {
	m.authorized = bearer("Bearer")
	m.throttle = (&slidingWindows{limits: map[time.Duration]int{time.Minute: 1000}}).take
	records := "/v5/livedns/domains/" + m.zone + "/records"
	m.api.HandleFunc("GET "+records, func(w http.ResponseWriter, r *http.Request) {
		var all []gandiSet
		for _, set := range m.sets() {
			all = append(all, gandiSet{m.relative(set[0], "@"), set[0].recordType(), int(set[0].Header().Ttl), texts(set)})
		}
		gandiPage(w, r, all)
	})
	m.api.HandleFunc("POST "+records, func(w http.ResponseWriter, r *http.Request) {
		var set gandiSet
		if !readBody(w, r, &set) {
			return
		}
		if slices.ContainsFunc(m.records, m.inSet(set.Name, set.Type)) {
			refuse(w, http.StatusConflict, "a record with that name and type exists")
			return
		}
		m.gandiStore(w, set)
	})
	m.api.HandleFunc("PUT "+records+"/{name}/{type}", func(w http.ResponseWriter, r *http.Request) {
		set := gandiSet{Name: r.PathValue("name"), Type: r.PathValue("type"), TTL: 10800}
		if readBody(w, r, &set) {
			m.gandiStore(w, set)
		}
	})
	m.api.HandleFunc("DELETE "+records+"/{name}/{type}", func(w http.ResponseWriter, r *http.Request) {
		m.records = slices.DeleteFunc(m.records, m.inSet(r.PathValue("name"), r.PathValue("type")))
		w.WriteHeader(http.StatusNoContent)
	})
	m.gandiHostRoutes()
}

func gandiPage[T any](w http.ResponseWriter, r *http.Request, all []T) {
	items, number, last := pageOf(r, all, 100, 500)
	w.Header().Set("Total-Count", strconv.Itoa(len(all)))
	if !last {
		w.Header().Set("Link", fmt.Sprintf(`<https://api.gandi.net%s?page=%d>; rel="next"`, r.URL.Path, number+1))
	}
	answer(w, http.StatusOK, items)
}

func (m *Mock) gandiStore(w http.ResponseWriter, set gandiSet) {
	if set.TTL < 300 || set.TTL > 2592000 || len(set.Values) == 0 {
		refuse(w, http.StatusBadRequest, "rrset_ttl must be between 300 and 2592000, and rrset_values not empty")
		return
	}
	zone, err := m.withSet(m.records, set.Name, set.Type, set.Values, set.TTL)
	if err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	m.records = zone
	answer(w, http.StatusCreated, map[string]string{"message": "DNS Record Created"})
}

func (m *Mock) gandiHostRoutes() {
	hosts := "/v5/domain/domains/" + m.zone + "/hosts"
	m.api.HandleFunc("GET "+hosts, func(w http.ResponseWriter, r *http.Request) {
		var all []gandiHost
		for _, name := range slices.Sorted(maps.Keys(m.hosts)) {
			all = append(all, gandiHost{name, m.hosts[name]})
		}
		gandiPage(w, r, all)
	})
	m.api.HandleFunc("POST "+hosts, func(w http.ResponseWriter, r *http.Request) {
		var host gandiHost
		if readBody(w, r, &host) {
			m.storeHost(w, host.Name, host.IPs, false)
		}
	})
	m.api.HandleFunc("PUT "+hosts+"/{name}", func(w http.ResponseWriter, r *http.Request) {
		var host gandiHost
		if readBody(w, r, &host) {
			m.storeHost(w, r.PathValue("name"), host.IPs, true)
		}
	})
	m.api.HandleFunc("DELETE "+hosts+"/{name}", func(w http.ResponseWriter, r *http.Request) {
		delete(m.hosts, r.PathValue("name"))
		answer(w, http.StatusAccepted, map[string]string{})
	})
}

func (m *Mock) storeHost(w http.ResponseWriter, name string, addresses []string, mustExist bool) {
	if _, exists := m.hosts[name]; exists != mustExist || len(addresses) == 0 {
		refuse(w, http.StatusBadRequest, "the host exists, is missing, or has no address")
		return
	}
	m.hosts[name] = addresses
	answer(w, http.StatusAccepted, map[string]string{})
}
