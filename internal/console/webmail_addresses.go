package console

import (
	"errors"
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/dsn"
)

type addressesPage struct {
	*desk
	Addresses []*mta.Address
	Programs  []Setting
	// Domains are those of the mailbox's owner, each with the records that it needs.
	Domains map[string][]mta.Record
	// Proof is for the domain that was typed.
	Proof mta.Record
}

// IsHers tells whether she may remove an address.
func (p *addressesPage) IsHers(a *mta.Address) bool {
	return a.Throwaway || p.Domains[a.Address[strings.LastIndex(a.Address, "@")+1:]] != nil
}

func showMailAddresses(c *call, d *desk) (err error) {
	post, owner := c.server.o.Mail.MTA, mta.Owner(d.Owner)
	p := &addressesPage{desk: d, Domains: make(map[string][]mta.Record), Proof: mta.Proof(c.typedDomain(), owner)}
	if p.Addresses, err = post.Addresses(c.ctx, c.person()); err != nil {
		return err
	}
	p.Addresses = slices.DeleteFunc(p.Addresses, func(a *mta.Address) bool {
		return owner.Group != "" && a.Owner != owner
	})
	p.Programs = c.programSettings(people.ForMail)
	domains, err := post.Domains(c.ctx)
	for i := 0; err == nil && i < len(domains); i++ {
		if domains[i].Owner == owner {
			p.Domains[domains[i].Name], err = post.Records(domains[i])
		}
	}
	if err != nil {
		return err
	}
	return c.show("mail-addresses", p)
}

func (c *call) typedDomain() string { return strings.ToLower(strings.Trim(c.field("domain"), " .")) }

// changeAddresses leaves it to package mta who may do what.
func changeAddresses(c *call, d *desk) (err error) {
	switch post, owner := c.server.o.Mail.MTA, mta.Owner(d.Owner); c.route.do {
	case "throw-away":
		_, err = post.AddThrowaway(c.ctx, c.actor(), strings.TrimSpace(c.field("note")))
	case "add":
		address := strings.TrimSpace(c.field("local")) + "@" + c.field("at")
		_, err = post.AddAddress(c.ctx, c.actor(), address, owner, mta.AddressSettings{})
	case "delete":
		err = post.RemoveAddress(c.ctx, c.actor(), c.field("address"))
	case "add-domain":
		_, err = post.AddDomain(c.ctx, c.actor(), c.typedDomain(), owner)
	case "delete-domain":
		err = post.RemoveDomain(c.ctx, c.actor(), c.field("at"))
	}
	if err != nil {
		return err
	}
	return c.done("saved", d.URL("/addresses"))
}

// explainMTA says why a message is not sent; "" for other errors.
func (c *call) explainMTA(err error) string {
	status, refused := errors.AsType[*dsn.Status](err)
	switch say := c.language.say; {
	case errors.Is(err, mta.ErrNotFound):
		return say("mail.no-such-address")
	case !refused:
		return ""
	case errors.Is(err, mta.ErrLimit):
		return say("mail.too-many")
	case errors.Is(err, mta.ErrStopped):
		return say("mail.stopped")
	case status.Enhanced == "5.1.1":
		return say("mail.unknown", status.Text)
	default:
		return say("mail.not-sent", status.Text)
	}
}
