package people

import (
	"context"
	"errors"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
)

// minManagerInvitations is the least allowance of invitations for the manager of a group.
const minManagerInvitations = 50

// invitationAllowance checks that somebody who is no administrator may invite to some groups, and gives how many
// invitations she may have.
func invitationAllowance(v catalog.View, p *Person, groupIDs []string, r *Rules) (int, error) {
	if p.Unconfirmed {
		return 0, refuse(NotConfirmed, "an administrator has to confirm %s before she can invite others", p.Name)
	}
	var managed []string
	for _, groupID := range p.Groups {
		manages, err := Snapshot{v}.Manages(p, groupID)
		if err != nil {
			return 0, err
		}
		if manages {
			managed = append(managed, groupID)
		}
	}
	for _, groupID := range groupIDs {
		if !slices.Contains(managed, groupID) {
			return 0, refuse(InvitationLimit, "only a manager of a group invites to it")
		}
	}
	if len(managed) > 0 {
		return max(r.Invitations, minManagerInvitations), nil
	}
	return r.Invitations, nil
}

// mayInvite holds a new invitation against the rules. Operators and administrators may make any.
func (e *edit) mayInvite(i *Invitation, r *Rules) error {
	if err := e.groupsExist(i.Groups); err != nil || i.By.Person == "" {
		return err
	}
	p, err := loadPerson(e.View, i.By.Person)
	if err != nil || p.IsAdministrator() {
		return err
	}
	allowance, err := invitationAllowance(e.View, p, i.Groups, r)
	if err != nil {
		return err
	}
	if r.BytesMax > 0 && (i.BytesMax == 0 || i.BytesMax > r.BytesMax) {
		return refuse(InvitationLimit, "only an administrator gives a larger quota than the rules say")
	}
	used, err := e.countInvited(p)
	if err != nil {
		return err
	}
	if used >= allowance {
		return refuse(InvitationLimit, "%d of your invitations are open or wait for an administrator to confirm the "+
			"new member, which is the most", used)
	}
	e.savePerson(p) // two invitations at the same time conflict, and are counted in turn
	return nil
}

// countInvited counts a person's open invitations, and the unconfirmed people whom she has invited.
func (e *edit) countInvited(p *Person) (count int, err error) {
	err = eachInvitation(e.View, func(i *Invitation) error {
		if i.By.Person == p.ID && i.isOpen(e.now) {
			count++
		}
		return nil
	})
	return count, errors.Join(err, eachPerson(e.View, func(other *Person) error {
		if other.Unconfirmed && other.InvitedBy == p.ID {
			count++
		}
		return nil
	}))
}

func (i *Invitation) isOpen(now time.Time) bool { return i.UsedBy == "" && now.Before(i.Ends) }

// hasLapsed tells whether the issuer of an invitation or a recovery link could not make it now.
func (i *Invitation) hasLapsed(v catalog.View) (bool, error) {
	if i.Person != "" {
		p, err := loadPerson(v, i.Person)
		if err != nil {
			return true, ignoreNotFound(err)
		}
		// Programs of format 4 left links in place when a password changed.
		if p.State != Active || p.Password != nil && p.Password.Changed.After(i.Created) {
			return true, nil
		}
	}
	if i.By.Person == "" {
		return false, nil
	}
	issuer, err := loadPerson(v, i.By.Person)
	switch {
	case err != nil:
		return true, ignoreNotFound(err)
	case issuer.IsAdministrator():
		return false, nil
	case issuer.State != Active || i.Person != "":
		return true, nil
	}
	r, _, err := rules(v)
	if err != nil {
		return false, err
	}
	allowance, err := invitationAllowance(v, issuer, i.Groups, &r)
	if _, refused := phrase.AsRefusal(err); refused {
		return true, nil
	}
	return allowance == 0, err
}

// limitInvited gives a new person no more than her inviter may give now. A member with a quota could otherwise get
// round it by inviting herself.
func (e *edit) limitInvited(n *NewPerson) error {
	if n.InvitedBy == "" {
		return nil
	}
	inviter, err := loadPerson(e.View, n.InvitedBy)
	if err != nil || inviter.IsAdministrator() {
		return err
	}
	r, _, err := rules(e.View)
	if err != nil {
		return err
	}
	account, err := e.Account(inviter.Account)
	if err != nil {
		return err
	}
	for _, limit := range []int64{r.BytesMax, account.BytesMax} {
		if limit > 0 && (n.BytesMax == 0 || n.BytesMax > limit) {
			n.BytesMax = limit
		}
	}
	n.unconfirmed = account.BytesMax > 0 && hasFormat(e.View, format.Five)
	return nil
}

// ConfirmPerson says for an administrator that somebody whom a member invited is a person of her own.
func (s *People) ConfirmPerson(ctx context.Context, by Actor, personID string) error {
	_, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		if p.Unconfirmed {
			p.Unconfirmed = false
			e.note(audit.Entry{Action: audit.PersonConfirmed, Person: p.ID, Name: p.Name})
		}
		return nil
	})
	return err
}

// maxRecoveryLinks is how many open ones a person can have. They are deleted in one batch of the catalog.
const maxRecoveryLinks = 20

// recoveryLinks lists the open links for a person, the latest first.
func (e *edit) recoveryLinks(p *Person) (open []*Invitation, err error) {
	err = eachInvitation(e.View, func(i *Invitation) error {
		if _, changed := e.settings[invitationSetting.Prefix+i.key]; i.Person == p.ID && i.isOpen(e.now) && !changed {
			open = append(open, i)
		}
		return nil
	})
	slices.SortFunc(open, func(a, b *Invitation) int { return b.Created.Compare(a.Created) })
	return open, err
}

// dropRecoveryLinks deletes the chosen open links for a person.
func (e *edit) dropRecoveryLinks(p *Person, chosen func(*Invitation) bool) error {
	open, err := e.recoveryLinks(p)
	open = slices.DeleteFunc(open, func(i *Invitation) bool { return !chosen(i) })
	for _, i := range open[:min(len(open), 2*maxRecoveryLinks)] {
		e.write(invitationSetting.Change(i.key, nil, i.revision))
	}
	return err
}

// loginState changes whenever a person's ways to log in are renewed or made stricter. Recovery links from before end.
type loginState struct {
	epoch                   uint32
	totpSecret, lastPasskey string
	recoveryCheck           string
}

func (p *Person) loginState() loginState {
	state := loginState{epoch: p.Epoch}
	if p.TOTP != nil {
		state.totpSecret = p.TOTP.Secret
	}
	if len(p.Passkeys) > 0 {
		state.lastPasskey = p.Passkeys[len(p.Passkeys)-1].ID
	}
	if p.Recovery != nil {
		state.recoveryCheck = string(p.Recovery.Check)
	}
	return state
}

// invitationGrants lists the open invitations and recovery links that a person has made, and the links to her account.
func (s *People) invitationGrants(_ context.Context, p *Person) (all []Grant, _ error) {
	v := s.o.Catalog.View()
	err := eachInvitation(v, func(i *Invitation) (err error) {
		if !i.isOpen(s.o.Now()) || i.By.Person != p.ID && i.Person != p.ID {
			return nil
		}
		g := Grant{
			Kind: GrantInvitation, ID: i.ID, Name: i.Note, Groups: i.Groups, Created: i.Created,
			Revoke: func(ctx context.Context, by Actor) error { return s.Revoke(ctx, by, i.ID) },
		}
		if target, err := loadPerson(v, i.Person); err == nil {
			g.Kind = GrantRecoveryLink
			g.Name = target.Name
		}
		g.Lapsed, err = i.hasLapsed(v)
		all = append(all, g)
		return err
	})
	return all, err
}
