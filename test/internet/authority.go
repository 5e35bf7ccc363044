//go:build linux

package internet

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"path/filepath"
	"time"
)

// authorityName is the host of Grange's default ACME directory, so that nodes need no setting for it.
const authorityName = "acme-v02.api.letsencrypt.org"

// TrustFile is the PEM file of the certificate authorities that the world's hosts trust.
func (w *World) TrustFile() string { return filepath.Join(w.dir, "trust.pem") }

// certify signs a certificate with the world's own authority. The first call makes that authority.
func (w *World) certify(template *x509.Certificate) tls.Certificate {
	w.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	w.must(err)
	template.NotBefore = time.Now().Add(-time.Hour)
	template.NotAfter = time.Now().Add(24 * time.Hour)
	issuer := w.ca
	if issuer.Leaf == nil {
		issuer = tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	w.must(err)
	leaf, err := x509.ParseCertificate(der)
	w.must(err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// ServeHTTPS publishes a name for the host and answers at its port 443, with a certificate that all hosts trust.
func (h *Host) ServeHTTPS(name string, handler http.Handler) {
	h.w.t.Helper()
	certificate := h.w.certify(&x509.Certificate{DNSNames: []string{name}})
	h.serve(tls.NewListener(h.Listen(443), &tls.Config{Certificates: []tls.Certificate{certificate}}), handler)
	h.w.Publish(name + ". A " + h.Address.String())
}

// ServeHTTP answers at a port of the host until the test ends.
func (h *Host) ServeHTTP(port int, handler http.Handler) { h.serve(h.Listen(port), handler) }

func (h *Host) serve(l net.Listener, handler http.Handler) {
	server := &http.Server{
		Handler: handler, ReadHeaderTimeout: time.Minute, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	h.w.t.Cleanup(func() {
		_ = server.Close()
		if err := <-done; !errors.Is(err, http.ErrServerClosed) {
			h.w.t.Errorf("the HTTP server on %s: %v", h.Name, err)
		}
	})
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// startAuthority runs pebble, which validates through the world's resolver, behind a proxy with the usual path.
func (w *World) startAuthority() {
	w.ca = w.certify(&x509.Certificate{
		Subject: pkix.Name{CommonName: "Small internet"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign,
	})
	h := w.AddServer("authority")
	own := w.certify(&x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	key, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	w.must(err)
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "httpPort": 80, "tlsPort": 443,
		"certificate": w.write("authority/cert.pem", encodePEM("CERTIFICATE", own.Leaf.Raw)),
		"privateKey":  w.write("authority/key.pem", encodePEM("PRIVATE KEY", key)), "keyAlgorithm": "ecdsa",
	}})
	w.must(err)
	cmd := h.Command(w.t.Context(), filepath.Join(w.tools, "programs/pebble"),
		"-config", w.write("authority/pebble.json", string(config)), "-dnsserver", w.Resolver.Address.String()+":53")
	cmd.Env = append(cmd.Env, "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0")
	w.Authority = h.Start("pebble", cmd)

	transport := &http.Transport{
		DialContext: h.Dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()},
	}
	transport.TLSClientConfig.RootCAs.AddCert(w.ca.Leaf)
	var root []byte
	w.Await("pebble answers", func() (err error) {
		root, err = download(w.t.Context(), transport, "https://127.0.0.1:15000/roots/0")
		return err
	})
	w.write("trust.pem", string(root)+encodePEM("CERTIFICATE", w.ca.Leaf.Raw))
	h.ServeHTTPS(authorityName, &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "https"
		r.Out.URL.Host = "127.0.0.1:14000"
		if r.Out.URL.Path == "/directory" {
			r.Out.URL.Path = "/dir"
		}
	}})
}

func download(ctx context.Context, transport http.RoundTripper, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	answer, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	return io.ReadAll(answer.Body)
}
