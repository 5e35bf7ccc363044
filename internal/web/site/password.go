package site

import (
	"context"
	"crypto/sha256"
)

// maxVerifiedPasswords is how many right answers are cached, so that not every picture of a page costs a hash.
const maxVerifiedPasswords = 10_000

// SetPassword has visitors asked for a password; with an empty one they are not.
func (s *Sites) SetPassword(ctx context.Context, name, text string) (*Site, error) {
	stored := ""
	if text != "" {
		var err error
		if stored, err = s.o.Passwords.Hash(ctx, text); err != nil {
			return nil, err
		}
	}
	return s.change(ctx, name, func(one *Site) error { one.Password = stored; return nil })
}

// Opens tells whether a password is the one of a site. While others are being tried it waits for its turn; with too
// many of them it is admission.ErrBusy. Who has shown the right one lately does not wait.
func (s *Sites) Opens(ctx context.Context, one *Site, given string) (bool, error) {
	digest := sha256.Sum256([]byte(one.Password + "\x00" + given))
	if _, ok := s.verifiedPasswords.Get(digest); ok {
		return true, nil
	}
	if right, err := s.o.Passwords.Verify(ctx, one.Password, given); !right {
		return false, err
	}
	s.verifiedPasswords.Put(digest, struct{}{})
	return true, nil
}
