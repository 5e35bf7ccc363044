package ldap

import (
	"context"
	"time"

	"golang.org/x/crypto/cryptobyte/asn1"
)

const (
	tagEntry asn1.Tag = 0x64
	// attributesMax is how many attributes a search may name.
	attributesMax = 500
)

// search is what a client asks for (RFC 4511, 4.5.1).
type search struct {
	base      string
	scope     scope
	sizeLimit int // 0: none
	timeLimit time.Duration
	typesOnly bool
	filter    filter
	selection selection
	page      *page // nil: all at once
	// inOldContainer says that base is a container of an earlier directory, whose entries are anywhere in the tree.
	inOldContainer bool
}

func (c *call) readSearch() (*search, error) {
	d := &c.body
	s := &search{base: d.text(), scope: scope(d.number(tagEnum))}
	d.number(tagEnum) // how to follow aliases: there are none
	s.sizeLimit = d.number(tagInteger)
	s.timeLimit = time.Duration(d.number(tagInteger)) * time.Second
	s.typesOnly = d.boolean()
	var err error
	if s.filter, err = new(filterReader).read(d, 1); err != nil {
		return nil, err
	}
	list := d.inside()
	for n := 0; list.more(); n++ {
		if n == attributesMax {
			return nil, refuse(AdminLimitExceeded, "The search names more than %d attributes.", attributesMax)
		}
		s.selection.add(list.text())
	}
	if list.err != nil {
		return nil, list.err
	}
	if s.scope > scopeAll {
		return nil, refuse(ProtocolError, "There is no scope with the number %d.", s.scope)
	}
	s.page, err = readPage(c.controls[pagedResults])
	return s, err
}

// selection is which attributes the client wants; without any it is all that are not operational.
type selection struct {
	named            map[*attributeType]bool
	some             bool // it said something
	user, operations bool // "*" and "+"
}

func (s *selection) add(name string) {
	s.some = true
	switch t := attributeNamed(name); {
	case name == "*":
		s.user = true
	case name == "+":
		s.operations = true
	case t != nil: // "1.1", which means none, is none either
		if s.named == nil {
			s.named = map[*attributeType]bool{}
		}
		s.named[t] = true
	}
}

func (s *selection) has(t *attributeType) bool {
	if t.operational {
		return s.operations || s.named[t]
	}
	return s.user || !s.some || s.named[t]
}

// search answers with the entries that are wanted.
func (c *call) search(ctx context.Context) error {
	s, err := c.readSearch()
	if err != nil {
		return err
	}
	t, err := c.conn.currentTree()
	if err != nil {
		return err
	}
	at, err := t.find(s.base)
	if t.old.hasContainer(s.base) && (err != nil || t.showsOld && at.section != atBase) {
		t.showsOld = true
		s.inOldContainer = true
		at = place{section: atBase}
	} else if err != nil {
		return err
	}
	if e := c.conn.open(at); e != nil && (s.scope == scopeBase || at.section == atSchema) {
		return c.sendIfWanted(s, e)
	}
	if c.conn.reader == nil {
		return refuse(InsufficientAccessRights, "Only somebody who has signed in may see this: bind first.")
	}
	if err := c.share.Enter(); err != nil {
		return err
	}
	if s.timeLimit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.timeLimit)
		defer cancel()
	}
	if s.inOldContainer && s.scope == scopeBase {
		return c.sendIfWanted(s, oldContainer(s.base))
	}
	return c.sendFound(ctx, s, c.conn.walk(t, at))
}

// open is the entry at a place that everybody may read; nil: it is none.
func (c *conn) open(at place) *entry {
	switch at.section {
	case atRoot:
		return c.root()
	case atSchema:
		return c.server.tree.schema()
	default:
		return nil
	}
}

// root is what the server says of itself (RFC 4512, 5.1).
func (c *conn) root() *entry {
	e := &entry{}
	e.add("objectClass", "top")
	e.add("subschemaSubentry", schemaDN)
	e.add("namingContexts", c.server.tree.base)
	e.add("supportedLDAPVersion", "3")
	e.add("supportedControl", pagedResults, manageDsaIT)
	extensions := []string{whoAmI}
	if c.mayStartTLS() {
		extensions = append(extensions, startTLS)
	}
	e.add("supportedExtension", extensions...)
	e.add("supportedFeatures", "1.3.6.1.4.1.4203.1.5.1", "1.3.6.1.4.1.4203.1.5.3") // "+", and filters like (&)
	e.add("vendorName", "Grange")
	return e
}

func (c *call) sendIfWanted(s *search, e *entry) error {
	if s.filter.match(e) != yes {
		return nil
	}
	return c.sendEntry(s, e)
}

// sendFound goes through the tree.
func (c *call) sendFound(ctx context.Context, s *search, w *walk) error {
	w.scope, w.filter = s.scope, &s.filter
	if s.inOldContainer {
		w.scope = scopeAll
	}
	if w.base.name != "" {
		if _, err := w.entry(ctx); err != nil {
			return err
		}
	}
	if s.page != nil {
		w.after = s.page.after
		c.page = &page{}
		if s.page.size == 0 { // the client wants no more of it
			return nil
		}
	}
	var last position
	for e, err := range w.entries(ctx) {
		switch {
		case err != nil:
			return err
		case s.filter.match(e) != yes, s.inOldContainer && (e.at.id == "" || !isWithin(e.dn, s.base, s.scope)):
			continue
		case s.sizeLimit > 0 && c.entries == s.sizeLimit:
			return refuse(SizeLimitExceeded, "There are more entries than the size limit of %d.", s.sizeLimit)
		case s.page != nil && c.entries == s.page.size:
			c.page.after = &last
			return nil
		}
		if err := c.sendEntry(s, e); err != nil {
			return err
		}
		last = e.at
	}
	return nil
}

// walk begins at a place.
func (c *conn) walk(t *tree, at place) *walk {
	return &walk{tree: t, directory: c.server.o.Directory, reader: *c.reader, base: at}
}

// entry is the one at which the walk begins. What the reader may not see is not there.
func (w *walk) entry(ctx context.Context) (*entry, error) {
	err := ErrNotFound
	switch {
	case !w.sees(w.base):
	case w.base.section == aPerson:
		var p *Person
		if p, err = w.directory.Person(ctx, w.base.name); err == nil {
			return w.tree.person(p), nil
		}
	case w.base.section == aGroup:
		var g *Group
		if g, err = w.directory.Group(ctx, w.base.name); err == nil {
			return w.tree.group(g), nil
		}
	default:
		return w.tree.branch(w.base.section), nil
	}
	return nil, err
}

// sendEntry sends an entry. What was sent before is not kept.
func (c *call) sendEntry(s *search, e *entry) error {
	c.entries++
	c.conn.write(c.id, tagEntry, func(b *encoder) {
		addText(b, tagString, e.dn)
		b.AddASN1(tagSequence, func(b *encoder) {
			for _, a := range e.attributes {
				if s.selection.has(a.attributeType) {
					addAttribute(b, a, s.typesOnly)
				}
			}
		})
	}, nil)
	return c.conn.flushOver(outMax)
}

func addAttribute(b *encoder, a attribute, typesOnly bool) {
	b.AddASN1(tagSequence, func(b *encoder) {
		addText(b, tagString, a.name())
		b.AddASN1(tagSet, func(b *encoder) {
			for _, v := range a.values {
				if !typesOnly {
					addText(b, tagString, v)
				}
			}
		})
	})
}

// compare tells whether an entry has a value (RFC 4511, 4.10).
func (c *call) compare(ctx context.Context) error {
	name := c.body.text()
	assertion := c.body.inside()
	attribute, value := assertion.text(), assertion.text()
	if assertion.err != nil {
		return assertion.err
	}
	t, err := c.conn.currentTree()
	if err != nil {
		return err
	}
	at, err := t.find(name)
	if err != nil {
		return err
	}
	e := c.conn.open(at)
	if e == nil {
		if c.conn.reader == nil {
			return refuse(InsufficientAccessRights, "Only somebody who has signed in may see this: bind first.")
		}
		if e, err = c.conn.walk(t, at).entry(ctx); err != nil {
			return err
		}
	}
	f := filter{tag: filterEqual}
	switch f.about(attributeNamed(attribute), value); {
	case f.attribute == nil:
		return refuse(UndefinedAttributeType, "There is no attribute %.100q with such values.", attribute)
	case e.values(f.attribute) == nil:
		return refuse(NoSuchAttribute, "The entry has no %s.", f.attribute.name())
	case f.match(e) == yes:
		return refuse(CompareTrue, "")
	default:
		return refuse(CompareFalse, "")
	}
}

// page is a part of a search (RFC 2696): how much, and after which entry. The place is all that the cookie says, so a
// client that makes one up only begins elsewhere.
type page struct {
	size  int
	after *position // nil: from the beginning, or to the end
}

func readPage(control []byte) (*page, error) {
	if control == nil {
		return nil, nil //nolint:nilnil // no page is all at once
	}
	d := (&decoder{rest: control}).inside()
	p, cookie := &page{size: d.number(tagInteger)}, d.text()
	if d.err != nil || cookie == "" {
		return p, d.err
	}
	s := section(cookie[0] - '0')
	if s > aGroup {
		return nil, refuse(UnwillingToPerform, "The cookie of the paged search is not from here: begin anew.")
	}
	p.after = &position{s, cookie[1:]}
	return p, nil
}

func (p *page) control() []byte {
	var b encoder
	b.AddASN1(tagSequence, func(b *encoder) {
		b.AddASN1Int64(0) // how many there are in all is not known
		cookie := ""
		if p.after != nil {
			cookie = string('0'+rune(p.after.section)) + p.after.id
		}
		addText(b, tagString, cookie)
	})
	return b.BytesOrPanic()
}
