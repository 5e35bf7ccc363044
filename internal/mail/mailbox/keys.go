package mailbox

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"grange/internal/identity/people"
	"grange/internal/lib/lru"
	"grange/internal/lib/seal"
)

// errClosed reports what was sealed to a key that the person has lost.
var errClosed = errors.New("mailbox: sealed to a key that is not open")

const (
	// dataKeyLasts is how long a node seals with one data key, and so how long it could read what it has delivered. To
	// open a data key takes a hundred times as long as to open a summary: what comes together shares one.
	dataKeyLasts = time.Minute
	// dataKeyPlace is the "info" of HPKE.
	dataKeyPlace = "grange mailbox: data key"
	// openKeysMax is how many data keys a login keeps open.
	openKeysMax = 32
)

// How a data key is wrapped: its first byte.
const (
	wrappedByCluster = 0 // not at all: the store encrypts what it is kept in
	wrappedToPerson  = 1
)

// dataKey seals what is stored. Its wrapped form is stored with that.
type dataKey struct {
	wrapped []byte
	content seal.Key    // for messages
	small   cipher.AEAD // for all else
	public  []byte      // to which it is wrapped, if it was made here
}

func newDataKey(secret, wrapped []byte) (*dataKey, error) {
	small := sha256.Sum256(append([]byte("small "), secret...))
	block, err := aes.NewCipher(small[:])
	if err != nil {
		return nil, err
	}
	k := &dataKey{wrapped: wrapped, content: sha256.Sum256(append([]byte("content "), secret...))}
	k.small, err = cipher.NewGCMWithRandomNonce(block)
	return k, err
}

// dataKey is what the mailbox is sealed with now.
func (h *handle) dataKey() (*dataKey, error) {
	var public []byte
	if h.person != nil {
		public = h.person.Key.Public
	}
	if k := h.sealing.Load(); k != nil && bytes.Equal(k.public, public) {
		return k, nil
	}
	secret := seal.NewKey()
	wrapped := append([]byte{wrappedByCluster}, secret[:]...)
	if h.person != nil {
		sealed, err := h.person.SealTo(secret[:], dataKeyPlace)
		if err != nil {
			return nil, err
		}
		wrapped = append([]byte{wrappedToPerson}, sealed...)
	}
	k, err := newDataKey(secret[:], wrapped)
	if err != nil {
		return nil, err
	}
	k.public = public
	sealing := &h.sealing
	sealing.Store(k)
	time.AfterFunc(dataKeyLasts, func() { sealing.CompareAndSwap(k, nil) })
	return k, nil
}

// box seals something small, with all that is needed to open it. place must be the same then.
func (k *dataKey) box(plain []byte, place string) []byte {
	return k.small.Seal(appendBytes([]byte{binaryFormat}, k.wrapped), nil, plain, []byte(place))
}

// keyring opens data keys for a login.
type keyring struct {
	private [][]byte

	open *lru.Cache[string, *dataKey] // by their wrapped forms
}

func newKeyring(private [][]byte) keyring {
	return keyring{private, &lru.Cache[string, *dataKey]{MaxCost: openKeysMax}}
}

func (r *keyring) unwrap(wrapped []byte) (*dataKey, error) {
	if k, ok := r.open.Get(string(wrapped)); ok {
		return k, nil
	}
	if len(wrapped) == 0 || wrapped[0] > wrappedToPerson {
		return nil, errFormat
	}
	var secret []byte
	if wrapped[0] == wrappedByCluster {
		secret = wrapped[1:]
	}
	for i := 0; secret == nil && i < len(r.private); i++ {
		secret, _ = people.OpenSealed(r.private[i], wrapped[1:], dataKeyPlace) // else it is for another of her keys
	}
	if secret == nil {
		return nil, errClosed
	}
	k, err := newDataKey(secret, bytes.Clone(wrapped))
	if err != nil {
		return nil, err
	}
	r.open.Put(string(wrapped), k)
	return k, nil
}

func (r *keyring) unbox(box []byte, place string) ([]byte, error) {
	d := newDecoder(box)
	k, err := r.unwrap(d.bytes())
	if err != nil {
		return nil, err
	}
	plain, err := k.small.Open(nil, nil, d.rest, []byte(place))
	if err != nil {
		return nil, fmt.Errorf("mailbox: open %s: %w", place, err)
	}
	return plain, nil
}

// label is the name of a folder or a keyword. Delivery finds it by the hash, and cannot read it.
type label struct {
	Hash   uint64 `json:"hash,string"`
	Plain  string `json:"plain,omitempty"` // of the folders that everybody has
	Sealed []byte `json:"sealed,omitempty"`
}

const labelPlace = "label"

// hash is a number for a text, another one in each mailbox and for each purpose. It is never 0.
func (h *handle) hash(purpose, text string) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %s %s", h.bucket.Account[:], purpose, text))
	return max(1, binary.BigEndian.Uint64(sum[:])>>1)
}

func (h *handle) sealLabel(hash uint64, text string) (label, error) {
	k, err := h.dataKey()
	if err != nil {
		return label{}, err
	}
	return label{Hash: hash, Sealed: k.box([]byte(text), labelPlace)}, nil
}
