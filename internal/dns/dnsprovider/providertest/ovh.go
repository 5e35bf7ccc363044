package providertest

import (
	"crypto/sha1" //nolint:gosec // OVH's request signature is defined with it
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	ovhKey      = "mock-application"
	ovhConsumer = "mock-consumer-key"
	// ovhClockAhead makes a client fail that signs with its own time.
	ovhClockAhead = time.Hour
)

type ovhRecord struct {
	ID        int    `json:"id"`
	SubDomain string `json:"subDomain"`
	FieldType string `json:"fieldType"`
	Target    string `json:"target"`
	TTL       int    `json:"ttl"`
}

type ovhHost struct {
	Host string   `json:"host"`
	IPs  []string `json:"ips"`
}

// ovhRoutes follows OVH's API schema: signed requests, a list of ids only, a type that cannot be changed, and changes
// that the name servers get with the next refresh.
func (m *Mock) ovhRoutes() {
	m.authorized = ovhSigned
	m.throttle = func(*http.Request) time.Duration { return 0 }
	m.api.HandleFunc("GET /1.0/auth/time", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, time.Now().Add(ovhClockAhead).Unix())
	})
	zone := "/1.0/domain/zone/" + m.zone
	m.api.HandleFunc("GET "+zone+"/record", func(w http.ResponseWriter, _ *http.Request) {
		ids := []int{}
		for _, r := range m.records {
			ids = append(ids, r.id)
		}
		answer(w, http.StatusOK, ids)
	})
	m.api.HandleFunc("POST "+zone+"/record", func(w http.ResponseWriter, r *http.Request) {
		var created ovhRecord
		if readBody(w, r, &created) {
			m.ovhStore(w, m.records, created)
		}
	})
	m.api.HandleFunc(zone+"/record/{id}", m.ovhRecord)
	m.api.HandleFunc("POST "+zone+"/refresh", func(w http.ResponseWriter, _ *http.Request) {
		m.published = slices.Clone(m.records)
		answer(w, http.StatusOK, nil)
	})
	m.ovhHostRoutes()
}

func ovhSigned(r *http.Request, body []byte) bool {
	if r.URL.Path == "/1.0/auth/time" {
		return true
	}
	target := r.URL.String()
	if !r.URL.IsAbs() {
		target = map[bool]string{true: "http://", false: "https://"}[r.TLS == nil] + r.Host + r.RequestURI
	}
	stamp, _ := strconv.ParseInt(r.Header.Get("X-Ovh-Timestamp"), 10, 64)
	signed := fmt.Appendf(nil, "%s+%s+%s+%s+%s+%d", Token, ovhConsumer, r.Method, target, body, stamp)
	sum := sha1.Sum(signed) //nolint:gosec // see the import
	return r.Header.Get("X-Ovh-Application") == ovhKey && r.Header.Get("X-Ovh-Consumer") == ovhConsumer &&
		r.Header.Get("X-Ovh-Signature") == fmt.Sprintf("$1$%x", sum) &&
		(time.Until(time.Unix(stamp, 0))-ovhClockAhead).Abs() < time.Minute
}

func (m *Mock) ovhRecord(w http.ResponseWriter, r *http.Request) {
	i := slices.IndexFunc(m.records, func(stored record) bool { return strconv.Itoa(stored.id) == r.PathValue("id") })
	if i < 0 {
		refuse(w, http.StatusNotFound, "the requested object does not exist")
		return
	}
	old := m.records[i]
	others := slices.Delete(slices.Clone(m.records), i, i+1)
	switch r.Method {
	case http.MethodGet:
		answer(w, http.StatusOK, ovhRecord{old.id, m.relative(old, ""), old.nativeType, old.text, int(old.Header().Ttl)})
	case http.MethodDelete:
		m.records = others
		answer(w, http.StatusOK, nil)
	case http.MethodPut:
		var body struct {
			SubDomain, Target string
			TTL               int
		}
		if readBody(w, r, &body) {
			m.ovhStore(w, others, ovhRecord{old.id, body.SubDomain, old.nativeType, body.Target, body.TTL})
		}
	}
}

func (m *Mock) ovhStore(w http.ResponseWriter, others []record, entered ovhRecord) {
	if entered.TTL != 0 && entered.TTL < 60 || entered.SubDomain == "@" {
		refuse(w, http.StatusBadRequest, "invalid TTL or subdomain")
		return
	}
	r, err := m.parse(entered.SubDomain, strings.Replace(entered.FieldType, "SPF", "TXT", 1), entered.Target, entered.TTL)
	if err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	r.nativeType = entered.FieldType
	if entered.ID != 0 {
		r.id = entered.ID
	}
	zone := slices.Concat(others, []record{r})
	if err := checkName(zone, r.name()); err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	m.records = zone
	answer(w, http.StatusOK, entered)
}

func (m *Mock) ovhHostRoutes() {
	hosts := "/1.0/domain/" + m.zone + "/glueRecord"
	relative := func(host string) string { return strings.TrimSuffix(host, "."+m.zone) }
	m.api.HandleFunc("GET "+hosts, func(w http.ResponseWriter, _ *http.Request) {
		names := []string{}
		for name := range m.hosts {
			names = append(names, name+"."+m.zone)
		}
		answer(w, http.StatusOK, names)
	})
	m.api.HandleFunc("GET "+hosts+"/{host}", func(w http.ResponseWriter, r *http.Request) {
		answer(w, http.StatusOK, ovhHost{r.PathValue("host"), m.hosts[relative(r.PathValue("host"))]})
	})
	m.api.HandleFunc("POST "+hosts, func(w http.ResponseWriter, r *http.Request) {
		var host ovhHost
		if readBody(w, r, &host) {
			m.storeHost(w, relative(host.Host), host.IPs, false)
		}
	})
	m.api.HandleFunc("POST "+hosts+"/{host}/update", func(w http.ResponseWriter, r *http.Request) {
		var host ovhHost
		if readBody(w, r, &host) {
			m.storeHost(w, relative(r.PathValue("host")), host.IPs, true)
		}
	})
	m.api.HandleFunc("DELETE "+hosts+"/{host}", func(w http.ResponseWriter, r *http.Request) {
		delete(m.hosts, relative(r.PathValue("host")))
		answer(w, http.StatusOK, nil)
	})
}
