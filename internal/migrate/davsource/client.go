package davsource

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"grange/internal/migrate"
)

// The XML namespaces of the servers' answers.
const (
	nsDAV       = "DAV:"
	nsCalDAV    = "urn:ietf:params:xml:ns:caldav"
	nsCardDAV   = "urn:ietf:params:xml:ns:carddav"
	nsApple     = "http://apple.com/ns/ical/"
	nsServer    = "http://calendarserver.org/ns/"
	nsOwnCloud  = "http://owncloud.org/ns"
	nsNextcloud = "http://nextcloud.org/ns"
	nsSOGo      = "urn:inverse:params:xml:ns:inverse-dav"
)

const (
	// idleTimeout is how long a source may be silent in the middle of a request.
	idleTimeout = 5 * time.Minute
	// maxResponseBytes bounds the XML about one resource, and one event or contact.
	maxResponseBytes = 24 << 20
	// maxListed bounds the members of one collection or folder.
	maxListed = 1_000_000
)

// xmlElement is an element of an answer. Its methods may be called on nil.
type xmlElement struct {
	XMLName  xml.Name
	Name     string        `xml:"name,attr"`
	Text     string        `xml:",chardata"`
	Children []*xmlElement `xml:",any"`
}

func (e *xmlElement) all(space, local string) (found []*xmlElement) {
	for i := 0; e != nil && i < len(e.Children); i++ {
		if e.Children[i].XMLName == (xml.Name{Space: space, Local: local}) {
			found = append(found, e.Children[i])
		}
	}
	return found
}

func (e *xmlElement) child(space, local string) *xmlElement {
	if found := e.all(space, local); len(found) > 0 {
		return found[0]
	}
	return nil
}

func (e *xmlElement) value() string {
	if e == nil {
		return ""
	}
	return strings.TrimSpace(e.Text)
}

// davResource is one response of a multistatus (RFC 4918 §14.24).
type davResource struct {
	url *url.URL
	// props has the properties that the server found as its children.
	props *xmlElement
	// failure is the status line of a resource that the server cannot tell about.
	failure string
}

func (r *davResource) is(space, local string) bool {
	return r.props.child(nsDAV, "resourcetype").child(space, local) != nil
}

// name is the last segment of the path, decoded.
func (r *davResource) name() string { return lastSegment(r.url) }

func lastSegment(u *url.URL) string {
	path := strings.TrimSuffix(u.EscapedPath(), "/")
	name, _ := url.PathUnescape(path[strings.LastIndexByte(path, '/')+1:]) // EscapedPath is valid
	return name
}

// hrefName is the last segment of the href in a property, such as the login in that of an owner.
func hrefName(property *xmlElement) string {
	return lastSegment(parseHref(property.child(nsDAV, "href").value()))
}

// parseHref also takes the paths that some servers do not escape.
func parseHref(href string) *url.URL {
	u, err := url.Parse(href)
	if err != nil || u.Fragment != "" || u.RawQuery != "" {
		return &url.URL{Path: href}
	}
	return u
}

// below returns the URL of a member. A name may hold any character, even a slash.
func below(folder *url.URL, names ...string) *url.URL {
	u := *folder
	for _, name := range names {
		escaped := strings.TrimSuffix(u.EscapedPath(), "/") + "/" + url.PathEscape(name)
		u.Path = strings.TrimSuffix(u.Path, "/") + "/" + name
		u.RawPath = escaped
	}
	return &u
}

// folderBelow is below for a collection, whose URL ends with a slash.
func folderBelow(folder *url.URL, names ...string) *url.URL {
	return below(below(folder, names...), "")
}

// statusError is a source's refusal.
type statusError struct {
	method, path, location string
	status                 int
}

func (e *statusError) Error() string {
	text := fmt.Sprintf("%s %s: the server answers %d %s", e.method, e.path, e.status, http.StatusText(e.status))
	if e.location != "" {
		text += ", and redirects to " + e.location
	}
	return text
}

func hasStatus(err error, status int) bool {
	e, ok := errors.AsType[*statusError](err)
	return ok && e.status == status
}

// davClient reads one server as one user.
type davClient struct {
	http           *http.Client
	user, password string
}

// watchedConn fails a read after idleTimeout.
type watchedConn struct{ net.Conn }

func (c watchedConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(idleTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// parseServerURL checks the url of a plan entry.
func parseServerURL(text string, security migrate.Security) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("url must begin with https:// or http://")
	case u.User != nil:
		return nil, errors.New("url must hold no password: use user and password_file")
	case u.Scheme == "http":
		return u, security.CheckPlaintext(u.Hostname())
	}
	return u, nil
}

// newHTTPClient follows no redirect, so that passwords go only to the server that the plan names.
func newHTTPClient(security migrate.Security, base migrate.Base) (*http.Client, error) {
	config, err := security.TLSConfig(base)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: time.Minute}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{conn}, nil
	}
	return &http.Client{
		Transport: &http.Transport{
			DialContext: dial, TLSClientConfig: config, MaxIdleConnsPerHost: parallelOwners * parallelFiles,
			IdleConnTimeout: time.Minute, DisableCompression: true, // a .gz file must stay as it is
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// send returns the body of an answer with the wanted status.
func (c *davClient) send(
	ctx context.Context, method string, u *url.URL, depth, body string, want int,
) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, method, u.String(), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if c.user != "" {
		req.SetBasicAuth(c.user, c.password)
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/xml; charset=utf-8")
		req.Header.Set("Depth", depth)
	}
	req.Header.Set("User-Agent", "grange-migrate")
	req.Header["Idempotency-Key"] = nil // lets the transport repeat it on a connection that the server has closed
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != want {
		_ = resp.Body.Close()
		return nil, &statusError{method, u.Path, resp.Header.Get("Location"), resp.StatusCode}
	}
	return resp.Body, nil
}

func (c *davClient) get(ctx context.Context, u *url.URL) (io.ReadCloser, error) {
	return c.send(ctx, http.MethodGet, u, "", "", http.StatusOK)
}

// errStop ends multistatus early.
var errStop = errors.New("enough was read")

// multistatus visits the responses as they arrive. An answer that breaks off is an error.
func (c *davClient) multistatus(
	ctx context.Context, method string, u *url.URL, depth, request string, visit func(*davResource) error,
) error {
	body, err := c.send(ctx, method, u, depth, xml.Header+request, http.StatusMultiStatus)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	if err := decodeMultistatus(body, visit); err != nil {
		return fmt.Errorf("%s %s: %w", method, u.Path, err)
	}
	return nil
}

func decodeMultistatus(body io.Reader, visit func(*davResource) error) error {
	limited := &io.LimitedReader{R: body, N: maxResponseBytes}
	decoder := xml.NewDecoder(limited)
	begun := false
	for {
		token, err := decoder.Token()
		if err != nil {
			return fmt.Errorf("the answer is not a whole multistatus: %w", err)
		}
		switch token := token.(type) {
		case xml.EndElement:
			return nil
		case xml.StartElement:
			if !begun && token.Name != (xml.Name{Space: nsDAV, Local: "multistatus"}) {
				return fmt.Errorf("the answer is <%s>, not a multistatus", token.Name.Local)
			}
			if !begun {
				begun = true
				continue
			}
			var response xmlElement
			if err := decoder.DecodeElement(&response, &token); err != nil {
				return fmt.Errorf("the answer is not a whole multistatus: %w", err)
			}
			limited.N = maxResponseBytes
			if response.XMLName.Local != "response" {
				continue
			}
			if err := visit(resourceOf(&response)); err != nil {
				return err
			}
		}
	}
}

func resourceOf(response *xmlElement) *davResource {
	r := &davResource{url: parseHref(response.child(nsDAV, "href").value()), props: &xmlElement{}}
	if status := response.child(nsDAV, "status").value(); status != "" && !strings.Contains(status, " 200") {
		r.failure = status
	}
	for _, propstat := range response.all(nsDAV, "propstat") {
		prop := propstat.child(nsDAV, "prop")
		if prop != nil && strings.Contains(propstat.child(nsDAV, "status").value(), " 200") {
			r.props.Children = append(r.props.Children, prop.Children...)
		}
	}
	return r
}

// propfindBody asks for properties, which are written with the prefixes that it declares.
func propfindBody(props string) string {
	return `<d:propfind xmlns:d="DAV:" xmlns:c="` + nsCalDAV + `" xmlns:cr="` + nsCardDAV + `" xmlns:a="` + nsApple +
		`" xmlns:cs="` + nsServer + `" xmlns:oc="` + nsOwnCloud + `" xmlns:nc="` + nsNextcloud + `"><d:prop>` +
		`<d:resourcetype/>` + props + `</d:prop></d:propfind>`
}

// list visits the members of a collection, and returns the collection itself. A listing that the server marks as
// incomplete is an error, since what it lacks would count as deleted.
func (c *davClient) list(
	ctx context.Context, folder *url.URL, props string, visit func(*davResource),
) (self *davResource, err error) {
	count := 0
	err = c.multistatus(ctx, "PROPFIND", folder, "1", propfindBody(props), func(r *davResource) error {
		count++
		switch {
		case r.failure != "":
			return fmt.Errorf("the listing is incomplete: %s has the status %q", r.url.Path, r.failure)
		case count > maxListed:
			return fmt.Errorf("it has more than %d members", maxListed)
		case self == nil && isSamePlace(r, folder):
			self = r
		default:
			visit(r)
		}
		return nil
	})
	if err == nil && self == nil {
		err = fmt.Errorf("PROPFIND %s: the answer has other paths: does a proxy rewrite them?", folder.Path)
	}
	return self, err
}

func isSamePlace(r *davResource, folder *url.URL) bool {
	return strings.EqualFold(strings.Trim(r.url.Path, "/"), strings.Trim(folder.Path, "/"))
}

// nextcloudID is the user's name in paths. With LDAP it is not her login, but by default her entryUUID.
func (c *davClient) nextcloudID(ctx context.Context, root *url.URL) (id string, err error) {
	request := propfindBody("<d:current-user-principal/>")
	err = c.multistatus(ctx, "PROPFIND", root, "0", request, func(r *davResource) error {
		id = hrefName(r.props.child(nsDAV, "current-user-principal"))
		return nil
	})
	if err == nil && id == "" {
		err = fmt.Errorf("%s names no principal for the user", root.Path)
	}
	return id, err
}

// nextcloudRoot takes the address of the site or of its DAV service.
func nextcloudRoot(u *url.URL) *url.URL {
	root := *u
	root.Path, _, _ = strings.Cut(u.Path, "/remote.php")
	root.RawPath = ""
	return folderBelow(&root, "remote.php", "dav")
}
