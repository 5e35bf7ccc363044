package certificates

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/dns/dnsprovider/backend"
)

var site = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("a page")) })

// orders has the node order, and gives the error that a client would see.
func (at *testNode) orders(t *testing.T, name string) error {
	t.Helper()
	w, err := at.enqueue(name)
	if err != nil {
		return err
	}
	<-w.done
	return w.err
}

// One node orders, another one answers the authority's challenge and serves the certificate.
func TestAnyNodeAnswersAndServes(t *testing.T) {
	w := newWorld(t)
	a, b := w.start(t, 0), w.start(t, 1)
	w.serve(t, b, site)
	must(t, (&record{Name: "mail.example.test", Failure: &OrderError{Asked: true, Times: 1}}).save(t.Context(), a.Catalog))
	for name, byHTTP := range map[string]bool{
		"www.example.test":  true,
		"mail.example.test": false, // HTTP has failed: TLS is tried
	} {
		must(t, a.orders(t, name))
		leaf, err := w.shake(t, name)
		must(t, err)
		if left := time.Until(leaf.NotAfter); left < 5*24*time.Hour {
			t.Errorf("%s: a certificate for %s", name, left)
		}
		if got := w.output.contains("w/ HTTP: http://" + name); got != byHTTP {
			t.Errorf("%s was proven by HTTP: %t", name, got)
		}
	}
	if w.output.contains("There are now 2 accounts") {
		t.Error("there are two accounts")
	}
}

// The first client who asks for a name gets its certificate in that very handshake. The next ones of all nodes have it
// at once, also when no majority is there.
func TestFirstHandshakeOrders(t *testing.T) {
	w := newWorld(t)
	b := w.start(t, 1)
	w.serve(t, b, site)
	first, err := w.shake(t, "www.example.test")
	must(t, err)
	for _, n := range w.Nodes {
		n.Member.Hang(true)
	}
	again, err := w.shake(t, "WWW.example.test")
	must(t, err)
	if !first.Equal(again) {
		t.Error("another certificate")
	}
	for _, n := range w.Nodes {
		n.Member.Hang(false)
	}
}

// A node dies while the authority asks for its proof. The next one finishes, and what the dead one still wanted to say
// changes nothing when it is back.
func TestAnotherNodeFinishes(t *testing.T) {
	w := newWorld(t)
	a := w.start(t, 0)
	var asked atomic.Int32
	b := w.start(t, 1, func(o *Options) {
		o.Serves = func(context.Context, string) error {
			if asked.Add(1) == 2 { // the first was a's own look whether the name leads here
				a.Member.Hang(true)
			}
			return nil
		}
	})
	w.serve(t, b, site)
	dead, err := a.enqueue("www.example.test")
	must(t, err)
	eventually(t, "the authority asks", func() bool { return asked.Load() >= 2 })
	must(t, b.orders(t, "www.example.test"))
	leaf, err := w.shake(t, "www.example.test")
	must(t, err)
	a.Member.Hang(false)
	<-dead.done
	if dead.err == nil {
		t.Error("the dead node's order succeeded, too")
	}
	must(t, a.orders(t, "www.example.test"))
	r, err := load(a.Catalog.View(), "www.example.test")
	must(t, err)
	if !r.leaf().Equal(leaf) {
		t.Error("the certificate was replaced")
	}
}

// What leads elsewhere, and what nobody has configured, is never ordered.
func TestStrangeNamesAreNotOrdered(t *testing.T) {
	w := newWorld(t)
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(w.ip.Next().String(), w.http))
	must(t, err)
	other := &http.Server{Handler: site}
	go func() { _ = other.Serve(l) }()
	defer other.Close()
	b := w.start(t, 1)
	w.serve(t, b, site)
	if _, err := w.shake(t, "www.elsewhere.test"); err == nil {
		t.Error("a certificate for a name that leads elsewhere")
	}
	_, err = b.enqueue("www.elsewhere.test")
	there := "it leads to " + w.ip.Next().String()
	if f, ok := errors.AsType[*OrderError](err); !ok || !strings.HasPrefix(f.Why, there) || f.Asked {
		t.Errorf("got %v", err)
	}
	before, err := b.Catalog.View().Revision()
	must(t, err)
	for i := range 100 {
		began := time.Now()
		if _, err := w.shake(t, fmt.Sprintf("%d.strange.test", i)); err == nil || time.Since(began) > time.Second {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
	}
	if after, err := b.Catalog.View().Revision(); err != nil || after != before {
		t.Errorf("strangers wrote into the catalog: %v", err)
	}
	if w.output.contains("elsewhere.test") || w.output.contains("strange.test") {
		t.Error("the authority heard of them")
	}
	if found := b.Findings(t.Context(), w.time()); len(found) != 1 || !found[0].Broken || found[0].Remedy == "" {
		t.Errorf("got %+v", found)
	}
}

// A name whose validation fails is tried less and less often, by all nodes together.
func TestFailuresAreFewForTheAuthority(t *testing.T) {
	w := newWorld(t)
	here := func(context.Context) []netip.Addr { return []netip.Addr{w.ip} }
	nodes := []*testNode{}
	for i := range w.Nodes {
		nodes = append(nodes, w.start(t, i, func(o *Options) { o.Addresses = here })) // but nobody answers there
	}
	for minute := range 60 {
		if err := nodes[minute%3].orders(t, "www.example.test"); err == nil {
			t.Fatal("a certificate for a name that nobody answers for")
		}
		w.wait(time.Minute)
	}
	r, err := load(nodes[0].Catalog.View(), "www.example.test")
	must(t, err)
	if n := len(r.Ordered); n < 2 || n > 4 {
		t.Errorf("%d orders within an hour", n)
	}
}

// Whatever goes wrong on the way is told in words that say where to look.
func TestFailuresSayWhereToLook(t *testing.T) {
	w := newWorld(t)
	here := func(o *Options) {
		o.Addresses = func(context.Context) []netip.Addr { return []netip.Addr{w.ip} }
	}
	away := func(o *Options) { o.Directory = "https://127.0.0.1:1/dir" }
	for i, c := range []struct {
		change      []func(*Options)
		why, remedy string
	}{
		{nil, "nobody answers at port 80 of [" + w.ip.String() + "]", "DNS records of www.example.test"},
		{[]func(*Options){here}, "the authority says: ", "ports 80 and 443 of www.example.test"},
		{[]func(*Options){here, away}, "the authority cannot be reached: dial tcp 127.0.0.1:1: ", "acme.directory"},
	} {
		err := w.start(t, i, c.change...).orders(t, "www.example.test")
		f, ok := errors.AsType[*OrderError](err)
		if !ok || !strings.HasPrefix(f.Why, c.why) || !strings.Contains(f.Remedy, c.remedy) {
			t.Errorf("got %v, want %s", err, c.why)
		}
		w.wait(time.Hour)
	}
}

// Certificates for 6 and for 45 days are replaced while time is left, by one node only. The authority hears which one
// is replaced, and may ask for it earlier.
func TestRenewalInTime(t *testing.T) {
	for profile, days := range map[string]int{"shortlived": 6, "classic": 45} {
		t.Run(profile, func(t *testing.T) {
			w := newWorld(t)
			var nodes []*testNode
			for i := range w.Nodes {
				nodes = append(nodes, w.start(t, i, func(o *Options) { o.Profile = profile }))
			}
			w.serve(t, nodes[1], site)
			first, err := w.shake(t, "www.example.test")
			must(t, err)
			if got := int(first.NotAfter.Sub(first.NotBefore).Hours()+1) / 24; got != days {
				t.Fatalf("a certificate for %d days", got)
			}
			w.look(t, nodes)
			if now, err := w.shake(t, "www.example.test"); err != nil || !now.Equal(first) {
				t.Errorf("renewed at once: %v", err)
			}
			w.wait(time.Duration(days) * 24 * time.Hour * 9 / 10)
			w.look(t, nodes)
			second := w.replaced(t, nodes[1], first)
			if !w.output.contains("is a replacement of") || w.output.contains("There are now 3 orders") {
				t.Error("there was more than one order, or the authority did not hear what it replaces")
			}

			// The authority revokes all certificates of today, and wants them to be replaced now.
			ago := func(d time.Duration) string { return w.time().Add(-d).Format(time.RFC3339) }
			info, err := json.Marshal(map[string]any{"suggestedWindow": map[string]string{
				"start": ago(2 * time.Hour), "end": ago(time.Hour),
			}})
			must(t, err)
			body, err := json.Marshal(map[string]string{
				"certificate": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: second.Raw})),
				"ariResponse": string(info),
			})
			must(t, err)
			_, err = w.ask(http.MethodPost, w.manage+"/set-renewal-info/", string(body))
			must(t, err)
			w.wait(24 * time.Hour)
			w.look(t, nodes) // asks
			w.look(t, nodes) // renews
			w.replaced(t, nodes[1], second)
		})
	}
}

// replaced gives the certificate that a node serves now, which must be another one.
func (w *world) replaced(t *testing.T, at *testNode, old *x509.Certificate) *x509.Certificate {
	t.Helper()
	_, err := at.Catalog.Read(t.Context())
	must(t, err)
	now, err := w.shake(t, "www.example.test")
	must(t, err)
	if now.Equal(old) {
		t.Fatal("the certificate was not replaced")
	}
	return now
}

// look has all nodes look after all certificates at the same time.
func (w *world) look(t *testing.T, nodes []*testNode) {
	t.Helper()
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			_, err := n.Catalog.Read(t.Context())
			if err = errors.Join(err, n.renew(t.Context())); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

// One certificate serves all names below a domain whose DNS the nodes may change.
func TestOneCertificateForManyNames(t *testing.T) {
	w := newWorld(t)
	key := fmt.Sprintf("key \"grange\" {\n\talgorithm hmac-sha256;\n\tsecret \"%s\";\n};\n", nameserverKey)
	server, err := backend.NewUpdateServer(w.dns.address, key)
	must(t, err)
	b := w.start(t, 1, func(o *Options) { o.Wildcards, o.DNS = []string{"star.test"}, server })
	w.serve(t, b, site)
	first, err := w.shake(t, "ada.star.test")
	must(t, err)
	second, err := w.shake(t, "bob.star.test")
	must(t, err)
	if !first.Equal(second) || first.DNSNames[0] != "*.star.test" {
		t.Errorf("got certificates for %v and %v", first.DNSNames, second.DNSNames)
	}
	if w.dns.changed != 1 || len(w.dns.texts) != 0 {
		t.Errorf("%d proofs, left: %v", w.dns.changed, w.dns.texts)
	}
	if one, err := w.shake(t, "a.b.star.test"); err != nil || one.Equal(first) {
		t.Errorf("a star stands for one label only: %v", err)
	}
}
