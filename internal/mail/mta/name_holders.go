package mta

import (
	"errors"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/web/hostname"
)

// NameHolders is the hostname.Source of the mail domains, and of the names at which mail clients and other servers ask
// about them. Those are the association's: whoever answers there tells clients where to send their passwords.
func NameHolders(v catalog.View, name string) (all []hostname.Holder, _ error) {
	if label, parent, _ := strings.Cut(name, "."); slices.Contains(WebNames, label) {
		d, err := loadDomain(v, parent)
		if err != nil {
			return nil, err
		}
		if d != nil {
			all = append(all, hostname.Holder{Name: name, Use: hostname.MailServer})
		}
	}
	d, err := loadDomain(v, name)
	if d == nil {
		return all, err
	}
	account, err := d.Owner.account(v)
	if err != nil && !errors.Is(err, people.ErrNotFound) {
		return nil, err
	}
	return append(all, hostname.Holder{Name: name, Use: hostname.MailDomain, Account: account}), nil
}

// account is zero for the association, and for a group that has none.
func (o Owner) account(v catalog.View) (id.Account, error) {
	switch all := (people.Snapshot{View: v}); {
	case o.Person != "":
		p, err := all.Person(o.Person)
		if err != nil {
			return id.Account{}, err
		}
		return p.Account, nil
	case o.Group != "":
		g, err := all.Group(o.Group)
		if err != nil {
			return id.Account{}, err
		}
		return g.Account, nil
	}
	return id.Account{}, nil
}
