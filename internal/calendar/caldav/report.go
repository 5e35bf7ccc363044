package caldav

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
	"grange/internal/files/dav"
)

const (
	// tokenPrefix makes a URI of a sync token (RFC 6578 §3.2).
	tokenPrefix = "data:,"
	// computeMax bounds the time that one request spends on filters and recurrences. A stranger gets a tenth.
	computeMax = 30 * time.Second
	periodsMax = 20_000
)

var (
	errTruncated = &dav.Error{Status: http.StatusInsufficientStorage, Condition: dav.D("number-of-matches-within-limits")}
	errCostly    = forbid(dav.D("number-of-matches-within-limits"), "This takes too long. Please ask for less.")
)

// compute does work that may keep the processor busy, and counts its time.
func (c *call) compute(ctx context.Context, work func() error) error {
	if c.computed > computeMax || c.home == nil && c.computed > computeMax/10 {
		return errCostly
	}
	began := time.Now()
	err := work()
	c.computed += time.Since(began)
	return cmp.Or(err, ctx.Err())
}

// reportsOf are the reports that a resource answers.
func reportsOf(r *resource) []*dav.Element {
	if r.level < atCollection {
		return []*dav.Element{
			dav.D("expand-property"), dav.D("principal-property-search"), dav.D("principal-search-property-set"),
			dav.D("principal-match"),
		}
	}
	all := []*dav.Element{cal("calendar-query"), cal("calendar-multiget")}
	if r.kind == calendar.AddressBook {
		all = []*dav.Element{dav.E(dav.NSCardDAV, "addressbook-query"), dav.E(dav.NSCardDAV, "addressbook-multiget")}
	}
	if r.level == atCollection {
		if all = append(all, dav.D("sync-collection")); r.kind == calendar.Calendar {
			all = append(all, cal("free-busy-query"))
		}
	}
	return all
}

func (c *call) report(ctx context.Context, r *resource) error {
	root, err := c.ReadXML()
	find, tooMany := c.FindOf(root)
	if err := cmp.Or(err, tooMany, r.load(ctx)); err != nil {
		return err
	}
	if !slices.ContainsFunc(reportsOf(r), func(e *dav.Element) bool { return root.Is(e.Name.Space, e.Name.Local) }) {
		return forbid(dav.D("supported-report"), "There is no such report at this address.")
	}
	if c.shape, err = shapeOf(c.Request, find.Props); err != nil {
		return err
	}
	m := c.Multistatus()
	add := c.adder(ctx, m, find)
	switch root.Name.Local {
	case "free-busy-query":
		return c.freeBusyQuery(ctx, r, root)
	case "principal-search-property-set":
		return c.SendXML(http.StatusOK, searchableProperties())
	case "principal-property-search", "principal-match":
		if len(find.Props) == 0 { // python-caldav names these beside prop instead of in it
			find.Props = []*dav.Element{dav.D("displayname"), cal("calendar-home-set")}
		}
		err = c.searchPrincipals(ctx, root, add)
	case "expand-property":
		if countElements(root) > filtersMax {
			return dav.ErrTooLarge
		}
		response, err := c.expandProperty(ctx, r, root)
		return finish(m, cmp.Or(err, m.Add(response)))
	case "sync-collection":
		err = c.sync(ctx, r, root, m, add)
	case "calendar-multiget", "addressbook-multiget":
		err = c.multiget(ctx, r, root, m, find)
	default:
		if err = c.query(ctx, r, root, add); errors.Is(err, errTruncated) {
			err = m.Add(errTruncated.Response(r.dir))
		}
	}
	return finish(m, err)
}

// limitOf is 0 if the report has none.
func limitOf(root *dav.Element) (int, error) {
	e := root.Child(root.Name.Space, "limit").Child(root.Name.Space, "nresults")
	n, err := strconv.Atoi(e.Value())
	if e != nil && (err != nil || n < 1) {
		return 0, dav.Refuse(http.StatusBadRequest, "A limit must be a number above 0.")
	}
	return n, nil
}

// query is RFC 4791 §7.8 and RFC 6352 §8.6.
func (c *call) query(ctx context.Context, r *resource, root *dav.Element, add func(*resource) error) error {
	f, err := filterOf(root.Child(r.space(), "filter"))
	limit, badLimit := limitOf(root)
	if err := cmp.Or(err, badLimit); err != nil {
		return err
	}
	if zone := cmp.Or(root.Child(dav.NSCalDAV, "timezone"), root.Child(dav.NSCalDAV, "timezone-id")); zone != nil {
		if c.floating, err = ical.Zone(zone.Text); err != nil {
			return errZone
		}
	}
	found := 0
	return c.eachObject(ctx, r, f.bounds(), func(member *resource) error {
		matches := true // also what cannot be read any more
		err := c.compute(ctx, func() error {
			if r.kind == calendar.AddressBook {
				if card, err := vcard.Parse(member.object.Data); err == nil {
					matches = f.matchesCard(card)
				}
			} else if o, err := ical.ParseObject(member.object.Data); err == nil {
				matches = f.matchesObject(o, c.zone(r))
			}
			return nil
		})
		if err != nil || !matches {
			return err
		}
		if found++; limit > 0 && found > limit {
			return errTruncated
		}
		return add(member)
	})
}

// multiget is RFC 4791 §7.9 and RFC 6352 §8.7. It reads only in the collection of the request, and each entry once.
func (c *call) multiget(ctx context.Context, r *resource, root *dav.Element, m *dav.Multistatus, find *dav.Find) error {
	if err := c.Take(pageBytes); err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, href := range root.All(dav.NS, "href") {
		path := href.Value()
		if u, err := (&url.URL{Path: r.dir}).Parse(path); err == nil {
			path = u.Path
		}
		if seen[path] {
			continue
		}
		seen[path] = true
		response := dav.ErrNotFound.Response("")
		if name, inside := strings.CutPrefix(path, r.dir); inside {
			o, err := r.collection.Get(ctx, name)
			if err == nil {
				response, err = c.response(ctx, r.member(name, o), find)
			}
			if err != nil && !errors.Is(err, calendar.ErrNotFound) {
				return err
			}
		}
		response.Children[0].Text = href.Value() // clients look for their own spelling
		if err := m.Add(response); err != nil {
			return err
		}
	}
	return nil
}

// sync is RFC 6578 §3.
func (c *call) sync(
	ctx context.Context, r *resource, root *dav.Element, m *dav.Multistatus, add func(*resource) error,
) error {
	token := strings.TrimPrefix(root.Child(dav.NS, "sync-token").Value(), tokenPrefix)
	limit, err := limitOf(root)
	if err == nil && token != r.collection.Token {
		err = c.Take(pageBytes)
	}
	if err != nil {
		return err
	}
	next, more, err := r.collection.Abridged().Changes(ctx, token, limit, func(name string, o *calendar.Object) error {
		if o == nil {
			return m.Add(dav.D("response", r.member(name, nil).href(), dav.Status(http.StatusNotFound)))
		}
		return add(r.member(name, o))
	})
	if err == nil && more {
		err = m.Add(errTruncated.Response(r.dir))
	}
	if err != nil {
		return err
	}
	return m.Add(dav.D("sync-token").WithText(tokenPrefix + next))
}

// freeBusyQuery is RFC 4791 §7.10.
func (c *call) freeBusyQuery(ctx context.Context, r *resource, root *dav.Element) error {
	during, err := rangeOf(root.Child(dav.NSCalDAV, "time-range"))
	if err != nil || during == nil || during.from.IsZero() || during.to.IsZero() {
		return errBusyRange
	}
	var busy []ical.Period
	err = c.eachObject(ctx, r, *during, func(member *resource) error {
		return c.compute(ctx, func() error {
			o, err := ical.ParseObject(member.object.Data)
			if err != nil {
				return err
			}
			periods, err := o.Busy(during.from, during.to, c.zone(r))
			if busy = append(busy, periods...); len(busy) > periodsMax {
				return errCostly
			}
			return cmp.Or(err, c.Take(512*len(periods)))
		})
	})
	if err != nil {
		return err
	}
	file, _ := freeBusy(*during, busy, calendar.NewID())
	return c.Send(http.StatusOK, calendarType, ical.Encode(file))
}
