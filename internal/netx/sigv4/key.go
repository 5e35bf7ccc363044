package sigv4

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
)

// signingKey is the key derived from a secret for one scope.
type signingKey [sha256.Size]byte

func deriveKey(secret string, c credential) *signingKey {
	k := sum([]byte("AWS4"+secret), c.day)
	k = sum(k, c.region)
	k = sum(k, c.service)
	return (*signingKey)(sum(k, terminal))
}

// sign returns the signature of a text in lower-case hexadecimal.
func (k *signingKey) sign(text []byte) string {
	mac := hmac.New(sha256.New, k[:])
	mac.Write(text)
	return hex.EncodeToString(mac.Sum(nil))
}

func sum(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// keyID is what a signing key is derived from. The secret stands in it as a hash, so that a changed secret misses.
type keyID struct {
	credential
	secret [sha256.Size]byte
}
