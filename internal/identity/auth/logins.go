package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"grange/internal/identity/people"
)

// passwordsMax is how many passwords of one person are remembered for one address: one for each device of a home.
const passwordsMax = 4

// Logins spare the hashing of a password at each request of a program that signs in by HTTP Basic. L is what a login
// gives. Whether it still holds is for the caller to ask, each time. All methods may be called concurrently.
//
// One wrong password removes the logins of its name and address. Else guesses could be tried against them while package
// people slows guesses down.
type Logins[L any] struct {
	most  int
	lasts time.Duration
	salt  string

	mu    sync.Mutex
	known map[loginKey]*knownLogins[L]
}

type loginKey struct {
	client netip.Addr
	name   string
}

type knownLogins[L any] struct {
	all    []knownLogin[L]
	ends   time.Time
	expiry *time.Timer
}

type knownLogin[L any] struct {
	hash  [sha256.Size]byte
	login L
}

// NewLogins remembers the logins of at most so many pairs of name and address, each for so long.
func NewLogins[L any](most int, lasts time.Duration) *Logins[L] {
	return &Logins[L]{most: most, lasts: lasts, salt: rand.Text(), known: map[loginKey]*knownLogins[L]{}}
}

// LogIn gives the remembered login of an attempt if holds accepts it, and else what check gives.
func (l *Logins[L]) LogIn(a *people.Attempt, holds func(L) bool, check func() (L, error)) (L, error) {
	key := loginKey{a.Client, strings.Clone(a.Name)} // the name shares its memory with the password
	hash := sha256.Sum256([]byte(l.salt + a.Name + ":" + a.Password))
	fresh, at := &knownLogins[L]{ends: time.Now().Add(l.lasts)}, -1

	l.mu.Lock()
	was := l.known[key]
	if was != nil {
		if at = slices.IndexFunc(was.all, func(k knownLogin[L]) bool { return k.hash == hash }); at < 0 {
			l.forgetLocked(key) // until this password has turned out to be right
			fresh.all, fresh.ends = slices.Clone(was.all[max(0, len(was.all)+1-passwordsMax):]), was.ends
		}
	}
	l.mu.Unlock()
	if at >= 0 && holds(was.all[at].login) {
		return was.all[at].login, nil
	}

	login, err := check()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.forgetLocked(key); err != nil {
		return login, err
	}
	for other := range l.known { // any one makes room
		if len(l.known) < l.most {
			break
		}
		l.forgetLocked(other)
	}
	fresh.all = append(fresh.all, knownLogin[L]{hash, login})
	fresh.expiry = time.AfterFunc(time.Until(fresh.ends), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.forgetLocked(key)
	})
	l.known[key] = fresh
	return login, nil
}

func (l *Logins[L]) forgetLocked(key loginKey) {
	if k := l.known[key]; k != nil {
		k.expiry.Stop()
		delete(l.known, key)
	}
}
