package console

import (
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/mail/mta"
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
