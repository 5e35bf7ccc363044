package people

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
)

// GrantKind is a kind of standing grant.
type GrantKind = userdata.GrantKind

// The kinds of standing grants.
const (
	GrantAppPassword  GrantKind = "app-password"
	GrantSSHKey       GrantKind = "ssh-key"
	GrantPasskey      GrantKind = "passkey"
	GrantResetAddress GrantKind = "reset-address"
	GrantAccessKey    GrantKind = "access-key"
	GrantInvitation   GrantKind = "invitation"
	GrantRecoveryLink GrantKind = "recovery-link"
	GrantShareLink    GrantKind = "share-link"
	GrantCalendarLink GrantKind = "calendar-link"
	GrantForward      GrantKind = "forward"
	GrantSieveScript  GrantKind = "sieve-script"
	GrantLoginToken   GrantKind = "login-token"
	GrantMailToken    GrantKind = "mail-token"

	GrantConfirmedAddress GrantKind = "confirmed-address"
	GrantCalendarShare    GrantKind = "calendar-share"
	GrantContactsShare    GrantKind = "contacts-share"
	GrantPublicCalendar   GrantKind = "public-calendar"
	GrantBucketPolicy     GrantKind = "bucket-policy"
	GrantBucketACL        GrantKind = "bucket-acl"
	GrantBucketKey        GrantKind = "bucket-key"
	GrantBucketWebsite    GrantKind = "bucket-website"
	GrantModerationLink   GrantKind = "moderation-link"
	GrantListRole         GrantKind = "list-role"
)

// Grant is something that a person has issued and that gives access while she is away.
type Grant = userdata.Grant

// IssuedGrants adapts a function that needs the person's whole record.
func IssuedGrants(list func(context.Context, *Person) ([]Grant, error)) userdata.GrantsFunc {
	return func(ctx context.Context, o userdata.Owner) ([]Grant, error) {
		p, err := loadPerson(o.Catalog, o.ID)
		if err != nil {
			return nil, err
		}
		return list(ctx, p)
	}
}

// Grants lists the standing grants of a person in all services, as userdata.Kinds.Grants does.
func (s *People) Grants(ctx context.Context, personID string) ([]Grant, error) {
	p, err := s.Person(ctx, personID)
	if err != nil {
		return nil, err
	}
	return s.AllKinds().Grants(ctx, p.AsOwner(s.o.Catalog.View()))
}

// RevokeGrants revokes the chosen grants of a person, and gives those that it revoked. One that fails does not keep the
// others from being revoked. The caller has checked that the actor may do this.
func (s *People) RevokeGrants(
	ctx context.Context, by Actor, personID string, chosen func(Grant) bool,
) (revoked []Grant, err error) {
	all, err := s.Grants(ctx, personID)
	errs := []error{err}
	for _, g := range all {
		if !chosen(g) {
			continue
		}
		if err := g.Revoke(ctx, by); err != nil && !errors.Is(err, ErrNotFound) {
			errs = append(errs, fmt.Errorf("revoke %s %s: %w", g.Kind, g.ID, err))
			continue
		}
		revoked = append(revoked, g)
	}
	if len(revoked) > 0 {
		errs = append(errs, s.change(ctx, by, func(e *edit) error {
			p, err := loadPerson(e.View, personID)
			if err == nil {
				e.note(audit.Entry{Action: audit.GrantsRevoked, Person: p.ID, Name: p.Name, Detail: strconv.Itoa(len(revoked))})
			}
			return err
		}))
	}
	return revoked, errors.Join(errs...)
}

// AdoptGrant makes the actor the issuer of another person's grant. It is ErrNotFound for one that cannot be adopted.
func (s *People) AdoptGrant(ctx context.Context, by Actor, personID, grantID string) error {
	all, err := s.Grants(ctx, personID)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(g Grant) bool { return g.ID == grantID && g.Adopt != nil })
	if i < 0 {
		return ErrNotFound
	}
	return all[i].Adopt(ctx, by)
}

// credentialGrants lists what logs a person in beside her password.
func (s *People) credentialGrants(_ context.Context, p *Person) (all []Grant, _ error) {
	lapsed := p.State != Active
	for _, app := range p.AppPasswords {
		kind := GrantAppPassword
		if app.For == ForSSH {
			kind = GrantSSHKey
		}
		all = append(all, Grant{
			Kind: kind, ID: app.ID, Name: app.Name, Created: app.Created, Lapsed: lapsed,
			Revoke: func(ctx context.Context, by Actor) error { return s.DeleteAppPassword(ctx, by, p.ID, app.ID) },
		})
	}
	for _, key := range p.Passkeys {
		all = append(all, Grant{
			Kind: GrantPasskey, ID: key.ID, Name: key.Name, Created: key.Created, Lapsed: lapsed,
			Revoke: func(ctx context.Context, by Actor) error { return s.DeletePasskey(ctx, by, p.ID, key.ID) },
		})
	}
	return all, nil
}

// addressGrants lists the outside addresses that speak for a person. A confirmed one posts to lists and answers
// invitations in her name.
func (s *People) addressGrants(_ context.Context, p *Person) (all []Grant, _ error) {
	if p.EmailVouched && p.Email != "" {
		all = append(all, Grant{
			Kind: GrantConfirmedAddress, ID: p.Email, Name: p.Email, Lapsed: p.State != Active,
			Revoke: func(ctx context.Context, by Actor) error { return s.unconfirmEmail(ctx, by, p.ID) },
		})
	}
	if p.Reset != nil {
		all = append(all, Grant{
			Kind: GrantResetAddress, Name: p.Reset.Address, Lapsed: !p.MayResetByMail(),
			Revoke: func(ctx context.Context, by Actor) error { return s.setResetAddress(ctx, by, p.ID, nil) },
		})
	}
	return all, nil
}

// SecureAccount is the one step after a suspected break-in. Given the present password, it sets a new one and a new
// recovery code, ends all sessions, and deletes all app passwords, SSH keys and passkeys. The TOTP secret stays. It
// gives the new session and the recovery code. The caller goes on with RevokeGrants, when no intruder can issue more.
func (s *People) SecureAccount(
	ctx context.Context, one *Session, a Attempt, newPassword string,
) (*Session, string, error) {
	a.Name = one.Person.Name
	p, opens, err := s.checkPassword(ctx, a)
	if err != nil {
		return nil, "", err
	}
	if newPassword == a.Password {
		return nil, "", refuse(PasswordTooKnown, "an intruder may know the present password: choose another one")
	}
	return s.renew(ctx, actor(p, a), p, renewal{
		password: newPassword, private: p.open(byPassword, opens), agent: a.Agent, by: ByPassword, keepTOTP: true,
		only: func(now *Person) error {
			if now.State != Active || now.Password == nil || !slices.Equal(now.Password.Check, p.Password.Check) {
				return ErrRefused
			}
			return nil
		},
	})
}
