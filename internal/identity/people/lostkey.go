package people

import (
	"context"
	"crypto/hpke"
	"slices"

	"grange/internal/identity/audit"
)

// LostKey is an earlier key pair of somebody who got new credentials without anything that opened the old ones. What
// was sealed to it is closed, but not lost: the recovery code may turn up in a drawer.
type LostKey struct {
	KeyPair
	// Password is the one that opened it.
	Password *Password `json:"password,omitempty"`
	// Next has the private half, sealed to a later key of the person; nil: nobody has opened it yet.
	Next []byte `json:"next,omitempty"`
}

const (
	// lostKeysMax is how many are kept. Those that nobody has opened for the longest time go first.
	lostKeysMax = 20
	lostKeyMark = "an earlier key"
)

// loseKey keeps the key pair of a person who gets another one.
func (p *Person) loseKey() {
	if p.Key == nil {
		return
	}
	lost := LostKey{KeyPair: *p.Key, Password: p.Password}
	if p.KeyInEscrow() { // see passEscrowedKey
		lost.Seals = nil
		lost.Password = nil
	}
	p.LostKeys = append(slices.Clone(p.LostKeys), lost)
	p.LostKeys = p.LostKeys[max(0, len(p.LostKeys)-lostKeysMax):]
}

// IsClosed tells whether something that was sealed to the person cannot be read in any session of hers.
func (p *Person) IsClosed() bool {
	return slices.ContainsFunc(p.LostKeys, func(k LostKey) bool { return k.Next == nil })
}

// Reopen opens what was sealed to somebody before she got new credentials, by her recovery code or her password of
// then. It is ErrRefused when the text is neither.
func (s *People) Reopen(ctx context.Context, one *Session, a Attempt, text string) (*Person, error) {
	a.Name = one.Person.Name
	var opened [][]byte
	p, _, err := s.check(ctx, a, guess{}, func(p *Person) (_ []byte, ok bool, err error) {
		if p != nil {
			opened, err = s.openLost(ctx, p, text)
		}
		return nil, len(opened) > 0, err
	})
	if err != nil {
		return nil, err
	}
	return s.changePerson(ctx, actor(p, a), p.ID, func(e *edit, now *Person) error {
		e.note(audit.Entry{Action: audit.KeyReopened, Person: now.ID, Name: now.Name})
		return now.sealLost(opened)
	})
}

// openLost gives the private halves that a text opens.
func (s *People) openLost(ctx context.Context, p *Person, text string) (opened [][]byte, err error) {
	for i := range p.LostKeys {
		k := &p.LostKeys[i]
		private := k.open(byRecovery, secretOfCode(text), p.ID)
		if private == nil && k.Password != nil {
			_, opens, err := s.derive(ctx, k.Password, text)
			if err != nil {
				return nil, err
			}
			private = k.open(byPassword, opens, p.ID)
		}
		if private != nil {
			opened = append(opened, private)
		}
	}
	return opened, nil
}

// sealLost seals private halves of lost keys to the present one, and with them those that they open.
func (p *Person) sealLost(opened [][]byte) error {
	p.LostKeys = slices.Clone(p.LostKeys)
	for i := 0; i < len(opened); i++ {
		for j := range p.LostKeys {
			k := &p.LostKeys[j]
			if older, err := OpenSealed(opened[i], k.Next, lostKeyMark); err == nil && k.Next != nil {
				opened = append(opened, older)
				k.Next = nil
			}
			if !k.isOf(opened[i]) {
				continue
			}
			next, err := p.SealTo(opened[i], lostKeyMark)
			if err != nil {
				return err
			}
			k.Next = next
		}
	}
	return nil
}

// isOf tells whether a private half belongs to the key pair.
func (k *KeyPair) isOf(private []byte) bool {
	key, err := kem.NewPrivateKey(private)
	return err == nil && slices.Equal(key.PublicKey().Bytes(), k.Public)
}

// PrivateKeys are those of the person that are open in this session, the present one first.
func (s *Session) PrivateKeys() ([][]byte, error) {
	present, err := s.PrivateKey()
	if err != nil {
		return nil, err
	}
	return s.Person.PrivateKeys(present), nil
}

// PrivateKeys are her present private key, and the earlier ones that it opens.
func (p *Person) PrivateKeys(present []byte) [][]byte {
	all := [][]byte{present}
	for _, k := range p.LostKeys {
		if earlier, err := OpenSealed(present, k.Next, lostKeyMark); err == nil {
			all = append(all, earlier)
		}
	}
	return all
}

// openForAssociation opens a key pair by the recovery key of the association; nil when it does not.
func (k *KeyPair) openForAssociation(key hpke.PrivateKey, personID string) []byte {
	for _, seal := range k.Seals {
		if seal.isForAssociation() {
			private, err := hpke.Open(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(personID), seal.Box)
			if err == nil {
				return private
			}
		}
	}
	return nil
}

// openForAssociation opens all keys of a person by the recovery key of the association. The present one is given, and
// the others are sealed to it.
func (p *Person) openForAssociation(associationKey []byte) ([]byte, error) {
	key, err := kem.NewPrivateKey(associationKey)
	if err != nil {
		return nil, refuse(CodeWrong, "this is no recovery key")
	}
	var present []byte
	if p.Key != nil {
		present = p.Key.openForAssociation(key, p.ID)
	}
	if present == nil {
		return nil, refuse(RecoveryKeyNotAllowed,
			"this recovery key does not open what is sealed to %s: she has not allowed it, or it is another one", p.Name)
	}
	var earlier [][]byte
	for i := range p.LostKeys {
		if private := p.LostKeys[i].openForAssociation(key, p.ID); private != nil {
			earlier = append(earlier, private)
		}
	}
	return present, p.sealLost(earlier)
}
