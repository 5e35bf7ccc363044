package website

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// basicAuthHeader is no header but Netlify's directive that locks a path: "Basic-Auth: name:password other:secret".
const basicAuthHeader = "Basic-Auth"

// Lock is the logins that open a path, each as the hash of "name:password".
type Lock [][sha256.Size]byte

// parseLogins reads the value of the directive. Its error does not repeat the value.
func parseLogins(value string) (lock Lock, _ error) {
	for login := range strings.FieldsSeq(value) {
		if _, password, _ := strings.Cut(login, ":"); password == "" {
			lock = nil
			break
		}
		lock = append(lock, sha256.Sum256([]byte(login)))
	}
	if lock == nil {
		return nil, errors.New(`write "Basic-Auth: name:password", with spaces only between several logins`)
	}
	return lock, nil
}

// Opens tells whether a login is one of the lock's.
func (l Lock) Opens(name, password string) bool {
	given := sha256.Sum256([]byte(name + ":" + password))
	return slices.ContainsFunc(l, func(login [sha256.Size]byte) bool {
		return subtle.ConstantTimeCompare(login[:], given[:]) == 1
	})
}

// LockOf gives the logins of the rules that lock any of some paths; nil: none does. Where several rules apply, only
// those for the longest literal prefix count, so that the password of "/*" does not open "/board/*".
func (h *Headers) LockOf(paths ...string) (lock Lock) {
	longest := -1
	for i := range h.rules {
		r := &h.rules[i]
		if r.lock == nil || len(r.lockedPath.prefix) < longest || !r.lockedPath.matchesAny(paths) {
			continue
		}
		if len(r.lockedPath.prefix) > longest {
			longest = len(r.lockedPath.prefix)
			lock = nil
		}
		lock = append(lock, r.lock...)
	}
	return lock
}

// HasLocks tells whether any rule has Basic-Auth.
func (h *Headers) HasLocks() bool {
	return slices.ContainsFunc(h.rules, func(r headerRule) bool { return r.lock != nil })
}

// lockedForm is a decoded path as a lock compares it: in lower case and without a final "/", as at Netlify, and in
// Unicode's form C, since macOS spells accents in file names differently from an editor.
func lockedForm(decoded string) string { return trimSlash(strings.ToLower(norm.NFC.String(decoded))) }

// newLockedPattern decodes the whole path before it looks for placeholders: an escaped star locks more, never less.
func newLockedPattern(rulePath string) pattern {
	return newPattern(lockedForm(unescape(rulePath)), func(literal string) string { return literal })
}

// matchesAny is for a pattern from newLockedPattern.
func (p *pattern) matchesAny(paths []string) bool {
	return slices.ContainsFunc(paths, func(one string) bool {
		_, ok := p.match(lockedForm(one))
		return ok
	})
}

// PathsOf lists the paths under which visitors get a file, or what it is the compressed form of. index is the name of
// the index document.
func PathsOf(key, index string) []string {
	paths := []string{"/" + key}
	if ending := path.Ext(key); slices.Contains([]string{".br", ".gz", ".zst"}, ending) {
		key = strings.TrimSuffix(key, ending)
		paths = append(paths, "/"+key)
	}
	if page, ok := strings.CutSuffix(key, ".html"); ok {
		paths = append(paths, "/"+page)
	}
	if folder, name := path.Split(key); name == index {
		paths = append(paths, "/"+folder)
	}
	return paths
}

// IsHidden tells whether a file is never shown: the files with rules, and whatever has a name or a folder that begins
// with a dot, such as .env, .htpasswd and .git. The folder .well-known (RFC 8615) is shown.
func IsHidden(key string) bool {
	for segment := range strings.SplitSeq(key, "/") {
		if strings.HasPrefix(segment, ".") && segment != ".well-known" {
			return true
		}
	}
	name, _, _ := strings.Cut(strings.TrimSuffix(path.Base(key), "~"), ".") // also _headers.gz and _headers.bak
	return name == HeadersFile || name == RedirectsFile || path.Base(key) == "netlify.toml"
}

// protections find a directive that restricts access, by the name of the file whose format has it.
var protections = map[string]*regexp.Regexp{
	HeadersFile:    regexp.MustCompile(`(?i)basic-?auth`),
	RedirectsFile:  regexp.MustCompile(`(?i)\bRole=|\s4\d\d!`),
	"netlify.toml": regexp.MustCompile(`(?im)^[^#\n]*(basic-auth|\bRole\s*=)`),
	".htaccess":    regexp.MustCompile(`(?im)^\s*(AuthType|AuthUserFile|Require\s+(valid-user|user|group|ip|host)\b)`),
}

// Restricts tells whether a file has a directive that restricts access, in whichever encoding it was saved.
func Restricts(key string, text []byte) bool {
	directive := protections[path.Base(key)]
	plain := strings.NewReplacer("\x00", "", "\ufeff", "", "\xff\xfe", "", "\xfe\xff", "", "\r", "\n")
	return directive != nil && directive.MatchString(plain.Replace(string(text)))
}

// MayRestrict tells whether a file of that name can have such a directive.
func MayRestrict(key string) bool { return protections[path.Base(key)] != nil }
