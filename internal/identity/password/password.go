// Package password turns passwords into keys by argon2id (RFC 9106), for all that asks for one: people, sites, other
// programs. Each takes 19 MiB of memory and some 30 ms of a processor, so that guessing is dear. There is one Hasher in
// a node, and its turns bound what guesses take from everybody else.
package password

import (
	"context"
	"runtime"

	"golang.org/x/crypto/argon2"

	"grange/internal/lib/admission"
)

// What OWASP recommends for argon2id where memory is scarce (Password Storage Cheat Sheet).
const (
	passes = 2
	memory = 19 << 10 // KiB
	// Params names them: what is stored begins with it, so that later ones can be told apart.
	Params = "argon2id-2-19456"
)

// queueMax is how many may wait for their turn, for each turn that there is.
const queueMax = 32

// Hasher lets so many passwords be hashed at a time as there are processors, and some wait. Make it with NewHasher.
type Hasher struct {
	turns chan struct{}
	queue chan struct{} // of those who wait for a turn, or have it
}

// NewHasher makes one that takes at most so many bytes of memory, but always enough for one password.
func NewHasher(bytes int64) *Hasher {
	n := max(1, min(runtime.GOMAXPROCS(0), int(bytes/(memory<<10))))
	return &Hasher{make(chan struct{}, n), make(chan struct{}, n*queueMax)}
}

// Key derives n bytes from a password and its salt. It is admission.ErrBusy when too many wait already.
func (h *Hasher) Key(ctx context.Context, password string, salt []byte, n uint32) ([]byte, error) {
	select {
	case h.queue <- struct{}{}:
		defer func() { <-h.queue }()
	default:
		return nil, admission.ErrBusy
	}
	select {
	case h.turns <- struct{}{}:
		defer func() { <-h.turns }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return argon2.IDKey([]byte(password), salt, passes, memory, 1, n), nil
}
