package people

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"grange/internal/identity/password"
	"grange/internal/lib/format"
)

// Password is what is kept of a password: enough to tell whether another one is the same, and not enough to open what
// it opens.
type Password struct {
	Params  string    `json:"params"` // password.Params, or see importedHashParams
	Salt    []byte    `json:"salt"`
	Check   []byte    `json:"check"`
	Changed time.Time `json:"changed"`
	// Portable is a second hash of the same cost, for an export: other programs cannot compute Check. Needs format 5.
	Portable string `json:"portable,omitempty"`
}

// Recovery is what is kept of a recovery code.
type Recovery struct {
	Check   []byte    `json:"check"`
	Created time.Time `json:"created"`
}

// PasswordMin is the length of the shortest password, in characters. NIST SP 800-63B-4 asks for 15 where nothing else
// protects an account, and for 8 with a second factor; guesses are slow here, also for who has stolen a disk.
const PasswordMin = 10

const passwordMax = 256

// credentials are the first ones of a person, or new ones, before anything of them is stored.
type credentials struct {
	password     *Password
	opens        []byte // what the password opens the private key with
	key          *KeyPair
	private      []byte
	recoveryCode string
}

// newCredentials hashes a password and draws a key pair and a recovery code. Without a password there is none of it.
func (s *People) newCredentials(ctx context.Context, name, text string) (*credentials, error) {
	c := new(credentials)
	if text == "" {
		return c, nil
	}
	if err := checkPassword(text, name); err != nil {
		return nil, err
	}
	var err error
	if c.password, c.opens, err = s.hash(ctx, text); err != nil {
		return nil, err
	}
	if c.key, c.private, err = newKeyPair(); err != nil {
		return nil, err
	}
	c.recoveryCode = newRecoveryCode()
	return c, nil
}

// give makes them those of a person.
func (c *credentials) give(p *Person, e *edit) {
	if c.password == nil {
		return
	}
	own := *c.password
	own.Changed = e.now
	p.Password = &own
	key := *c.key
	p.Key = &key
	p.seal(byPassword, c.opens, c.private)
	p.setRecovery(c.recoveryCode, c.private, e.now)
}

// setRecovery replaces the recovery code.
func (p *Person) setRecovery(code string, private []byte, now time.Time) {
	secret := secretOfCode(code)
	p.Recovery = &Recovery{Check: wrappingKey(secret, "check"), Created: now}
	if private != nil {
		p.seal(byRecovery, secret, private)
	}
}

// hash makes the stored form of a new password, and the secret that opens the private key.
func (s *People) hash(ctx context.Context, text string) (*Password, []byte, error) {
	p := &Password{Params: password.Params, Salt: random(16)}
	check, opens, err := s.derive(ctx, p, text)
	p.Check = check
	if err == nil && s.HasFormat(format.Five) {
		p.Portable, err = s.o.Passwords.PortableHash(ctx, text)
	}
	return p, opens, err
}

// derive makes both halves of a password: one tells whether it is the right one, and the other opens the private key.
func (s *People) derive(ctx context.Context, p *Password, text string) (check, opens []byte, err error) {
	if p.Params != password.Params {
		return nil, nil, errors.New("people: a password is stored in a form that is not known")
	}
	key, err := s.o.Passwords.Key(ctx, text, p.Salt, 64)
	if err != nil {
		return nil, nil, err
	}
	return key[:32], key[32:], nil
}

// stranger is hashed for names that nobody has, so that the time of an answer does not tell who is here.
var stranger = &Password{Params: password.Params, Salt: []byte("nobody's password")}

// opensWith tells whether the password is a person's, and gives what opens her private key.
func (s *People) opensWith(ctx context.Context, p *Person, text string) (opens []byte, ok bool, err error) {
	own := stranger
	if p != nil && p.Password != nil && !p.Password.isImported() {
		own = p.Password
	}
	if utf8.RuneCountInString(text) > passwordMax {
		return nil, false, nil
	}
	check, opens, err := s.derive(ctx, own, text)
	if err != nil {
		return nil, false, err
	}
	if p != nil && p.Password.isImported() { // a fast hash has now taken as long as any
		ok, err := s.checkImportedPassword(ctx, p, text)
		return nil, ok, err
	}
	return opens, own != stranger && subtle.ConstantTimeCompare(check, own.Check) == 1, nil
}

// newRecoveryCode draws 125 bits, in five groups that people can copy by hand.
func newRecoveryCode() string {
	return inGroups(rand.Text()[:25], 5)
}

// inGroups writes a code as people read it.
func inGroups(text string, n int) string {
	var groups []string
	for group := range slices.Chunk([]byte(text), n) {
		groups = append(groups, string(group))
	}
	return strings.Join(groups, "-")
}

// plainCode reads a code as people type it: without regard to case, spaces and hyphens, and with digits that look like
// letters.
func plainCode(code string) string {
	return strings.NewReplacer(
		"-",
		"",
		" ",
		"",
		"\u00a0",
		"",
		"0",
		"O",
		"1",
		"I",
		"8",
		"B",
	).Replace(
		strings.ToUpper(code),
	)
}

// secretOfCode is what a code opens.
func secretOfCode(code string) []byte {
	sum := sha256.Sum256([]byte(plainCode(code)))
	return sum[:]
}

// opens tells whether the code is the one of a person.
func (r *Recovery) opens(code string) bool {
	return r != nil && subtle.ConstantTimeCompare(r.Check, wrappingKey(secretOfCode(code), "check")) == 1
}

func (p *Person) hasSeal(by string) bool {
	return p.Key != nil && slices.ContainsFunc(p.Key.Seals, func(s Seal) bool { return s.By == by })
}
