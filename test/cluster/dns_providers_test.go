//go:build cluster

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"grange/internal/dns/dnsprovider/providertest"
	"grange/test/internet"
)

const knotSecret = "a25vdC10c2lnLXNlY3JldC0wMTIzNDU2Nzg5YWJjZGU="

// startKnot makes a host the name server of example.site, which has records of its own and takes signed updates.
func startKnot(t *testing.T, c *publicCluster) *internet.Host {
	h := c.AddServer("knot")
	must(t, os.WriteFile(filepath.Join(h.Dir, "example.site.zone"), []byte(`$ORIGIN example.site.
@ 60 SOA ns.example.net. hostmaster.example.net. 1 3600 600 86400 1
@ 3600 NS ns.example.net.
* 3600 CNAME parking.example.net.
own 3600 A 198.51.100.99
`), 0o600))
	startUnpacked(t, h, "knotd", "-c", fmt.Sprintf(`
server:
  listen: %s@53
  rundir: %[2]s
database:
  storage: %[2]s
key:
  - id: grange
    algorithm: hmac-sha256
    secret: %[3]s
acl:
  - id: grange
    key: grange
    action: [update, transfer]
zone:
  - domain: example.site
    storage: %[2]s
    acl: grange
`, h.Address, h.Dir, knotSecret))
	c.Publish("example.site. 3600 IN NS ns.example.net.", "ns.example.net. 3600 IN A "+h.Address.String())
	c.Await("Knot answers", func() error {
		_, err := c.Visitor.Addresses(h.Address, "own.example.site")
		return err
	})
	return h
}

// One zone is at a mock of Gandi, and one at Knot. A wildcard certificate is issued through the provider, and the site
// of the node that writes to both is cut off.
func TestZonesAtProvidersFollowTheSites(t *testing.T) {
	sideBySide(t, normalLoad)
	c := newPublicCluster(t)
	gandi := providertest.New("gandi", "example.org")
	const foreign = `@ 300 TXT "verification"`
	gandi.Add(foreign)
	c.AddServer("gandi").ServeHTTPS("api.gandi.net", gandi)
	knot := startKnot(t, c)
	for _, name := range []string{"lyon", "nantes", "brest"} {
		c.addSite(name, internet.SiteOptions{}, "--dns-listen", "off")
	}
	c.applyLayout()
	operator := c.nodes[1]
	file := filepath.Join(t.TempDir(), "credentials")
	run := func(want string, args ...string) {
		t.Helper()
		if got := operator.Run(append([]string{"dns", "provider"}, args...)...); !strings.Contains(got, want) {
			t.Fatalf("%s: got\n%s\nwant %q", args, got, want)
		}
	}

	must(t, os.WriteFile(file, []byte(gandi.Credentials()), 0o600))
	run("minimum TTL is 300 s", "add", "gandi", "example.org", "--credentials-file", file)
	must(t, os.WriteFile(file, []byte("hmac-sha256:grange:"+knotSecret+"\n"), 0o600))
	run("*.example.site/CNAME", "add", "rfc2136", "example.site", "--credentials-file", file,
		"--endpoint", knot.Address.String()+":53")
	if gandi.Counts().Writes > 0 {
		t.Error("the dry run has written")
	}
	awaitText(c.World, "grange dns provider plan example.org", statusOf(operator.Node))
	run("Applied.", "apply", "example.org")
	run("parking.example.net.", "apply", "example.site", "--adopt", "*.example.site/CNAME")
	awaitSites := func(nodes []*siteNode) {
		c.Await("both zones have exactly the sites that work", func() error {
			var want []string
			for _, address := range addressesOf(nodes) {
				want = append(want, "@ 300 A "+address.String())
			}
			got := slices.DeleteFunc(gandi.Records(), func(r string) bool { return !strings.HasPrefix(r, "@ 300 A ") })
			if !slices.Equal(got, want) {
				return fmt.Errorf("got %q at Gandi, want %q", got, want)
			}
			return checkAnswer(c.Visitor, knot.Address, blogHost, addressesOf(nodes))
		})
	}
	awaitSites(c.nodes)

	c.publishSite("blog")
	awaitText(c.World, "*.example.site", func() string {
		return curlFrom(t, c.Visitor, "-v", "--max-time", "30", "https://"+blogHost)
	})

	// The writer is the node whose log has the last change.
	writer := slices.MaxFunc(c.nodes, func(a, b *siteNode) int { return strings.Compare(lastChange(a), lastChange(b)) })
	writer.site.Cut()
	awaitSites(without(c.nodes, writer))
	operator = without(c.nodes, writer)[0]
	run("in-sync", "list")
	own, err := c.Visitor.Addresses(knot.Address, "own.example.site")
	if err != nil || len(own) != 1 || !slices.Contains(gandi.Records(), foreign) {
		t.Errorf("foreign records are lost: %v, %v, %q", own, err, gandi.Records())
	}
	for _, n := range c.nodes {
		if log := n.Log(); strings.Contains(log, providertest.Token) || strings.Contains(log, knotSecret) {
			t.Errorf("the log of %s has credentials", n.Host.Name)
		}
	}
	run("", "remove", "example.org")
}

// lastChange is a node's last log line about a change at a provider. It begins with the time.
func lastChange(n *siteNode) (last string) {
	for line := range strings.Lines(n.Log()) {
		if strings.Contains(line, "changed a record at the DNS provider") {
			last = line
		}
	}
	return last
}
