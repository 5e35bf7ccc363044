package people

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
)

// KeyPair is the key pair of a person, for Hybrid Public Key Encryption (RFC 9180).
type KeyPair struct {
	// KEM is the number of the way in which it is used: 0x20 is DHKEM(X25519, HKDF-SHA256).
	KEM    uint16 `json:"kem"`
	Public []byte `json:"public"`
	// Seals are boxes with the private half, each of which something else opens.
	Seals []Seal `json:"seals"`
}

// Seal is a box with a private key.
type Seal struct {
	// By says what opens it: one of the constants below, or the beginning of one with an id.
	By  string `json:"by"`
	Box []byte `json:"box"`
}

// What opens a Seal.
const (
	byPassword    = "password"
	byRecovery    = "recovery"
	byAppPassword = "app:"
	byPasskey     = "passkey:"
	byAssociation = "association:" // its recovery key, on paper; with a mark of the public half
)

// kem is the only one so far.
var kem = hpke.DHKEM(ecdh.X25519())

const kemNumber = 0x0020 // RFC 9180, 7.1

// errBox reports a box that is not opened by what was given.
var errBox = errors.New("people: this does not open the private key")

// newKeyPair draws a key pair, and gives the private half too.
func newKeyPair() (*KeyPair, []byte, error) {
	private, err := kem.GenerateKey()
	if err != nil {
		return nil, nil, err
	}
	raw, err := private.Bytes()
	if err != nil {
		return nil, nil, err
	}
	return &KeyPair{KEM: kemNumber, Public: private.PublicKey().Bytes()}, raw, nil
}

// wrappingKey derives the key of a box from a secret that nobody can guess. purpose keeps the uses of one secret apart.
func wrappingKey(secret []byte, purpose string) []byte {
	key, err := hkdf.Key(sha256.New, secret, nil, "grange people: "+purpose, 32)
	if err != nil {
		panic(fmt.Sprintf("people: derive a key: %v", err)) // only for absurd lengths
	}
	return key
}

func aead(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(fmt.Sprintf("people: %v", err)) // only for a wrong length
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(fmt.Sprintf("people: %v", err))
	}
	return gcm
}

// closeBox seals plain with a key. The place, which is not secret, must be the same to open it.
func closeBox(key, plain []byte, place string) []byte {
	return aead(key).Seal(nil, nil, plain, []byte(place))
}

func openBox(key, box []byte, place string) ([]byte, error) {
	plain, err := aead(key).Open(nil, nil, box, []byte(place))
	if err != nil {
		return nil, errBox
	}
	return plain, nil
}

// seal lets a secret open the private key from now on, in place of what did so by the same way.
func (p *Person) seal(by string, secret, private []byte) {
	p.setSeal(Seal{by, closeBox(wrappingKey(secret, by), private, p.ID)})
}

func (p *Person) setSeal(s Seal) {
	p.unseal(s.By)
	p.Key.Seals = append(p.Key.Seals, s)
}

// unseal has something open the private key no more.
func (p *Person) unseal(by string) {
	if p.Key != nil {
		p.Key.Seals = slices.DeleteFunc(slices.Clone(p.Key.Seals), func(s Seal) bool { return s.By == by })
	}
}

// open opens the private key by a secret; nil when it does not.
func (p *Person) open(by string, secret []byte) []byte {
	if p.Key == nil {
		return nil
	}
	return p.Key.open(by, secret, p.ID)
}

func (k *KeyPair) open(by string, secret []byte, personID string) []byte {
	if len(secret) == 0 {
		return nil
	}
	for _, s := range k.Seals {
		if s.By != by {
			continue
		}
		if private, err := openBox(wrappingKey(secret, by), s.Box, personID); err == nil {
			return private
		}
	}
	return nil
}

// SealTo seals data that only the person can read. place says what it is, and must be the same to open it.
func (p *Person) SealTo(data []byte, place string) ([]byte, error) {
	if p.Key == nil {
		return nil, ErrKeyClosed
	}
	public, err := kem.NewPublicKey(p.Key.Public)
	if err != nil {
		return nil, fmt.Errorf("people: the key of %s: %w", p.Name, err)
	}
	return hpke.Seal(public, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(place), data)
}

// OpenSealed opens what SealTo sealed, with the private key of a session.
func OpenSealed(private, sealed []byte, place string) ([]byte, error) {
	key, err := kem.NewPrivateKey(private)
	if err != nil {
		return nil, errBox
	}
	data, err := hpke.Open(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(place), sealed)
	if err != nil {
		return nil, errBox
	}
	return data, nil
}

func random(n int) []byte {
	raw := make([]byte, n)
	_, _ = rand.Read(raw) // never fails: crypto/rand.Read ends the program instead
	return raw
}
