package mta

import (
	"context"
	"errors"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/mta/dsn"
	"grange/internal/store/db"
)

// errForwardLapsed is temporary, so that senders keep the mail until somebody adopts or replaces the forward.
var errForwardLapsed = dsn.New(450, "4.2.1 forwarding from this address is paused")

// isActive is false for a person who cannot be read.
func isActive(v catalog.View, personID string) bool {
	_, err := activeMember(v, personID)
	return err == nil
}

// forwardHolds tells whether the address may forward now: its owner is active, and whoever set that up still could.
func (a *Address) forwardHolds(v catalog.View) bool {
	if a.Owner.Person != "" && !isActive(v, a.Owner.Person) {
		return false
	}
	return actsFor(v, people.Actor{Person: a.ForwardedBy}, a.Owner)
}

// ruleHolds tells whether the rules of a mailbox may forward now. issuer is that of a filter.Forward.
func ruleHolds(v catalog.View, o Owner, issuer string) bool {
	if o.Person != "" {
		return isActive(v, o.Person)
	}
	if issuer == "" {
		return true
	}
	all := people.Snapshot{View: v}
	p, err := all.Person(issuer)
	if err != nil {
		return false
	}
	manages, err := all.Manages(p, o.Group)
	return err == nil && manages
}

// noteForwarder records who has set the forwards of an address.
func (m *MTA) noteForwarder(a *Address, by people.Actor) {
	a.ForwardedBy = ""
	if len(a.Forward) > 0 && m.o.People.HasFormat(format.Five) {
		a.ForwardedBy = by.Person
	}
}

// forwardGrants lists the forwards of a person's own mail, and those that she has set up for others.
func (m *MTA) forwardGrants(ctx context.Context, p *people.Person) (all []people.Grant, _ error) {
	v := m.o.Catalog.View()
	addresses, err := addressesIn(v, "")
	if err != nil {
		return nil, err
	}
	for _, a := range addresses {
		if len(a.Forward) > 0 && (a.Owner.Person == p.ID || a.ForwardedBy == p.ID) {
			all = append(all, m.addressGrant(v, a))
		}
	}
	groups, err := m.o.People.Groups(ctx)
	if err != nil {
		return nil, err
	}
	accounts := map[Owner]id.Account{{Person: p.ID}: p.Account}
	for _, g := range groups {
		accounts[Owner{Group: g.ID}] = g.Account
	}
	for o, account := range accounts {
		settings, err := m.o.Mailboxes.StoredSettings(ctx, account)
		if errors.Is(err, mailbox.ErrNoMailbox) {
			continue
		}
		if err != nil {
			return nil, err
		}
		forwards, err := filter.Forwards(ctx, settings)
		if err != nil {
			return nil, err
		}
		for _, f := range forwards {
			if o.Person == p.ID || f.Issuer == p.ID {
				all = append(all, m.ruleGrant(v, o, settings, f))
			}
		}
	}
	return all, nil
}

func (o Owner) groups() []string {
	if o.Group == "" {
		return nil
	}
	return []string{o.Group}
}

func (m *MTA) addressGrant(v catalog.View, a *Address) people.Grant {
	change := func(ctx context.Context, by people.Actor, edit func(catalog.View, *Address) error) error {
		return m.o.People.Amend(ctx, by, func(e *people.Amendment) error {
			now, revision, err := findSetting(e.View, addressSettings, addressKey(a.Address))
			if err != nil {
				return err
			}
			if now == nil || !slices.Equal(now.Forward, a.Forward) {
				return people.ErrNotFound
			}
			if err := edit(e.View, now); err != nil {
				return err
			}
			e.Set(addressSettings.Prefix+addressKey(a.Address), db.Encode(now), revision)
			e.Note(now.Owner.entry(audit.MailAddressChanged, now.Address, now.recipients(m.Called(now.Owner))))
			return nil
		})
	}
	g := people.Grant{
		Kind: people.GrantForward, ID: a.Address, Name: a.Address + " → " + strings.Join(a.Forward, ", "),
		Groups: a.Owner.groups(), Created: a.Created, Lapsed: !a.forwardHolds(v),
	}
	g.Revoke = func(ctx context.Context, by people.Actor) error {
		return change(ctx, by, func(_ catalog.View, now *Address) error {
			now.Forward, now.ForwardedBy = nil, ""
			now.Removed = now.Owner == Owner{} // nobody is left to get its mail
			return nil
		})
	}
	if a.ForwardedBy != "" && a.ForwardedBy != a.Owner.Person {
		g.Adopt = func(ctx context.Context, by people.Actor) error {
			return change(ctx, by, func(v catalog.View, now *Address) error {
				if !actsFor(v, by, now.Owner) {
					return errNotAllowed
				}
				m.noteForwarder(now, by)
				return nil
			})
		}
	}
	return g
}

func (m *MTA) ruleGrant(v catalog.View, o Owner, settings db.Partition, f filter.Forward) people.Grant {
	g := people.Grant{
		Kind: people.GrantForward, ID: o.id() + " " + f.To, Name: m.Called(o) + " → " + f.To, Groups: o.groups(),
		Lapsed: !ruleHolds(v, o, f.Issuer),
		Revoke: func(ctx context.Context, _ people.Actor) error { return filter.EndForward(ctx, settings, f) },
	}
	if f.To == "" {
		g.Kind, g.Name, g.PrivateName = people.GrantSieveScript, m.Called(o), f.Script
	}
	if o.Group != "" {
		g.Adopt = func(ctx context.Context, by people.Actor) error {
			if !ruleHolds(m.o.Catalog.View(), o, by.Person) {
				return people.MailNotAllowed.Errorf("only a manager of the group can take over its mail rules")
			}
			if err := m.o.People.AuditLog().Record(ctx, by, o.entry(audit.MailAddressChanged, m.Called(o), f.To)); err != nil {
				return err
			}
			return filter.AdoptForward(ctx, settings, f, by.Person)
		}
	}
	return g
}
