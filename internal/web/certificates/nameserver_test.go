package certificates

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
)

// nameserver is the DNS of a world. Who has its key may change the zone "star.test".
type nameserver struct {
	address string
	world   netip.Addr
	mu      sync.Mutex
	texts   map[string][]string
	changed int
}

const nameserverKey = "c2VjcmV0IG9mIHRoZSBuYW1lc2VydmVy"

func newNameserver(t *testing.T, world netip.Addr) *nameserver {
	t.Helper()
	n := &nameserver{world: world, texts: map[string][]string{}}
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(world.String(), freePort(t, world)))
	must(t, err)
	n.address = l.Addr().String()
	p, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", n.address)
	must(t, err)
	for _, s := range []*dns.Server{{Listener: l}, {PacketConn: p}} {
		s.Handler, s.TsigSecret = n, map[string]string{"grange.": nameserverKey}
		s.MsgAcceptFunc = func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }
		started, done := make(chan struct{}), make(chan struct{})
		s.NotifyStartedFunc = func() { close(started) }
		go func() {
			defer close(done)
			_ = s.ActivateAndServe()
		}()
		<-started
		t.Cleanup(func() {
			_ = s.Shutdown()
			<-done
		})
	}
	return n
}

func (n *nameserver) resolver() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, n.address)
	}}
}

// ServeDNS implements dns.Handler.
func (n *nameserver) ServeDNS(w dns.ResponseWriter, m *dns.Msg) {
	n.mu.Lock()
	defer n.mu.Unlock()
	answer := new(dns.Msg).SetReply(m)
	answer.Authoritative = true
	if m.Opcode == dns.OpcodeUpdate {
		answer.Rcode = n.changeLocked(w, m)
		if t := m.IsTsig(); t != nil && w.TsigStatus() == nil {
			answer.SetTsig(t.Hdr.Name, t.Algorithm, 300, int64(t.TimeSigned))
		}
		_ = w.WriteMsg(answer)
		return
	}
	q := m.Question[0]
	name := strings.ToLower(q.Name)
	header := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET, Ttl: 1}
	switch q.Qtype {
	case dns.TypeA:
		ip := n.world
		if strings.HasSuffix(name, "elsewhere.test.") {
			ip = ip.Next()
		}
		answer.Answer = []dns.RR{&dns.A{Hdr: header, A: ip.AsSlice()}}
	case dns.TypeSOA:
		if name == "star.test." {
			answer.Answer = []dns.RR{&dns.SOA{Hdr: header, Ns: "ns." + name, Mbox: "board." + name, Serial: 1}}
		}
	case dns.TypeTXT:
		for _, text := range n.texts[name] {
			answer.Answer = append(answer.Answer, &dns.TXT{Hdr: header, Txt: []string{text}})
		}
	}
	_ = w.WriteMsg(answer)
}

func (n *nameserver) changeLocked(w dns.ResponseWriter, m *dns.Msg) int {
	if m.IsTsig() == nil || w.TsigStatus() != nil || m.Question[0].Name != "star.test." {
		return dns.RcodeRefused
	}
	for _, rr := range m.Ns {
		name := strings.ToLower(rr.Header().Name)
		if rr.Header().Class == dns.ClassINET {
			n.texts[name] = append(n.texts[name], rr.(*dns.TXT).Txt...)
			n.changed++
		} else {
			delete(n.texts, name)
		}
	}
	return dns.RcodeSuccess
}
