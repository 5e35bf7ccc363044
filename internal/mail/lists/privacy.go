package lists

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/mail/mta"
)

// openMessages is openFor for archived and held messages. It records a caller who may read them only as an
// administrator.
func (s *Service) openMessages(
	ctx context.Context, c Caller, address string, allowed func(Access) bool,
) (*openList, error) {
	l, err := s.openFor(ctx, c, address, allowed)
	if err != nil {
		return nil, err
	}
	if roles, err := c.roles(l.view, &l.Settings); err != nil || !roles.Administer {
		return l, err
	}
	own, err := l.access(ctx, Caller{actor: c.actor, asMember: true})
	if err != nil || allowed(own) {
		return l, err
	}
	return l, s.o.People.AuditLog().RecordAccess(ctx, c.actor, audit.Entry{Action: audit.ListRead, Name: l.Address})
}

// isAlias reports that an address is a person's, and not her main one.
func isAlias(v catalog.View, address string) (bool, error) {
	personID, err := mta.PersonAt(v, address)
	if personID == "" {
		return false, err
	}
	own, err := mta.OwnAddresses(v, personID)
	return len(own) > 0 && !strings.EqualFold(own[0], address), err
}

// refuseAliases keeps an owner from learning who is behind an alias by giving it a role.
func refuseAliases(v catalog.View, s *Settings) error {
	for _, h := range slices.Concat(s.Owners, s.Moderators, s.Posters) {
		address, _ := mta.NormalizeAddress(h.Address)
		alias, err := isAlias(v, address)
		if err != nil {
			return err
		}
		if alias {
			return invalidSetting(address, "the member's username or main address")
		}
	}
	return nil
}

// withholdNames removes from subscribers what the members' directory does not tell the caller.
func (l *openList) withholdNames(c Caller, all roster) error {
	viewer, err := activePerson(l.view, c.actor.Person)
	if err != nil || c.operator || viewer != nil && viewer.IsAdministrator() {
		return err
	}
	for _, s := range all {
		p, err := activePerson(l.view, s.Person)
		switch {
		case err != nil:
			return fmt.Errorf("read a subscriber: %w", err)
		case s.Alias != "":
			s.Address = s.Alias
			s.Person, s.Name = "", ""
		case p != nil:
			s.Name = p.LabelFor(viewer)
		}
	}
	return nil
}
