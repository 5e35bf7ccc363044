//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"grange/test/internet"
)

// How soon all this happens is measured by TestMeasureOutagesFromTheInternet.
func TestVisitorsFollowTheSites(t *testing.T) {
	sideBySide(t, lightLoad)
	c, visitors := startThreeSites(t)
	lyon, nantes, brest := c.nodes[0], c.nodes[1], c.nodes[2]
	validated := func(name string, kind uint16, rcode int) {
		t.Helper()
		c.Await("Unbound validates "+name, func() error {
			answer, err := c.Visitor.Ask(c.Resolver.Address, name, kind)
			if err == nil && (!answer.AuthenticatedData || answer.Rcode != rcode) {
				err = errors.New(answer.String())
			}
			return err
		})
	}
	validated("example.org", dns.TypeMX, dns.RcodeSuccess)
	validated("example.org", dns.TypeAAAA, dns.RcodeSuccess)

	lyon.site.Cut()
	t.Logf("a site was cut off, and is out of all answers after %v", c.awaitAnswers(c.nodes, without(c.nodes, lyon)))
	c.awaitCertificate(nantes, "wiki.example.org")
	c.awaitResolver(without(c.nodes, lyon))
	c.awaitServed(visitors)
	validated(blogHost, dns.TypeA, dns.RcodeSuccess)
	lyon.site.Restore()
	c.awaitAnswers(c.nodes, c.nodes)

	brest.site.ChangeAddress()
	t.Logf("a site has a new address, which is in all answers after %v", c.awaitAnswers(c.nodes, c.nodes))
	c.awaitCertificate(nantes, "pad.example.org")
	c.awaitResolver(c.nodes)
	c.awaitServed(visitors)
	must(t, checkAnswer(c.Visitor, nantes.site.Address, "ns-brest.example.org", []netip.Addr{brest.site.Address}))
	said, err := nantes.Try("dns", "zone", "check", "example.org")
	if !strings.Contains(said, brest.site.Address.String()) {
		t.Errorf("the check does not tell of the stale glue: %s, %v", said, err)
	}
}

func wantMatches(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("%q is not in:\n%s", pattern, text)
		}
	}
}

// Lyon is as it should be. Nantes shows its router's pages at port 443, and has a second node. Brest has no IPv6. Metz
// is behind carrier-grade NAT. No provider but that of Lyon lets port 25 out.
func TestOnlyWhatOtherSitesReachIsPublished(t *testing.T) {
	sideBySide(t, normalLoad)
	c := newPublicCluster(t)
	lyon := c.addSite("lyon", internet.SiteOptions{IPv6: true}, "--public-stop-delay", "10m")
	wantMatches(t, lyon.Run("reach"), `lyon-1 +lyon +\w+ +203\.0\.113\.10 +yes +not verified: 25 53 53/udp 80 443 993`)

	site := c.AddSite("nantes", internet.SiteOptions{})
	site.Forward(site.Machine, 25, 53, 80, 993, 3901)
	site.Router.ServeHTTP(443, http.NotFoundHandler())
	site.Router.Firewall("add rule inet router open tcp dport 443 accept")
	site.Drop("out tcp dport 25")
	c.addNode(site, site.Machine)
	c.addNode(site, site.AddMachine())
	site = c.AddSite("brest", internet.SiteOptions{})
	site.Forward(site.Machine, publicPorts...)
	site.Drop("out tcp dport 25")
	brest := c.addNode(site, site.Machine)
	site = c.AddSite("metz", internet.SiteOptions{CGNAT: true, IPv6: true})
	site.Drop("out tcp dport 25")
	metz := c.addNode(site, site.Machine)
	c.applyLayout()

	said := brest.Run("reach")
	wantMatches(t, said,
		`lyon-1 .* 203\.0\.113\.10 +yes +reached: 53 53/udp 80 443 993; not verified: 25\n`,
		`lyon-1 .* 2001:db8:1::10 +yes +reached: 53 53/udp 80 443 993; not verified: 25\n`,
		`nantes-1 .* 203\.0\.113\.20 +no +reached: 25 53 53/udp 80 993; NOT reached: 443\n`,
		`nantes-2 .* NOT reached: 443; led to another node: 25 53 53/udp 80 993\n`,
		`brest-1 .* 203\.0\.113\.30 +yes +reached: 25 53 53/udp 80 443 993\n`,
		`metz-1 .* 203\.0\.113\.40 +no +NOT reached: 25 53 53/udp 80 443 993\n`,
		`nantes-1 at 203\.0\.113\.20, port 443 \(web_tls\): something else answers`)
	if strings.Contains(said, "2001:db8:1:0:") || strings.Contains(said, "100.64.") {
		t.Errorf("a temporary or shared address is a candidate:\n%s", said)
	}
	wantMatches(t, lyon.Run("status"), `(?i)forward port 443 `, `metz\): no port is reached at 203\.0\.113\.40`,
		`public +203\.0\.113\.30 of brest-1 \(serving\), in DNS`)
	said, _ = metz.Try("dns", "check")
	wantMatches(t, said, `example\.org\. +\d+ IN A +203\.0\.113\.10`, `IN AAAA 2001:db8:1::10`)
	if regexp.MustCompile(`IN A+ +(203\.0\.113\.[24]0|2001:db8:4)`).MatchString(said) {
		t.Errorf("an address that is not reached is advised:\n%s", said)
	}
	checkMailAgainstStaleRecords(c, metz)
	checkProbesLeaveNoTrace(c, brest)

	c.delegate(3)
	published := []netip.Addr{lyon.site.Address, brest.site.Address, lyon.Host.Address6}
	awaitPublished := func(servers ...*siteNode) {
		t.Helper()
		for _, n := range servers {
			c.Await(n.Host.Name+" gives the sites that work", func() error {
				return checkAnswer(n.Host, n.Host.Address, "example.org", published)
			})
		}
	}
	awaitPublished(c.nodes...)

	// A drained node stays out after its blocks have moved.
	lyon.Run("layout", "assign", "nantes-2", "--gateway")
	lyon.Run("layout", "apply", "--yes")
	c.Await("the drained node can be forgotten", func() error {
		status := lyon.Run("status")
		return errors.Join(wantText(status, "healthy: storage"), wantText(status, "of nantes-2 (draining)"))
	})

	// A restart keeps the sockets, and does not wait.
	lyon.Signal(syscall.SIGUSR2)
	c.Await("the node has restarted", func() error {
		if strings.Count(lyon.Log(), "node is ready") < 2 {
			return errors.New("its log does not say so")
		}
		return wantText(lyon.Run("status"), "of lyon-1 (serving)")
	})
	awaitPublished(c.nodes...)

	// A planned stop leaves the answers while it still serves.
	lyon.Signal(syscall.SIGTERM)
	published = []netip.Addr{brest.site.Address}
	awaitPublished(c.nodes...)
	out, err := c.Visitor.Command(t.Context(), "curl", "-sSi", "http://"+lyon.site.Address.String()).CombinedOutput()
	if err != nil || !lyon.Running() {
		t.Errorf("the node that is stopping does not serve: %s, %v", out, err)
	}
	lyon.Signal(syscall.SIGTERM)
	if err := lyon.Wait(); err == nil {
		t.Error("the second signal did not end the wait")
	}

	// A node that is in no answer does not wait.
	metz.Signal(syscall.SIGTERM)
	if err := metz.Wait(); err != nil || strings.Contains(metz.Log(), "has left DNS") {
		t.Errorf("the node behind CGNAT did not just stop: %v", err)
	}
}

// checkMailAgainstStaleRecords enters records by hand, one of them wrong. The node that is asked cannot connect to port
// 25 anywhere, so the verdicts must come from the others.
func checkMailAgainstStaleRecords(c *publicCluster, asked *siteNode) {
	records := []string{mailHost + ". 1 A 203.0.113.30", mailHost + ". 1 A 203.0.113.40"}
	c.Publish(records...)
	c.RestartResolver()
	asked.Run("mail", "domain", "add", "example.org")
	said, _ := asked.Try("mail", "check")
	wantMatches(c.t, said, `SMTP 203\.0\.113\.30:25 +ok`, `SMTP 203\.0\.113\.40:25 +wrong: other zones do not reach`)
	said, _ = asked.Try("dns", "check")
	wantMatches(c.t, said, `mail\.example\.org .* it leads to a site that is not reached`)
	c.Withdraw(records...)
}

func checkProbesLeaveNoTrace(c *publicCluster, n *siteNode) {
	script := `curl -sS --fail -H "Authorization: Bearer $(cat data/admin-token)" http://127.0.0.1:3903/metrics`
	metrics, err := n.Host.Shell(c.t.Context(), script).CombinedOutput()
	if err != nil {
		c.t.Fatalf("metrics: %v: %s", err, metrics)
	}
	wantMatches(c.t, string(metrics), fmt.Sprintf(
		`grange_public_port_reached\{address="%s",port="53",protocol="udp",service="dns"\} 1`, n.site.Address))
	traces := regexp.MustCompile(`(?m)^grange_(web_requests|imap_commands|mail_steps|dns_queries)_total.*`)
	if found := traces.FindAll(metrics, -1); len(found) > 0 {
		c.t.Errorf("probes are counted as clients: %s", found)
	}
	if found := regexp.MustCompile(`(?m)^.* service=.*$`).FindAllString(n.Log(), -1); len(found) > 0 {
		c.t.Errorf("probes are logged: %s", found)
	}
}
