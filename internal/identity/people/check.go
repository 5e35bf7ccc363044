package people

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"grange/internal/identity/password"
)

// nameMax is the longest name, in characters: Unix systems take no longer ones.
const nameMax = 32

// reserved are names that mail, Unix systems or people would take for somebody else.
var reserved = strings.Fields(`
	abuse adm anonymous backup bin daemon everybody everyone games gnats guest hostmaster irc list lp mail mailer-daemon
	man news no-reply nobody noreply operator postmaster proxy root security sshd sudo sync sys system systemd uucp
	webmaster www www-data`)

// privilegedNames are those of built-in accounts in programs that log people in here, and those that members would
// take for the association's. An operator can give one; nobody picks one for herself.
var privilegedNames = strings.Fields(`
	admin admin1 administrador administrateur administrator akadmin contact helpdesk info moderator ncadmin owner
	postgres staff superadmin superuser support sysadmin`)

// checkChosenName checks a name that somebody picks for herself.
func checkChosenName(name string) error {
	if slices.Contains(privilegedNames, name) {
		return refuse(NameTaken, "the name %s is reserved: only an administrator can give it", name)
	}
	return nil
}

// DirectoryReaders is the name of a group whose members may read about everybody through LDAP: programs that look
// people up.
const DirectoryReaders = "directory"

// forGroups are names that no person can have, since rights hang on them.
var forGroups = []string{Administrators, DirectoryReaders}

// hasRights reports whether a name is that of a group whose members have rights over others.
func hasRights(name string) bool { return slices.Contains(forGroups, name) }

// normalName is a name as it is stored, from what somebody types.
func normalName(name string) string { return strings.ToLower(strings.TrimSpace(name)) }

// checkName checks the name of a person or a group. It stands in mail addresses, host names and paths.
func checkName(name string) error {
	ok := len(name) >= 1 && len(name) <= nameMax && name[0] >= 'a' && name[0] <= 'z'
	for i := range len(name) {
		c := name[i]
		ok = ok && (c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || strings.IndexByte(".-_", c) >= 0 && i < len(name)-1)
	}
	if !ok || strings.Contains(name, "..") {
		return refuse(
			NameInvalid,
			"a name begins with a letter, has at most %d small letters without accents, digits, dots, "+
				"hyphens and underscores, and ends with a letter or a digit",
			nameMax,
		)
	}
	if slices.Contains(reserved, name) {
		return refuse(NameTaken, "the name %s has a meaning of its own, and cannot be a person's", name)
	}
	return nil
}

// IsValidName reports whether a person or a group could have a name, if it is free.
func IsValidName(name string) bool { return checkName(name) == nil }

// checkTexts checks what is shown to people.
func checkTexts(texts ...string) error {
	for _, text := range texts {
		if utf8.RuneCountInString(text) > textMax || !utf8.ValidString(text) ||
			strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
			return refuse(TextInvalid, "a text has at most %d characters, and no line breaks", textMax)
		}
	}
	return nil
}

// known are the beginnings of passwords that are tried first.
var known = strings.Fields("password passwort motdepasse 1234567890 0123456789 qwertyuiop qwertzuiop azertyuiop " +
	"iloveyou letmein administrator bienvenue willkommen welcome changeme")

// checkPassword checks a new password: its length is what counts (NIST SP 800-63B-4, 3.1.1.2).
func checkPassword(text, name string) error {
	switch n := utf8.RuneCountInString(text); {
	case n < PasswordMin:
		return refuse(PasswordTooShort, "a password has at least %d characters: three or four words are good", PasswordMin)
	case n > passwordMax || !utf8.ValidString(text):
		return refuse(PasswordTooLong, "a password has at most %d characters", passwordMax)
	}
	if password.LooksLikeHash(text) {
		return refuse(PasswordIsHash, `this is a password hash, not a password: "grange migrate" imports hashes`)
	}
	plain := strings.ToLower(text)
	for _, beginning := range append(slices.Clone(known), name) {
		if rest, ok := strings.CutPrefix(plain, beginning); ok && beginning != "" && len(rest) < 6 {
			return refuse(PasswordTooKnown, "this password is one of the first that others would try")
		}
	}
	if strings.Trim(plain, plain[:1]) == "" {
		return refuse(PasswordTooKnown, "this password is one of the first that others would try")
	}
	return nil
}
