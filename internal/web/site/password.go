package site

import (
	"context"
	"crypto/sha256"
	"sync"

	"grange/internal/identity/password"
)

// passwordsKnown is how many right answers are remembered, so that not every picture of a page costs a hash.
const passwordsKnown = 10_000

// passwords checks them.
type passwords struct {
	hasher *password.Hasher
	mu     *sync.Mutex
	known  map[[32]byte]bool // hashes of the stored form with the password
}

// SetPassword has visitors asked for a password; with an empty one they are not.
func (s *Sites) SetPassword(ctx context.Context, name, text string) (*Site, error) {
	stored := ""
	if text != "" {
		var err error
		if stored, err = s.passwords.hasher.Hash(ctx, text); err != nil {
			return nil, err
		}
	}
	return s.change(ctx, name, func(one *Site) error { one.Password = stored; return nil })
}

// Opens tells whether a password is the one of a site. While others are being tried it waits for its turn; with too
// many of them it is admission.ErrBusy. Who has shown the right one lately does not wait.
func (s *Sites) Opens(ctx context.Context, one *Site, given string) (bool, error) {
	p := &s.passwords
	seen := sha256.Sum256([]byte(one.Password + "\x00" + given))
	p.mu.Lock()
	known := p.known[seen]
	p.mu.Unlock()
	if known {
		return true, nil
	}
	if right, err := p.hasher.Verify(ctx, one.Password, given); !right {
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.known) >= passwordsKnown {
		clear(p.known)
	}
	p.known[seen] = true
	return true, nil
}
