package seal

import (
	"errors"
	"fmt"
	"slices"
)

var (
	// ErrWrongKey reports that the master key is not the one that the envelope was sealed with, or that the envelope was
	// changed or stands in another place than it was made for.
	ErrWrongKey = errors.New("seal: wrong key")
	// ErrUnknownKey reports that the ring does not have the key that the envelope was sealed with.
	ErrUnknownKey = errors.New("seal: key not in the ring")
	// ErrEnvelope reports bytes that are no envelope.
	ErrEnvelope = errors.New("seal: not an envelope")
	// ErrVersion reports an envelope of a newer program.
	ErrVersion = errors.New("seal: envelope of a newer version")
)

// Mode is whose master key an object's data key is sealed with.
type Mode uint8

const (
	// None: the content is not encrypted.
	None Mode = iota
	// ByCluster: with a key of the cluster's ring (S3: SSE-S3).
	ByCluster
	// ByCustomer: with a key that the client sends with every request (S3: SSE-C).
	ByCustomer
	// ByName: with a key that has a name, which the envelope tells (S3: SSE-KMS).
	ByName
)

const (
	// version is the first byte of an envelope. It stands for the envelope and for the content under its key.
	version = 1
	// tagSize is what sealing adds to a chunk, and to the key in an envelope.
	tagSize = 16
	// saltAt is where the salt of an envelope stands: behind version, mode and key id.
	saltAt = 1 + 1 + len(KeyID{})
	// nameAt is where the length of the key's name stands, in the mode ByName; then comes the name.
	nameAt = saltAt + len(Salt{})
	// sealedKeySize is the length of the sealed data key, with which every envelope ends.
	sealedKeySize = KeySize + tagSize
	// NameMax is how long the name of a key may be, in bytes.
	NameMax = 255

	// movedVersion is the first byte of an envelope that stands in another place than it was made for: then comes the
	// beginning of that place, and the envelope as it was.
	movedVersion = 2
	// movedPlace is how many bytes of the place are told.
	movedPlace = 8
)

// Envelope is a sealed data key, as it is stored. A nil Envelope is that of content that is not encrypted.
type Envelope []byte

// Move makes an envelope that opens in another place than it was made for, for a restored object whose key only its
// client has. The places differ in their first 8 bytes; from are those that it was made for.
func (e Envelope) Move(from [movedPlace]byte) Envelope {
	if len(e) == 0 || e[0] == movedVersion {
		return e // it tells already where it comes from
	}
	return append(append(Envelope{movedVersion}, from[:]...), e...)
}

// unmoved is the envelope as it was made, and the place that it was made for.
func (e Envelope) unmoved(place []byte) (Envelope, []byte) {
	if len(e) <= 1+movedPlace || e[0] != movedVersion {
		return e, place
	}
	made := append([]byte(nil), e[1:1+movedPlace]...)
	return e[1+movedPlace:], append(made, place[min(movedPlace, len(place)):]...)
}

// Mode tells whose key opens the envelope.
func (e Envelope) Mode() (Mode, error) {
	e, _ = e.unmoved(nil)
	switch {
	case len(e) == 0:
		return None, nil
	case e[0] != version:
		return None, fmt.Errorf("%w: %d, this program knows %d", ErrVersion, e[0], version)
	case len(e) < nameAt+sealedKeySize:
		return None, fmt.Errorf("%w: %d bytes", ErrEnvelope, len(e))
	}
	m, size := Mode(e[1]), nameAt+sealedKeySize
	switch m {
	case ByCluster, ByCustomer:
	case ByName:
		size += 1 + int(e[nameAt])
	default:
		return None, fmt.Errorf("%w: mode %d", ErrEnvelope, m)
	}
	if len(e) != size {
		return None, fmt.Errorf("%w: %d bytes, not %d", ErrEnvelope, len(e), size)
	}
	return m, nil
}

// KeyID is the name that follows from the key which opens an envelope of the mode ByCluster or ByName.
func (e Envelope) KeyID() KeyID {
	e, _ = e.unmoved(nil)
	return KeyID(e[2:])
}

// Name is that of the key which opens an envelope of the mode ByName.
func (e Envelope) Name() string {
	e, _ = e.unmoved(nil)
	return string(e[nameAt+1 : len(e)-sealedKeySize])
}

// Wrap puts a data key into an envelope that the client's key opens. place is what it is for: it opens nowhere else.
func Wrap(data, master *Key, place []byte) Envelope {
	return wrap(data, master, envelopeHead(ByCustomer, KeyID{}), place)
}

// Wrap puts a data key into an envelope that the first key of the ring opens. place is as in the function.
func (r *Ring) Wrap(data *Key, place []byte) Envelope {
	return wrap(data, &r.keys[0], envelopeHead(ByCluster, r.ids[0]), place)
}

// WrapNamed puts a data key into an envelope that the first key of the ring opens, which are the versions of a key of
// that name. The name has 1 to NameMax bytes; place is as in the function Wrap.
func (r *Ring) WrapNamed(name string, data *Key, place []byte) Envelope {
	head := append(envelopeHead(ByName, r.ids[0]), byte(len(name)))
	return wrap(data, &r.keys[0], append(head, name...), place)
}

// envelopeHead begins an envelope, with a new salt.
func envelopeHead(m Mode, i KeyID) Envelope {
	salt := NewSalt()
	return append(append(Envelope{version, byte(m)}, i[:]...), salt[:]...)
}

// wrap adds the sealed key to the head of an envelope.
func wrap(data, master *Key, e Envelope, place []byte) Envelope {
	salt := Salt(e[saltAt:])
	// The key is used this once, so that any nonce does.
	aead := master.derive(&salt, envelopeUse)
	return aead.Seal(e, make([]byte, aead.NonceSize()), data[:], slices.Concat(e, place))
}

const envelopeUse = "grange envelope v1"

// OpenKey takes the data key out of an envelope of the mode ByCustomer. An error is ErrWrongKey, or about the envelope.
func (e Envelope) OpenKey(master *Key, place []byte) (Key, error) {
	m, err := e.Mode()
	switch {
	case err != nil:
		return Key{}, err
	case m != ByCustomer:
		return Key{}, fmt.Errorf("%w: mode %d", ErrEnvelope, m)
	}
	return e.open(master, place)
}

// OpenKey takes the data key out of an envelope of the mode ByCluster or ByName. An error is ErrUnknownKey,
// ErrWrongKey, or about the envelope.
func (r *Ring) OpenKey(e Envelope, place []byte) (Key, error) {
	m, err := e.Mode()
	switch {
	case err != nil:
		return Key{}, err
	case m != ByCluster && m != ByName:
		return Key{}, fmt.Errorf("%w: mode %d", ErrEnvelope, m)
	}
	master := r.find(e.KeyID())
	if master == nil {
		return Key{}, fmt.Errorf("%w: %s", ErrUnknownKey, e.KeyID())
	}
	return e.open(master, place)
}

func (e Envelope) open(master *Key, place []byte) (Key, error) {
	e, place = e.unmoved(place)
	salt := Salt(e[saltAt:])
	aead := master.derive(&salt, envelopeUse)
	head, sealed := e[:len(e)-sealedKeySize], e[len(e)-sealedKeySize:]
	raw, err := aead.Open(nil, make([]byte, aead.NonceSize()), sealed, slices.Concat(head, place)) // it vouches for both
	if err != nil {
		return Key{}, ErrWrongKey
	}
	return Key(raw), nil
}
