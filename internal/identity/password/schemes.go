package password

import (
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"strconv"
	"strings"

	"github.com/go-crypt/x/crypt"
	"github.com/go-crypt/x/yescrypt"
	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/bcrypt"
)

// The highest costs of imported hashes. Anybody can cause a check, so each is a second or two of one processor.
const (
	maxMemoryKiB      = 128 << 10
	maxArgon2Work     = 1 << 20 // KiB of memory times passes
	maxArgon2Lanes    = 16
	maxBcryptCost     = 14
	maxSHACryptRounds = 1_000_000
	maxPBKDF2Rounds   = 2_000_000
)

// minKeyBytes is the shortest derived key that is accepted. A truncated one would match other passwords too.
const minKeyBytes = 16

func malformed(scheme string) error {
	return fmt.Errorf("%w: not the form of %s", ErrMalformed, scheme)
}

func tooExpensive(scheme, cost string, limit int) error {
	return fmt.Errorf("%w: %s with %s above %d", ErrUnsupported, scheme, cost, limit)
}

// decodeBase64 reads the standard and the URL alphabet and passlib's, with or without padding; nil if it is none.
func decodeBase64(text string) []byte {
	text = strings.NewReplacer(".", "+", "-", "+", "_", "/").Replace(strings.TrimRight(text, "="))
	raw, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	return raw
}

// digestOf finds the function of a plain or salted digest scheme; nil if the name is none.
func digestOf(name string) func() hash.Hash {
	switch name {
	case "MD5", "SMD5", "LDAP-MD5", "PLAIN-MD5":
		return md5.New
	case "SHA", "SHA1", "SSHA":
		return sha1.New
	case "SHA256", "SSHA256":
		return sha256.New
	case "SHA384", "SSHA384":
		return sha512.New384
	case "SHA512", "SSHA512":
		return sha512.New
	}
	return nil
}

// parseDigest reads digest(password, salt) followed by the salt. Dovecot names hexadecimal by a suffix of the scheme,
// and for unsalted digests also tells it by the length.
func parseDigest(name, encoding, text string) (*ImportedHash, error) {
	newDigest := digestOf(name)
	size := newDigest().Size()
	salted := strings.HasPrefix(name, "SS") || name == "SMD5"
	raw := decodeBase64(text)
	if encoding == "HEX" || encoding == "" && !salted && len(text) == 2*size {
		var err error
		if raw, err = hex.DecodeString(text); err != nil {
			return nil, malformed(name)
		}
	}
	if len(raw) < size || !salted && len(raw) > size {
		return nil, malformed(name)
	}
	return equalTo(raw[:size], 0, func(password []byte) []byte {
		digest := newDigest()
		digest.Write(password)
		digest.Write(raw[size:])
		return digest.Sum(nil)
	}), nil
}

// parseModular reads the modular crypt format, "$ID$...", and Django's spelling of PBKDF2.
func parseModular(text string) (*ImportedHash, error) {
	fields := strings.Split(text, "$")
	if digest, ok := strings.CutPrefix(fields[0], "pbkdf2_"); ok && len(fields) == 4 {
		return newPBKDF2(digest, fields[1], []byte(fields[2]), decodeBase64(fields[3]))
	}
	if len(fields) < 3 || fields[0] != "" {
		return nil, fmt.Errorf("%w: no scheme is named, or it is DES crypt", ErrUnsupported)
	}
	switch id := fields[1]; id {
	case "1":
		if len(fields) != 4 || len(fields[2]) > 8 || len(fields[3]) != 22 {
			return nil, malformed("md5crypt")
		}
		return equalTo([]byte(fields[3]), 0, func(password []byte) []byte {
			return crypt.KeyMD5Crypt(password, []byte(fields[2]))
		}), nil
	case "5":
		return parseSHACrypt(sha256.New, fields[2:])
	case "6":
		return parseSHACrypt(sha512.New, fields[2:])
	case "2a", "2b", "2y":
		return parseBcrypt(text)
	case "y":
		return parseYescrypt(text, fields[2:])
	case "argon2i", "argon2id":
		return parseArgon2(id, fields[2:])
	case "pbkdf2", "pbkdf2-sha1", "pbkdf2-sha256", "pbkdf2-sha512":
		return parseLDAPPBKDF2(strings.ToUpper(id), strings.Join(fields[2:], "$"))
	}
	return nil, fmt.Errorf("%w: the crypt method is not known", ErrUnsupported)
}

// parseSHACrypt reads "[rounds=N$]SALT$HASH".
func parseSHACrypt(newDigest func() hash.Hash, fields []string) (*ImportedHash, error) {
	rounds := 5000
	if number, ok := strings.CutPrefix(fields[0], "rounds="); ok {
		var err error
		if rounds, err = strconv.Atoi(number); err != nil || rounds < 1000 {
			return nil, malformed("SHA-crypt")
		}
		fields = fields[1:]
	}
	if len(fields) != 2 || len(fields[0]) > 16 || len(fields[1]) != base64.RawStdEncoding.EncodedLen(newDigest().Size()) {
		return nil, malformed("SHA-crypt")
	}
	if rounds > maxSHACryptRounds {
		return nil, tooExpensive("SHA-crypt", "rounds", maxSHACryptRounds)
	}
	return equalTo([]byte(fields[1]), 0, func(password []byte) []byte {
		return crypt.KeySHACrypt(newDigest, password, []byte(fields[0]), rounds)
	}), nil
}

func parseBcrypt(text string) (*ImportedHash, error) {
	cost, err := bcrypt.Cost([]byte(text))
	if err != nil || len(text) != 60 {
		return nil, malformed("bcrypt")
	}
	if cost > maxBcryptCost {
		return nil, tooExpensive("bcrypt", "a cost", maxBcryptCost)
	}
	return &ImportedHash{matches: func(password []byte) bool {
		return bcrypt.CompareHashAndPassword([]byte(text), password) == nil
	}}, nil
}

// parseYescrypt reads "jNR$SALT$HASH", the only flavour that libxcrypt generates.
func parseYescrypt(text string, fields []string) (*ImportedHash, error) {
	const digits = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	if len(fields) != 3 || len(fields[0]) != 3 || fields[0][0] != 'j' || len(fields[2]) != 43 {
		return nil, malformed("yescrypt")
	}
	logN := strings.IndexByte(digits, fields[0][1]) + 1
	r := strings.IndexByte(digits, fields[0][2]) + 1
	if logN < 10 || logN > 18 || r < 1 || r > 32 || yescrypt.Decode64([]byte(fields[1])) == nil {
		return nil, malformed("yescrypt")
	}
	memoryKiB := r << logN / 8 // 128 bytes times r times N
	if memoryKiB > maxMemoryKiB {
		return nil, tooExpensive("yescrypt", "KiB of memory", maxMemoryKiB)
	}
	return equalTo([]byte(text), memoryKiB, func(password []byte) []byte {
		encoded, _ := yescrypt.Hash(password, []byte(text)) // nil matches nothing
		return encoded
	}), nil
}

// parseArgon2 reads "v=19$m=KIB,t=PASSES,p=LANES$SALT$HASH".
func parseArgon2(variant string, fields []string) (*ImportedHash, error) {
	if len(fields) != 4 || fields[0] != "v=19" {
		return nil, malformed("argon2 of version 19")
	}
	costs := make(map[string]uint64)
	for pair := range strings.SplitSeq(fields[1], ",") {
		name, number, _ := strings.Cut(pair, "=")
		costs[name], _ = strconv.ParseUint(number, 10, 31) // 0 or the maximum, and so refused below
	}
	kib, passes, lanes := costs["m"], costs["t"], costs["p"]
	salt, key := decodeBase64(fields[2]), decodeBase64(fields[3])
	switch {
	case len(costs) != 3 || kib == 0 || passes == 0 || lanes == 0 || len(salt) == 0 || len(key) < minKeyBytes:
		return nil, malformed("argon2")
	case kib > maxMemoryKiB:
		return nil, tooExpensive("argon2", "KiB of memory", maxMemoryKiB)
	case lanes > maxArgon2Lanes:
		return nil, tooExpensive("argon2", "lanes", maxArgon2Lanes)
	case max(kib, 8*lanes)*passes > maxArgon2Work:
		return nil, tooExpensive("argon2", "KiB of memory times passes", maxArgon2Work)
	}
	derive := argon2.IDKey
	if variant == "argon2i" {
		derive = argon2.Key
	}
	return equalTo(key, int(kib), func(password []byte) []byte {
		return derive(password, salt, uint32(passes), uint32(kib), uint8(lanes), uint32(len(key)))
	}), nil
}

// parseLDAPPBKDF2 reads the spellings of OpenLDAP's module, Dovecot and 389 Directory Server.
func parseLDAPPBKDF2(name, text string) (*ImportedHash, error) {
	digest := strings.ToLower(strings.TrimLeft(strings.TrimPrefix(name, "PBKDF2"), "-_"))
	fields := strings.Split(text, "$")
	switch {
	case len(fields) == 3: // OpenLDAP: ROUNDS$SALT$HASH
		return newPBKDF2(digest, fields[0], decodeBase64(fields[1]), decodeBase64(fields[2]))
	case len(fields) == 5 && strings.HasPrefix(text, "$1$"): // Dovecot: $1$SALT$ROUNDS$HEX
		if key, err := hex.DecodeString(fields[4]); err == nil {
			return newPBKDF2(digest, fields[3], []byte(fields[2]), key)
		}
	case len(fields) == 1: // 389: 4 bytes of rounds, 64 of salt, 256 of hash
		if raw := decodeBase64(text); len(raw) == 4+64+256 {
			rounds := strconv.FormatUint(uint64(binary.BigEndian.Uint32(raw)), 10)
			return newPBKDF2(digest, rounds, raw[4:68], raw[68:])
		}
	}
	return nil, malformed("PBKDF2")
}

func newPBKDF2(digest, roundsText string, salt, key []byte) (*ImportedHash, error) {
	newDigest := sha1.New
	switch digest {
	case "", "sha1":
	case "sha256":
		newDigest = sha256.New
	case "sha512":
		newDigest = sha512.New
	default:
		return nil, fmt.Errorf("%w: PBKDF2 with an unknown digest", ErrUnsupported)
	}
	rounds, err := strconv.Atoi(roundsText)
	if err != nil || rounds < 1 || len(salt) == 0 || len(key) < minKeyBytes {
		return nil, malformed("PBKDF2")
	}
	if rounds > maxPBKDF2Rounds {
		return nil, tooExpensive("PBKDF2", "rounds", maxPBKDF2Rounds)
	}
	key = key[:min(len(key), newDigest().Size())] // each further block costs as much again, and proves no more
	return equalTo(key, 0, func(password []byte) []byte {
		derived, _ := pbkdf2.Key(newDigest, string(password), salt, rounds, len(key)) // nil matches nothing
		return derived
	}), nil
}

// parseOwnCheck reads what FormatOwnCheck writes after the scheme.
func parseOwnCheck(text string) (*ImportedHash, error) {
	saltText, checkText, _ := strings.Cut(text, "$")
	salt, check := decodeBase64(saltText), decodeBase64(checkText)
	if len(salt) == 0 || len(check) != hashSize {
		return nil, malformed(ownScheme)
	}
	return equalTo(check, memory, func(password []byte) []byte {
		return argon2.IDKey(password, salt, passes, memory, 1, 2*hashSize)[:hashSize]
	}), nil
}
