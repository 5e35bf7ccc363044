package people

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"strings"
	"time"

	"grange/internal/identity/audit"
)

// associationKeyMark begins the text of the private half, so that it is told apart from other secrets.
const associationKeyMark = "RK1"

// onPaper are the digits of the private half, which people copy by hand.
var onPaper = base32.StdEncoding.WithPadding(base32.NoPadding)

// AssociationKey is the public half of the recovery key of an association, whose private half is on paper.
type AssociationKey struct {
	KEM     uint16    `json:"kem"`
	Public  []byte    `json:"public"`
	Created time.Time `json:"created"`
}

// opens names the seals that the key opens.
func (k *AssociationKey) opens() string {
	sum := sha256.Sum256(k.Public)
	return byAssociation + hex.EncodeToString(sum[:8])
}

// SetAssociationKey draws the recovery key of the association. The cluster keeps the public half only; the private one
// is given back, to be printed. It opens what is sealed to a person only once she has consented: see
// AnswerRecoveryKey.
func (s *People) SetAssociationKey(ctx context.Context, by Actor) (private string, err error) {
	pair, raw, err := newKeyPair()
	if err != nil {
		return "", err
	}
	err = s.change(ctx, by, func(e *edit) error {
		_, revision, err := load(e.View, associationSetting, "")
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
		e.write(associationSetting.Change("", &AssociationKey{pair.KEM, pair.Public, e.now}, revision))
		e.note(audit.Entry{Action: audit.RecoveryKeySet})
		return nil
	})
	return inGroups(associationKeyMark+onPaper.EncodeToString(raw), 5), err
}

// AssociationKey is the public half of the recovery key; ErrNotFound when there is none.
func (s *People) AssociationKey(ctx context.Context) (*AssociationKey, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	k, _, err := load(v, associationSetting, "")
	return k, err
}

// ParseAssociationKey reads the private half as it was printed.
func ParseAssociationKey(text string) ([]byte, error) {
	encoded, ok := strings.CutPrefix(plainCode(text), plainCode(associationKeyMark))
	raw, err := onPaper.DecodeString(encoded)
	if !ok || err != nil || len(raw) != 32 {
		return nil, refuse(
			CodeWrong,
			"this is no recovery key: it begins with %s, and has 55 letters and digits",
			associationKeyMark,
		)
	}
	return raw, nil
}
