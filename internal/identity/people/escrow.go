package people

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/lib/format"
)

// Somebody who has never logged in has nothing that could lock a private key, but mail arrives for her. Her key pair is
// therefore held in escrow: the private half stands in her record, which the catalog seals with the cluster's key.
//
// Logs and backups keep copies of that record. So her first login does not merely lock this key: it gives her a new
// pair, and keeps the escrowed one as a LostKey that the new one opens. An old copy opens nothing that arrives later.

// byEscrow marks the Seal whose Box is the private key itself. Needs format 5.
const byEscrow = "escrow"

const (
	// keyAuditInterval is how long further uses of a key by the same actor on one node get no audit entry of their own.
	keyAuditInterval = time.Hour
	// maxKeyUses bounds the uses that a node remembers for that.
	maxKeyUses = 4096
)

// KeyInEscrow reports whether the cluster can open the person's private key, because she has not logged in yet.
func (p *Person) KeyInEscrow() bool { return p.hasSeal(byEscrow) }

// escrowedKey is the private key in escrow; nil if there is none.
func (p *Person) escrowedKey() []byte {
	if p.Key == nil {
		return nil
	}
	for _, s := range p.Key.Seals {
		if s.By == byEscrow {
			return s.Box
		}
	}
	return nil
}

// needsEscrow reports whether a person has no key, and may have one.
func (p *Person) needsEscrow() bool { return p.Key == nil && p.State != Erased }

// escrowNewKey gives a person without a key pair one in escrow, if the cluster's format allows it.
func (e *edit) escrowNewKey(p *Person) error {
	if !p.needsEscrow() || !hasFormat(e.View, format.Five) {
		return nil
	}
	pair, private, err := newKeyPair()
	if err != nil {
		return fmt.Errorf("generate a key pair for %s: %w", p.Name, err)
	}
	pair.Seals = []Seal{{byEscrow, private}}
	p.Key = pair
	return nil
}

// escrowMissingKeys gives a key pair to those who were made without one while the cluster had an earlier format.
func (s *People) escrowMissingKeys(ctx context.Context) error {
	if !s.HasFormat(format.Five) {
		return nil
	}
	var keyless []string
	err := eachPerson(s.o.Catalog.View(), func(p *Person) error {
		if p.needsEscrow() {
			keyless = append(keyless, p.ID)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("find people without a key: %w", err)
	}
	for _, personID := range keyless {
		if _, err := s.changePerson(ctx, Actor{Name: "the cluster"}, personID, (*edit).escrowNewKey); err != nil {
			return fmt.Errorf("give person %s a key: %w", personID, err)
		}
	}
	return nil
}

// passEscrowedKey lets the person's present key open the one that was in escrow, which loseKey has just retired.
// escrowed is nil for somebody who had logged in before.
func (e *edit) passEscrowedKey(p *Person, escrowed []byte) error {
	if escrowed == nil {
		return nil
	}
	e.note(audit.Entry{Action: audit.EscrowEnded, Person: p.ID, Name: p.Name})
	return p.sealLost([][]byte{escrowed})
}

// keyUse is one actor's use of one person's key.
type keyUse struct {
	actor, personID string
	fromEscrow      bool
}

// OpenPrivateKey lets a migration or an export act as a program of a person, even a suspended one. The key comes from
// escrow, or else is opened by the association's recovery key if that is given and she has consented. Otherwise the
// error is ErrKeyClosed. The use is in the audit log before the key is returned. The caller checks that the actor is
// an operator.
func (s *People) OpenPrivateKey(
	ctx context.Context, by Actor, personID string, associationKey []byte,
) (*Program, error) {
	p, err := s.Person(ctx, personID)
	if err != nil {
		return nil, err
	}
	if p.needsEscrow() && s.HasFormat(format.Five) {
		if p, err = s.changePerson(ctx, by, personID, (*edit).escrowNewKey); err != nil {
			return nil, fmt.Errorf("give person %s a key: %w", personID, err)
		}
	}
	private := p.escrowedKey()
	use := keyUse{by.Person + "/" + by.Name, p.ID, private != nil}
	if private == nil {
		if associationKey == nil {
			return nil, ErrKeyClosed
		}
		if private, err = p.openForAssociation(associationKey); err != nil {
			return nil, errors.Join(ErrKeyClosed, err)
		}
	}
	if err := s.auditKeyUse(ctx, by, use, p.Key); err != nil {
		return nil, err
	}
	return &Program{Person: p, Private: private, forOperator: true}, nil
}

func (s *People) auditKeyUse(ctx context.Context, by Actor, use keyUse, opened *KeyPair) error {
	if last, ok := s.keyUses.Get(use); ok && s.o.Now().Sub(last).Abs() < keyAuditInterval {
		return nil
	}
	_, err := s.changePerson(ctx, by, use.personID, func(e *edit, p *Person) error {
		switch {
		case !p.hasKey(opened):
			return ErrKeyClosed
		case use.fromEscrow:
			e.note(audit.Entry{Action: audit.EscrowOpened, Person: p.ID, Name: p.Name})
		default:
			e.noteRecoveryKeyUse(p)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("record the use of a private key: %w", err)
	}
	s.keyUses.Put(use, s.o.Now())
	return nil
}

// hasKey reports whether a key pair is the person's present one.
func (p *Person) hasKey(k *KeyPair) bool {
	return p.Key != nil && k != nil && slices.Equal(p.Key.Public, k.Public)
}
