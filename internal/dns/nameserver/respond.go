package nameserver

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/miekg/dns"

	"grange/internal/dns/dnszone/authority"
	"grange/internal/lib/panics"
)

const (
	headerBytes   = 12
	maxQueryBytes = 4096
	// maxUDPBytes fits into one packet on every IPv6 path (RFC 9715).
	maxUDPBytes = 1232
	// tsigFudge is the difference between clocks that a signature allows, in seconds.
	tsigFudge = 300
)

// exchange is a query and its response.
type exchange struct {
	query, response *dns.Msg
	source          string          // see authority.Answer
	transfer        *authority.Zone // sent in place of the response's sections; nil for other queries

	// For a query with TSIG (RFC 8945):
	tsig       *dns.TSIG
	secret     string // empty unless the query's MAC was right
	tsigError  uint16
	previous   string // the MAC that the next message continues
	timersOnly bool
}

// respond makes the response to a packet; nil if it gets none.
func (s *Server) respond(packet []byte, overTCP bool) *exchange {
	panics.Failpoint()
	if len(packet) < headerBytes || packet[2]&0x80 != 0 { // a response
		return nil
	}
	x := &exchange{query: new(dns.Msg), response: new(dns.Msg)}
	x.response.MsgHdr = dns.MsgHdr{
		Id: binary.BigEndian.Uint16(packet), Response: true, Opcode: int(packet[2] >> 3 & 0xf),
		RecursionDesired: packet[2]&1 != 0, CheckingDisabled: packet[3]&0x10 != 0,
	}
	x.response.Compress = true
	x.response.Rcode = s.decide(x, packet, overTCP)
	return x
}

// decide fills the response and returns its code.
func (s *Server) decide(x *exchange, packet []byte, overTCP bool) int {
	if rcode := x.parse(packet); rcode != dns.RcodeSuccess {
		return rcode
	}
	q := x.query.Question[0]
	name := dns.CanonicalName(q.Name)
	if x.tsig != nil && !s.verify(x, packet, name) {
		return dns.RcodeNotAuth
	}
	qtype := q.Qtype
	switch {
	case q.Qclass != dns.ClassINET:
		return dns.RcodeRefused
	case qtype == dns.TypeAXFR || qtype == dns.TypeIXFR:
		if x.secret == "" {
			return dns.RcodeRefused
		}
		if overTCP {
			return s.startTransfer(x, name)
		}
		if qtype == dns.TypeAXFR {
			return dns.RcodeNotImplemented // RFC 5936, 4.2
		}
		qtype = dns.TypeSOA // which sends the client to TCP (RFC 1995, 2)
	case qtype == dns.TypeOPT || qtype >= 128 && qtype < dns.TypeANY:
		return dns.RcodeNotImplemented
	}
	opt := x.query.IsEdns0()
	a := s.o.Zones.Current().Answer(name, qtype, opt != nil && opt.Do())
	x.source = a.Source
	x.response.Authoritative = a.Authoritative
	x.response.Answer = a.Answer
	x.response.Ns = a.Authority
	x.response.Extra = append(a.Additional, x.response.Extra...)
	return a.Rcode
}

// parse reads the query, and copies its question and its EDNS parameters to the response.
func (x *exchange) parse(packet []byte) (rcode int) {
	count := func(section int) uint16 { return binary.BigEndian.Uint16(packet[4+2*section:]) }
	malformed := dns.RcodeFormatError
	if x.response.Opcode != dns.OpcodeQuery {
		malformed = dns.RcodeNotImplemented
	}
	// Only IXFR has a record in the authority section, and only OPT and TSIG are additional.
	if count(0) != 1 || count(1) != 0 || count(2) > 1 || count(3) > 2 || x.query.Unpack(packet) != nil ||
		len(x.query.Question) != 1 {
		return malformed
	}
	x.response.Question = x.query.Question
	x.tsig = x.query.IsTsig()
	opt := x.query.IsEdns0()
	for _, rr := range x.query.Extra {
		isTSIG := rr == dns.RR(x.tsig) && x.tsig.Algorithm != ""
		if rr != dns.RR(opt) && !isTSIG {
			x.tsig = nil
			return malformed
		}
	}
	if opt != nil {
		x.response.SetEdns0(maxUDPBytes, opt.Do())
	}
	switch {
	case x.response.Opcode != dns.OpcodeQuery:
		rcode = dns.RcodeNotImplemented
	case opt != nil && opt.Version() != 0:
		rcode = dns.RcodeBadVers
	default:
		return dns.RcodeSuccess
	}
	x.tsig = nil
	return rcode
}

// verify checks the query's TSIG. A key counts only for questions about the name of its own zone.
func (s *Server) verify(x *exchange, packet []byte, name string) bool {
	secret, ok := s.o.Zones.TransferSecret(name, dns.CanonicalName(x.tsig.Hdr.Name))
	if !ok || dns.CanonicalName(x.tsig.Algorithm) != dns.HmacSHA256 {
		x.tsigError = dns.RcodeBadKey
		return false
	}
	err := dns.TsigVerify(slices.Clone(packet), secret, "", false)
	if err != nil && !errors.Is(err, dns.ErrTime) {
		x.tsigError = dns.RcodeBadSig
		return false
	}
	x.secret = secret
	x.previous = x.tsig.MAC
	if err != nil {
		x.tsigError = dns.RcodeBadTime
	}
	return err == nil
}

func (s *Server) startTransfer(x *exchange, origin string) (rcode int) {
	zone, err := s.o.Zones.Transfer(origin)
	if err != nil {
		return dns.RcodeServerFailure
	}
	x.response.Authoritative = true
	if len(x.query.Ns) == 1 && x.query.Question[0].Qtype == dns.TypeIXFR {
		if has, ok := x.query.Ns[0].(*dns.SOA); ok && int32(zone.SOA().Serial-has.Serial) <= 0 { // up to date
			x.response.Answer = []dns.RR{zone.SOA()}
			return dns.RcodeSuccess
		}
	}
	x.transfer = zone // for IXFR too (RFC 1995, 4)
	return dns.RcodeSuccess
}

func (x *exchange) outcome() string {
	switch {
	case x.transfer != nil:
		return "TRANSFER"
	case x.response.Rcode == dns.RcodeBadVers:
		return "BADVERS"
	}
	return dns.RcodeToString[x.response.Rcode]
}

// rateKey is the same for responses that an attacker can get at will: all errors, all negative responses of a zone, and
// all responses from one RRset.
func (x *exchange) rateKey() responseKey {
	key := responseKey{source: x.source}
	if len(x.response.Answer) > 0 {
		key.rrtype = x.response.Answer[0].Header().Rrtype
	}
	return key
}

// udpBytes is the size of the largest response that the client takes over UDP, without its TSIG.
func (x *exchange) udpBytes() int {
	size := dns.MinMsgSize
	if opt := x.query.IsEdns0(); opt != nil {
		size = min(max(int(opt.UDPSize()), size), maxUDPBytes)
	}
	if x.tsig != nil {
		size -= dns.Len(x.tsig)
	}
	return size
}

// fit shortens a response that is too large. Additional records go first, unless they are the glue of a referral
// (RFC 9471); no RRset is ever cut (RFC 2181, 9).
func (x *exchange) fit(size int) {
	if x.response.Len() > size && x.response.Authoritative {
		x.dropAdditional()
	}
	if x.response.Len() > size {
		x.truncate()
	}
}

// truncate replaces the response by an empty one that sends the client to TCP.
func (x *exchange) truncate() {
	x.response.Truncated = true
	x.response.Answer = nil
	x.response.Ns = nil
	x.dropAdditional()
}

func (x *exchange) dropAdditional() {
	x.response.Extra = slices.DeleteFunc(x.response.Extra, func(rr dns.RR) bool {
		return rr.Header().Rrtype != dns.TypeOPT
	})
}

// pack encodes the response, signed if the query was. Each call continues the MAC of the one before.
func (x *exchange) pack() (wire []byte, err error) {
	if x.tsig == nil {
		return x.response.Pack()
	}
	signed := *x.response
	signed.Extra = slices.Clone(signed.Extra)
	signed.SetTsig(x.tsig.Hdr.Name, x.tsig.Algorithm, tsigFudge, time.Now().Unix())
	signed.IsTsig().Error = x.tsigError
	if x.secret == "" { // RFC 8945, 5.3.2
		return signed.Pack()
	}
	wire, x.previous, err = dns.TsigGenerate(&signed, x.secret, x.previous, x.timersOnly)
	x.timersOnly = true
	return wire, err
}
