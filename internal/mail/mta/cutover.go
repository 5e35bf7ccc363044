package mta

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/mail/mta/outbound"
	"grange/internal/store/db"
)

// During the cut-over of a domain, its old mail server still has some of the mailboxes. Mail for an owner who is held,
// and for addresses that are unknown here, is passed on to that server; see pass_on.go. Both settings need format.Five.
var (
	cutoverSettings = db.Setting[domainCutover]{Prefix: settingPrefix + "cutover/"} // by addressKey of the domain
	heldSettings    = db.Setting[heldMailbox]{Prefix: settingPrefix + "held/"}      // by the id of the owner
)

// heldPerChange is how many mailboxes one change of the catalog holds or switches. Each has an entry in the audit log.
const heldPerChange = 25

type domainCutover struct {
	Domain    string         `json:"domain"`
	OldServer outbound.Relay `json:"old_server"`
}

// heldMailbox says that the mail of an owner still goes to the old server. It counts only while the domain of its
// address is being cut over.
type heldMailbox struct {
	Owner Owner `json:"owner"`
	// Address is that by which the old server knows the mailbox.
	Address string `json:"address"`
}

// Cutover is the state of one domain that is being cut over.
type Cutover struct {
	Domain    string
	OldServer string // as a URL
	Held      []Owner
}

// CutoverChange begins, changes or ends the cut-over of domains.
type CutoverChange struct {
	Domains []string
	// OldServer begins the cut-over, or names another server; nil: it stays.
	OldServer *outbound.Relay
	// Hold has the mail of owners go to the old server. Those without an address at the domains are skipped.
	Hold []Owner
	// Switch has it delivered here from now on.
	Switch []Owner
	// End switches everybody, and stops passing on unknown addresses.
	End bool
}

func loadCutover(v catalog.View, domain string) (*domainCutover, uint64, error) {
	return findSetting(v, cutoverSettings, addressKey(domain))
}

// heldAddress is where the mail of an owner goes at the old server; "": it is delivered here.
func heldAddress(v catalog.View, o Owner) (string, error) {
	if o == (Owner{}) {
		return "", nil
	}
	held, _, err := findSetting(v, heldSettings, o.id())
	if held == nil {
		return "", err
	}
	c, _, err := loadCutover(v, domainOf(held.Address))
	if c == nil {
		return "", err
	}
	return held.Address, nil
}

// Cutovers lists the domains that are being cut over.
func (m *MTA) Cutovers(ctx context.Context) ([]Cutover, error) {
	v, err := m.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	domains, err := cutoverSettings.List(v)
	if err != nil {
		return nil, err
	}
	held, err := heldSettings.List(v)
	if err != nil {
		return nil, err
	}
	var all []Cutover
	for _, d := range domains {
		c := Cutover{Domain: d.Domain, OldServer: d.OldServer.URL()}
		for _, h := range held {
			if domainOf(h.Address) == d.Domain {
				c.Held = append(c.Held, h.Owner)
			}
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b Cutover) int { return cmp.Compare(a.Domain, b.Domain) })
	return all, nil
}

// ChangeCutover is for administrators, since the old server may be at any address and gets people's mail. It takes
// several steps, and may be repeated.
func (m *MTA) ChangeCutover(ctx context.Context, by people.Actor, change CutoverChange) error {
	v, err := m.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	if !actsFor(v, by, Owner{}) {
		return errNotAllowed
	}
	if !m.o.People.HasFormat(format.Five) {
		return fmt.Errorf("cut over a mail domain: %w", format.ErrNotYet)
	}
	var domains []string
	for _, text := range change.Domains {
		name, _ := parseDomain(text)
		if d, err := loadDomain(v, name); d == nil {
			return cmp.Or(err, people.MailDomainInvalid.Errorf("%q is none of our mail domains: add it first", text))
		}
		domains = append(domains, name)
	}
	// Mailboxes are held first, so that the cut-over begins for all of them at once.
	if err := m.setHeld(ctx, by, change.Hold, domains); err != nil {
		return err
	}
	if err := m.setHeld(ctx, by, change.Switch, nil); err != nil {
		return err
	}
	for _, domain := range domains {
		switch {
		case change.End:
			err = m.endCutover(ctx, by, domain)
		case change.OldServer != nil:
			err = m.setCutover(ctx, by, domain, &domainCutover{Domain: domain, OldServer: *change.OldServer})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setCutover ends the cut-over of a domain with nil.
func (m *MTA) setCutover(ctx context.Context, by people.Actor, domain string, now *domainCutover) error {
	return m.o.People.Amend(ctx, by, func(e *people.Amendment) error {
		old, revision, err := loadCutover(e.View, domain)
		if err != nil || old == nil && now == nil || old != nil && now != nil && *old == *now {
			return err
		}
		detail := "cut-over ended"
		if now != nil {
			detail = "cut-over from " + now.OldServer.URL()
		}
		e.Write(cutoverSettings.Change(addressKey(domain), now, revision))
		e.Note(audit.Entry{Action: audit.MailDomainChanged, Name: domain, Detail: detail})
		return nil
	})
}

// endCutover switches the held mailboxes first, so that none is held again by a later cut-over.
func (m *MTA) endCutover(ctx context.Context, by people.Actor, domain string) error {
	v, err := m.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	held, err := heldSettings.List(v)
	if err != nil {
		return err
	}
	var owners []Owner
	for _, h := range held {
		if domainOf(h.Address) == domain {
			owners = append(owners, h.Owner)
		}
	}
	if err := m.setHeld(ctx, by, owners, nil); err != nil {
		return err
	}
	return m.setCutover(ctx, by, domain, nil)
}

// setHeld holds each owner at her oldest address in the domains. Without domains it switches the owners.
func (m *MTA) setHeld(ctx context.Context, by people.Actor, owners []Owner, domains []string) error {
	owners = slices.SortedFunc(slices.Values(owners), func(a, b Owner) int { return cmp.Compare(a.id(), b.id()) })
	for step := range slices.Chunk(slices.Compact(owners), heldPerChange) {
		err := m.o.People.Amend(ctx, by, func(e *people.Amendment) error {
			for _, o := range step {
				if err := amendHeld(e, o, domains); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func amendHeld(e *people.Amendment, o Owner, domains []string) error {
	old, revision, err := findSetting(e.View, heldSettings, o.id())
	if err != nil {
		return err
	}
	if len(domains) == 0 {
		if old != nil {
			e.Write(heldSettings.Change(o.id(), nil, revision))
			e.Note(o.entry(audit.MailAddressChanged, old.Address, "delivered here"))
		}
		return nil
	}
	addresses, _, err := addressesOf(e.View, o)
	at := slices.IndexFunc(addresses, func(a *Address) bool {
		return !a.Throwaway && slices.Contains(domains, domainOf(a.Address))
	})
	if err != nil || at < 0 || old != nil && old.Address == addresses[at].Address {
		return err
	}
	e.Write(heldSettings.Change(o.id(), &heldMailbox{Owner: o, Address: addresses[at].Address}, revision))
	e.Note(o.entry(audit.MailAddressChanged, addresses[at].Address, "the old mail server"))
	return nil
}
