package accounts

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"grange/internal/identity/password"
)

// cleartextRounds is low because every run hashes each cleartext password again, and the first login rehashes it.
const cleartextRounds = 10_000

// hashCleartext keeps a cleartext password from reaching the cluster. The salt follows from the account, so that the
// next run finds the password unchanged.
func hashCleartext(text, account string) (string, error) {
	salt := sha256.Sum256([]byte("grange migrate " + strings.ToLower(account)))
	key, err := pbkdf2.Key(sha256.New, text, salt[:16], cleartextRounds, sha256.Size)
	if err != nil {
		return "", fmt.Errorf("hash a cleartext password: %w", err)
	}
	encode := func(raw []byte) string {
		return strings.ReplaceAll(base64.RawStdEncoding.EncodeToString(raw), "+", ".")
	}
	return fmt.Sprintf("{PBKDF2-SHA256}%d$%s$%s", cleartextRounds, encode(salt[:16]), encode(key)), nil
}

// storedPassword is what a userPassword, or a cell of a table, says.
type storedPassword struct {
	hash   string // empty: there is no password
	locked bool
}

// readPassword interprets a stored password. A value without a scheme is the password itself only if mayBeCleartext,
// and if it does not look like a hash.
func readPassword(value, account string, mayBeCleartext bool) (storedPassword, error) {
	scheme, rest := password.SplitScheme(strings.TrimLeft(value, "!"))
	isCleartext := scheme == "PLAIN" || scheme == "CLEAR" || scheme == "CLEARTEXT"
	if scheme == "" && mayBeCleartext && !password.LooksLikeHash(value) && strings.Trim(value, "!*x") != "" {
		isCleartext, rest = true, value
	}
	if isCleartext {
		if rest == "" {
			return storedPassword{}, nil
		}
		hash, err := hashCleartext(rest, account)
		return storedPassword{hash: hash, locked: scheme != "" && value[0] == '!'}, err
	}
	// shadow(5): "!" before a hash locks the account; "*" and "x" stand for no password.
	stored := storedPassword{locked: strings.HasPrefix(value, "!") || strings.HasPrefix(rest, "!")}
	rest = strings.TrimSpace(strings.TrimLeft(rest, "!"))
	if strings.Trim(rest, "*x") == "" {
		return stored, nil
	}
	if inner, _ := password.SplitScheme(rest); scheme != "" && inner == "" { // see lockedHash
		rest = "{" + scheme + "}" + rest
	}
	if _, err := password.ParseHash(rest); err != nil {
		return stored, err
	}
	stored.hash = password.InLDAPForm(rest)
	return stored, nil
}

// setPassword takes the first usable one of an account's stored passwords.
func (a *account) setPassword(values []string, mayBeCleartext bool) {
	for _, value := range values {
		stored, err := readPassword(value, a.Identity.DN+a.login, mayBeCleartext)
		a.Locked = a.Locked || stored.locked
		switch {
		case err != nil:
			a.passwordError = err
		case a.PasswordHash == "":
			a.PasswordHash = stored.hash
		case stored.hash != "":
			a.passwordError = errors.New("the account has several passwords, and only the first moves")
		}
	}
}
