package people

import (
	"context"
	"fmt"
	"net/mail"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/store/db"
)

// Reset is where somebody gets a link for a new password. Whoever reads that mailbox can take her account, though not
// what is sealed to her. So there is none until she asks for it, and has shown that she reads it.
type Reset struct {
	Address string `json:"address"`
	// Asked is when the last link was sent.
	Asked time.Time `json:"asked,omitzero"`
}

// resetLasts is how long a link holds that went by mail. There is no other meanwhile.
const resetLasts = time.Hour

// MayResetByMail is false where that would go round a second factor, or open the whole cluster.
func (p *Person) MayResetByMail() bool {
	return p.State == Active && p.TOTP == nil && !p.IsAdministrator()
}

// resetMark changes with whatever ends a link that went by mail; "": none holds.
func (p *Person) resetMark() string {
	if p.Reset == nil || !p.MayResetByMail() {
		return ""
	}
	return fmt.Sprint(p.Epoch, p.Reset.Asked.Unix())
}

// resetProof is sent to an address, sealed.
type resetProof struct {
	Person  string    `json:"person"`
	Epoch   uint32    `json:"epoch"`
	Address string    `json:"address"`
	Ends    time.Time `json:"ends"`
}

// ResetProof is a text to send to an address, for SetResetAddress or ConfirmEmail.
func (s *People) ResetProof(ctx context.Context, p *Person, address string) (string, error) {
	if a, err := mail.ParseAddress(address); err != nil || a.Address != address || len(address) > textMax {
		return "", refuse(EmailInvalid, "this is no mail address")
	}
	return s.SealAt(ctx, db.Encode(&resetProof{p.ID, p.Epoch, address, s.o.Now().Add(resetLasts)}))
}

// SetResetAddress has links for who acts go to the address of a ResetProof; with "", nowhere.
func (s *People) SetResetAddress(ctx context.Context, by Actor, proof string) error {
	var shown *resetProof
	if proof != "" {
		var err error
		if shown, err = s.openProof(ctx, proof); err != nil {
			return err
		}
	}
	return s.setResetAddress(ctx, by, by.Person, shown)
}

func (s *People) setResetAddress(ctx context.Context, by Actor, personID string, shown *resetProof) error {
	_, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		p.Reset = nil
		if shown != nil {
			if err := shown.check(p, e.now); err != nil {
				return err
			}
			p.Reset = &Reset{Address: shown.Address}
			p.EmailVouched = p.EmailIsHers()
		}
		e.note(audit.Entry{Action: audit.ResetAddressChanged, Person: p.ID, Name: p.Name})
		return nil
	})
	return err
}

func (s *People) openProof(ctx context.Context, text string) (proof *resetProof, err error) {
	raw, err := s.OpenAt(ctx, text)
	if err == nil {
		proof, err = db.Decode[resetProof](raw, "proof")
	}
	if err != nil {
		return nil, refuse(InvitationUnknown, "was the link copied as a whole?")
	}
	return proof, nil
}

func (r *resetProof) check(p *Person, now time.Time) error {
	if r.Person != p.ID || r.Epoch != p.Epoch || now.After(r.Ends) {
		return refuse(InvitationEnded, "this link has ended: ask for another one")
	}
	return nil
}

// ResetLink is RecoveryLink for anybody who names a person. The caller sends the code to her Reset.Address, and tells
// nobody else whether there was one. It is ErrNotFound when there is nothing to send.
func (s *People) ResetLink(ctx context.Context, a Attempt) (p *Person, code string, err error) {
	code, by := newRecoveryCode(), Actor{Name: "mail", Address: a.Client.String()}
	err = s.change(ctx, by, func(e *edit) (err error) {
		if p, err = s.personByConsoleLogin(e.View, a.Name); err != nil {
			return err
		}
		// Whoever reads her other mailbox must not push her lost keys out by one reset after the other.
		if p.resetMark() == "" || e.now.Sub(p.Reset.Asked).Abs() < resetLasts || len(p.LostKeys) >= lostKeysMax/2 {
			return ErrNotFound
		}
		p.Reset = &Reset{p.Reset.Address, e.now}
		e.savePerson(p)
		e.write(invitationSetting.Change(invitationKey(code), &Invitation{
			ID: newID(), Created: e.now, Ends: e.now.Add(resetLasts), By: by, Person: p.ID, Mailed: p.resetMark(),
		}, 0))
		e.note(audit.Entry{Action: audit.RecoveryLink, Person: p.ID, Name: p.Name})
		return nil
	})
	return p, code, err
}
