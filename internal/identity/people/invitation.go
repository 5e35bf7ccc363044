package people

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/lib/format"
	"grange/internal/store/db"
)

const (
	// invitationLasts is how long an invitation holds if nobody says something else, and linkLasts a link for somebody
	// who is here already.
	invitationLasts    = 14 * 24 * time.Hour
	invitationLastsMax = 90 * 24 * time.Hour
	linkLasts          = 2 * 24 * time.Hour
	// invitationKept is how long it is remembered that one was used or has ended, so that a late click gets a clear
	// answer.
	invitationKept = 30 * 24 * time.Hour
)

// Invitation is a link by which somebody becomes a person, or gets in again. Who has its code can use it once.
type Invitation struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Ends    time.Time `json:"ends"`
	By      Actor     `json:"by"`
	// Note reminds whoever made it whom it is for.
	Note string `json:"note,omitempty"`
	// Groups are the ids of those that the new person will belong to.
	Groups   []string `json:"groups,omitempty"`
	BytesMax int64    `json:"bytes_max,omitempty"`
	// Person is somebody who is here, and gets new credentials by the link; empty: it makes somebody new.
	Person string `json:"person,omitempty"`
	// Box has her private key, which the code opens; nil: she needs her recovery code for it.
	Box []byte `json:"box,omitempty"`
	// Mailed is set in a link that went by mail: see Person.resetMark.
	Mailed string `json:"mailed,omitempty"`
	// UsedBy is who has used it; empty: nobody.
	UsedBy string `json:"used_by,omitempty"`
	// Lapsed is set by Invitations: the issuer could not make it now, so it cannot be used.
	Lapsed bool `json:"-"`

	key      string
	revision uint64
}

// Rules are what an association has agreed on about its members.
type Rules struct {
	// Invitations is how many open ones a member may have who looks after nothing; 0: none.
	Invitations int `json:"invitations"`
	// BytesMax is how much a new member may store, unless her invitation says something else; 0: no limit.
	BytesMax int64 `json:"bytes_max"`
	// KeepDays is how long the things of somebody who has left are kept.
	KeepDays int `json:"keep_days"`
	// Requests: strangers can ask to become members.
	Requests bool `json:"requests,omitempty"`
	// NoAddress: new members get no mail address by themselves. Needs format 5.
	NoAddress bool `json:"no_address,omitempty"`
	// AddressDomain is the domain of their addresses; "": the association's oldest mail domain. Needs format 5.
	AddressDomain string `json:"address_domain,omitempty"`
	// GroupBytesMax is how much a new group may store; 0: as much as a new member. Needs format 6.
	GroupBytesMax int64 `json:"group_bytes_max,omitempty"`
	// AuditDays is how long entries of the audit log are kept; 0: for ever. Needs format 6.
	AuditDays int `json:"audit_days,omitempty"`
}

// The bounds of Rules.AuditDays. The lower one keeps an administrator from removing the record of what she just did.
const minAuditDays, maxAuditDays = 30, 36500

// DefaultRules hold until somebody sets others.
var DefaultRules = Rules{Invitations: 5, KeepDays: 30}

// Ends is when the things of somebody are deleted who left at a time.
func (r Rules) Ends(left time.Time) time.Time { return left.AddDate(0, 0, r.KeepDays) }

func rules(v catalog.View) (Rules, uint64, error) {
	r, revision, err := load(v, rulesSetting, "")
	if errors.Is(err, ErrNotFound) {
		return DefaultRules, 0, nil
	}
	if err != nil {
		return Rules{}, 0, err
	}
	return *r, revision, nil
}

// Rules are those that hold.
func (s *People) Rules(ctx context.Context) (Rules, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return Rules{}, err
	}
	r, _, err := rules(v)
	return r, err
}

// SetRules changes them.
func (s *People) SetRules(ctx context.Context, by Actor, change func(*Rules)) (now Rules, err error) {
	err = s.change(ctx, by, func(e *edit) error {
		r, revision, err := rules(e.View)
		if err != nil {
			return err
		}
		change(&r)
		if r.Invitations < 0 || r.BytesMax < 0 || r.GroupBytesMax < 0 || r.KeepDays < 1 {
			return refuse(TextInvalid, "numbers of invitations, bytes and days are not negative, and a day is the least")
		}
		if (r.NoAddress || r.AddressDomain != "") && !hasFormat(e.View, format.Five) {
			return fmt.Errorf("set the rule for the addresses of new members: %w", format.ErrNotYet)
		}
		if r.AuditDays != 0 && (r.AuditDays < minAuditDays || r.AuditDays > maxAuditDays) {
			return refuse(TextInvalid, "the audit log is kept for %d to %d days, or with 0 for ever", minAuditDays, maxAuditDays)
		}
		if (r.GroupBytesMax != 0 || r.AuditDays != 0) && !hasFormat(e.View, format.Six) {
			return fmt.Errorf("set the quota of new groups or the retention of the audit log: %w", format.ErrNotYet)
		}
		e.write(rulesSetting.Change("", &r, revision))
		e.note(audit.Entry{Action: audit.RulesChanged})
		now = r
		return nil
	})
	return now, err
}

// NewInvitation says what an invitation gives.
type NewInvitation struct {
	Note     string
	Groups   []string      // ids
	BytesMax *int64        // nil: what the rules say
	Lasts    time.Duration // 0: two weeks

	answers *Request // nil: it answers none
}

// invitationKey is where the invitation of a code is. The code itself is stored nowhere.
func invitationKey(code string) string {
	sum := sha256.Sum256(append([]byte("invitation "), secretOfCode(code)...))
	return base64.RawURLEncoding.EncodeToString(sum[:24])
}

// Invite makes an invitation, and gives its code. Whoever looks after nothing may have a few open ones, to no group.
func (s *People) Invite(ctx context.Context, by Actor, n NewInvitation) (made *Invitation, code string, err error) {
	code = newRecoveryCode()
	err = s.change(ctx, by, func(e *edit) error {
		r, _, err := rules(e.View)
		if err != nil {
			return err
		}
		if n.Lasts < 0 || n.Lasts > invitationLastsMax {
			return refuse(TextInvalid, "an invitation holds for at most %d days", invitationLastsMax/(24*time.Hour))
		}
		if n.Lasts == 0 {
			n.Lasts = invitationLasts
		}
		made = &Invitation{
			ID: newID(), Created: e.now, Ends: e.now.Add(n.Lasts), By: by, Note: n.Note, BytesMax: r.BytesMax,
			Groups: slices.Compact(slices.Sorted(slices.Values(n.Groups))),
		}
		if n.BytesMax != nil {
			made.BytesMax = *n.BytesMax
		}
		if err := checkTexts(n.Note); err != nil {
			return err
		}
		if err := e.mayInvite(made, &r); err != nil {
			return err
		}
		e.write(invitationSetting.Change(invitationKey(code), made, 0))
		if n.answers != nil {
			e.note(audit.Entry{Action: audit.RequestApproved, Detail: n.answers.Title})
		} else {
			e.note(audit.Entry{Action: audit.InvitationCreated, Detail: n.Note})
		}
		return nil
	})
	return made, code, err
}

func (e *edit) groupsExist(ids []string) error {
	for _, groupID := range ids {
		if _, err := e.group(groupID); err != nil {
			return err
		}
	}
	return nil
}

func eachInvitation(v catalog.View, visit func(*Invitation) error) error {
	return invitationSetting.Scan(v, "", func(row db.Row[Invitation]) error {
		row.Value.key = row.Key
		row.Value.revision = row.Revision
		return visit(row.Value)
	})
}

// Invitations lists those that a person has made, or all, the latest first. Links for people who are here are not
// among them.
func (s *People) Invitations(ctx context.Context, by string) (all []*Invitation, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	err = eachInvitation(v, func(i *Invitation) (err error) {
		if i.Person == "" && (by == "" || i.By.Person == by) {
			all = append(all, i)
			if i.isOpen(s.o.Now()) {
				i.Lapsed, err = i.hasLapsed(v)
			}
		}
		return err
	})
	slices.SortFunc(all, func(a, b *Invitation) int { return b.Created.Compare(a.Created) })
	return all, err
}

// Revoke ends an invitation that nobody has used.
func (s *People) Revoke(ctx context.Context, by Actor, invitationID string) error {
	return s.change(ctx, by, func(e *edit) error {
		var found *Invitation
		err := eachInvitation(e.View, func(i *Invitation) error {
			if i.ID == invitationID {
				found = i
			}
			return nil
		})
		switch {
		case err != nil:
			return err
		case found == nil:
			return ErrNotFound
		case found.UsedBy != "":
			return refuse(InvitationUsed, "the invitation was used already")
		}
		e.write(invitationSetting.Change(found.key, nil, found.revision))
		e.note(audit.Entry{Action: audit.InvitationRevoked, Detail: found.Note})
		return nil
	})
}

// RecoveryLink makes a link by which somebody who is here gets new credentials; it gives its code. With the private
// half of the association's recovery key, her private key opens too.
func (s *People) RecoveryLink(
	ctx context.Context, by Actor, personID string, associationKey []byte,
) (made *Invitation, code string, err error) {
	return s.recoveryLink(ctx, by, personID, associationKey, linkLasts)
}

func (s *People) recoveryLink(
	ctx context.Context, by Actor, personID string, associationKey []byte, lifetime time.Duration,
) (made *Invitation, code string, err error) {
	code = newRecoveryCode()
	err = s.change(ctx, by, func(e *edit) error {
		p, err := loadPerson(e.View, personID)
		if err != nil {
			return err
		}
		if p.State != Active {
			return refuse(NotNow, "%s cannot log in: she is %s", p.Name, p.State)
		}
		open, err := e.recoveryLinks(p)
		if err != nil {
			return err
		}
		if len(open) >= maxRecoveryLinks {
			oldest := open[len(open)-1]
			e.write(invitationSetting.Change(oldest.key, nil, oldest.revision))
		}
		made = &Invitation{ID: newID(), Created: e.now, Ends: e.now.Add(lifetime), By: by, Person: p.ID}
		if p.Password != nil && p.Password.Changed.After(e.now) { // by a clock that was ahead: see hasLapsed
			made.Created = p.Password.Changed
		}
		if associationKey != nil {
			private, err := p.openForAssociation(associationKey)
			if err != nil {
				return err
			}
			made.Box = closeBox(wrappingKey(secretOfCode(code), "link"), private, p.ID)
			e.noteRecoveryKeyUse(p)
		}
		e.savePerson(p) // a change of her credentials at the same time conflicts, and then ends this link too
		e.write(invitationSetting.Change(invitationKey(code), made, 0))
		e.note(audit.Entry{Action: audit.RecoveryLink, Person: p.ID, Name: p.Name})
		return nil
	})
	return made, code, err
}

// Invitation looks an invitation up by its code. It is a *phrase.Error when it does not hold.
func (s *People) Invitation(ctx context.Context, code string) (*Invitation, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return invitationOf(v, code, s.o.Now())
}

func invitationOf(v catalog.View, code string, now time.Time) (*Invitation, error) {
	i, revision, err := load(v, invitationSetting, invitationKey(code))
	switch {
	case errors.Is(err, ErrNotFound):
		return nil, refuse(InvitationUnknown, "there is no such link: it was revoked, or not copied as a whole")
	case err != nil:
		return nil, err
	case i.UsedBy != "":
		return nil, refuse(InvitationUsed, "this link was used already: log in, or ask for another one")
	case !now.Before(i.Ends):
		return nil, refuse(InvitationEnded, "this link ended on %s: ask for another one", i.Ends.Format(time.DateOnly))
	}
	lapsed, err := i.hasLapsed(v)
	if err != nil {
		return nil, err
	}
	if lapsed {
		return nil, refuse(InvitationLapsed, "this link is no longer valid: ask for another one")
	}
	i.key, i.revision = invitationKey(code), revision
	return i, nil
}

// use marks an invitation as used, in the same step as what it gives.
func (e *edit) use(code, personID string) (*Invitation, error) {
	i, err := invitationOf(e.View, code, e.now)
	if err != nil {
		return nil, err
	}
	i.UsedBy = personID
	i.Box = nil
	e.write(invitationSetting.Change(i.key, i, i.revision))
	return i, nil
}

// Accept makes a person out of an invitation, and logs her in. It gives her recovery code, which is shown once.
func (s *People) Accept(
	ctx context.Context, code string, n NewPerson, client netip.Addr, agent string,
) (*Session, string, error) {
	if _, err := s.Invitation(ctx, code); err != nil { // before a password is hashed for a stranger
		return nil, "", err
	}
	n.Name = normalName(n.Name)
	if err := checkChosenName(n.Name); err != nil {
		return nil, "", err
	}
	personID := newID()
	c, err := s.newCredentials(ctx, n.Name, n.Password)
	if err != nil {
		return nil, "", err
	}
	if c.password == nil {
		return nil, "", checkPassword("", n.Name)
	}
	var p *Person
	by := Actor{Person: personID, Name: n.Name, Address: client.String()}
	err = s.change(ctx, by, func(e *edit) error {
		i, err := e.use(code, personID)
		if err != nil {
			return err
		}
		if i.Person != "" {
			return refuse(InvitationUnknown, "this link is for somebody who is here already")
		}
		n.InvitedBy, n.Groups, n.BytesMax = i.By.Person, i.Groups, i.BytesMax
		if err := e.limitInvited(&n); err != nil {
			return err
		}
		if p, err = e.create(personID, n, c); err != nil {
			return err
		}
		detail := strings.TrimSpace("invited by " + i.By.Name)
		e.note(audit.Entry{Action: audit.PersonCreated, Person: p.ID, Name: p.Name, Detail: detail})
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	begun, err := s.begin(ctx, p, c.private, agent, false, ByLink)
	return begun, c.recoveryCode, err
}

// AcceptRecovery gives somebody who is here new credentials by a link, and logs her in. Her recovery code, if she has
// it, opens her private key; without it, and without the association's, what was sealed to her stays closed until
// Reopen.
func (s *People) AcceptRecovery(
	ctx context.Context, code, recoveryCode, newPassword string, client netip.Addr, agent string,
) (*Session, string, error) {
	i, err := s.Invitation(ctx, code)
	if err != nil {
		return nil, "", err
	}
	p, err := s.Person(ctx, i.Person)
	if errors.Is(err, ErrNotFound) {
		return nil, "", refuse(InvitationUnknown, "this link is for somebody new")
	}
	if err != nil {
		return nil, "", err
	}
	var private []byte
	switch {
	case i.Box != nil:
		if private, err = openBox(wrappingKey(secretOfCode(code), "link"), i.Box, p.ID); err != nil {
			return nil, "", err
		}
	case recoveryCode != "":
		if private = p.open(byRecovery, secretOfCode(recoveryCode)); private == nil {
			return nil, "", refuse(CodeWrong, "this is not your recovery code; without it, leave the field empty")
		}
	}
	by := Actor{Person: p.ID, Name: p.Name, Address: client.String()}
	return s.renew(ctx, by, p, renewal{
		password: newPassword, private: private, agent: agent, by: ByLink, mailed: i.Mailed != "",
		only: func(now *Person) error {
			if now.State != Active || i.Mailed != "" && i.Mailed != now.resetMark() {
				return ErrRefused
			}
			return nil
		},
		also: func(e *edit) error {
			_, err := e.use(code, p.ID)
			return err
		},
	})
}

// forgetInvitations drops what ended long ago.
func (s *People) forgetInvitations(ctx context.Context, now time.Time) error {
	return eachInvitation(s.o.Catalog.View(), func(i *Invitation) error {
		if now.Sub(i.Ends) < invitationKept {
			return nil
		}
		err := db.WriteSetting(ctx, s.o.Catalog, invitationSetting.Change(i.key, nil, i.revision))
		if db.IsConflict(err) {
			return nil
		}
		return err
	})
}
