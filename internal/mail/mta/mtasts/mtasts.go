// Package mtasts reads and writes the policies by which a domain says that its mail servers speak TLS with valid
// certificates (MTA-STS, RFC 8461).
package mtasts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/mail/mta/resolver"
)

// Path is where the host mta-sts.DOMAIN has the policy.
const Path = "/.well-known/mta-sts.txt"

// Mode says what a sender does when a server does not fit the policy (5).
type Mode string

// The modes.
const (
	Enforce Mode = "enforce" // it does not deliver
	Testing Mode = "testing" // it delivers, and reports
	None    Mode = "none"
)

// Valid tells whether it is one of the modes.
func (m Mode) Valid() bool { return m == Enforce || m == Testing || m == None }

// Policy is that of a domain (3.2).
type Policy struct {
	Mode          Mode     `json:"mode"`
	MX            []string `json:"mx"`
	MaxAgeSeconds uint64   `json:"max_age"`
}

// What is kept of a stranger's policy is bounded.
const patternsMax = 32

var pattern = regexp.MustCompile(`^(\*\.)?[a-z0-9.-]+$`)

// Parse reads a policy. Of a repeated field, other than mx, the first counts.
func Parse(text string) (Policy, error) {
	var p Policy
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, ":")
		if value = strings.TrimSpace(value); name == "mx" {
			if value = strings.ToLower(value); len(value) <= 255 && pattern.MatchString(value) && len(p.MX) < patternsMax {
				p.MX = append(p.MX, value)
			}
		} else if fields[name] == "" {
			fields[name] = value
		}
	}
	age, err := strconv.ParseUint(fields["max_age"], 10, 64)
	p.Mode, p.MaxAgeSeconds = Mode(fields["mode"]), min(age, 31557600)
	if err != nil || fields["version"] != "STSv1" || !p.Mode.Valid() || p.Mode != None && len(p.MX) == 0 {
		return Policy{}, errors.New("mtasts: the policy is not valid")
	}
	return p, nil
}

// Lines are those of the policy as it is served.
func (p Policy) Lines() []string {
	lines := []string{"version: STSv1", "mode: " + string(p.Mode)}
	for _, mx := range p.MX {
		lines = append(lines, "mx: "+mx)
	}
	return append(lines, fmt.Sprint("max_age: ", p.MaxAgeSeconds))
}

// String is the policy as it is served.
func (p Policy) String() string { return strings.Join(p.Lines(), "\r\n") + "\r\n" }

// Allows tells whether the policy names a mail server. A star stands for exactly one label (4.1).
func (p Policy) Allows(host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	return slices.Contains(p.MX, host) || slices.Contains(p.MX, "*."+parent)
}

// Cached is a policy that was fetched.
type Cached struct {
	Policy
	ID      string    `json:"id"`
	Fetched time.Time `json:"fetched"`
	// Failed is when a fetch last failed. The next one waits for five minutes (3.3).
	Failed time.Time `json:"failed,omitzero"`
}

// Expired tells whether it holds no more.
func (c *Cached) Expired(now time.Time) bool {
	return now.Sub(c.Fetched).Seconds() > float64(c.MaxAgeSeconds)
}

// Refresh gives the policy that holds for a domain: the known one, a new one, or nil. A known policy outlasts whatever
// an attacker can block (5.1). The error says that an announced policy could not be fetched.
func Refresh(
	ctx context.Context, r resolver.Resolver, web http.RoundTripper, domain string, known *Cached, now time.Time,
) (*Cached, error) {
	resting := known != nil && now.Sub(known.Failed).Abs() < 5*time.Minute
	if known != nil && known.Expired(now) {
		known = nil
	}
	tags, _ := r.Tags(ctx, "_mta-sts."+domain, "STSv1") // no answer is as no record
	id := fmt.Sprintf("%.32s", tags["id"])
	if known != nil {
		id = cmp.Or(id, known.ID)
		age := now.Sub(known.Fetched).Abs()
		resting = resting || id == known.ID && age.Seconds() < float64(min(86400, known.MaxAgeSeconds/2))
	}
	if id == "" || resting {
		return known, nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://mta-sts."+domain+Path, nil)
	if err != nil {
		return known, err
	}
	answer, err := web.RoundTrip(request) // follows no redirect (3.3)
	if err != nil {
		return known, err
	}
	defer func() { _ = answer.Body.Close() }()
	kind := strings.ToLower(answer.Header.Get("Content-Type"))
	if answer.StatusCode != http.StatusOK || !strings.HasPrefix(kind, "text/plain") {
		return known, fmt.Errorf("mtasts: no policy as plain text, status %d", answer.StatusCode)
	}
	text, err := io.ReadAll(io.LimitReader(answer.Body, 64<<10))
	if err != nil {
		return known, err
	}
	p, err := Parse(string(text))
	if err != nil {
		return known, err
	}
	return &Cached{Policy: p, ID: id, Fetched: now}, nil
}
