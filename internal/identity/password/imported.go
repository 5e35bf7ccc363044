package password

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// maxHashLength bounds the text of an imported hash, in bytes.
const maxHashLength = 1024

// ErrUnsupported reports a hash whose scheme is unknown, or which is too expensive to check at a login.
var ErrUnsupported = errors.New("unsupported password hash")

// ErrMalformed reports a hash that does not have the form of its scheme.
var ErrMalformed = errors.New("malformed password hash")

// ImportedHash is a password hash that another program made.
type ImportedHash struct {
	memoryKiB int // what one check allocates, where that is more than a few blocks
	matches   func(password []byte) bool
}

// equalTo makes the hash of a scheme that derives bytes from the password.
func equalTo(want []byte, memoryKiB int, derive func(password []byte) []byte) *ImportedHash {
	return &ImportedHash{memoryKiB, func(password []byte) bool {
		return len(want) > 0 && subtle.ConstantTimeCompare(derive(password), want) == 1
	}}
}

// cryptSchemes are the names under which OpenLDAP, 389 Directory Server and Dovecot store modular crypt strings.
var cryptSchemes = []string{
	"CRYPT", "MD5-CRYPT", "SHA256-CRYPT", "SHA512-CRYPT", "BLF-CRYPT", "BCRYPT", "CRYPT-MD5", "CRYPT-SHA256",
	"CRYPT-SHA512", "ARGON2", "ARGON2I", "ARGON2ID", "APR1",
}

// ownScheme names the check of a Grange password: the first half of 64 bytes, which no other program computes.
const ownScheme = "GRANGE-ARGON2ID"

// SplitScheme cuts "{SCHEME}rest" (RFC 2307, 5.3). The scheme is in upper case, and empty if the text has none.
func SplitScheme(text string) (scheme, rest string) {
	scheme, rest, found := strings.Cut(text, "}")
	scheme, braced := strings.CutPrefix(strings.ToUpper(scheme), "{")
	if !found || !braced || scheme == "" || strings.Trim(scheme, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") != "" {
		return "", text
	}
	return scheme, rest
}

// ParseHash reads a hash as a directory, Dovecot, /etc/shadow or a web application stores it, and checks that its
// costs are bounded. It hashes nothing. Errors are ErrUnsupported and ErrMalformed, and do not quote the hash.
func ParseHash(text string) (*ImportedHash, error) {
	if len(text) > maxHashLength {
		return nil, fmt.Errorf("%w: longer than %d bytes", ErrMalformed, maxHashLength)
	}
	scheme, rest := SplitScheme(strings.TrimSpace(text))
	name, encoding, _ := strings.Cut(scheme, ".")
	switch {
	case name == "":
		return parseModular(withoutApplicationPrefix(rest))
	case slices.Contains(cryptSchemes, name), name == "MD5" && strings.HasPrefix(rest, "$"):
		return parseModular(rest)
	case strings.HasPrefix(name, "PBKDF2"):
		return parseLDAPPBKDF2(name, rest)
	case name == ownScheme:
		return parseOwnCheck(rest)
	case digestOf(name) != nil:
		return parseDigest(name, encoding, rest)
	}
	return nil, fmt.Errorf("%w: the scheme {%.40s}", ErrUnsupported, scheme)
}

// withoutApplicationPrefix leaves the modular crypt string of a hash of Nextcloud or Django.
func withoutApplicationPrefix(text string) string {
	for _, prefix := range []string{"1|", "2|", "3|", "bcrypt$", "argon2"} {
		if rest, ok := strings.CutPrefix(text, prefix); ok && strings.HasPrefix(rest, "$") {
			return rest
		}
	}
	return text
}

// InLDAPForm gives a modular crypt string the scheme by which OpenLDAP knows it. Without one, a directory would take
// the hash itself as the password. Other hashes stay as they are.
func InLDAPForm(hash string) string {
	scheme, rest := SplitScheme(hash)
	if scheme != "" && !slices.Contains(cryptSchemes, scheme) {
		return hash
	}
	rest = withoutApplicationPrefix(rest)
	if strings.HasPrefix(rest, "$argon2") {
		return "{ARGON2}" + rest
	}
	return "{CRYPT}" + rest
}

// LooksLikeHash reports whether a text is a password hash, even a damaged one or one that ParseHash does not support.
func LooksLikeHash(text string) bool {
	text = strings.TrimSpace(text)
	if !strings.ContainsAny(text, "{$") {
		return false
	}
	if _, err := ParseHash(text); err == nil {
		return true
	}
	// Compiled here because few passwords get this far.
	return regexp.MustCompile(`^(?i:\{(S?SHA|S?MD[45]|CRYPT|PBKDF2|ARGON2|BCRYPT|BLF-|SCRAM|CRAM-|DIGEST-|PLAIN-|LDAP-|` +
		`DES-|APR1|NTLM|SASL|GRANGE-|SCRYPT|YESCRYPT|GOST)[\w.-]*\}|!*\$[\w-]{1,16}\$\S*[./+\w]{20,}=*$)`).MatchString(text)
}

// VerifyImported reports whether a password is the one of a hash. An empty password never is. A hash that needs more
// memory than one turn has takes several turns, or all. The error is admission.ErrBusy when too many wait already.
func (h *Hasher) VerifyImported(ctx context.Context, hash *ImportedHash, password string) (bool, error) {
	release, err := h.acquire(ctx, hash.memoryKiB)
	if err != nil {
		return false, err
	}
	defer release()
	return password != "" && hash.matches([]byte(password)), nil
}

// PortableHash hashes a password in the form that OpenLDAP's argon2 module reads.
func (h *Hasher) PortableHash(ctx context.Context, password string) (string, error) {
	salt := make([]byte, saltSize)
	_, _ = rand.Read(salt) // never fails
	key, err := h.Key(ctx, password, salt, hashSize)
	if err != nil {
		return "", err
	}
	encode := base64.RawStdEncoding.EncodeToString
	return fmt.Sprintf("{ARGON2}$argon2id$v=19$m=%d,t=%d,p=1$%s$%s", memory, passes, encode(salt), encode(key)), nil
}

// FormatOwnCheck writes the first half of a 64-byte Key and its salt as a hash that only ParseHash reads.
func FormatOwnCheck(salt, check []byte) string {
	encode := base64.RawStdEncoding.EncodeToString
	return "{" + ownScheme + "}" + encode(salt) + "$" + encode(check)
}

// IsPortable reports whether a program other than Grange can read a hash.
func IsPortable(hash string) bool {
	scheme, _ := SplitScheme(hash)
	return scheme != ownScheme
}
