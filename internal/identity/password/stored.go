package password

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"strings"
)

const (
	storedMark = Params + ":"
	hashSize   = 32
	saltSize   = 16
)

// Hash gives the form in which a password is stored that opens no key: Params, ":", and salt and hash in base64.
func (h *Hasher) Hash(ctx context.Context, password string) (string, error) {
	salt := make([]byte, saltSize)
	_, _ = rand.Read(salt) // never fails
	hash, err := h.Key(ctx, password, salt, hashSize)
	if err != nil {
		return "", err
	}
	return storedMark + base64.RawStdEncoding.EncodeToString(append(salt, hash...)), nil
}

// Verify tells whether a password is the one that Hash was given.
func (h *Hasher) Verify(ctx context.Context, stored, given string) (bool, error) {
	text, ok := strings.CutPrefix(stored, storedMark)
	raw, err := base64.RawStdEncoding.DecodeString(text)
	if !ok || err != nil || len(raw) != saltSize+hashSize {
		return false, errors.New("password: stored in a form that is not known")
	}
	hash, err := h.Key(ctx, given, raw[:saltSize], hashSize)
	return err == nil && subtle.ConstantTimeCompare(hash, raw[saltSize:]) == 1, err
}
