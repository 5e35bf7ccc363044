package mta

import (
	"cmp"
	"context"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/mail/message"
)

// ApplicationSender is the only address from which applications write; "" while the association has no mail domain.
func ApplicationSender(v catalog.View) (string, error) {
	domain, err := mainDomain(v)
	if domain == "" {
		return "", err
	}
	return "noreply@" + domain, nil
}

func (m *MTA) routeForApplication(ctx context.Context, to ...string) (*router, error) {
	r, err := m.newRouter(ctx)
	if err != nil {
		return nil, err
	}
	r.relays = true
	return r, r.add(to...)
}

// CheckApplicationRecipient tells before a message comes whether an application may write to an address.
func (m *MTA) CheckApplicationRecipient(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := m.routeForApplication(ctx, to)
	return err
}

// SubmitForApplication sends the message of an application that has logged in as sender, and returns the id of its
// trace. From must be [ApplicationSender]. It leaves as system mail, so bounces are traced, and it counts against
// limits like a member's.
func (m *MTA) SubmitForApplication(ctx context.Context, sender string, to []string, c message.Content) (string, error) {
	t := m.newTransitMessage("")
	if err := m.parseOutgoing(t, c); err != nil {
		return "", err
	}
	r, err := m.routeForApplication(ctx, to...)
	if err != nil {
		return "", err
	}
	allowed, err := ApplicationSender(r.view)
	if allowed == "" {
		return "", cmp.Or(err, error(ErrNoOwnDomain))
	}
	if _, ok := authorOf(t.content.Header); !ok {
		return "", ErrNoAuthor
	}
	for _, field := range []string{"From", "Sender"} {
		for _, author := range t.content.Header.Addresses(field) {
			if !strings.EqualFold(author.Email(), allowed) {
				return "", ErrNotYours
			}
		}
	}
	if err := m.charge(ctx, r.view, sender, sender, countLeaving(r.recipients)); err != nil {
		return "", inStep("charge sending limits", err)
	}
	var id string
	err = m.generate(ctx, to, c, "", func(t *transitMessage, r *router) {
		asSystemMail(quietMail)(t, r)
		r.listService = nil // nobody can post to a list in its name
		id = t.id
	})
	return id, err
}
