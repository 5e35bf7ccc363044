package imap

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// The commands of RFC 4314. An identifier is the name of a member of the group, or "anyone" for all its members.

// shownRights adds the letters of older clients (RFC 4314, 2.1.1).
func shownRights(r mailbox.Rights) string {
	if r.Has("k") || r.Has("x") {
		r += "c"
	}
	if r.Has("t") || r.Has("e") {
		r += "d"
	}
	return string(r)
}

// keptRights are those of all letters for which keep holds.
func keptRights(keep func(letter mailbox.Rights) bool) (r mailbox.Rights) {
	for _, letter := range mailbox.AllRights {
		if keep(mailbox.Rights(letter)) {
			r += mailbox.Rights(letter)
		}
	}
	return r
}

func (c *conn) myRights(ctx context.Context, p *imapwire.Parser) error {
	at, err := c.findAtEnd(ctx, p, c.parseName(p.Space()), "")
	if err == nil {
		c.w.Raw("* MYRIGHTS ").AString(c.encodeName(at.fullName())).Linef(" %s", shownRights(at.folder.Rights))
	}
	return err
}

// managers are the ids of those who may always do everything in a mailbox.
func (c *conn) managers(ctx context.Context, o mailbox.Owner) ([]string, error) {
	if o.Group == "" {
		return []string{o.Person}, nil
	}
	g, err := c.server.o.People.Group(ctx, o.Group)
	if err != nil {
		return nil, err
	}
	return g.Managers, nil
}

// acl is the list of a folder, by ids, with its default.
func (at *location) acl() map[string]mailbox.Rights {
	acl := map[string]mailbox.Rights{}
	if at.box.Owner.Group != "" {
		acl[mailbox.Members] = mailbox.MemberRights
	}
	maps.Copy(acl, at.folder.ACL)
	return acl
}

func (c *conn) getACL(ctx context.Context, p *imapwire.Parser) error {
	at, err := c.findAtEnd(ctx, p, c.parseName(p.Space()), "a")
	if err != nil {
		return err
	}
	managers, err := c.managers(ctx, at.box.Owner)
	if err != nil {
		return err
	}
	acl, byName := at.acl(), map[string]mailbox.Rights{}
	for _, id := range managers {
		acl[id] = mailbox.AllRights
	}
	for id, rights := range acl {
		if id == mailbox.Members {
			byName[id] = rights
		} else if person, err := c.server.o.People.Person(ctx, id); err == nil {
			byName[person.Name] = rights
		} else if !errors.Is(err, people.ErrNotFound) {
			return err
		}
	}
	c.w.Raw("* ACL ").AString(c.encodeName(at.fullName()))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		c.w.Raw(" ").AString(name).Raw(" ").AString(shownRights(byName[name]))
	}
	c.w.Raw("\r\n")
	return nil
}

// identify gives the id for an identifier; "": it can have no rights there, whether such a person exists or not.
func (c *conn) identify(ctx context.Context, at *location, name string) (id string, manager bool, _ error) {
	o := at.box.Owner
	if name == mailbox.Members && o.Group != "" {
		return name, false, nil
	}
	person, err := c.server.o.People.PersonByName(ctx, name)
	if errors.Is(err, people.ErrNotFound) {
		return "", false, nil
	} else if err != nil {
		return "", false, err
	}
	if _, listed := at.folder.ACL[person.ID]; !listed && person.ID != o.Person && !person.Belongs(o.Group) {
		return "", false, nil
	}
	managers, err := c.managers(ctx, o)
	return person.ID, slices.Contains(managers, person.ID), err
}

func (c *conn) listRights(ctx context.Context, p *imapwire.Parser) error {
	name, who := c.parseName(p.Space()), p.Space().AString()
	at, err := c.findAtEnd(ctx, p, name, "a")
	if err != nil {
		return err
	}
	id, manager, err := c.identify(ctx, at, who)
	if err != nil {
		return err
	}
	rights := `""`
	if manager {
		rights = shownRights(mailbox.AllRights)
	} else if id != "" {
		rights += " " + strings.Join(strings.Split(shownRights(mailbox.AllRights), ""), " ")
	}
	c.w.Raw("* LISTRIGHTS ").AString(c.encodeName(at.fullName())).Raw(" ").AString(who).Linef(" %s", rights)
	return nil
}

// aclLine ends the parsing, and finds the line that is to be changed.
func (c *conn) aclLine(ctx context.Context, p *imapwire.Parser, name, who string) (*location, string, error) {
	at, err := c.findAtEnd(ctx, p, name, "a")
	if err != nil {
		return nil, "", err
	}
	id, manager, err := c.identify(ctx, at, who)
	if err == nil && (id == "" || manager) {
		err = no("CANNOT", "Rights can be set only in a group's folders, for members who do not look after it.")
	}
	return at, id, err
}

func (c *conn) setACL(ctx context.Context, p *imapwire.Parser) error {
	name, who, change := c.parseName(p.Space()), p.Space().AString(), p.Space().AString()
	change, add := strings.CutPrefix(change, "+")
	change, remove := strings.CutPrefix(change, "-")
	given := mailbox.Rights(strings.NewReplacer("c", "kx", "d", "te").Replace(change))
	if !mailbox.AllRights.Has(given) {
		p.Fail("known rights")
	}
	at, id, err := c.aclLine(ctx, p, name, who)
	if err != nil {
		return err
	}
	old, listed := at.acl()[id]
	if !listed {
		old = at.acl()[mailbox.Members]
	}
	return at.box.SetACL(ctx, at.folder.ID, id, new(keptRights(func(letter mailbox.Rights) bool {
		if given.Has(letter) {
			return !remove
		}
		return (add || remove) && old.Has(letter)
	})))
}

func (c *conn) deleteACL(ctx context.Context, p *imapwire.Parser) error {
	at, id, err := c.aclLine(ctx, p, c.parseName(p.Space()), p.Space().AString())
	if err != nil {
		return err
	}
	var rights *mailbox.Rights
	if id == mailbox.Members { // without a line they would have their default again
		rights = new(mailbox.Rights)
	}
	return at.box.SetACL(ctx, at.folder.ID, id, rights)
}
