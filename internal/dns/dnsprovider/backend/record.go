package backend

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"
)

// maxStringBytes is the longest character-string of a TXT record (RFC 1035, 3.3).
const maxStringBytes = 255

// FromDNS converts a record of a zone to the canonical form: a relative name in lower case, "@" for the apex; data as
// in a zone file with absolute names in lower case; for TXT the strings joined, without quotes or escapes.
func FromDNS(rr dns.RR, zone string) libdns.RR {
	h := rr.Header()
	r := libdns.RR{Name: relativeName(h.Name, zone), Type: dns.Type(h.Rrtype).String(), TTL: seconds(int(h.Ttl))}
	if txt, ok := rr.(*dns.TXT); ok {
		for _, part := range txt.Txt {
			r.Data += unescape(part)
		}
		return r
	}
	// The fields are name, TTL, class, type and data.
	fields := strings.SplitN(rr.String(), "\t", 5)
	if len(fields) == 5 {
		r.Data = fields[4]
	}
	switch r.Type {
	case "CNAME", "DNAME", "DS", "MX", "NS", "PTR", "SRV", "SSHFP", "TLSA":
		r.Data = strings.ToLower(r.Data)
	}
	return r
}

// fromText converts what a provider lists. Data that cannot be parsed, such as that of a provider's private types,
// stays as it is: such a record equals none of ours, and is left alone.
func fromText(zone, name, recordType, data string, ttl int) libdns.RR {
	r := libdns.RR{Name: strings.ToLower(name), Type: recordType, Data: data, TTL: seconds(ttl)}
	if name == "" {
		r.Name = "@"
	}
	if recordType == "TXT" {
		r.Data = unquoteText(data)
		return r
	}
	if rr, err := parseData(zone, recordType, data); err == nil {
		r.Data = FromDNS(rr, zone).Data
	}
	return r
}

// toDNS is the inverse of FromDNS.
func toDNS(r libdns.RR, zone string) (dns.RR, error) {
	rr, err := parseData(zone, r.Type, zoneFileData(r))
	if err != nil {
		return nil, err
	}
	rr.Header().Name = libdns.AbsoluteName(r.Name, dns.Fqdn(zone))
	rr.Header().Ttl = uint32(r.TTL / time.Second) //nolint:gosec // it came from 32 bits
	return rr, nil
}

func parseData(zone, recordType, data string) (dns.RR, error) {
	parser := dns.NewZoneParser(strings.NewReader("@ 0 IN "+recordType+" "+data+"\n"), dns.Fqdn(zone), "")
	rr, ok := parser.Next()
	if !ok {
		return nil, fmt.Errorf("%q is not the data of a record of type %s", data, recordType)
	}
	return rr, nil
}

func relativeName(name, zone string) string {
	name = dns.CanonicalName(name)
	zone = dns.CanonicalName(zone)
	if name == zone {
		return "@"
	}
	return strings.TrimSuffix(name, "."+zone)
}

// bareName is a relative name as the APIs want it that call the apex "".
func bareName(name string) string {
	if name == "@" {
		return ""
	}
	return name
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

func inSeconds(d time.Duration) int { return int(d / time.Second) }

// zoneFileData is a record's data as a zone file has it: TXT in quoted strings of at most 255 bytes.
func zoneFileData(r libdns.RR) string {
	if r.Type != "TXT" {
		return r.Data
	}
	if r.Data == "" {
		return `""`
	}
	var parts []string
	for chunk := range slices.Chunk([]byte(r.Data), maxStringBytes) {
		var b strings.Builder
		for _, c := range chunk {
			switch {
			case c == '"' || c == '\\':
				b.Write([]byte{'\\', c})
			case c < ' ' || c > '~':
				fmt.Fprintf(&b, `\%03d`, c)
			default:
				b.WriteByte(c)
			}
		}
		parts = append(parts, `"`+b.String()+`"`)
	}
	return strings.Join(parts, " ")
}

// unquoteText joins the quoted strings of a TXT record. Providers list text without quotes as somebody entered it.
func unquoteText(data string) string {
	if !strings.HasPrefix(data, `"`) {
		return data
	}
	var escaped []byte
	quoted := false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '\\' && i+1 < len(data):
			escaped = append(escaped, c, data[i+1])
			i++
		case c == '"':
			quoted = !quoted
		case quoted || c != ' ':
			escaped = append(escaped, c)
		}
	}
	return unescape(string(escaped))
}

// unescape resolves \DDD and \X (RFC 1035, 5.1).
func unescape(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' || i+1 == len(s) {
			b.WriteByte(s[i])
			continue
		}
		if n, err := strconv.ParseUint(s[i+1:min(i+4, len(s))], 10, 8); err == nil && i+3 < len(s) {
			b.WriteByte(byte(n))
			i += 3
			continue
		}
		b.WriteByte(s[i+1])
		i++
	}
	return b.String()
}
