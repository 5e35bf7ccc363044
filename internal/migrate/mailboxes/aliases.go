package mailboxes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/textfile"
	"grange/internal/mail/mailbox"
	"grange/internal/migrate"
)

const (
	kindAliases = "aliases"
	kindDomains = "mail domains"
	// catchAllPrefix begins the catch-all address of a domain.
	catchAllPrefix = "*@"
)

// aliasSync compares a virtual table with the addresses here.
type aliasSync struct {
	*sourceRun
	table     *virtualTable
	domains   map[string]bool
	addresses map[string]admin.MailAddress // with those that this run has added, or would add
	seen      map[string]bool
	// forwarding has the addresses that the table sends on to other addresses.
	forwarding map[string]bool
}

func (r *sourceRun) syncAliases(ctx context.Context) error {
	text, err := textfile.Read(r.base.Path(r.Aliases))
	if err != nil {
		return err
	}
	s := &aliasSync{sourceRun: r, seen: make(map[string]bool), forwarding: make(map[string]bool)}
	s.table, err = parseVirtual(string(text))
	if err != nil {
		return err
	}
	if len(s.table.entries) == 0 {
		r.run.Notice(r.Aliases, "the file has no aliases")
	}
	if err := s.readCluster(ctx); err != nil {
		return fmt.Errorf("list the addresses: %w", err)
	}
	for _, e := range s.table.entries {
		address := normalAddress(e.pattern)
		isOther := func(target string) bool { return strings.Contains(target, "@") && normalAddress(target) != address }
		if slices.ContainsFunc(e.targets, isOther) {
			s.forwarding[address] = true
		}
	}
	// Domains come first and catch-alls last, because an alias for a whole domain copies the addresses of another.
	rank := func(e virtualEntry) int {
		if e.declaresDomain() {
			return 0
		}
		return 1 + strings.Count(e.pattern[:1], "@")
	}
	slices.SortStableFunc(s.table.entries, func(a, b virtualEntry) int { return rank(a) - rank(b) })
	for _, e := range s.table.entries {
		if err := s.syncEntry(ctx, e); migrate.IsFatal(err) {
			return err
		} else if err != nil {
			r.run.Omit(fmt.Sprintf("%s (%s, line %d)", e.pattern, r.Aliases, e.line), err.Error())
		}
	}
	return nil
}

func (s *aliasSync) readCluster(ctx context.Context) error {
	return s.run.Target.Do(ctx, func(c *adminclient.Client) error {
		domains, err := c.MailDomains(ctx)
		if err != nil {
			return err
		}
		addresses, err := c.MailAddresses(ctx, "")
		s.domains = make(map[string]bool)
		s.addresses = make(map[string]admin.MailAddress)
		for _, d := range domains {
			s.domains[d.Name] = true
		}
		for _, a := range addresses {
			s.addresses[a.Address] = a
		}
		return err
	})
}

// normalAddress is an address as the cluster stores it.
func normalAddress(address string) string {
	at := strings.LastIndex(address, "@")
	if at < 0 {
		return address
	}
	return strings.ToLower(address[:at+1]) + asciiDomain(address[at+1:])
}

func domainOf(address string) string { return address[strings.LastIndex(address, "@")+1:] }

// peopleAreExpected tells that a preview cannot see the domains and addresses that an earlier entry would create.
func (s *aliasSync) peopleAreExpected() bool {
	return s.run.Mode == migrate.Preview && len(s.run.ExpectedPeople()) > 0
}

func (s *aliasSync) syncEntry(ctx context.Context, e virtualEntry) error {
	if e.declaresDomain() {
		return s.syncDomain(ctx, asciiDomain(e.pattern))
	}
	if reason := e.check(); reason != "" {
		return errors.New(reason)
	}
	address := normalAddress(e.pattern)
	domain := domainOf(address)
	if s.seen[address] {
		return errors.New("an earlier line has the same alias, and counts, as in Postfix")
	}
	s.seen[address] = true
	// A table may also rewrite addresses of other people's domains, which must not become ours.
	if !s.domains[domain] && !s.peopleAreExpected() {
		return fmt.Errorf("%s is no mail domain here: add it, or a line \"%s anything\"", domain, domain)
	}
	switch {
	case e.targets[0][0] == '@':
		return s.copyDomain(ctx, domain, asciiDomain(e.targets[0][1:]))
	case address[0] == '@':
		address = catchAllPrefix + domain
	}
	return s.syncAlias(ctx, address, e.targets)
}

func (s *aliasSync) syncDomain(ctx context.Context, name string) error {
	switch {
	case s.domains[name]:
		s.run.Count(kindDomains, migrate.Unchanged, 1, 0)
		return nil
	case s.run.Mode == migrate.Verify:
		s.run.Differ(name, "the mail domain is missing here")
		return nil
	case s.run.Mode == migrate.Apply:
		err := s.run.Target.Do(ctx, func(c *adminclient.Client) error {
			all, err := c.MailDomains(ctx) // an earlier try may have added it
			if err == nil && !slices.ContainsFunc(all, func(d admin.MailDomain) bool { return d.Name == name }) {
				_, err = c.AddMailDomain(ctx, admin.NewMailDomain{Name: name})
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	s.domains[name] = true
	s.run.Count(kindDomains, migrate.Created, 1, 0)
	return nil
}

// copyDomain gives a domain an alias for each address that another one has now.
func (s *aliasSync) copyDomain(ctx context.Context, domain, original string) error {
	if !s.domains[original] && !s.peopleAreExpected() {
		return fmt.Errorf("%s is no mail domain here, so its addresses are not known", original)
	}
	var errs []error
	for _, target := range slices.Sorted(maps.Keys(s.addresses)) {
		alias := strings.TrimSuffix(target, original) + domain
		if domainOf(target) != original || s.seen[alias] || s.addresses[target].MembersOnly {
			continue
		}
		if err := s.syncAlias(ctx, alias, []string{target}); migrate.IsFatal(err) {
			return err
		} else if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", alias, err))
		}
	}
	return errors.Join(errs...)
}

// resolveTargets gives the address that an entry asks for. The first user name is its owner. If the entry names the
// alias itself, the mailbox of that address keeps a copy.
func (s *aliasSync) resolveTargets(ctx context.Context, address string, targets []string) (admin.MailAddress, error) {
	want := admin.MailAddress{Address: address, MembersOnly: s.table.membersOnly[address]}
	for _, target := range targets {
		if strings.Contains(target, "@") {
			if normalAddress(target) != address {
				want.Forward = append(want.Forward, target)
				continue
			}
			if have := s.addresses[address].MailOwner; have != (admin.MailOwner{}) {
				want.MailOwner = have
				continue
			}
			target, _, _ = strings.Cut(address, "@")
		}
		owner, err := s.findUser(ctx, target)
		if err != nil {
			return want, err
		}
		if want.MailOwner == (admin.MailOwner{}) && s.canBeOwned(address) {
			want.MailOwner = owner
			continue
		}
		theirs := s.addressOf(owner, address)
		if theirs == "" && !s.peopleAreExpected() {
			return want, fmt.Errorf("%s has no address here to forward to", target)
		}
		want.Forward = append(want.Forward, theirs)
	}
	return want, nil
}

func (s *aliasSync) canBeOwned(address string) bool {
	isForwardOnly := slices.ContainsFunc(s.ForwardOnly, func(one string) bool { return normalAddress(one) == address })
	return !isForwardOnly && !strings.HasPrefix(address, catchAllPrefix)
}

func (s *aliasSync) findUser(ctx context.Context, login string) (admin.MailOwner, error) {
	a, err := s.findOwner(ctx, s.run, login)
	if isNotFound(err) {
		a.owner, err = findGroup(ctx, s.run, login)
	}
	if isNotFound(err) && s.peopleAreExpected() {
		s.run.Notice(login, "aliases lead to this name, which is no person: it has to be a group")
		return admin.MailOwner{Group: login}, nil
	}
	if isNotFound(err) {
		return a.owner, fmt.Errorf("%s is no person or group here", login)
	}
	return a.owner, err
}

// addressOf prefers the address that begins with the owner's name.
func (s *aliasSync) addressOf(o admin.MailOwner, except string) (found string) {
	for _, address := range slices.Sorted(maps.Keys(s.addresses)) {
		if s.addresses[address].MailOwner != o || address == except {
			continue
		}
		if strings.HasPrefix(address, ownerName(o)+"@") {
			return address
		}
		if found == "" {
			found = address
		}
	}
	return found
}

// asOwned turns a forward to one person's address into an address of hers, so that she can write from it too.
func (s *aliasSync) asOwned(want admin.MailAddress) admin.MailAddress {
	if s.table.exact || want.MailOwner != (admin.MailOwner{}) || len(want.Forward) != 1 || !s.canBeOwned(want.Address) {
		return want
	}
	target := s.addresses[normalAddress(want.Forward[0])]
	owned := admin.MailAddress{Address: want.Address, MailOwner: target.MailOwner}
	switch {
	case target.Person == "":
		return want
	case s.addresses[want.Address].MailOwner == target.MailOwner:
		return owned
	case len(target.Forward) > 0 || s.forwarding[target.Address]: // mail for the alias has to follow those forwards
		return want
	}
	return owned
}

func sameForwards(a, b []string) bool {
	set := func(list []string) []string {
		return slices.Compact(slices.Sorted(slices.Values(strings.Fields(strings.ToLower(strings.Join(list, " "))))))
	}
	return slices.Equal(set(a), set(b))
}

func sameAddress(a, b admin.MailAddress) bool {
	return a.MailOwner == b.MailOwner && sameForwards(a.Forward, b.Forward) && (a.MembersOnly || !b.MembersOnly)
}

func (s *aliasSync) syncAlias(ctx context.Context, address string, targets []string) error {
	want, err := s.resolveTargets(ctx, address, targets)
	if err != nil {
		return err
	}
	have, exists := s.addresses[address]
	owned := s.asOwned(want)
	// An address that leads only to its owner says nothing against the forwards that the directory has given it.
	onlyOwner := owned.MailOwner == have.MailOwner && len(owned.Forward) == 0 && !owned.MembersOnly
	// An address here that has an owner keeps its copy even where the table only forwards.
	keepsCopy := ownerName(have.MailOwner) != "" && (ownerName(want.MailOwner) == "" || want.MailOwner == have.MailOwner)
	switch {
	case exists && (sameAddress(have, want) || onlyOwner ||
		keepsCopy && !want.MembersOnly && sameForwards(have.Forward, want.Forward)):
		s.run.Count(kindAliases, migrate.Unchanged, 1, 0)
		return nil
	case s.run.Mode == migrate.Verify && !exists:
		s.run.Differ(address, "the alias is missing here")
		return nil
	case s.run.Mode == migrate.Verify:
		s.run.Differ(address, "the address leads elsewhere here")
		return nil
	case !exists:
		return s.addAlias(ctx, owned)
	case keepsCopy && (len(have.Forward) == 0 || sameForwards(have.Forward, want.Forward)):
		return s.addForwards(ctx, have, want)
	}
	s.run.Conflict(address, "the address leads elsewhere here: \"grange mail address\" changes it")
	return nil
}

func (s *aliasSync) addAlias(ctx context.Context, a admin.MailAddress) error {
	tried := false
	add := func(c *adminclient.Client) error {
		if tried { // the node may have failed after it had added the address
			all, err := c.MailAddresses(ctx, domainOf(a.Address))
			if err != nil || slices.ContainsFunc(all, func(b admin.MailAddress) bool { return b.Address == a.Address }) {
				return err
			}
		}
		tried = true
		_, err := c.AddMailAddress(ctx, a)
		return err
	}
	if s.run.Mode == migrate.Apply {
		if err := s.run.Target.Do(ctx, add); err != nil {
			return err
		}
	}
	s.addresses[a.Address] = a
	s.run.Count(kindAliases, migrate.Created, 1, 0)
	return nil
}

// addForwards changes an address only while its owner cannot have removed those forwards herself.
func (s *aliasSync) addForwards(ctx context.Context, have, want admin.MailAddress) error {
	state, err := migrate.Call(ctx, s.run.Target, func(c *adminclient.Client) (mailbox.ImportState, error) {
		return c.ImportMailFolders(ctx, admin.MailImportFolders{Owner: have.MailOwner, DryRun: true})
	})
	if err != nil {
		return err
	}
	if state.Sealed {
		s.run.Conflict(have.Address, "it is not forwarded to "+strings.Join(want.Forward, ", ")+
			", because its owner has logged in and may have chosen that: \"grange mail address\" changes it")
		return nil
	}
	have.Forward = want.Forward
	have.MembersOnly = have.MembersOnly || want.MembersOnly
	if s.run.Mode == migrate.Apply {
		change := admin.MailAddressChange{Forward: &have.Forward, MembersOnly: &have.MembersOnly}
		err := s.run.Target.Do(ctx, func(c *adminclient.Client) error {
			return c.ChangeMailAddress(ctx, have.Address, change)
		})
		if err != nil {
			return err
		}
	}
	if want.MailOwner == (admin.MailOwner{}) {
		s.run.Notice(have.Address, "it is forwarded, and unlike at the source its mailbox keeps a copy")
	}
	s.addresses[have.Address] = have
	s.run.Count(kindAliases, migrate.Updated, 1, 0)
	return nil
}
