package davsource

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/calendar"
	"grange/internal/migrate"
)

const (
	// collectionProps are asked of the members of a home.
	collectionProps = "<d:displayname/><d:owner/><c:calendar-description/><cr:addressbook-description/>" +
		"<a:calendar-color/><a:calendar-order/><c:calendar-timezone/><c:supported-calendar-component-set/>" +
		"<c:schedule-calendar-transp/><cs:source/>"

	// One multiget asks for so many objects, and is given up after so many bytes.
	multigetObjects = 100
	multigetBytes   = 8 << 20
)

// specOf reads the standard properties of a collection. ok is false for anything else in a home.
func specOf(r *davResource) (spec calendar.CollectionSpec, ok bool) {
	value := func(space, local string) string { return r.props.child(space, local).value() }
	spec.Name = r.name()
	p := &spec.Properties
	p.DisplayName = value(nsDAV, "displayname")
	switch {
	case r.is(nsCardDAV, "addressbook"):
		spec.Kind = calendar.AddressBook
		p.Description = value(nsCardDAV, "addressbook-description")
		return spec, true
	case r.is(nsServer, "subscribed"):
		spec.FeedURL = feedURL(r.props.child(nsServer, "source").child(nsDAV, "href").value())
	case !r.is(nsCalDAV, "calendar"):
		return spec, false
	}
	spec.Kind = calendar.Calendar
	p.Description = value(nsCalDAV, "calendar-description")
	p.Color = value(nsApple, "calendar-color")
	p.TimeZone = value(nsCalDAV, "calendar-timezone")
	p.Transparent = r.props.child(nsCalDAV, "schedule-calendar-transp").child(nsCalDAV, "transparent") != nil
	var components []string
	for _, comp := range r.props.child(nsCalDAV, "supported-calendar-component-set").all(nsCalDAV, "comp") {
		components = append(components, comp.Name)
	}
	setComponents(p, components)
	setOrder(p, value(nsApple, "calendar-order"))
	return spec, true
}

func feedURL(address string) string {
	if rest, ok := strings.CutPrefix(strings.Replace(address, "webcals:", "webcal:", 1), "webcal:"); ok {
		return "https:" + rest
	}
	return address
}

// setComponents leaves a calendar for both events and tasks unrestricted.
func setComponents(p *calendar.Properties, components []string) {
	if !slices.Contains(components, "VEVENT") || !slices.Contains(components, "VTODO") {
		p.Components = components
	}
}

// setOrder keeps a calendar's place in the lists of Apple's devices.
func setOrder(p *calendar.Properties, order string) {
	if n, err := strconv.Atoi(order); err == nil {
		p.Dead = map[string]string{
			"calendar-order " + nsApple: fmt.Sprintf("<calendar-order xmlns=%q>%d</calendar-order>", nsApple, n),
		}
	}
}

// remoteCollection reads the objects of a collection on a server.
type remoteCollection struct {
	client *davClient
	url    *url.URL
	kind   calendar.Kind
}

func (c *davClient) collectionAt(home *url.URL, spec calendar.CollectionSpec) *sourceCollection {
	remote := &remoteCollection{client: c, url: folderBelow(home, spec.Name), kind: spec.Kind}
	return &sourceCollection{spec: spec, names: remote.names, read: remote.read}
}

func (c *remoteCollection) names(ctx context.Context) (names []string, err error) {
	_, err = c.client.list(ctx, c.url, "<d:getetag/>", func(r *davResource) { names = append(names, r.name()) })
	slices.Sort(names)
	return slices.Compact(names), err
}

func (c *remoteCollection) read(ctx context.Context, names []string, visit func(string, []byte, error) error) error {
	for chunk := range slices.Chunk(names, multigetObjects) {
		found := c.multiget(ctx, chunk)
		for _, name := range chunk {
			data, ok := found[name]
			var failure error
			if !ok {
				data, failure = c.get(ctx, name)
			}
			if bytes.Contains(bytes.ToUpper(data), []byte("\nX-SOGO-SECURE:YES")) {
				failure = errors.New("SOGo shows only its times to this user: use a super user")
			}
			if err := visit(name, data, failure); err != nil {
				return err
			}
		}
	}
	return nil
}

// multiget returns what it could read (RFC 4791 §7.9, RFC 6352 §8.7). One control character in one object spoils the
// XML for all behind it, so the caller asks for the rest one by one, and gets any error there.
func (c *remoteCollection) multiget(ctx context.Context, names []string) map[string][]byte {
	report, space, property := "calendar-multiget", nsCalDAV, "calendar-data"
	if c.kind == calendar.AddressBook {
		report, space, property = "addressbook-multiget", nsCardDAV, "address-data"
	}
	var request strings.Builder
	fmt.Fprintf(&request, `<c:%s xmlns:d="DAV:" xmlns:c=%q><d:prop><d:getetag/><c:%s/></d:prop>`, report, space, property)
	for _, name := range names {
		request.WriteString("<d:href>")
		_ = xml.EscapeText(&request, []byte(below(c.url, name).EscapedPath())) // a builder takes all
		request.WriteString("</d:href>")
	}
	fmt.Fprintf(&request, "</c:%s>", report)
	found, size := map[string][]byte{}, 0
	_ = c.client.multistatus(ctx, "REPORT", c.url, "1", request.String(), func(r *davResource) error {
		if data := r.props.child(space, property).value(); data != "" {
			found[r.name()] = []byte(data)
			size += len(data)
		}
		if size > multigetBytes || len(found) > len(names) {
			return errStop
		}
		return nil
	})
	return found
}

func (c *remoteCollection) get(ctx context.Context, name string) ([]byte, error) {
	body, err := c.client.get(ctx, below(c.url, name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	return readObject(body)
}

func readObject(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxResponseBytes+1))
	if len(data) > maxResponseBytes {
		return nil, fmt.Errorf("it is larger than %d MiB", maxResponseBytes>>20)
	}
	return data, err
}

// radicaleServer is Radicale over HTTP. It does not tell who else may use a collection: that is in its rights file.
type radicaleServer struct{ *sourceAccess }

func (s *radicaleServer) logins(ctx context.Context, _ *migrate.Run) ([]string, error) {
	logins, err := s.namedLogins()
	if err != nil || len(logins) > 0 {
		return logins, err
	}
	_, err = s.clientFor("").list(ctx, folderBelow(s.url), "", func(r *davResource) { logins = append(logins, r.name()) })
	if err == nil && !slices.ContainsFunc(logins, func(login string) bool { return login != s.User }) {
		err = fmt.Errorf("%s sees no other user: give it the permissions Rr on all collections in the rights file", s.User)
	}
	return logins, err
}

func (s *radicaleServer) collections(ctx context.Context, run *migrate.Run, login string) ([]*sourceCollection, error) {
	client, home := s.clientFor(login), folderBelow(s.url, login)
	var all []*sourceCollection
	_, err := client.list(ctx, home, collectionProps, func(r *davResource) {
		spec, ok := specOf(r)
		if !ok {
			run.Omit(login+": "+r.name(), notACollection)
			return
		}
		if spec.Properties.DisplayName == login+"/"+spec.Name { // Radicale's stand-in for none
			spec.Properties.DisplayName = ""
		}
		all = append(all, client.collectionAt(home, spec))
	})
	return all, err
}

const notACollection = "it is neither a calendar nor an address book, and what is below it is not read"
