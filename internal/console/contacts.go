package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/calendar"
	"grange/internal/calendar/vcard"
	"grange/internal/mail/message"
)

var contactRoutes = append(collectionRoutes("/contacts"),
	page("/contacts", ownCollections, inHome(showContacts)),
	page("/contacts/doubles", ownCollections, inHome(showDoubles)),
	form("/contacts/doubles", "", ownCollections, inCollection(mergeContacts)),
	page("/contacts/card", ownCollections, inCard(showCard)),
	form("/contacts/card", "", ownCollections, inCard(saveCard)),
	form("/contacts/card", "delete", ownCollections, inCard(deleteCard)),
)

const contactsPage = 100

func showContacts(c *call, s *shelf) error {
	all, err := calendar.Contacts(c.ctx, c.param("q"), s.All...)
	if err != nil {
		return err
	}
	some, next := pageFrom(all, c.position("from"), contactsPage)
	return c.show("contacts", struct {
		*shelf
		Query    string
		Contacts []*calendar.Contact
		Next     int
	}{s, c.param("q"), some, next})
}

func showDoubles(c *call, s *shelf) error {
	all, err := calendar.Contacts(c.ctx, "", s.Writable()...)
	if err != nil {
		return err
	}
	pairs := calendar.Doubles(all)
	return c.show("doubles", struct {
		*shelf
		Pairs [][2]*calendar.Contact
	}{s, pairs[:min(len(pairs), 5*contactsPage)]})
}

func mergeContacts(c *call, s *shelf) error {
	return c.saved(s.URL("/doubles"), s.In.Merge(c.ctx, c.param("name"), c.param("other")))
}

// contactLines are her contacts as one types them into "To".
func (c *call) contactLines() (lines []string, err error) {
	const most = 2000
	if c.server.o.Calendars == nil {
		return nil, nil
	}
	err = c.withShelf(calendar.AddressBook, func(s *shelf) error {
		all, err := calendar.Contacts(c.ctx, "@", s.All...)
		for _, one := range all[:min(len(all), most)] {
			for _, address := range one.Emails {
				local, domain, _ := strings.Cut(address, "@")
				lines = append(lines, addressLine([]message.Address{{Name: one.Title, Local: local, Domain: domain}}))
			}
		}
		return err
	})
	return lines, err
}

type cardPage struct {
	*shelf
	*calendar.Object
	card    vcard.Card
	Inputs  []cardInput
	Members []*calendar.Contact
}

// cardInput is one value of a card, or one part of a value, in the form. What has no input stays as it is.
type cardInput struct {
	ID, Label, Type, Value string

	field *vcard.Field
	part  int // -1: the value has no parts
}

// UID and Title are those of the card.
func (p *cardPage) UID() string   { return vcard.UID(p.card) }
func (p *cardPage) Title() string { return vcard.Name(p.card) }

func inCard(handle func(*call, *cardPage) error) func(*call) error {
	return inHome(func(c *call, s *shelf) (err error) {
		p := &cardPage{shelf: s, Object: &calendar.Object{}}
		switch {
		case c.param("name") == "":
			p.card = vcard.Card{"VERSION": {{Value: "3.0"}}, "UID": {{Value: cmp.Or(c.field("uid"), calendar.NewID())}}}
			err = s.chooseTarget(c)
		case s.In == nil:
			err = calendar.ErrNotFound
		default:
			if p.Object, err = s.In.Get(c.ctx, c.param("name")); err == nil {
				p.card, err = vcard.Parse(p.Data)
			}
		}
		if err != nil {
			return err
		}
		p.layOut()
		return handle(c, p)
	})
}

// layOut gives the card empty fields for what can be added.
func (p *cardPage) layOut() {
	say := p.language.say
	add := func(name, kind string, inputs ...cardInput) {
		if len(p.card[name]) == 0 || name == "EMAIL" || name == "TEL" {
			p.card.Add(name, &vcard.Field{})
		}
		for i, f := range p.card[name][:min(len(p.card[name]), 20)] {
			for _, in := range inputs {
				in.ID, in.Type, in.field, in.Value = fmt.Sprintf("%s-%d-%d", name, i, in.part+1), kind, f, f.Value
				if in.part >= 0 {
					in.Value = vcard.Part(f, in.part)
				}
				if strings.Contains(in.Value, "\n") {
					in.Type = "lines"
				}
				p.Inputs = append(p.Inputs, in)
			}
		}
	}
	input := func(label string, part int) cardInput { return cardInput{Label: label, part: part} }
	if vcard.IsGroup(p.card) || p.Name != "" && strings.Trim(p.card.Value("N"), ";") == "" {
		add("FN", "text", input(say("files.name"), -1))
	} else {
		add("N", "text", input(say("card.given"), 1), input(say("card.family"), 0))
	}
	if !vcard.IsGroup(p.card) {
		add("EMAIL", "email", input(say("card.email"), -1))
		add("TEL", "tel", input(say("card.phone"), -1))
		add("ORG", "text", input(say("card.organization"), 0))
		add("ADR", "text", input(say("card.street"), 2), input(say("card.code"), 5), input(say("card.town"), 3),
			input(say("card.country"), 6))
		add("BDAY", "text", input(say("card.birthday"), -1))
	}
	add("NOTE", "lines", input(say("event.description"), -1))
}

func showCard(c *call, p *cardPage) (err error) {
	if members := vcard.Members(p.card); len(members) > 0 {
		if p.Members, err = calendar.Contacts(c.ctx, "", p.In); err != nil {
			return err
		}
		p.Members = slices.DeleteFunc(p.Members, func(one *calendar.Contact) bool {
			return !slices.Contains(members, one.UID)
		})
	}
	if c.field("etag") != p.ETag { // her fields are those of another version
		c.r.PostForm = nil
	}
	return c.show("card", p)
}

func saveCard(c *call, p *cardPage) error {
	name := p.card.Value("N")
	for _, in := range p.Inputs {
		switch typed := strings.ReplaceAll(c.field(in.ID), "\r", ""); {
		case typed == in.Value:
		case in.part >= 0:
			field, _, _ := strings.Cut(in.ID, "-")
			vcard.SetPart(field, in.field, in.part, strings.TrimSpace(typed))
		default:
			in.field.Value = strings.TrimSpace(typed)
		}
	}
	if n := p.card.Get("N"); p.card.Value("N") != name {
		p.card.SetValue("FN", strings.TrimSpace(vcard.Part(n, 1)+" "+vcard.Part(n, 0)))
	}
	for field, all := range p.card {
		p.card[field] = slices.DeleteFunc(all, func(f *vcard.Field) bool {
			return field != "N" && strings.Trim(f.Value, ";") == ""
		})
	}
	if p.Title() == "" {
		return sentence("card.empty")
	}
	if p.card.Value("FN") == "" {
		p.card.SetValue("FN", p.Title())
	}
	cond := calendar.Conditions{IfMatch: []string{c.field("etag")}}
	if p.Name == "" {
		cond = calendar.Conditions{IfNoneMatch: []string{"*"}}
	}
	_, err := p.In.Put(c.ctx, cmp.Or(p.Name, p.UID()+".vcf"), vcard.Encode(p.card), cond)
	if p.Name == "" && errors.Is(err, calendar.ErrPrecondition) {
		err = nil // the form was sent twice
	}
	return c.saved(p.URL(""), err)
}

func deleteCard(c *call, p *cardPage) error {
	if err := p.In.Remove(c.ctx, p.Name, calendar.Conditions{}); err != nil {
		return err
	}
	return c.done("entry-deleted", p.URL(""))
}
