package mta

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

// This file hands over and erases the addresses and domains of an owner who leaves.

func ownerFor(o userdata.Owner) (owner Owner) {
	owner.Person, owner.Group = o.IDs()
	return owner
}

// addressHoldings lists the addresses that stand for a task: a group's, postmaster and abuse, and those that forward by
// a person's rights or only to her. Her personal addresses are never handed over.
func (m *MTA) addressHoldings(_ context.Context, o userdata.Owner) (all []userdata.Holding, _ error) {
	addresses, err := addressesIn(o.Catalog, "")
	if err != nil {
		return nil, err
	}
	isForeign := func(target string) bool {
		p, _ := parsePath(target)
		// Her addresses count also after her erasure has removed them. One that cannot be read is not known to be hers.
		a, _, _ := findSetting(o.Catalog, addressSettings, addressKey(p.base()))
		return a == nil || a.Owner != ownerFor(o)
	}
	for _, a := range addresses {
		h := userdata.Holding{ID: a.Address, Name: a.Address}
		local, _, _ := strings.Cut(a.Address, "@")
		switch {
		case a.Owner == ownerFor(o) && !o.IsGroup && !isRole(local), a.List != "":
			continue
		case a.Owner == ownerFor(o):
			h.Type = userdata.MailAddress
			h.NeedsAccount = true
			h.HandOver = func(ctx context.Context, by people.Actor, to userdata.Owner) error {
				return m.handOverAddress(ctx, by, a, ownerFor(to))
			}
		case a.Owner == Owner{} && !o.IsGroup && !slices.ContainsFunc(a.Forward, isForeign):
			h.Type = userdata.MailAddress
			h.CheckRecipient = func(to userdata.Owner) error {
				_, err := forwardTarget(a, to)
				return err
			}
			h.HandOver = func(ctx context.Context, by people.Actor, to userdata.Owner) error {
				target, err := forwardTarget(a, to)
				if err != nil {
					return err
				}
				return m.ChangeAddress(ctx, by, a.Address, func(s *AddressSettings) { s.Forward = []string{target} })
			}
		case a.ForwardedBy == o.ID:
			grant := m.addressGrant(o.Catalog, a)
			h.Type = userdata.MailForward
			h.Name = grant.Name
			// It holds by the rights of the administrator from then on, since the recipient may have none for it.
			h.HandOver = func(ctx context.Context, by people.Actor, _ userdata.Owner) error { return grant.Adopt(ctx, by) }
		default:
			continue
		}
		all = append(all, h)
	}
	return all, nil
}

// forwardTarget is where an address of the association forwards to once it is handed over.
func forwardTarget(a *Address, to userdata.Owner) (string, error) {
	own, _, err := addressesOf(to.Catalog, ownerFor(to))
	if err != nil {
		return "", err
	}
	first := slices.IndexFunc(own, func(a *Address) bool { return !a.Throwaway })
	if first < 0 {
		return "", &phrase.Error{Kind: phrase.InUse, Phrase: phrase.New("hand-over.no-address", a.Address, to.Name)}
	}
	return own[first].Address, nil
}

// handOverAddress gives an address to a new owner, as an alias and without its forwards.
func (m *MTA) handOverAddress(ctx context.Context, by people.Actor, old *Address, to Owner) error {
	key := addressKey(old.Address)
	return m.o.People.Amend(ctx, by, func(e *people.Amendment) error {
		present, revision, err := findSetting(e.View, addressSettings, key)
		if present == nil || present.Removed || present.Owner != old.Owner {
			return cmp.Or(err, ErrNotFound)
		}
		next := &Address{Address: old.Address, Owner: to, Created: m.o.Now().UTC()}
		next.MembersOnly = present.MembersOnly && to.Group != ""
		e.Write(addressSettings.Change(key, next, revision))
		e.Write(db.RawSetting(ownedSetting).Overwrite(to.id()+"/"+key, new([]byte("1"))))
		e.Note(to.entry(audit.MailAddressAdded, next.Address, m.Called(to)))
		return nil
	})
}

func ownDomains(o userdata.Owner) ([]*Domain, error) {
	all, err := domainSettings.List(o.Catalog)
	return slices.DeleteFunc(all, func(d *Domain) bool { return d.Owner != ownerFor(o) }), err
}

// domainHoldings lists a group's domains, and those of a person in which others have addresses.
func (m *MTA) domainHoldings(_ context.Context, o userdata.Owner) (all []userdata.Holding, _ error) {
	domains, err := ownDomains(o)
	for _, d := range domains {
		addresses, err := addressesIn(o.Catalog, d.Name)
		if err != nil {
			return nil, err
		}
		h := userdata.Holding{Type: userdata.MailDomain, ID: d.Name, Name: d.Name}
		for _, a := range addresses {
			if a.Owner != d.Owner {
				h.Users = append(h.Users, a.Owner.id())
			}
		}
		h.HandOver = func(ctx context.Context, by people.Actor, to userdata.Owner) error {
			return m.editDomain(ctx, by, d.Name, audit.MailDomainChanged, to.Name, func(_ catalog.View, d *Domain) error {
				d.Owner = ownerFor(to)
				return nil
			})
		}
		if o.IsGroup || len(h.Users) > 0 {
			all = append(all, h)
		}
	}
	return all, err
}

// eraseAddresses removes an owner's addresses with their notes and forwards. Each stays reserved.
func (m *MTA) eraseAddresses(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	all, _, err := addressesOf(o.Catalog, ownerFor(o))
	for _, a := range all {
		err = errors.Join(err, m.RemoveAddress(ctx, itself, a.Address))
	}
	return err
}

// eraseDomains removes an owner's domains. One in which others have addresses stays, for administrators to manage.
func (m *MTA) eraseDomains(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	domains, failed := ownDomains(o)
	for _, d := range domains {
		if err := m.RemoveDomain(ctx, itself, d.Name); !people.MailDomainInUse.Matches(err) {
			failed = errors.Join(failed, err)
		}
	}
	return errors.Join(failed, deleteSetting(ctx, m, heldSettings, o.ID))
}

func (m *MTA) eraseLimits(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	err := userdata.InPartition(ctx, m.o.Store, Bucket, usagePartition, func(p db.Partition) error {
		return db.Table[usage]{Prefix: o.ID}.DeleteWhere(ctx, p, func(string, *usage) bool { return true })
	})
	// A stop stays, or the spam that she has queued would leave.
	limits, _, errRead := findSetting(o.Catalog, limitsSettings, o.ID)
	if limits == nil || limits.Stopped {
		return cmp.Or(err, errRead)
	}
	return errors.Join(err, deleteSetting(ctx, m, limitsSettings, o.ID))
}

func deleteSetting[T any](ctx context.Context, m *MTA, s db.Setting[T], key string) error {
	_, err := s.Upsert(ctx, m.o.Catalog, key, func(*T, bool) error { return db.DeleteRow })
	return err
}

// isLeaving reports whether an address is that of a closed account whose data is still kept.
func isLeaving(v catalog.View, address string) bool {
	personID, _ := PersonAt(v, address) // what cannot be read fails the next look-up too
	p, err := people.Snapshot{View: v}.Person(personID)
	return err == nil && p.State == people.Leaving
}
