package static

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"grange/internal/netx/s3sign"
	"grange/internal/web/site"
)

// Client deploys to a site by its address, with an access key.
type Client struct {
	Base   string // such as https://blog.example.org
	Signer s3sign.Signer
}

// patient waits for as long as a deploy takes. Names under "localhost" are on this machine (RFC 6761, 6.3), which only
// browsers know by themselves.
var patient = &http.Client{Transport: &http.Transport{
	Proxy: http.ProxyFromEnvironment,
	DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		if host, port, err := net.SplitHostPort(address); err == nil && strings.HasSuffix(host, ".localhost") {
			address = net.JoinHostPort("localhost", port)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	},
	TLSHandshakeTimeout: 30 * time.Second, // a first certificate may have to be ordered
	IdleConnTimeout:     time.Minute,
}}

// do makes a signed request, and reads the answer into out.
func (c *Client) do(ctx context.Context, method, query string, body io.Reader, kind string, out any) error {
	base, err := url.Parse(strings.TrimSuffix(c.Base, "/"))
	if err != nil || base.Host == "" {
		return fmt.Errorf("%q is no address of a site: write it as https://blog.example.org", c.Base)
	}
	r, err := http.NewRequestWithContext(ctx, method, base.Scheme+"://"+base.Host+DeployPath+"?"+query, body)
	if err != nil {
		return err
	}
	authorization, date := c.Signer.Header(method, base.Host, DeployPath, query, s3sign.UnsignedPayload, time.Now())
	r.Header.Set("Authorization", authorization)
	r.Header.Set("X-Amz-Date", date)
	r.Header.Set("X-Amz-Content-Sha256", s3sign.UnsignedPayload)
	if kind != "" {
		r.Header.Set("Content-Type", kind)
	}
	answer, err := patient.Do(r)
	if err != nil {
		if cause, ok := errors.AsType[*site.FileError](err); ok {
			return cause
		}
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	d := json.NewDecoder(answer.Body)
	if answer.StatusCode == http.StatusOK {
		return d.Decode(out)
	}
	var why problem
	if err := d.Decode(&why); err != nil || why.Message == "" {
		return fmt.Errorf("%s answered %s: is it a site of a grange cluster?", c.Base, answer.Status)
	}
	return errors.New(why.Message)
}

// Files lists what the site has.
func (c *Client) Files(ctx context.Context) (all []File, err error) {
	for after := ""; ; {
		var page Files
		if err := c.do(ctx, http.MethodGet, s3sign.Query(url.Values{"after": {after}}), nil, "", &page); err != nil {
			return nil, err
		}
		all = append(all, page.Files...)
		if after = page.Next; after == "" {
			return all, nil
		}
	}
}

// Deploy changes the site. open gives the content of the n-th file of the plan.
func (c *Client) Deploy(
	ctx context.Context, p *site.Plan, open func(n int) (io.ReadCloser, error),
) (made Deployed, err error) {
	form, kind := site.Form(p, open)
	defer func() { _ = form.Close() }()
	return made, c.do(ctx, http.MethodPost, "", form, kind, &made)
}
