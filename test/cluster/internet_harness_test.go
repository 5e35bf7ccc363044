//go:build cluster

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/test/cluster/fleet"
	"grange/test/internet"
)

const (
	blogHost    = "blog.example.site"
	mailHost    = "mail.example.org"
	adaPassword = "analytical engine"
	// visitTimeout ends a visit that hangs. It is long enough for a certificate to be ordered meanwhile.
	visitTimeout = 20 * time.Second
)

// publicPorts are those that a site's router forwards.
var publicPorts = []int{25, 53, 80, 443, 993, 3901}

// hostedNames are one of each kind that the name servers compute.
var hostedNames = []string{"example.org", "s3.example.org", mailHost, blogHost}

// publicCluster is a cluster in the small internet that serves example.org and example.site.
type publicCluster struct {
	*internet.World

	t     *testing.T
	nodes []*siteNode
}

// siteNode is a node and the site in which it stands.
type siteNode struct {
	*internet.Node

	site  *internet.Site
	flags []string
}

func newPublicCluster(t *testing.T) *publicCluster {
	return &publicCluster{World: internet.New(t), t: t}
}

// addSite adds a site whose router forwards all public ports to its node.
func (c *publicCluster) addSite(name string, o internet.SiteOptions, flags ...string) *siteNode {
	site := c.AddSite(name, o)
	site.Forward(site.Machine, publicPorts...)
	return c.addNode(site, site.Machine, flags...)
}

// addNode starts a node. Only the first is told its public address, which invitations need; the others learn theirs.
func (c *publicCluster) addNode(site *internet.Site, machine *internet.Host, flags ...string) *siteNode {
	n := &siteNode{site: site, flags: append([]string{
		"--zone", site.Name, "--name", machine.Name, "--capacity", "10GiB", "--dns-listen", ":53",
		"--web-listen", ":80", "--web-tls-listen", ":443", "--smtp-listen", ":25", "--imap-tls-listen", ":993",
		"--s3-listen", "127.0.0.1:3900", "--console-domain", "example.org", "--web-domain", "example.site",
		"--mail-host", mailHost, "--s3-root-domains", "s3.example.org", "--acme-email", "ada@example.org",
		"--mail-trusted-clients", c.Visitor.Address.String(), // no greylisting
	}, flags...)}
	if len(c.nodes) == 0 {
		n.flags = append(n.flags, "--rpc-public-addr", site.Address.String()+":3901")
		machine.Env = []string{
			"GRANGE_ADMIN_PERSON=ada", "GRANGE_ADMIN_PASSWORD=" + adaPassword,
			"GRANGE_ACCESS_KEY=" + fleet.AccessKey, "GRANGE_SECRET_KEY=" + fleet.SecretKey, "GRANGE_BUCKET=photos",
		}
	} else {
		n.flags = append(n.flags, "--join", strings.TrimSpace(c.nodes[0].Run("node", "invite", "--accept")))
	}
	n.Node = machine.StartNode(binary, n.flags...)
	c.nodes = append(c.nodes, n)
	return n
}

func (n *siteNode) startAgain() { n.Node = n.Host.StartNode(binary, n.flags...) }

// applyLayout gives the nodes their places, and waits until the cluster can lose a site.
func (c *publicCluster) applyLayout() {
	c.nodes[0].Run("layout", "apply", "--yes")
	c.awaitHealthy()
}

// awaitHealthy looks at the storage only: stale glue and closed ports make the cluster as a whole degraded.
func (c *publicCluster) awaitHealthy() {
	c.Await("the storage is healthy", func() error { return wantText(c.nodes[0].Run("status"), "healthy: storage") })
}

var zoneFileLine = regexp.MustCompile(`(?m)^\S+\.\s+\d+\s+IN .*$`)

// delegate adds both zones, and enters at the registry what Grange prints. That is never updated afterwards.
func (c *publicCluster) delegate(servers int) {
	first := c.nodes[0]
	first.Run("dns", "zone", "add", "example.org", "--dnssec")
	first.Run("dns", "zone", "add", "example.site", "--dnssec")
	for _, zone := range []string{"example.org", "example.site"} {
		var said string
		c.Await("each site has a name server for "+zone, func() error {
			said = first.Run("dns", "zone", "show", zone)
			if strings.Count(said, "IN NS") != servers {
				return errors.New(said)
			}
			return nil
		})
		c.Publish(zoneFileLine.FindAllString(said, -1)...)
	}
	c.RestartResolver()
	for _, zone := range []string{"example.org", "example.site"} {
		c.Await(zone+" counts as delegated", func() error {
			_, err := first.Try("dns", "zone", "check", zone)
			return err
		})
	}
}

// publishSite makes a member's site.
func (c *publicCluster) publishSite(name string) {
	dir := c.t.TempDir()
	must(c.t, os.WriteFile(filepath.Join(dir, "index.html"), []byte("<h1>Hello</h1>"), 0o600))
	c.nodes[0].Run("site", "create", name, "--account", "ada")
	c.nodes[0].Run("site", "deploy", dir, name)
}

// startThreeSites returns a cluster that is in production, and visitors who have all been served once.
func startThreeSites(t *testing.T) (*publicCluster, []internet.Visitor) {
	c := newPublicCluster(t)
	for _, name := range []string{"lyon", "nantes", "brest"} {
		c.addSite(name, internet.SiteOptions{})
	}
	c.applyLayout()
	c.delegate(3)
	c.publishSite("blog")
	c.nodes[0].Run("mail", "domain", "add", "example.org")
	c.nodes[0].Run("mail", "address", "add", "ada@example.org", "--person", "ada")
	c.awaitAnswers(c.nodes, c.nodes)
	const url = "https://" + blogHost + "/"
	visitors := []internet.Visitor{
		c.Curl(url), c.Imaplib(mailHost, "ada", adaPassword),
		c.Rclone("https://s3.example.org", "photos", fleet.AccessKey, fleet.SecretKey),
		c.Postfix("ada@example.org"), c.Java(url), c.Chromium(url),
	}
	c.awaitServed(visitors)
	return c, visitors
}

// addressesOf are the public addresses of the nodes' sites, sorted as answers are.
func addressesOf(nodes []*siteNode) (all []netip.Addr) {
	for _, n := range nodes {
		all = append(all, n.site.Address)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

func without(nodes []*siteNode, gone *siteNode) []*siteNode {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *siteNode) bool { return n == gone })
}

func checkAnswer(from *internet.Host, server netip.Addr, name string, want []netip.Addr) error {
	got, err := from.Addresses(server, name)
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("%s at %s says that %s is at %v, want %v", from.Name, server, name, got, want)
	}
	return err
}

// checkAnswers asks name servers from their own machines, which works while they are cut off.
func checkAnswers(servers, published []*siteNode) error {
	for _, n := range servers {
		for _, name := range hostedNames {
			if err := checkAnswer(n.Host, n.Host.Address, name, addressesOf(published)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *publicCluster) awaitAnswers(servers, published []*siteNode) time.Duration {
	c.t.Helper()
	return c.Await("all name servers give the right sites", func() error { return checkAnswers(servers, published) })
}

func (c *publicCluster) awaitResolver(published []*siteNode) {
	c.t.Helper()
	c.Await("the resolver gives the right sites", func() error {
		var errs []error
		for _, name := range hostedNames {
			errs = append(errs, checkAnswer(c.Visitor, c.Resolver.Address, name, addressesOf(published)))
		}
		return errors.Join(errs...)
	})
}

func visitOnce(ctx context.Context, v internet.Visitor) error {
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()
	return v.Visit(ctx)
}

// awaitServed waits until each visitor is served several times in a row: once may be luck.
func (c *publicCluster) awaitServed(visitors []internet.Visitor) {
	c.t.Helper()
	served := make([]bool, len(visitors))
	c.Await("all visitors are served", func() error {
		errs := make([]error, len(visitors))
		var visits sync.WaitGroup
		for i, v := range visitors {
			visits.Go(func() {
				for round := 0; round < 3 && !served[i] && errs[i] == nil; round++ {
					if err := visitOnce(c.t.Context(), v); err != nil {
						errs[i] = fmt.Errorf("%s: %w", v.Name, err)
					}
				}
				served[i] = errs[i] == nil
			})
		}
		visits.Wait()
		return errors.Join(errs...)
	})
}

// awaitCertificate has a name without a certificate visited, and checks that the authority validated it by DNS.
func (c *publicCluster) awaitCertificate(asked *siteNode, host string) time.Duration {
	c.t.Helper()
	asked.Run("route", "add", host, "--to", "http://127.0.0.1:9", "--zone", asked.site.Name)
	took := c.Await(host+" has a certificate", func() error {
		const handshake = `import socket, ssl, sys
connection = socket.create_connection((sys.argv[1], 443), 5)
ssl.create_default_context().wrap_socket(connection, server_hostname=sys.argv[1])`
		out, err := c.Visitor.Command(c.t.Context(), "/usr/bin/python3", "-c", handshake, host).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	asked.Run("route", "remove", host)
	if log := c.Authority.Log(); strings.Contains(log, "w/ HTTP") || !strings.Contains(log, host) {
		c.t.Errorf("the authority did not validate %s by DNS-01", host)
	}
	return took
}
