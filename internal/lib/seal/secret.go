package seal

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

const (
	secretUse      = "grange secret v1"
	secretNonceUse = "grange secret nonce v1"
	secretNonce    = 12
	// secretHead is the length of what stands before a sealed secret: version, key id, nonce.
	secretHead = 1 + len(KeyID{}) + secretNonce
)

// SealSecret seals a short secret, such as that of an access key, with the first key of the ring. place is what it is
// for: it opens nowhere else. The same secret in the same place gives the same bytes, so that equal ones are found
// without opening: its nonce follows from both (as in RFC 5297).
func (r *Ring) SealSecret(plain []byte, place string) []byte {
	master := &r.keys[0]
	out := append(append(make([]byte, 0, secretHead+len(plain)+tagSize), version), r.ids[0][:]...)
	out = append(out, master.secretNonce(plain, place)...)
	return master.derive(&Salt{}, secretUse).Seal(out, out[secretHead-secretNonce:], plain, []byte(place))
}

func (k *Key) secretNonce(plain []byte, place string) []byte {
	raw, err := hkdf.Key(sha256.New, k[:], nil, secretNonceUse, KeySize)
	if err != nil {
		panic(fmt.Sprintf("seal: derive a key: %v", err)) // as in derive
	}
	h := hmac.New(sha256.New, raw)
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(place))))
	h.Write([]byte(place))
	h.Write(plain)
	return h.Sum(nil)[:secretNonce]
}

// OpenSecret opens what SealSecret made. An error is ErrUnknownKey, ErrWrongKey, ErrVersion or ErrEnvelope.
func (r *Ring) OpenSecret(sealed []byte, place string) ([]byte, error) {
	switch {
	case len(sealed) > 0 && sealed[0] != version:
		return nil, fmt.Errorf("%w: %d, this program knows %d", ErrVersion, sealed[0], version)
	case len(sealed) < secretHead+tagSize:
		return nil, fmt.Errorf("%w: %d bytes", ErrEnvelope, len(sealed))
	}
	name := KeyID(sealed[1:])
	master := r.find(name)
	if master == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnknownKey, name)
	}
	plain, err := master.derive(&Salt{}, secretUse).Open(nil, sealed[secretHead-secretNonce:secretHead],
		sealed[secretHead:], []byte(place))
	if err != nil {
		return nil, ErrWrongKey
	}
	return plain, nil
}

// IsNewest tells whether a secret was sealed with the first key of the ring.
func (r *Ring) IsNewest(sealed []byte) bool {
	return len(sealed) >= secretHead && sealed[0] == version && KeyID(sealed[1:]) == r.ids[0]
}
