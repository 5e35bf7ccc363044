package providertest

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

const (
	tsigName   = "grange."
	tsigSecret = "bW9jay10c2lnLXNlY3JldC0wMTIzNDU2Nzg5YWJjZGU="
)

// ListenDNS serves the zone over TCP on loopback until the test ends, and returns the address.
func (m *Mock) ListenDNS(t testing.TB) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	server := &dns.Server{
		Listener: l, Handler: m, TsigSecret: map[string]string{tsigName: tsigSecret},
		MsgAcceptFunc:     func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept },
		NotifyStartedFunc: func() { close(started) },
	}
	go func() { _ = server.ActivateAndServe() }()
	<-started
	t.Cleanup(func() { _ = server.Shutdown() })
	return l.Addr().String()
}

// ServeDNS implements dns.Handler: queries for every kind, and signed updates and transfers.
func (m *Mock) ServeDNS(w dns.ResponseWriter, request *dns.Msg) {
	m.mu.Lock()
	defer m.mu.Unlock()
	reply := new(dns.Msg).SetReply(request)
	reply.Authoritative = true
	question := request.Question[0]
	signed := request.IsTsig() != nil && w.TsigStatus() == nil
	soa := &dns.SOA{
		Hdr: dns.RR_Header{Name: m.zone + ".", Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: 60},
		Ns:  "ns.provider.test.", Mbox: "hostmaster.provider.test.", Serial: 1, Minttl: 60,
	}
	switch {
	case request.Opcode == dns.OpcodeQuery && question.Qtype != dns.TypeAXFR:
		for _, r := range append(slices.Clone(m.servedLocked()), record{RR: soa}) {
			if strings.EqualFold(r.name(), question.Name) && r.Header().Rrtype == question.Qtype {
				reply.Answer = append(reply.Answer, r.RR)
			}
		}
	case !signed || question.Name != m.zone+".":
		reply.Rcode = dns.RcodeNotAuth
	case request.Opcode == dns.OpcodeUpdate:
		m.counts.Requests++
		m.counts.Writes++
		m.update(request.Ns)
	default:
		m.counts.Requests++
		reply.Answer = []dns.RR{soa}
		for _, r := range m.records {
			reply.Answer = append(reply.Answer, r.RR)
		}
		reply.Answer = append(reply.Answer, soa)
	}
	if signed {
		reply.SetTsig(tsigName, dns.HmacSHA256, 300, time.Now().Unix())
	}
	_ = w.WriteMsg(reply)
}

// update follows RFC 2136, 3.4.2: a record that would stand beside a CNAME record is ignored without an error.
func (m *Mock) update(changes []dns.RR) {
	for _, rr := range changes {
		adds := rr.Header().Class == dns.ClassINET
		rr.Header().Class = dns.ClassINET
		m.records = slices.DeleteFunc(m.records, func(r record) bool { return dns.IsDuplicate(r.RR, rr) })
		zone := slices.Concat(m.records, []record{{RR: rr}})
		if adds && checkName(zone, rr.Header().Name) == nil {
			m.records = zone
		}
	}
}
