//go:build cluster

package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"
)

// appMember logs in to applications.
const appMember = "ada"

// webVisitor is a browser or an API client, to which every host name resolves to the node of one site.
type webVisitor struct {
	client *http.Client
}

// webPage is a response with a status below 300.
type webPage struct {
	address *url.URL // after redirects
	header  http.Header
	body    string
}

// newWebVisitor makes a browser on the machine that a site has at the time of each request.
func (h *hosting) newWebVisitor(site string) *webVisitor {
	h.t.Helper()
	jar, err := cookiejar.New(nil)
	must(h.t, err)
	transport := &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: h.trust(),
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(address)
			return h.machines[site].host.Dial(ctx, network, "127.0.0.1:"+port)
		},
	}
	return &webVisitor{client: &http.Client{Transport: transport, Jar: jar, Timeout: time.Minute}}
}

func (h *hosting) trust() *tls.Config {
	h.t.Helper()
	trusted, err := os.ReadFile(h.w.TrustFile())
	must(h.t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(trusted)
	return config
}

// send makes a request, and follows redirects. A status of 300 or above is an error.
func (v *webVisitor) send(ctx context.Context, method, address string, header http.Header, body string,
) (*webPage, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if header != nil {
		request.Header = header.Clone()
	}
	response, err := v.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s: %.500s", method, response.Request.URL, response.Status, answer)
	}
	return &webPage{address: response.Request.URL, header: response.Header, body: string(answer)}, nil
}

// logIn logs appMember in to the console, opens a program's address for single sign-on, and returns where that leads.
func (v *webVisitor) logIn(t *testing.T, address string) *webPage {
	t.Helper()
	form := url.Values{"name": {appMember}, "password": {eveningPassword}}
	_, err := v.send(t.Context(), http.MethodPost, "https://example.org/login",
		http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form.Encode())
	must(t, err)
	page, err := v.send(t.Context(), http.MethodGet, address, nil, "")
	must(t, err)
	if next, ok := strings.CutPrefix(page.header.Get("Refresh"), "0; url="); ok {
		page, err = v.send(t.Context(), http.MethodGet, next, nil, "")
		must(t, err)
	}
	return page
}
