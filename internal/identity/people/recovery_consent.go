package people

import (
	"context"
	"crypto/hpke"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/lib/format"
)

// The association's recovery key opens a person's private key only by a seal that she has asked for. Whoever can make
// such a key must not thereby get her past mail.

// RecoveryKeyAnswer is what a person says to the association's recovery key.
type RecoveryKeyAnswer struct {
	// Key is the RecoveryKeyStatus.Key that she was asked about.
	Key   string
	Allow bool
}

// RecoveryKeyUse is one time that the association's recovery key opened a person's private key.
type RecoveryKeyUse struct {
	Time time.Time `json:"time"`
	By   string    `json:"by"` // the name of the administrator, or "an operator"
}

const (
	maxRecoveryKeyUses = 20
	// recoveryKeyNoticeLasts is how long a use is announced on a person's pages. Her security page lists it for good.
	recoveryKeyNoticeLasts = 30 * 24 * time.Hour
)

// RecoveryKeyStatus is how a person stands to the association's recovery key.
type RecoveryKeyStatus struct {
	// Key identifies the present key, and Created is when that was made; "": the association has none.
	Key     string
	Created time.Time
	// Allowed: the present key opens hers. EarlierAllowed: one that it replaced still does.
	Allowed, EarlierAllowed bool
	// Unanswered: she has yet to say whether she wants the present key to open hers.
	Unanswered bool
	// RecentUse is the last use, if that is recent.
	RecentUse *RecoveryKeyUse
}

// RecoveryKeyStatus reads this node's replica, so the caller has just read the person. p is nil for somebody new.
func (s *People) RecoveryKeyStatus(p *Person) (RecoveryKeyStatus, error) {
	v := s.o.Catalog.View()
	k, _, err := load(v, associationSetting, "")
	if errors.Is(err, ErrNotFound) {
		return RecoveryKeyStatus{}, nil
	}
	if err != nil {
		return RecoveryKeyStatus{}, fmt.Errorf("read the recovery key: %w", err)
	}
	status := RecoveryKeyStatus{Key: k.opens(), Created: k.Created}
	if p == nil {
		return status, nil
	}
	status.Allowed = p.hasSeal(status.Key)
	status.EarlierAllowed = !status.Allowed && p.allowsRecoveryKey()
	// Programs of format 4 told those who joined after the key was made, and sealed the others unasked.
	toldAtJoining := status.Allowed && p.Created.After(k.Created)
	status.Unanswered = p.RecoveryKeyAnswered != status.Key && !toldAtJoining && hasFormat(v, format.Five)
	if n := len(p.RecoveryKeyUses); n > 0 && s.o.Now().Sub(p.RecoveryKeyUses[n-1].Time) < recoveryKeyNoticeLasts {
		status.RecentUse = &p.RecoveryKeyUses[n-1]
	}
	return status, nil
}

// AnswerRecoveryKey lets the association's present recovery key open the private key of a session's person, or ends
// that. Earlier recovery keys open it no more in either case. Allowing is ErrKeyClosed without her private key.
func (s *People) AnswerRecoveryKey(ctx context.Context, one *Session, by Actor, answer RecoveryKeyAnswer) error {
	private, err := one.PrivateKey()
	if err != nil && answer.Allow {
		return err
	}
	_, err = s.changePerson(ctx, by, one.Person.ID, func(e *edit, p *Person) error {
		if p.Key == nil || answer.Allow && !p.Key.isOf(private) {
			return ErrKeyClosed
		}
		return e.answerRecoveryKey(p, private, answer)
	})
	return err
}

func (e *edit) answerRecoveryKey(p *Person, private []byte, answer RecoveryKeyAnswer) error {
	k, _, err := load(e.View, associationSetting, "")
	if err != nil {
		return err
	}
	if answer.Allow && answer.Key != k.opens() {
		return refuse(RecoveryKeyReplaced, "the association has made another recovery key meanwhile: answer again")
	}
	p.Key.dropAssociationSeals()
	p.LostKeys = slices.Clone(p.LostKeys)
	for i := range p.LostKeys {
		if p.LostKeys[i].Next != nil { // else the seal may be all that is left to open it
			p.LostKeys[i].dropAssociationSeals()
		}
	}
	if hasFormat(e.View, format.Five) {
		p.RecoveryKeyAnswered = k.opens()
	}
	if !answer.Allow {
		e.note(audit.Entry{Action: audit.RecoveryKeyRefused, Person: p.ID, Name: p.Name})
		return e.dropRecoveryLinks(p, func(i *Invitation) bool { return i.Box != nil })
	}
	public, err := kem.NewPublicKey(k.Public)
	if err != nil {
		return fmt.Errorf("read the recovery key: %w", err)
	}
	box, err := hpke.Seal(public, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(p.ID), private)
	if err != nil {
		return fmt.Errorf("seal to the recovery key: %w", err)
	}
	p.setSeal(Seal{k.opens(), box})
	e.note(audit.Entry{Action: audit.RecoveryKeyAllowed, Person: p.ID, Name: p.Name})
	return nil
}

// noteRecoveryKeyUse records that the actor has opened a person's private key. The caller saves the person.
func (e *edit) noteRecoveryKeyUse(p *Person) {
	e.note(audit.Entry{Action: audit.RecoveryKeyUsed, Person: p.ID, Name: p.Name})
	if hasFormat(e.View, format.Five) {
		uses := append(slices.Clone(p.RecoveryKeyUses), RecoveryKeyUse{e.now, e.by.Name})
		p.RecoveryKeyUses = uses[max(0, len(uses)-maxRecoveryKeyUses):]
	}
}

func (p *Person) allowsRecoveryKey() bool {
	return p.Key != nil && slices.ContainsFunc(p.Key.Seals, Seal.isForAssociation)
}

func (s Seal) isForAssociation() bool { return strings.HasPrefix(s.By, byAssociation) }

func (k *KeyPair) dropAssociationSeals() {
	k.Seals = slices.DeleteFunc(slices.Clone(k.Seals), Seal.isForAssociation)
}
