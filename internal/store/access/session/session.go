package session

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/catalog"
	"grange/internal/store/access/session/sessionpb"
)

// ErrInvalid reports a token that was not made here for the access key id it came with, or whose access key is no
// longer what it was.
var ErrInvalid = errors.New("session: invalid token")

// ErrEnded reports a session whose time is over.
var ErrEnded = errors.New("session: it has ended")

const (
	version   = 1 // of the token
	saltSize  = 32
	tagSize   = 16
	headSize  = 1 + saltSize
	idPrefix  = "GS" // of access key ids that take a token
	idLength  = 20
	secretLen = 40

	// PolicyMax is the longest policy of a session, in characters (STS: AssumeRole, Policy).
	PolicyMax = 2048
	// tokenMax is the longest token, in bytes of its text: with the longest policy it has about 11 KiB.
	tokenMax = 16 << 10
)

// Key is the cluster's key of sessions.
type Key [32]byte

// NewKey draws a key.
func NewKey() *Key {
	k := new(Key)
	_, _ = rand.Read(k[:]) // never fails: crypto/rand.Read ends the program instead
	return k
}

// ParseKey reads a key as it is stored: its bytes.
func ParseKey(raw []byte) (*Key, error) {
	k := new(Key)
	if len(raw) != len(k) {
		return nil, fmt.Errorf("session: a key of %d bytes, want %d", len(raw), len(k))
	}
	copy(k[:], raw)
	return k, nil
}

// Session is what a token says.
type Session struct {
	AccessKeyID     string // that it was given for
	Issued, Expires time.Time
	// Policy narrows the session to what it allows; empty: it may do what its access key may.
	Policy []byte

	origin [sha256.Size]byte
}

// New is a session for an access key.
func New(k *catalog.AccessKey, issued, expires time.Time, policy []byte) *Session {
	return &Session{AccessKeyID: k.ID, Issued: issued, Expires: expires, Policy: policy, origin: originOf(k)}
}

// Of tells whether the access key is the one that the session was given for, and has the same secret.
func (s *Session) Of(k *catalog.AccessKey) bool {
	origin := originOf(k)
	return s.AccessKeyID == k.ID && subtle.ConstantTimeCompare(s.origin[:], origin[:]) == 1
}

// originOf hashes what makes an access key this one and no other: a key that is deleted and imported again, be it with
// the same secret, is another one.
func originOf(k *catalog.AccessKey) [sha256.Size]byte {
	var b []byte
	for _, part := range []string{k.ID, k.Secret, string(k.Account[:]), k.User} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(part)))
		b = append(b, part...)
	}
	return sha256.Sum256(binary.BigEndian.AppendUint64(b, uint64(k.Created.UnixMilli())))
}

// Credentials are what a client signs with.
type Credentials struct{ AccessKeyID, Secret, Token string }

// Seal makes the credentials of a session.
func (k *Key) Seal(s *Session) Credentials {
	salt := make([]byte, saltSize)
	_, _ = rand.Read(salt) // never fails: crypto/rand.Read ends the program instead
	plain, err := proto.Marshal(&sessionpb.Session{
		Key: s.AccessKeyID, Origin: s.origin[:], IssuedMs: s.Issued.UnixMilli(), ExpiresMs: s.Expires.UnixMilli(),
		Policy: s.Policy,
	})
	if err != nil {
		panic(fmt.Sprintf("session: encode: %v", err)) // an access key id is ASCII
	}
	head := append([]byte{version}, salt...)
	token := k.aead(salt).Seal(head, make([]byte, nonceSize), plain, head)
	return Credentials{accessKeyID(salt), k.secret(salt), base64.RawURLEncoding.EncodeToString(token)}
}

// Open reads the session of a token, and gives the secret that goes with it. The error is ErrInvalid.
func (k *Key) Open(keyID, token string) (s *Session, secret string, err error) {
	if len(token) > tokenMax {
		return nil, "", fmt.Errorf("%w: %d bytes", ErrInvalid, len(token))
	}
	raw, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(raw) < headSize+tagSize || raw[0] != version {
		return nil, "", fmt.Errorf("%w: it is none of this version", ErrInvalid)
	}
	head, salt := raw[:headSize], raw[1:headSize]
	plain, err := k.aead(salt).Open(nil, make([]byte, nonceSize), raw[headSize:], head)
	if err != nil {
		return nil, "", fmt.Errorf("%w: it was changed, or made by another cluster", ErrInvalid)
	}
	if accessKeyID(salt) != keyID {
		return nil, "", fmt.Errorf("%w: it belongs to another access key id", ErrInvalid)
	}
	var m sessionpb.Session
	if err := proto.Unmarshal(plain, &m); err != nil || len(m.GetOrigin()) != sha256.Size {
		return nil, "", fmt.Errorf("%w: it holds no session", ErrInvalid)
	}
	s = &Session{
		AccessKeyID: m.GetKey(), Policy: m.GetPolicy(),
		Issued: time.UnixMilli(m.GetIssuedMs()).UTC(), Expires: time.UnixMilli(m.GetExpiresMs()).UTC(),
		origin: [sha256.Size]byte(m.GetOrigin()),
	}
	return s, k.secret(salt), nil
}

// nonceSize is that of AES-GCM. The nonce is zero: each salt makes a key of its own, which seals once.
const nonceSize = 12

func (k *Key) derive(salt []byte, use string, size int) []byte {
	key, err := hkdf.Key(sha256.New, k[:], salt, use, size)
	if err != nil {
		panic(fmt.Sprintf("session: derive: %v", err)) // only for sizes beyond those here
	}
	return key
}

func (k *Key) aead(salt []byte) cipher.AEAD {
	block, err := aes.NewCipher(k.derive(salt, "grange session token v1", len(k)))
	if err != nil {
		panic(fmt.Sprintf("session: %v", err)) // the key has the right size
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(fmt.Sprintf("session: %v", err)) // AES has the right block size
	}
	return aead
}

// secret is of 200 bits, as letters and digits.
func (k *Key) secret(salt []byte) string {
	return encode32(k.derive(salt, "grange session secret v1", secretLen*5/8))
}

// accessKeyID only names the session; it says nothing that the token does not show.
func accessKeyID(salt []byte) string {
	return idPrefix + encode32(salt)[:idLength-len(idPrefix)]
}

func encode32(b []byte) string {
	return base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b)
}
