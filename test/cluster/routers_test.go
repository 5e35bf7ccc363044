//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"grange/test/internet"
)

// startUnpacked runs miniupnpd, HAProxy or Knot on a host. The last argument is the content of its configuration file.
func startUnpacked(t *testing.T, h *internet.Host, program string, args ...string) *internet.Process {
	root, err := filepath.Abs("../../.tools/routers")
	must(t, err)
	if _, err := os.Stat(filepath.Join(root, "complete")); err != nil {
		t.Fatal("miniupnpd, HAProxy and Knot are missing: run scripts/test-deps")
	}
	libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu*")
	older, _ := filepath.Glob(root + "/lib/*-linux-gnu*")
	file := filepath.Join(h.Dir, program+".conf")
	must(t, os.WriteFile(file, []byte(args[len(args)-1]), 0o600))
	command := slices.Concat([]string{filepath.Join(root, "usr/sbin", program)}, args[:len(args)-1], []string{file})
	cmd := h.Shell(t.Context(), `"$@"; sleep infinity`, command...) // miniupnpd goes into the background
	cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+strings.Join(append(libraries, older...), ":"))
	return h.Start(program, cmd)
}

// awaitText waits until what read returns contains want.
func awaitText(w *internet.World, want string, read func() string) {
	w.Await("there is "+want, func() error {
		if got := read(); !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

func curlFrom(t *testing.T, h *internet.Host, args ...string) string {
	out, _ := h.Command(t.Context(), "curl", append([]string{"-sSi", "--max-time", "2"}, args...)...).CombinedOutput()
	return string(out)
}

func statusOf(n *internet.Node) func() string {
	return func() string {
		out, err := n.Try("status")
		return fmt.Sprint(out, err)
	}
}

// toldAddress is what miniupnpd gives as its outside address. It forwards nothing with one of the ranges for
// documentation, which the small internet uses; its rules match the interface, and no packet goes to this address.
const toldAddress = "203.0.114.1"

// bootRouter starts miniupnpd without any mapping. It allows the ports from 53 on.
func bootRouter(t *testing.T, site *internet.Site, settings string) *internet.Process {
	site.Router.Firewall("add table inet upnp", "delete table inet upnp", `table inet upnp {
		chain forwarded { }
		chain mapped { }
		chain unmapped { }
		chain prerouting { type nat hook prerouting priority -110; jump mapped; }
	}`)
	return startUnpacked(t, site.Router, "miniupnpd", "-P", filepath.Join(t.TempDir(), "pid"), "-f", settings+`
ext_ifname=wan
listening_ip=lan
secure_mode=yes
system_uptime=no
uuid=00000000-0000-0000-0000-000000000001
upnp_table_name=upnp
upnp_nat_table_name=upnp
upnp_forward_chain=forwarded
upnp_nat_chain=mapped
upnp_nat_postrouting_chain=unmapped
allow 53-65535 192.168.1.0/24 53-65535
deny 0-65535 0.0.0.0/0 0-65535
`)
}

func TestPortsAreOpenedAtTheRouter(t *testing.T) {
	sideBySide(t, normalLoad)
	w := internet.New(t)
	type home struct {
		*internet.Site
		protocol, setting, router string
		daemon                    *internet.Process
		node                      *internet.Node
	}
	const both = "ext_ip=" + toldAddress + "\nenable_natpmp=yes\nenable_upnp=yes"
	homes := []*home{
		{protocol: "pcp", setting: "auto", router: both},
		{protocol: "nat-pmp", setting: "nat-pmp", router: both},
		{protocol: "upnp", setting: "auto", router: "ext_ip=" + toldAddress + "\nenable_natpmp=no\nenable_upnp=yes"},
	}
	for _, h := range homes {
		h.Site = w.AddSite(h.protocol, internet.SiteOptions{})
		h.daemon = bootRouter(t, h.Site, h.router)
		h.node = h.Machine.StartNode(binary, "--port-mapping", h.setting, "--web-listen", ":8080",
			"--public-ports", "web=80", "--dns-listen", ":53", "--smtp-listen", ":25", "--s3-listen", "127.0.0.1:3900",
			"--admin-listen", ":3903", "--console-listen", ":3905", "--lmtp-listen", ":2424")
	}
	visit := func(h *home) func() string {
		return func() string { return curlFrom(t, w.Visitor, "http://"+h.Address.String()) }
	}
	for _, h := range homes {
		awaitText(w, fmt.Sprintf(`protocol=%s external_address=%s open="[3901/tcp 80/tcp 53/tcp 53/udp]" refused=[25/tcp]`,
			h.protocol, toldAddress), h.node.Log)
		awaitText(w, "HTTP/1.1", visit(h))
		awaitText(w, "does not forward 25/tcp", statusOf(h.node))
		_, err := w.Visitor.Ask(h.Address, "example.org.", 1)
		must(t, err)
	}

	t.Log("the routers restart")
	for _, h := range homes {
		h.daemon.Kill()
		h.daemon = bootRouter(t, h.Site, h.router)
	}
	for _, h := range homes {
		awaitText(w, "HTTP/1.1", visit(h))
	}

	t.Log("a second machine wants the same port, and stops again")
	for _, h := range homes {
		second := h.AddMachine().StartNode(binary, "--port-mapping", h.setting, "--s3-listen", "off", "--web-listen", ":80")
		awaitText(w, "3901/tcp, 80/tcp to this machine: the port is in use", statusOf(second))
		second.Signal(syscall.SIGTERM)
		must(t, second.Wait())
		awaitText(w, "HTTP/1.1", visit(h))
	}

	t.Log("the nodes stop")
	for _, h := range homes {
		h.node.Signal(syscall.SIGTERM)
		must(t, h.node.Wait())
		if got := visit(h)(); !strings.Contains(got, "(28)") { // a port that is still forwarded would be refused
			t.Errorf("%s: got %q, want a timeout", h.protocol, got)
		}
	}
}

func TestARouterThatCannotHelpIsReported(t *testing.T) {
	sideBySide(t, lightLoad)
	w := internet.New(t)
	site := w.AddSite("shared", internet.SiteOptions{CGNAT: true})
	node := site.Machine.StartNode(binary, "--port-mapping", "auto")
	awaitText(w, "the router at 192.168.1.1 does not offer pcp or nat-pmp or upnp", statusOf(node))
	bootRouter(t, site, "enable_natpmp=yes\nenable_upnp=yes")
	awaitText(w, "no public IPv4 address", statusOf(node))
}

func TestARelayNamesItsClients(t *testing.T) {
	sideBySide(t, lightLoad)
	w := internet.New(t)
	relay, machine := w.AddServer("relay"), w.AddServer("node")
	machine.Env = []string{"GRANGE_ADMIN_PERSON=ada", "GRANGE_ADMIN_PASSWORD=analytical engine"}
	node := machine.StartNode(binary, "--proxy-protocol-from", relay.Address.String(), "--smtp-listen", ":25",
		"--imap-listen", ":143", "--dav-listen", ":80", "--mail-trusted-clients", w.Visitor.Address.String())
	node.Run("mail", "domain", "add", "example.org")
	node.Run("mail", "address", "add", "ada@example.org", "--person", "ada")
	startUnpacked(t, relay, "haproxy", "-db", "-f", fmt.Sprintf(`
defaults
  mode tcp
  timeout connect 5s
  timeout client 1m
  timeout server 1m
listen smtp
  bind :::25 v4v6
  server node %[1]s:25 send-proxy-v2 check
listen imap
  bind :::143 v4v6
  server node %[1]s:143 send-proxy check
listen dav
  bind :::80 v4v6
  server node %[1]s:80 send-proxy-v2
`, machine.Address))
	awaitText(w, "HTTP/1.1", func() string { return curlFrom(t, w.Visitor, "http://"+relay.Address.String()) })

	for client, address := range map[string]string{
		w.Visitor.Address.String():  relay.Address.String(),
		w.Visitor.Address6.String(): "[" + relay.Address6.String() + "]",
	} {
		curlFrom(t, w.Visitor, "--max-time", "30", "-u", "ada:wrong", "-X", "PROPFIND", "http://"+address+"/dav/")
		awaitText(w, `msg="login failed" client=`+client+" ", node.Log)
	}

	message := filepath.Join(t.TempDir(), "message")
	must(t, os.WriteFile(message, []byte("From: bob@example.net\r\nSubject: hello\r\n\r\nHello\r\n"), 0o600))
	said := curlFrom(t, w.Visitor, "--max-time", "30", "-v", "--mail-from", "bob@example.net", "--mail-rcpt",
		"ada@example.org", "-T", message, "smtp://"+relay.Address.String())
	if strings.Contains(said, "curl: (") { // any other client would be greylisted
		t.Fatalf("the trusted client's message was not accepted:\n%s", said)
	}
	awaitText(w, "["+w.Visitor.Address.String()+"])", func() string {
		return curlFrom(t, machine, "--max-time", "30", "-u", "ada:analytical engine", "imap://127.0.0.1/INBOX;MAILINDEX=1")
	})

	greeting := curlFrom(t, relay, "-v", "imap://127.0.0.1")
	if !strings.Contains(greeting, "LOGINDISABLED") {
		t.Errorf("a program on the relay may send passwords in the clear:\n%s", greeting)
	}
	got := curlFrom(t, w.Visitor, "--haproxy-protocol", "http://"+machine.Address.String())
	if !strings.Contains(got, " 400 ") {
		t.Errorf("a header from another address: got %q, want 400", got)
	}
	if got := curlFrom(t, relay, "http://"+machine.Address.String()); strings.Contains(got, "HTTP/1.1") {
		t.Errorf("the relay without a header: got %q, want no answer", got)
	}
	awaitText(w, "it must begin with a PROXY header", node.Log)
}
