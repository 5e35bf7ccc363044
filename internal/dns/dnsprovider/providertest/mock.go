// Package providertest imitates the APIs of DNS providers, with the limits and refusals that they document. It shares
// no code with the clients in package backend.
package providertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// Token is the credential that the mocks accept.
const Token = "mock-token-0123456789"

// Mock is one zone at one provider. It is an http.Handler, an http.RoundTripper that needs no socket, and a dns.Handler
// that answers as the provider's name servers do.
type Mock struct {
	kind, zone string
	api        *http.ServeMux
	authorized func(r *http.Request, body []byte) bool
	// throttle returns how long a request would have to wait; 0: it is served, and counted.
	throttle   func(r *http.Request) time.Duration
	retryAfter bool // a 429 says how long

	mu        sync.Mutex
	records   []record // as the API lists them
	published []record // as the name servers have them, where that takes a step of its own
	hosts     map[string][]string
	lastID    int
	counts    Counts
	intercept func(*http.Request) int
	observe   func(records []string)
	actions   map[int]*hetznerAction
}

// Counts are numbers of requests.
type Counts struct{ Requests, Writes, Throttled int }

type record struct {
	dns.RR

	id         int
	text       string // the data as it was entered
	comment    string
	nativeType string
	proxied    bool
}

func (r record) name() string { return r.Header().Name }

func (r record) recordType() string { return dns.Type(r.Header().Rrtype).String() }

func (r record) data() string { return strings.TrimPrefix(r.String(), r.Header().String()) }

// New makes a zone that has only its NS record. The kind is one of package backend.
func New(kind, zone string) *Mock {
	m := &Mock{kind: kind, zone: zone, api: http.NewServeMux(), hosts: map[string][]string{}}
	switch strings.TrimSuffix(kind, "-glue") {
	case "cloudflare":
		m.cloudflareRoutes()
	case "desec":
		m.desecRoutes()
	case "gandi":
		m.gandiRoutes()
	case "hetzner":
		m.hetznerRoutes()
	case "ovh":
		m.ovhRoutes()
	case "rfc2136":
	default:
		panic("providertest: no such provider: " + kind)
	}
	m.Add("@ 3600 NS ns.provider.test.")
	return m
}

// Credentials is the content of a file that the mock accepts.
func (m *Mock) Credentials() string {
	switch strings.TrimSuffix(m.kind, "-glue") {
	case "ovh":
		return fmt.Sprintf("[ovh-eu]\napplication_key=%s\napplication_secret=%s\nconsumer_key=%s\n",
			ovhKey, Token, ovhConsumer)
	case "rfc2136":
		return fmt.Sprintf("key %q {\n\talgorithm hmac-sha256;\n\tsecret %q;\n};\n", tsigName, tsigSecret)
	default:
		return Token + "\n"
	}
}

// Add enters records as somebody would in the provider's panel. Each is "NAME TTL TYPE DATA". The type may be OVH's
// SPF, and the line may end in " proxied" for Cloudflare.
func (m *Mock) Add(lines ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, line := range lines {
		line, proxied := strings.CutSuffix(line, " proxied")
		fields := strings.SplitN(line, " ", 4)
		ttl, _ := strconv.Atoi(fields[1])
		r, err := m.parse(fields[0], strings.Replace(fields[2], "SPF", "TXT", 1), fields[3], ttl)
		if err != nil {
			panic(fmt.Sprintf("providertest: %s: %v", line, err))
		}
		r.nativeType = fields[2]
		r.proxied = proxied
		r.comment = "entered by hand"
		m.records = append(m.records, r)
	}
	m.published = slices.Clone(m.records)
}

// Remove deletes the records whose lines, as Records shows them, begin with prefix.
func (m *Mock) Remove(prefix string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.records = slices.DeleteFunc(m.records, func(r record) bool { return strings.HasPrefix(m.line(r), prefix) })
	m.published = slices.Clone(m.records)
}

// Records returns what the name servers answer, without the NS record of New, as sorted lines like those of Add.
func (m *Mock) Records() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.linesLocked()
}

func (m *Mock) linesLocked() []string {
	lines := []string{}
	for _, r := range m.servedLocked() {
		if r.recordType() != "NS" || r.name() != m.zone+"." {
			lines = append(lines, m.line(r))
		}
	}
	slices.Sort(lines)
	return lines
}

func (m *Mock) servedLocked() []record {
	if m.kind == "ovh" {
		return m.published
	}
	return m.records
}

func (m *Mock) line(r record) string {
	line := fmt.Sprintf("%s %d %s %s", m.relative(r, "@"), r.Header().Ttl, r.recordType(), r.data())
	if r.proxied {
		line += " proxied"
	}
	return line
}

// Glue returns the addresses that the registry has for a host, by its relative name, sorted.
func (m *Mock) Glue(host string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(slices.Values(m.hosts[host]))
}

// Counts tells how many requests have come.
func (m *Mock) Counts() Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts
}

// Intercept calls f before each HTTP request. If it returns a status other than 0, that is the answer.
func (m *Mock) Intercept(f func(*http.Request) int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.intercept = f
}

// Observe calls f with the result of Records after each HTTP request.
func (m *Mock) Observe(f func(records []string)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.observe = f
}

// RoundTrip implements http.RoundTripper for the provider's real base URL.
func (m *Mock) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}

// ServeHTTP implements http.Handler. Paths are those of the real API, such as /v5/livedns/….
func (m *Mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	m.mu.Lock()
	intercept := m.intercept
	m.counts.Requests++
	m.mu.Unlock()
	if intercept != nil {
		status := intercept(r)
		if status != 0 {
			refuse(w, status, "intercepted; you sent "+r.Header.Get("Authorization")+r.Header.Get("X-Ovh-Consumer"))
			return
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.authorized(r, body) {
		refuse(w, http.StatusUnauthorized, "invalid credentials")
		return
	}
	wait := m.throttle(r)
	if wait > 0 {
		m.counts.Throttled++
		if m.retryAfter {
			w.Header().Set("Retry-After", strconv.Itoa(int((wait+time.Second-1)/time.Second)))
		}
		refuse(w, http.StatusTooManyRequests, "request was throttled")
		return
	}
	if len(body) > 0 && !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") {
		refuse(w, http.StatusUnsupportedMediaType, "the content type must be application/json")
		return
	}
	if r.Method != http.MethodGet {
		m.counts.Writes++
	}
	m.api.ServeHTTP(w, r)
	if m.observe != nil {
		m.observe(m.linesLocked())
	}
}

func bearer(scheme string) func(*http.Request, []byte) bool {
	return func(r *http.Request, _ []byte) bool { return r.Header.Get("Authorization") == scheme+" "+Token }
}

// slidingWindows enforces several limits, each a number of requests in a span.
type slidingWindows struct {
	limits map[time.Duration]int
	served []time.Time
}

func (s *slidingWindows) take(*http.Request) (wait time.Duration) {
	for span, most := range s.limits {
		if len(s.served) >= most {
			wait = max(wait, time.Until(s.served[len(s.served)-most].Add(span)))
		}
	}
	if wait == 0 {
		s.served = append(s.served, time.Now())
	}
	return wait
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

func refuse(w http.ResponseWriter, status int, message string) {
	answer(w, status, map[string]any{"message": message})
}

// readBody refuses fields that the API does not have.
func readBody(w http.ResponseWriter, r *http.Request, into any) bool {
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return false
	}
	return true
}

// pageOf returns the items of the page that a request asks for.
func pageOf[T any](r *http.Request, all []T, defaultSize, maxSize int) (items []T, number int, last bool) {
	number, _ = strconv.Atoi(r.URL.Query().Get("page"))
	number = max(number, 1)
	size, err := strconv.Atoi(r.URL.Query().Get("per_page"))
	if err != nil {
		size = defaultSize
	}
	size = min(size, maxSize)
	end := min(number*size, len(all))
	return append([]T{}, all[min((number-1)*size, end):end]...), number, end == len(all)
}

// parse makes a record of a relative name and data as in a zone file.
func (m *Mock) parse(name, recordType, data string, ttl int) (record, error) {
	if name == "" {
		name = "@"
	}
	text := fmt.Sprintf("%s %d IN %s %s\n", name, ttl, recordType, data)
	parser := dns.NewZoneParser(strings.NewReader(text), m.zone+".", "")
	rr, ok := parser.Next()
	if !ok || data == "" {
		return record{}, fmt.Errorf("invalid value for a record of type %s", recordType)
	}
	m.lastID++
	return record{RR: rr, id: m.lastID, text: data, nativeType: recordType}, nil
}

func (m *Mock) relative(r record, apex string) string {
	if r.name() == m.zone+"." {
		return apex
	}
	return strings.TrimSuffix(r.name(), "."+m.zone+".")
}

func (m *Mock) inSet(name, recordType string) func(record) bool {
	return func(r record) bool {
		return r.recordType() == recordType && (m.relative(r, "@") == name || m.relative(r, "") == name)
	}
}

// sets groups the records by RRset.
func (m *Mock) sets() (sets [][]record) {
	places := map[string]int{}
	for _, r := range m.records {
		key := r.name() + r.recordType()
		if _, ok := places[key]; !ok {
			places[key] = len(sets)
			sets = append(sets, nil)
		}
		sets[places[key]] = append(sets[places[key]], r)
	}
	return sets
}

// withSet returns a zone in which an RRset is replaced.
func (m *Mock) withSet(zone []record, name, recordType string, values []string, ttl int) ([]record, error) {
	zone = slices.DeleteFunc(slices.Clone(zone), m.inSet(name, recordType))
	for _, value := range values {
		if recordType == "TXT" && !validText(value) {
			return nil, errors.New("TXT records must consist of quoted strings of at most 255 characters")
		}
		r, err := m.parse(name, recordType, value, ttl)
		if err != nil {
			return nil, err
		}
		zone = append(zone, r)
	}
	return zone, checkName(zone, m.absolute(name))
}

func (m *Mock) absolute(name string) string {
	if name == "" || name == "@" {
		return m.zone + "."
	}
	return name + "." + m.zone + "."
}

func validText(value string) bool {
	if !strings.HasPrefix(value, `"`) {
		return false
	}
	return !slices.ContainsFunc(strings.Split(strings.Trim(value, `"`), `" "`), func(s string) bool {
		return len(s) > 255 && !strings.Contains(s, `\`)
	})
}

// checkName refuses duplicates, and a CNAME record beside another record.
func checkName(zone []record, name string) error {
	at := slices.DeleteFunc(slices.Clone(zone), func(r record) bool { return r.name() != name })
	for i, r := range at {
		if r.recordType() == "CNAME" && len(at) > 1 {
			return errors.New("a CNAME record cannot share its name with another record")
		}
		if slices.ContainsFunc(at[:i], func(other record) bool { return dns.IsDuplicate(r.RR, other.RR) }) {
			return errors.New("an identical record already exists")
		}
	}
	return nil
}

func texts(set []record) (values []string) {
	for _, r := range set {
		values = append(values, r.text)
	}
	return values
}
