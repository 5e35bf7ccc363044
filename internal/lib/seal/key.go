package seal

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// KeySize is the length of every key, in bytes.
const KeySize = 32

// Key is a secret. It is never logged: its String says nothing.
type Key [KeySize]byte

// String hides the key.
func (Key) String() string { return "secret key" }

// GoString hides the key.
func (Key) GoString() string { return "seal.Key{…}" }

// NewKey is a random key.
func NewKey() (k Key) {
	_, _ = rand.Read(k[:]) // never fails
	return k
}

// Salt makes what is derived from a key different each time.
type Salt [32]byte

// NewSalt is a random salt.
func NewSalt() (s Salt) {
	_, _ = rand.Read(s[:]) // never fails
	return s
}

// derive is the cipher under the key that follows from k and the salt for one use.
func (k *Key) derive(salt *Salt, use string) cipher.AEAD {
	raw, err := hkdf.Key(sha256.New, k[:], salt[:], use, KeySize)
	if err != nil {
		panic(fmt.Sprintf("seal: derive a key: %v", err)) // the length is one that HKDF can give
	}
	block, err := aes.NewCipher(raw)
	if err != nil {
		panic(fmt.Sprintf("seal: %v", err)) // the length is that of AES-256
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(fmt.Sprintf("seal: %v", err)) // the block size is that of AES
	}
	return aead
}

// KeyID names a master key of a [Ring] without telling anything of it.
type KeyID [8]byte

// String is the hexadecimal form that logs show.
func (i KeyID) String() string { return hex.EncodeToString(i[:]) }

// ID is the name of a master key. It follows from the key, so that all nodes give a key the same name.
func (k *Key) ID() (i KeyID) {
	raw, err := hkdf.Key(sha256.New, k[:], nil, "grange key id v1", len(i))
	if err != nil {
		panic(fmt.Sprintf("seal: derive the id of a key: %v", err)) // as in derive
	}
	return KeyID(raw)
}

// ErrKeyFile reports a key file that cannot be read as one.
var ErrKeyFile = errors.New("seal: not a key file")

// RingMax is how many keys a ring may have.
const RingMax = 256

// Ring is the master keys of a cluster. What is written is sealed under the first; the others are for reading.
type Ring struct {
	keys []Key
	ids  []KeyID
}

// NewRing is a ring of at least one key.
func NewRing(first Key, others ...Key) *Ring {
	r := new(Ring)
	for _, k := range append([]Key{first}, others...) {
		r.keys, r.ids = append(r.keys, k), append(r.ids, k.ID())
	}
	return r
}

// ParseRing reads a key file: one key per line, 32 bytes in base64, as "openssl rand -base64 32" prints them. Empty
// lines and those that begin with # mean nothing. Errors are ErrKeyFile, and name the line but nothing of what it
// holds.
func ParseRing(text []byte) (*Ring, error) {
	var keys []Key
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		raw, err := base64.StdEncoding.DecodeString(line)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%w: line %d is not base64", ErrKeyFile, i+1)
		case len(raw) != KeySize:
			return nil, fmt.Errorf("%w: line %d has %d bytes, a key has %d", ErrKeyFile, i+1, len(raw), KeySize)
		case bytes.Count(raw, raw[:1]) == KeySize:
			return nil, fmt.Errorf("%w: line %d is one byte again and again", ErrKeyFile, i+1)
		case slices.Contains(keys, Key(raw)):
			return nil, fmt.Errorf("%w: line %d has the key of an earlier line", ErrKeyFile, i+1)
		case len(keys) == RingMax:
			return nil, fmt.Errorf("%w: more than %d keys", ErrKeyFile, RingMax)
		}
		keys = append(keys, Key(raw))
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%w: no key in it", ErrKeyFile)
	}
	return NewRing(keys[0], keys[1:]...), nil
}

// FileText is the content of a key file that [ParseRing] reads as this ring.
func (r *Ring) FileText() []byte {
	var text []byte
	for _, k := range r.keys {
		text = append(base64.StdEncoding.AppendEncode(text, k[:]), '\n')
	}
	return text
}

// IDs are the names of the keys, in their order.
func (r *Ring) IDs() []KeyID { return slices.Clone(r.ids) }

// WriteKey is the id of the key that encrypts: the first one.
func (r *Ring) WriteKey() KeyID { return r.ids[0] }

// find is the key of that name; nil if there is none.
func (r *Ring) find(i KeyID) *Key {
	if at := slices.Index(r.ids, i); at >= 0 {
		return &r.keys[at]
	}
	return nil
}

// KeyIDs lists the ids of a ring's keys in their order; nil without a ring.
func KeyIDs(ring *Ring) (ids []string) {
	if ring == nil {
		return nil
	}
	for _, key := range ring.IDs() {
		ids = append(ids, key.String())
	}
	return ids
}
