package backend

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"
)

// UpdateServer is a name server that takes dynamic updates (RFC 2136) signed with a TSIG key (RFC 8945), as BIND, Knot
// and PowerDNS do. Its own methods need no right to transfer the zone; a [Client] does.
type UpdateServer struct {
	address                    string
	keyName, algorithm, secret string
}

// tsigFudge is how many seconds the clocks may differ.
const tsigFudge = 300

var (
	// bindKey matches what tsig-keygen prints.
	bindKey = regexp.MustCompile(`(?s)key\s+"([^"]+)"\s*\{\s*algorithm\s+"?([\w-]+)"?;\s*secret\s+"([^"]+)";\s*\}`)
	// knotKey matches ALGORITHM:NAME:SECRET, the first line that "keymgr -t" prints.
	knotKey = regexp.MustCompile(`(?m)^#?\s*(hmac-\w+):([^:\s]+):(\S+)\s*$`)
)

// NewUpdateServer takes the server's host and port, and a key as tsig-keygen or "keymgr -t" prints it.
func NewUpdateServer(address, key string) (*UpdateServer, error) {
	var name, algorithm, secret string
	bind, knot := bindKey.FindStringSubmatch(key), knotKey.FindStringSubmatch(key)
	switch {
	case bind != nil:
		name, algorithm, secret = bind[1], bind[2], bind[3]
	case knot != nil:
		algorithm, name, secret = knot[1], knot[2], knot[3]
	default:
		return nil, errors.New(`the file has no TSIG key: it must look as tsig-keygen or "keymgr -t" prints it`)
	}
	algorithm = dns.CanonicalName(algorithm)
	supported := []string{dns.HmacSHA1, dns.HmacSHA224, dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}
	if !slices.Contains(supported, algorithm) {
		return nil, errors.New("the TSIG key's algorithm is not supported: make one with hmac-sha256")
	}
	if _, err := base64.StdEncoding.DecodeString(secret); err != nil {
		return nil, errors.New("the TSIG key's secret is not base64")
	}
	return &UpdateServer{address: address, keyName: dns.CanonicalName(name), algorithm: algorithm, secret: secret}, nil
}

func newRFC2136(a Account, _ http.RoundTripper) (driver, error) {
	host, port, err := net.SplitHostPort(a.Endpoint)
	if err != nil || host == "" || strings.Trim(port, "0123456789") != "" {
		return nil, errors.New("rfc2136 needs the primary name server as its endpoint, such as ns1.example.org:53")
	}
	return NewUpdateServer(a.Endpoint, a.Credentials)
}

// AppendRecords implements libdns.RecordAppender.
func (s *UpdateServer) AppendRecords(ctx context.Context, zone string, all []libdns.Record) ([]libdns.Record, error) {
	return all, s.update(ctx, zone, nil, plainRecords(all))
}

// DeleteRecords implements libdns.RecordDeleter for records that match in name, type and data.
func (s *UpdateServer) DeleteRecords(ctx context.Context, zone string, all []libdns.Record) ([]libdns.Record, error) {
	return all, s.update(ctx, zone, plainRecords(all), nil)
}

func plainRecords(records []libdns.Record) []storedRecord {
	plain := make([]storedRecord, len(records))
	for i, r := range records {
		plain[i].RR = r.RR()
	}
	return plain
}

func (*UpdateServer) limits(context.Context, string) (Limits, error) {
	return Limits{MaxTTL: seconds(math.MaxInt32)}, nil
}

func (s *UpdateServer) write(ctx context.Context, zone string, changes []setChange) error {
	return writeEach(changes, func(c *setChange) error {
		// Servers differ in whether adding a record again changes its TTL, so it is removed in the same transaction.
		add := slices.Clone(c.retimed)
		for _, r := range c.add {
			add = append(add, storedRecord{RR: r})
		}
		return s.update(ctx, zone, slices.Concat(c.remove, c.retimed), add)
	})
}

// update removes and adds records in one transaction.
func (s *UpdateServer) update(ctx context.Context, zone string, remove, add []storedRecord) error {
	message := new(dns.Msg).SetUpdate(dns.Fqdn(zone))
	for i, r := range slices.Concat(remove, add) {
		rr, err := r.wireForm(zone)
		if err != nil {
			return &RefusedError{Message: err.Error()}
		}
		if i < len(remove) {
			message.Remove([]dns.RR{rr})
		} else {
			message.Insert([]dns.RR{rr})
		}
	}
	message.SetTsig(s.keyName, s.algorithm, tsigFudge, time.Now().Unix())
	client := &dns.Client{Net: "tcp", TsigSecret: map[string]string{s.keyName: s.secret}, Timeout: requestTimeout}
	answer, _, err := client.ExchangeContext(ctx, message, s.address)
	if answer != nil && answer.Rcode != dns.RcodeSuccess {
		return s.failure("change", zone, answer.Rcode)
	}
	if err != nil {
		return fmt.Errorf("change the zone %s at %s: %w", zone, s.address, err)
	}
	return nil
}

// wireForm keeps the strings of a TXT record as the server has them: split otherwise, it is another record.
func (r storedRecord) wireForm(zone string) (dns.RR, error) {
	rr, err := toDNS(r.RR, zone)
	if err != nil || r.raw == "" {
		return rr, err
	}
	stored, err := parseData(zone, r.Type, r.raw)
	if err == nil {
		*stored.Header() = *rr.Header()
	}
	return stored, err
}

func (s *UpdateServer) failure(verb, zone string, rcode int) error {
	message := fmt.Sprintf("the name server %s refuses to %s the zone %s: %s", s.address, verb, zone,
		cmp.Or(dns.RcodeToString[rcode], fmt.Sprint(rcode)))
	if rcode == dns.RcodeServerFailure {
		return errors.New(message)
	}
	return &RefusedError{Message: message}
}

// read transfers the zone (RFC 5936).
func (s *UpdateServer) read(ctx context.Context, zone string, _ map[setKey]bool) ([]storedRecord, error) {
	conn, err := (&net.Dialer{Timeout: requestTimeout}).DialContext(ctx, "tcp", s.address)
	if err != nil {
		return nil, fmt.Errorf("transfer the zone %s: %w", zone, err)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() { _ = conn.Close() }()
	transfer := &dns.Transfer{
		Conn: &dns.Conn{Conn: conn}, TsigSecret: map[string]string{s.keyName: s.secret}, ReadTimeout: requestTimeout,
	}
	question := new(dns.Msg).SetAxfr(dns.Fqdn(zone)).SetTsig(s.keyName, s.algorithm, tsigFudge, time.Now().Unix())
	envelopes, err := transfer.In(question, s.address)
	if err != nil {
		return nil, fmt.Errorf("transfer the zone %s from %s: %w", zone, s.address, err)
	}
	var records []storedRecord
	for envelope := range envelopes { // to its end, or the library's goroutine stays
		err = cmp.Or(err, envelope.Error)
		if len(records) > maxZoneRecords {
			err = errZoneTooLarge
			_ = conn.Close()
			continue
		}
		records = appendTransferred(records, envelope.RR, zone)
	}
	if err != nil {
		return nil, fmt.Errorf("transfer the zone %s from %s (does the key have the right to?): %w", zone, s.address, err)
	}
	return records, nil
}

// appendTransferred leaves out what the server maintains itself.
func appendTransferred(records []storedRecord, transferred []dns.RR, zone string) []storedRecord {
	for _, rr := range transferred {
		switch rr.Header().Rrtype {
		case dns.TypeSOA, dns.TypeRRSIG, dns.TypeNSEC, dns.TypeNSEC3:
		case dns.TypeTXT:
			raw := strings.TrimPrefix(rr.String(), rr.Header().String())
			records = append(records, storedRecord{RR: FromDNS(rr, zone), raw: raw})
		default:
			records = append(records, storedRecord{RR: FromDNS(rr, zone)})
		}
	}
	return records
}
