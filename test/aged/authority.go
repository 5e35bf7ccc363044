//go:build linux

package aged

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"testing"
)

// startAuthority runs an ACME CA that validates nothing, and returns the flags with which nodes use it. The
// loopback form has none.
func startAuthority(t *testing.T, pebble string) (flags []string, stop func()) {
	if isLoopbackForm {
		return nil, func() {}
	}
	c := &Cluster{T: t}
	donor := httptest.NewTLSServer(nil) // has a certificate for 127.0.0.1
	donor.Close()
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	c.Must(err)
	write := func(kind string, der []byte) string {
		return c.File("pem", string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
	}
	address, certificate := loopback(newPortBlock()), write("CERTIFICATE", donor.Certificate().Raw)
	cmd := exec.CommandContext(t.Context(), pebble, "-config", c.File("pebble.json", fmt.Sprintf(
		`{"pebble": {"listenAddress": %q, "certificate": %q, "privateKey": %q, "keyAlgorithm": "ecdsa"}}`,
		address, certificate, write("PRIVATE KEY", key))))
	cmd.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_VA_ALWAYS_VALID=1", "PEBBLE_WFE_NONCEREJECT=0"}
	c.Must(cmd.Start())
	flags = []string{
		"--acme-email", "keeper@example.org", "--acme-directory", "https://" + address + "/dir",
		"--acme-ca-file", certificate,
	}
	return flags, func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	}
}

// forwardPort80 leads that port to the cluster, which probes it before it orders a certificate. It waits while another
// cluster has the port.
func (c *Cluster) forwardPort80() (stop func()) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Address("web")})
	server := &httptest.Server{Config: &http.Server{Handler: proxy}}
	c.Await("port 80", func() (err error) {
		server.Listener, err = listenAt(80)
		return err
	})
	server.Start()
	return server.Close
}
