//go:build cluster

package cluster

import (
	"errors"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"grange/test/internet"
)

func TestSingleSitePublishesOnlyAPublicAddress(t *testing.T) {
	sideBySide(t, normalLoad)
	w := internet.New(t)
	site := w.AddSite("lyon", internet.SiteOptions{})
	machine := site.Machine
	must(t, machine.Command(t.Context(), "ip", "addr", "add", "100.101.102.104/32", "dev", "eth0").Run())
	flags := []string{
		"--dns-listen", ":53", "--web-listen", ":80", "--smtp-listen", ":2525", "--console-domain", "example.org",
		"--console-listen", "127.0.0.1:3905", "--mail-host", mailHost,
	}
	node := machine.StartNode(binary, append(flags, "--rpc-public-addr", "100.101.102.103:3901")...)
	node.Run("mail", "domain", "add", "example.org")
	for _, command := range []string{"dns check", "mail check", "reach"} {
		if said, _ := node.Try(strings.Fields(command)...); said == "" || strings.Contains(said, "100.101.") {
			t.Errorf("%s says:\n%s", command, said)
		}
	}
	w.Await("the status asks for the address", func() error { return wantText(node.Run("status"), "public.addresses") })
	node.Signal(syscall.SIGTERM)
	must(t, node.Wait())

	node = machine.StartNode(binary, append(flags, "--public-addresses", site.Address.String(),
		"--public-ports", "smtp=25,s3=off", "--public-stop-delay", "10m")...)
	node.Run("dns", "zone", "add", "example.org")
	w.Await("the address is published", func() error {
		return checkAnswer(machine, machine.Address, mailHost, []netip.Addr{site.Address})
	})
	wantMatches(t, node.Run("reach"), `203\.0\.113\.10 +yes +not verified: 25 53 53/udp 80\n`)
	node.Signal(syscall.SIGTERM) // no other site takes over, so it does not wait
	must(t, node.Wait())
}

func TestNodeOfAReleaseWithoutProbesIsLeftInPeace(t *testing.T) {
	longFormOnly(t, "builds an older release")
	w := internet.New(t)
	start := func(name, program string, flags ...string) *internet.Node {
		site := w.AddSite(name, internet.SiteOptions{})
		site.Forward(site.Machine, publicPorts...)
		return site.Machine.StartNode(program, append(flags, "--zone", name, "--name", name, "--capacity", "10GiB",
			"--web-listen", ":80", "--s3-listen", "127.0.0.1:3900", "--rpc-public-addr", site.Address.String()+":3901")...)
	}
	old := start("lyon", release(t, formatFourRelease))
	invite := func() string { return strings.TrimSpace(old.Run("node", "invite", "--accept")) }
	start("nantes", binary, "--join", invite())
	brest := start("brest", binary, "--join", invite())
	old.Run("layout", "apply", "--yes")
	w.Await("the new nodes have probed each other", func() error {
		if said := brest.Run("reach"); strings.Count(said, "yes     reached: 80\n") != 2 {
			return errors.New(said)
		}
		return nil
	})
	wantMatches(t, brest.Run("reach"), `lyon +lyon +unknown +203\.0\.113\.10 +no`)
	w.Await("the cluster is healthy", func() error {
		_, err := old.Try("status", "--check")
		return err
	})
	if log := old.Log(); strings.Contains(log, "reach/") || strings.Contains(log, "level=ERROR") {
		t.Errorf("the older node complains:\n%s", log)
	}
}

func wantText(text, part string) error {
	if !strings.Contains(text, part) {
		return errors.New(text)
	}
	return nil
}
