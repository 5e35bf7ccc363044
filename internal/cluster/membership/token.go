package membership

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/lib/id"
)

// ErrBadToken reports a text that is no invitation, or one that was not copied whole.
var ErrBadToken = errors.New("not an invitation")

// tokenPrefix begins every invitation, and has its version.
const tokenPrefix = "grange1_"

// secretSize is the length of an invitation's secret, in bytes.
const secretSize = 16

// Token is an invitation as the joining node gets it.
type Token struct {
	Cluster   [16]byte
	Server    id.Node  // the inviting node, which is its key's fingerprint: nothing is said to any other
	Addresses []string // where it may be reached, host:port
	Secret    [secretSize]byte
	Expires   time.Time
}

// tokenWire is the JSON form within the text.
type tokenWire struct {
	Cluster   []byte   `json:"c"`
	Server    []byte   `json:"s"`
	Addresses []string `json:"a"`
	Secret    []byte   `json:"k"`
	Expires   int64    `json:"e"` // seconds since 1970
}

// newSecret draws the secret of an invitation.
func newSecret() (s [secretSize]byte) {
	_, _ = rand.Read(s[:]) // never fails: crypto/rand.Read ends the program instead
	return s
}

// String is the text that is passed on: "grange1_" and, in base64 (RFC 4648, 5), a checksum of 4 bytes and JSON.
func (t Token) String() string {
	raw, err := json.Marshal(tokenWire{t.Cluster[:], t.Server[:], t.Addresses, t.Secret[:], t.Expires.Unix()})
	if err != nil {
		panic(fmt.Sprintf("cluster: encode a token: %v", err)) // only plain fields: our bug
	}
	sum := sha256.Sum256(raw)
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(append(sum[:4:4], raw...))
}

// IsToken tells whether a text is meant to be an invitation.
func IsToken(text string) bool { return strings.HasPrefix(text, tokenPrefix) }

// ParseToken reads what String wrote. The error is ErrBadToken.
func ParseToken(text string) (t Token, err error) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	if !ok {
		return t, fmt.Errorf("%w: it does not begin with %q; make one with \"grange node invite\"", ErrBadToken, tokenPrefix)
	}
	raw, err := base64.RawURLEncoding.DecodeString(rest)
	if err != nil || len(raw) < 4 {
		return t, fmt.Errorf("%w: it was not copied whole", ErrBadToken)
	}
	sum := sha256.Sum256(raw[4:])
	if !bytes.Equal(sum[:4], raw[:4]) {
		return t, fmt.Errorf("%w: it was not copied whole", ErrBadToken)
	}
	var w tokenWire
	if err := json.Unmarshal(raw[4:], &w); err != nil {
		return t, fmt.Errorf("%w: %w", ErrBadToken, err)
	}
	if len(w.Cluster) != len(t.Cluster) || len(w.Server) != len(t.Server) || len(w.Secret) != secretSize ||
		len(w.Addresses) == 0 {
		return t, fmt.Errorf("%w: a part is missing", ErrBadToken)
	}
	copy(t.Cluster[:], w.Cluster)
	copy(t.Server[:], w.Server)
	copy(t.Secret[:], w.Secret)
	t.Addresses, t.Expires = w.Addresses, time.Unix(w.Expires, 0).UTC()
	return t, nil
}

// invitationName is the setting under which the catalog keeps an invitation: it has the secret's hash, not the secret.
func invitationName(secret [secretSize]byte) string {
	sum := sha256.Sum256(secret[:])
	return invitationPrefix + hex.EncodeToString(sum[:16])
}

// invitationPrefix begins the names of settings that are invitations.
const invitationPrefix = "invitation/"

// invitation is the value of such a setting.
type invitation struct {
	Expires time.Time `json:"expires"`
	Accepts bool      `json:"accepts,omitempty"` // nobody is asked whether the node shall be taken in
	UsedBy  string    `json:"used_by,omitempty"` // node
}
