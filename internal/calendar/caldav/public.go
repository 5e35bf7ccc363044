package caldav

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/files/dav"
	"grange/internal/lib/admission"
	"grange/internal/netx/content"
)

const readMethods = "OPTIONS, GET, HEAD, PROPFIND, REPORT"

// publicMount lets strangers read, also from a script on any home page. serve gets the path after the prefix.
func (s *Server) publicMount(prefix string, serve func(*call, context.Context, string) error) dav.Mount {
	return dav.Mount{
		Name: "public", Prefix: prefix, Public: true,
		Options: map[string]string{
			"DAV": "1, 3, calendar-access", "Allow": readMethods, "Access-Control-Allow-Origin": "*",
			"Access-Control-Allow-Methods": readMethods, "Access-Control-Allow-Headers": "*",
		},
		Serve: func(ctx context.Context, q *dav.Request) error {
			q.W.Header().Set("Access-Control-Allow-Origin", "*")
			q.W.Header().Set("Access-Control-Expose-Headers", "ETag")
			if !slices.Contains(strings.Split(readMethods, ", "), q.Method) {
				return dav.ErrDenied
			}
			if !s.strangers.Add(q.Client.String(), 1) {
				return admission.ErrBusy
			}
			defer s.strangers.Add(q.Client.String(), -1)
			return explain(serve(&call{Request: q, o: &s.o}, ctx, strings.TrimPrefix(q.URL.Path, prefix)), &resource{})
		},
	}
}

// servePublished serves OWNER/NAME.ics, .xml and .html as files, and OWNER/NAME/ as a collection.
func (c *call) servePublished(ctx context.Context, rest string) error {
	owner, rest, _ := strings.Cut(rest, "/")
	name, entry, inside := strings.Cut(rest, "/")
	extension := path.Ext(name)
	if inside || !slices.Contains([]string{".ics", ".xml", ".html"}, extension) {
		extension = ""
	}
	name = strings.TrimSuffix(name, extension)
	one, err := c.o.Calendars.Published(ctx, owner, name)
	if err != nil {
		return err
	}
	r := collectionAt(publicPath+owner+"/"+name+"/", one)
	switch {
	case entry != "":
		r = r.member(entry, nil)
	case extension != "" && c.Method != http.MethodGet && c.Method != http.MethodHead:
		return dav.ErrMethod
	case extension == ".html":
		return c.showPage(ctx, one)
	case extension == ".xml":
		return c.exportXML(ctx, one)
	}
	return c.dispatch(ctx, r)
}

func (c *call) serveLinked(ctx context.Context, file string) error {
	if c.Method != http.MethodGet && c.Method != http.MethodHead {
		return dav.ErrMethod
	}
	link, err := c.o.Calendars.Linked(ctx, strings.TrimSuffix(file, ".ics"))
	if err != nil {
		return err
	}
	c.W.Header().Set("X-Robots-Tag", "noindex")
	return c.export(ctx, cmp.Or(link.Title, link.Calendars[0].Title()), link.Calendars...)
}

// redirectSOGo keeps the addresses USER/Calendar/ID alive that home pages have from SOGo.
func (c *call) redirectSOGo(_ context.Context, rest string) error {
	owner, name, ok := strings.Cut(rest, "/Calendar/")
	if !ok {
		return dav.ErrNotFound
	}
	status := http.StatusPermanentRedirect
	if c.Method == http.MethodGet { // old readers of feeds know only this one
		status = http.StatusMovedPermanently
	}
	http.Redirect(c.W, c.Request.Request, dav.Escape(publicPath+owner+"/"+name), status)
	return nil
}

// exportTag is the entity tag of collections as one file.
func exportTag(title string, collections ...*calendar.Collection) string {
	hash := sha256.New()
	for _, one := range collections {
		fmt.Fprintln(hash, one.Token, title)
	}
	return fmt.Sprintf("%x", hash.Sum(nil)[:16])
}

// stream answers with what write writes, unless the client has it already.
func (c *call) stream(tag, mediaType string, write func(*bufio.Writer) error) error {
	if err := cmp.Or(c.Check(tag), c.Take(pageBytes)); err != nil {
		return err
	}
	c.setTag("ETag", tag)
	if c.W.Header().Set("Content-Type", mediaType); c.Method == http.MethodHead {
		return nil
	}
	w := bufio.NewWriterSize(content.Watched(c.W, dav.Patience), 32<<10)
	if err := write(w); err != nil {
		c.W.Header().Del("ETag")
		return err
	}
	return w.Flush()
}

func (c *call) export(ctx context.Context, title string, all ...*calendar.Collection) error {
	return c.stream(exportTag(title, all...), collectionAt("", all[0]).mediaType(), func(w *bufio.Writer) error {
		return calendar.Export(ctx, w, title, all...)
	})
}

// exportXML writes xCal (RFC 6321), which SOGo calls "WebDAV XML".
func (c *call) exportXML(ctx context.Context, one *calendar.Collection) error {
	return c.stream(exportTag(one.Title(), one), "application/xml; charset=utf-8", func(w *bufio.Writer) error {
		head, zones := ical.NewCalendar(), ical.Joiner{}
		ical.SetText(head, "X-WR-CALNAME", one.Title())
		fmt.Fprintf(w, "%s<icalendar xmlns=%q><vcalendar>%s<components>\n", xml.Header, nsXCal,
			xcalComponent(head).Children[0].Marshal())
		counted := 0
		err := one.Each(ctx, calendar.Range{}, func(o *calendar.Object) error {
			// Each value becomes an element. The memory of the largest entry is counted.
			need := max(counted, 4*len(o.Data)+256*strings.Count(string(o.Data), ","))
			file, err := ical.Parse(append(zones.Append(ical.Head(""), o.Data), ical.Tail...))
			err, counted = cmp.Or(err, c.Take(need-counted)), need
			for i := 0; err == nil && i < len(file.Children); i++ {
				_, err = w.Write(append(xcalComponent(file.Children[i]).Marshal(), '\n'))
			}
			return err
		})
		if err == nil {
			_, err = w.WriteString("</components></vcalendar></icalendar>\n")
		}
		return err
	})
}
