package accounts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/mail"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// normalDomain is a domain as the cluster lists it.
func normalDomain(domain string) string {
	domain = strings.ToLower(strings.TrimSuffix(domain, "."))
	if ascii, err := idna.Lookup.ToASCII(domain); err == nil {
		return ascii
	}
	return domain
}

func domainOf(address string) string {
	return normalDomain(address[strings.LastIndexByte(address, '@')+1:])
}

func normalAddress(address string) string {
	return strings.ToLower(address[:strings.LastIndexByte(address, '@')+1]) + domainOf(address)
}

func isAddress(text string) bool {
	parsed, err := mail.ParseAddress(text)
	return err == nil && parsed.Address == text
}

func (y *syncer) isHosted(address string) bool { return slices.Contains(y.hosted, domainOf(address)) }

func listDomains(ctx context.Context, target *migrate.Target) ([]admin.MailDomain, error) {
	domains, err := migrate.Call(ctx, target, func(c *adminclient.Client) ([]admin.MailDomain, error) {
		return c.MailDomains(ctx)
	})
	if err != nil {
		return nil, fmt.Errorf("list mail domains: %w", err)
	}
	return domains, nil
}

func listAddresses(ctx context.Context, c *adminclient.Client) ([]admin.MailAddress, error) {
	addresses, err := c.MailAddresses(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list mail addresses: %w", err)
	}
	return addresses, nil
}

// findHostedDomains joins the domains of the plan, the source and the cluster.
func (y *syncer) findHostedDomains(ctx context.Context) error {
	existing, err := listDomains(ctx, y.run.Target)
	if err != nil {
		return err
	}
	y.domains = slices.DeleteFunc(y.domains, func(domain string) bool { return containsFold(y.Exclude, domain) })
	y.domains = slices.Concat(y.MailDomains, y.domains)
	for i, domain := range y.domains {
		y.domains[i] = normalDomain(domain)
	}
	y.domains = slices.Compact(slices.Sorted(slices.Values(y.domains)))
	y.hosted = slices.Clone(y.domains)
	for _, domain := range existing {
		y.hosted = append(y.hosted, domain.Name)
	}
	if len(y.hosted) == 0 && slices.ContainsFunc(y.accounts, func(a *account) bool { return len(a.addresses) > 0 }) {
		y.run.Notice("mail addresses", "all are taken as contact addresses: name the domains to host in mail_domains")
	}
	return nil
}

// hostedAmong returns the addresses that are hosted, without repetitions, and the others. It names what is no address.
func (y *syncer) hostedAmong(label string, addresses []string) (hosted, outside []string) {
	for _, address := range addresses {
		switch {
		case !isAddress(address):
			y.run.Omit(label+": "+address, "this is no mail address")
		case !y.isHosted(address) && !containsFold(outside, address):
			outside = append(outside, address)
		case y.isHosted(address) && !slices.Contains(hosted, normalAddress(address)):
			hosted = append(hosted, normalAddress(address))
		}
	}
	return hosted, outside
}

// splitAddresses leaves a person her hosted addresses, and makes the first other one her contact address.
func (y *syncer) splitAddresses(a *account) {
	var outside []string
	a.addresses, outside = y.hostedAmong(a.label(), a.addresses)
	for i, address := range outside {
		if i == 0 {
			a.Email = address
		} else {
			y.run.Omit(a.label()+": "+address, "a person has one contact address, and this domain is not in mail_domains")
		}
	}
}

func (y *syncer) syncDomains(ctx context.Context) error {
	existing, err := listDomains(ctx, y.run.Target)
	if err != nil {
		return err
	}
	for _, domain := range y.domains {
		if slices.ContainsFunc(existing, func(d admin.MailDomain) bool { return d.Name == domain }) {
			y.run.Count("mail domains", migrate.Unchanged, 1, 0)
			continue
		}
		wanted := admin.NewMailDomain{Name: domain, MailOwner: y.ownerNamed(y.DomainOwners[domain])}
		err := y.write(ctx, "mail domains", "mail domain "+domain, func(c *adminclient.Client) error {
			_, err := c.AddMailDomain(ctx, wanted)
			if errors.Is(err, &admin.Error{Code: admin.Exists}) { // by a try whose answer was lost
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (y *syncer) ownerNamed(name string) admin.MailOwner {
	if name != "" && slices.ContainsFunc(y.groups, func(g *group) bool { return g.Name == name }) {
		return admin.MailOwner{Group: name}
	}
	return admin.MailOwner{Person: name}
}

// wantedAddresses lists the addresses of the source, each owner's main one first.
func (y *syncer) wantedAddresses() (wanted []admin.MailAddress) {
	owned := make(map[string]bool)
	add := func(label string, owner admin.MailOwner, addresses, forwards []string) {
		if len(addresses) == 0 && len(forwards) > 0 {
			y.run.Omit(label+": forwards", "there is no hosted address to forward from")
		}
		for _, address := range addresses {
			if owned[address] {
				y.run.Conflict(label+": "+address, "another entry of the source has this address too")
				continue
			}
			owned[address] = true
			wanted = append(wanted, admin.MailAddress{
				Address: address, MailOwner: owner, MembersOnly: containsFold(y.MembersOnly, address),
				Forward: y.outsideForwards(label, slices.Concat(forwards, y.aliases[address]), addresses),
			})
		}
	}
	for _, a := range y.accounts {
		isLogin := func(target string) bool { return strings.EqualFold(target, a.login) } // YunoHost: her own mailbox
		if a.Name != "" {
			add(a.label(), admin.MailOwner{Person: a.Name}, a.addresses, slices.DeleteFunc(a.forwards, isLogin))
		}
	}
	for _, g := range y.groups {
		hosted, outside := y.hostedAmong(g.label(), g.addresses)
		for _, address := range outside {
			y.run.Omit(g.label()+": "+address, "this domain is not in mail_domains")
		}
		if g.Name != "" {
			add(g.label(), admin.MailOwner{Group: g.Name}, hosted, g.forwards)
		}
	}
	for _, address := range slices.Sorted(maps.Keys(y.aliases)) {
		switch {
		case owned[address]:
		case !isAddress(address) || !y.isHosted(address):
			y.run.Omit("alias "+address, "this is no address at one of mail_domains")
		default:
			add("alias "+address, admin.MailOwner{}, []string{address}, nil)
		}
	}
	return wanted
}

// outsideForwards drops the targets that only mean the owner's mailbox.
func (y *syncer) outsideForwards(label string, targets, own []string) (forwards []string) {
	for _, target := range targets {
		switch {
		case !isAddress(target):
			y.run.Omit(label+": forward to "+target, "this is no mail address")
		case !containsFold(own, target) && !containsFold(forwards, target):
			forwards = append(forwards, target)
		}
	}
	return forwards
}

func (y *syncer) syncAddresses(ctx context.Context) error {
	list, err := migrate.Call(ctx, y.run.Target, func(c *adminclient.Client) ([]admin.MailAddress, error) {
		return listAddresses(ctx, c)
	})
	if err != nil {
		return err
	}
	existing := make(map[string]admin.MailAddress)
	for _, address := range list {
		existing[address.Address] = address
	}
	for _, wanted := range y.wantedAddresses() {
		label := "address " + wanted.Address
		there, exists := existing[wanted.Address]
		switch {
		case !exists:
			if err := y.write(ctx, "addresses", label, addAddress(ctx, wanted)); err != nil {
				return err
			}
		case there.MailOwner != wanted.MailOwner:
			y.run.Conflict(label, "it is somebody else's here")
		case slices.ContainsFunc(wanted.Forward, func(target string) bool { return !containsFold(there.Forward, target) }):
			y.run.Conflict(label, fmt.Sprintf("it forwards to %q in the source, and to %q here",
				wanted.Forward, there.Forward))
		default:
			if len(there.Forward) > len(wanted.Forward) {
				y.run.Notice(label, fmt.Sprintf("forwards to %q here, which the source does not", there.Forward))
			}
			y.run.Count("addresses", migrate.Unchanged, 1, 0)
		}
	}
	return nil
}

// addAddress returns a call that may be repeated.
func addAddress(ctx context.Context, wanted admin.MailAddress) func(*adminclient.Client) error {
	return func(c *adminclient.Client) error {
		_, err := c.AddMailAddress(ctx, wanted)
		if !errors.Is(err, &admin.Error{Code: admin.Exists}) {
			return err
		}
		list, listErr := listAddresses(ctx, c)
		isWanted := func(a admin.MailAddress) bool { return a.Address == wanted.Address && a.MailOwner == wanted.MailOwner }
		if listErr != nil || slices.ContainsFunc(list, isWanted) {
			return listErr
		}
		return err
	}
}
