package webdav

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/files/dav"
)

const (
	nsWindows = "urn:schemas-microsoft-com:"
	// windowsModified is how Explorer sets the date of a file.
	windowsModified = "Win32LastModifiedTime"
	// locksShown is how many of its shared locks a resource tells of.
	locksShown = 16
	// pageBytes is the memory that a page of a listing is counted as.
	pageBytes = 256 << 10
)

// live are the properties of the namespace "DAV:" that allprop gives.
var live = []string{
	"resourcetype", "displayname", "getcontentlength", "getcontenttype", "getetag", "getlastmodified", "creationdate",
	"supportedlock", "lockdiscovery",
}

// listing is the answer to a PROPFIND (RFC 4918 §9.1).
type listing struct {
	*dav.Multistatus
	find  *dav.Find
	depth int
	in    *resource // nil: the top folder
	room  func() (room, error)
	// readFolder gives a page of a folder of in.tree.
	readFolder func(ctx context.Context, folder, after string) ([]*files.Info, string, error)
	// override, if set, is asked for each property first. ok is false if it leaves that one alone.
	override func(*files.Info, xml.Name) (e *dav.Element, ok bool, err error)
}

// room is bytes of a quota; left is -1 without a limit.
type room struct{ used, left int64 }

func (c *call) newListing(count func() (room, error)) (l *listing, err error) {
	l = &listing{Multistatus: c.Multistatus(), in: c.resource, room: sync.OnceValues(count)}
	if l.find, err = c.ReadFind(); err != nil {
		return nil, err
	}
	switch l.depth, err = c.Depth(dav.Infinity); {
	case err != nil:
		return nil, err
	case l.in != nil && !files.IsFolder(c.path):
		l.depth = 0
	case l.depth == dav.Infinity:
		return nil, dav.ErrFiniteDepth
	}
	return l, c.Take(l.depth * pageBytes)
}

// serveTop answers for the folder whose members are the person's buckets.
func (c *call) serveTop(ctx context.Context) error {
	switch c.Method {
	case http.MethodGet, http.MethodHead:
		return c.getFolder()
	case "MKCOL":
		return files.ErrExists
	case "PROPFIND":
	default:
		return errTop
	}
	l, err := c.newListing(func() (r room, err error) {
		r.used, r.left, err = c.files.Room(ctx, c.Person)
		return r, err
	})
	if err != nil {
		return err
	}
	all := []*files.Info{{Modified: c.Person.Created, Stored: c.Person.Created}}
	if l.depth > 0 {
		buckets, err := c.files.Buckets(ctx, c.Person)
		if err != nil {
			return err
		}
		all = append(all, buckets...)
	}
	if err := l.add(all...); err != nil {
		return err
	}
	return l.Close()
}

func (c *call) propfind(ctx context.Context) error {
	if c.shown() == nil {
		return dav.ErrNotFound
	}
	l, err := c.newListing(func() (r room, err error) {
		r.used, r.left, err = c.tree.Room(ctx)
		return r, err
	})
	if err != nil {
		return err
	}
	if c.view != nil {
		return c.propfindInView(ctx, l)
	}
	l.readFolder = c.tree.ReadFolder
	err = l.add(c.shown())
	if err == nil && l.depth > 0 {
		err = l.addMembers(ctx)
	}
	if err != nil {
		return err
	}
	return l.Close()
}

func (l *listing) addMembers(ctx context.Context) error {
	reserved := map[string]*files.Info{}
	for _, lock := range l.in.locks {
		if folder, _ := files.Split(lock.Key); folder == l.in.path && !files.IsFolder(lock.Key) {
			reserved[lock.Key] = l.in.reserved(lock.Key)
		}
	}
	for after := ""; ; {
		page, next, err := l.readFolder(ctx, l.in.path, after)
		if err != nil {
			return err
		}
		for _, i := range page {
			delete(reserved, strings.TrimSuffix(i.Path, "/"))
		}
		if after = next; next == "" {
			return l.add(slices.AppendSeq(page, maps.Values(reserved))...)
		}
		if err := l.add(page...); err != nil {
			return err
		}
	}
}

func (l *listing) add(all ...*files.Info) error {
	for _, i := range all {
		url := Prefix + i.Path
		if l.in != nil {
			url = l.in.url(i.Path)
		}
		var names []xml.Name
		for _, name := range live {
			names = append(names, xml.Name{Space: dav.NS, Local: name})
		}
		for _, key := range slices.Sorted(maps.Keys(i.Properties)) {
			local, space, _ := strings.Cut(key, " ")
			names = append(names, xml.Name{Space: space, Local: local})
		}
		response, err := l.find.Response(url, names, func(asked *dav.Element) (*dav.Element, error) {
			return l.property(i, url, asked.Name)
		})
		if err == nil {
			err = l.Add(response)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keyOf is the name under which a dead property is stored.
func keyOf(name xml.Name) string { return name.Local + " " + name.Space }

// property is one of a file or a folder (§15); nil: it does not have it.
func (l *listing) property(i *files.Info, url string, name xml.Name) (*dav.Element, error) {
	if l.override != nil {
		if e, ok, err := l.override(i, name); ok || err != nil {
			return e, err
		}
	}
	e, folder := &dav.Element{Name: name}, files.IsFolder(i.Path)
	switch {
	case e.Is(dav.NS, "getlastmodified"), e.Is(nsWindows, windowsModified):
		e.Text = i.Modified.UTC().Format(http.TimeFormat)
	case name.Space != dav.NS:
		if stored, ok := i.Properties[keyOf(name)]; ok {
			return dav.ParseXML([]byte(stored))
		}
		return nil, nil
	case name.Local == "resourcetype":
		if folder {
			e.Children = append(e.Children, dav.D("collection"))
		}
	case name.Local == "displayname":
		_, e.Text = files.Split(url)
	case name.Local == "creationdate":
		e.Text = slices.MinFunc([]time.Time{i.Stored, i.Modified}, time.Time.Compare).UTC().Format(time.RFC3339)
	case name.Local == "getcontentlength" && !folder:
		e.Text = strconv.FormatInt(i.Size, 10)
	case name.Local == "getcontenttype" && !folder:
		e.Text = cmp.Or(i.MediaType, "application/octet-stream")
	case name.Local == "getetag" && !folder:
		e.Text = `"` + i.ETag + `"`
	case name.Local == "supportedlock":
		for _, scope := range []string{"exclusive", "shared"} {
			entry := dav.D("lockentry", dav.D("lockscope", dav.D(scope)), dav.D("locktype", dav.D("write")))
			e.Children = append(e.Children, entry)
		}
	case name.Local == "lockdiscovery":
		for n := 0; l.in != nil && n < len(l.in.locks) && len(e.Children) < locksShown; n++ {
			if l.in.locks[n].Covers(i.Path) {
				e.Children = append(e.Children, l.in.activeLock(&l.in.locks[n]))
			}
		}
	case folder && (l.in != nil || i.Path == ""):
		return l.quota(e)
	default:
		return nil, nil
	}
	return e, nil
}

// quota fills in a property of RFC 4331; nil: it is none.
func (l *listing) quota(e *dav.Element) (*dav.Element, error) {
	switch e.Name.Local {
	case "quota-used-bytes":
		r, err := l.room()
		return e.WithText(strconv.FormatInt(r.used, 10)), err
	case "quota-available-bytes":
		if r, err := l.room(); r.left >= 0 || err != nil {
			return e.WithText(strconv.FormatInt(r.left, 10)), err
		}
	}
	return nil, nil
}

// proppatch sets dead properties, and the date of a file (§9.2).
func (c *call) proppatch(ctx context.Context) error {
	if c.shown() == nil {
		return dav.ErrNotFound
	}
	patch, err := c.ReadPatch()
	if err != nil {
		return err
	}
	if c.isStarChange(patch) {
		return c.changeStar(ctx, patch)
	}
	d, bytes := files.Description{Properties: map[string]string{}}, 0
	for _, change := range patch {
		switch p := change.Prop; {
		case p.Is(nsWindows, windowsModified), p.Is(dav.NS, "getlastmodified"), p.Is(dav.NS, "lastmodified"):
			if d.Modified = parseTime(p.Value()); d.Modified.IsZero() {
				change.Refused = dav.Refuse(http.StatusConflict, "This is no date.")
			}
		case p.Name.Space == dav.NS:
			change.Refused = dav.ErrProtected
		case change.Remove:
			d.Properties[keyOf(p.Name)] = ""
		default:
			d.Properties[keyOf(p.Name)] = string(p.Marshal())
			bytes += len(d.Properties[keyOf(p.Name)])
		}
	}
	switch {
	case patch.Refused():
	case bytes > object.PropertiesMax:
		err = files.ErrProperties
	default:
		if err = c.storeReserved(ctx); err == nil {
			d.Condition = c.condition()
			err = c.tree.SetProperties(ctx, c.path, d)
		}
	}
	if errors.Is(err, files.ErrProperties) {
		for _, change := range patch {
			change.Refused = dav.Refuse(http.StatusInsufficientStorage, "The properties are too long.")
		}
	} else if err != nil {
		return err
	}
	return c.SendPatch(patch)
}
