package oidc

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/zitadel/oidc/v3/pkg/crypto"

	"grange/internal/lib/timestamp"
	"grange/internal/store/db"
)

// signingKeys are those with which tokens are signed, the oldest first: the setting "secret/oidc/keys".
type signingKeys struct {
	Keys []signingKey `json:"keys"`
}

// signingKey is one of them. Clients fetch the public half, and remember it for some time; so a key is published a day
// before it signs.
type signingKey struct {
	ID      string    `json:"id"`
	Public  []byte    `json:"public"`            // PKCS #1
	Private []byte    `json:"private,omitempty"` // PKCS #1; nil when it does not sign any more
	Signs   time.Time `json:"signs"`             // from when on
}

var keysSetting = db.Setting[signingKeys]{Prefix: "secret/oidc/keys"}

const (
	// keyBits is what every client takes. RS256 is the one algorithm that all must know (Core, 15.1).
	keyBits = 2048
	// keySigns is how long a key signs, and keyAnnounced how long it is published before.
	keySigns     = 90 * 24 * time.Hour
	keyAnnounced = 24 * time.Hour
	// keyKept is how long a key is published after its last signature. Tokens live for an hour, but clients show an old
	// one when somebody logs out (RP-Initiated Logout, 2), and sessions last for half a year.
	keyKept = 180 * 24 * time.Hour
)

// keys reads the keys, and draws a new one when it is time. What this node has of the catalog will do: every key is
// there for a day before it matters.
func (s *Server) keys(ctx context.Context) (*signingKeys, error) {
	now := s.o.Now().UTC().Truncate(time.Second)
	local, err := keysSetting.GetOrZero(s.o.Catalog.View(), "")
	if err != nil || !local.Value.due(now) {
		return local.Value, err
	}
	if len(local.Value.signing(now).Private) > 0 && !s.o.Store.TimeConfirmed() {
		return local.Value, nil
	}
	k, err := keysSetting.Upsert(ctx, s.o.Catalog, "", func(k *signingKeys, _ bool) error {
		if !k.due(now) {
			return db.SkipWrite // another node was first
		}
		return k.renew(now)
	})
	if err != nil {
		return nil, fmt.Errorf("rotate the signing keys: %w", err)
	}
	return k, nil
}

// due tells whether the newest key has to be followed by another soon.
func (k *signingKeys) due(now time.Time) bool {
	return len(k.Keys) == 0 || !timestamp.Pending(k.Keys[len(k.Keys)-1].Signs.Add(keySigns-keyAnnounced), now, keySigns)
}

// renew adds a key, which signs after a day, or at once if no other can. It forgets what the old ones signed with,
// those whose signatures nobody shows any more, and those that were made while the clock was ahead.
func (k *signingKeys) renew(now time.Time) error {
	k.Keys = slices.DeleteFunc(k.Keys, func(key signingKey) bool {
		return timestamp.InFuture(key.Signs.Add(-keyAnnounced), now)
	})
	signs := now.Add(keyAnnounced)
	present := k.signing(now)
	if len(present.Private) == 0 {
		signs = now
	}
	var kept []signingKey
	for i, old := range k.Keys {
		ended := signs // when the next one signs
		if i+1 < len(k.Keys) {
			ended = k.Keys[i+1].Signs
		}
		if now.After(ended.Add(keyKept)) {
			continue
		}
		if old.ID != present.ID {
			old.Private = nil
		}
		kept = append(kept, old)
	}
	private, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return fmt.Errorf("oidc: draw a signing key: %w", err)
	}
	k.Keys = append(kept, signingKey{
		ID: newID(), Signs: signs,
		Public: x509.MarshalPKCS1PublicKey(&private.PublicKey), Private: x509.MarshalPKCS1PrivateKey(private),
	})
	return nil
}

// signing is the key that signs now: the newest one that is known for long enough.
func (k *signingKeys) signing(now time.Time) *signingKey {
	for _, one := range slices.Backward(k.Keys) {
		if !now.Before(one.Signs) {
			return &one
		}
	}
	return new(signingKey)
}

// set is the public halves of all keys as a JSON Web Key Set (RFC 7517, 5).
func (k *signingKeys) set() (*jose.JSONWebKeySet, error) {
	set := new(jose.JSONWebKeySet)
	for _, one := range k.Keys {
		public, err := x509.ParsePKCS1PublicKey(one.Public)
		if err != nil {
			return nil, fmt.Errorf("oidc: signing key %s: %w", one.ID, err)
		}
		set.Keys = append(set.Keys, jose.JSONWebKey{
			Key: public, KeyID: one.ID, Algorithm: string(jose.RS256), Use: "sig",
		})
	}
	return set, nil
}

// The types of signed tokens. That of a logout token keeps it from being taken for an ID token (RFC 8725, 3.11).
const (
	typeID     = "JWT"
	typeLogout = "logout+jwt"
)

// sign makes a JSON Web Token of claims.
func (s *Server) sign(ctx context.Context, kind jose.ContentType, claims map[string]any) (string, error) {
	k, err := s.keys(ctx)
	if err != nil {
		return "", err
	}
	one := k.signing(s.o.Now())
	private, err := x509.ParsePKCS1PrivateKey(one.Private)
	if err != nil {
		return "", fmt.Errorf("oidc: signing key %s: %w", one.ID, err)
	}
	signer, err := jose.NewSigner(jose.SigningKey{
		Algorithm: jose.RS256, Key: jose.JSONWebKey{Key: private, KeyID: one.ID},
	}, new(jose.SignerOptions).WithType(kind))
	if err != nil {
		return "", fmt.Errorf("oidc: signing key %s: %w", one.ID, err)
	}
	return crypto.Sign(claims, signer)
}

// VerifySignature implements oidc.KeySet of the library, for ID tokens that clients bring back.
func (k *signingKeys) VerifySignature(_ context.Context, token *jose.JSONWebSignature) ([]byte, error) {
	set, err := k.set()
	if err != nil {
		return nil, err
	}
	for _, signature := range token.Signatures {
		for _, key := range set.Key(signature.Header.KeyID) {
			return token.Verify(key)
		}
	}
	return nil, errSealed
}
