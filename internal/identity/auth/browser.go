package auth

import (
	"context"
	"errors"
	"net/http"
	"net/netip"

	"grange/internal/identity/people"
	"grange/internal/netx/route"
	"grange/internal/store/access"
)

// Browsers sign people in by the cookie that their browser got when they logged in. Every page for people goes by it.
type Browsers struct {
	People *people.People
	// Secure: the pages are reached by HTTPS, if only by way of a proxy.
	Secure bool
	// Trusted tells which clients are proxies whose word counts.
	Trusted func(netip.Addr) bool
}

// Names of cookies. A browser takes one with the prefix only by HTTPS, and from no other host (RFC 6265bis, 4.1.3).
const (
	sessionCookie = "grange-session"
	deviceCookie  = "grange-device"
	hostPrefix    = "__Host-"
	// sessionLasts is how long a browser keeps a session, and deviceLasts how long it is known, in seconds. Whether the
	// session holds is for the server to say.
	sessionLasts = 180 * 24 * 60 * 60
	deviceLasts  = 365 * 24 * 60 * 60
)

func (b *Browsers) name(cookie string) string {
	if b.Secure {
		return hostPrefix + cookie
	}
	return cookie
}

// Prefetch is people.People.PrefetchSession for the cookie of a request.
func (b *Browsers) Prefetch(ctx context.Context, r *http.Request) (claimed *people.Person) {
	cookie, err := r.Cookie(b.name(sessionCookie))
	if err != nil {
		return nil
	}
	return b.People.PrefetchSession(ctx, cookie.Value)
}

// SignIn says who sent a request, access.Anonymous if nobody has logged in, and gives the session. The error is
// people.ErrCodeNeeded, beside the session, while a second factor is missing. A cookie that holds no more is as none.
func (b *Browsers) SignIn(ctx context.Context, r *http.Request) (*access.Principal, *people.Session, error) {
	cookie, err := r.Cookie(b.name(sessionCookie))
	if err != nil {
		return access.Anonymous, nil, nil //nolint:nilerr // the only error is that there is none
	}
	one, err := b.People.Session(ctx, cookie.Value)
	switch {
	case err == nil:
		return principal(one), one, nil
	case one != nil:
		return access.Anonymous, one, err
	case errors.Is(err, people.ErrRefused):
		return access.Anonymous, nil, nil
	default:
		return nil, nil, err
	}
}

func principal(one *people.Session) *access.Principal {
	who := one.Person.Principal(one.Person.Account)
	who.Ends, who.Credential.Issued = one.Ends(), one.Began
	return who
}

// Remember has the browser keep a session, and the mark by which it is known when somebody logs in there again.
func (b *Browsers) Remember(w http.ResponseWriter, one *people.Session) {
	b.set(w, sessionCookie, one.Token(), sessionLasts)
	if !one.Pending {
		b.set(w, deviceCookie, one.Person.Device(), deviceLasts)
	}
}

// Forget has the browser drop the session.
func (b *Browsers) Forget(w http.ResponseWriter) { b.set(w, sessionCookie, "", -1) }

func (b *Browsers) set(w http.ResponseWriter, name, value string, age int) {
	http.SetCookie(w, &http.Cookie{
		Name: b.name(name), Value: value, Path: "/", MaxAge: age, HttpOnly: true, Secure: b.Secure,
		SameSite: http.SameSiteLaxMode,
	})
}

// Attempt is what is known of somebody who wants to log in.
func (b *Browsers) Attempt(r *http.Request) people.Attempt {
	a := people.Attempt{Client: route.Client(r, b.Trusted), Agent: r.UserAgent()}
	if cookie, err := r.Cookie(b.name(deviceCookie)); err == nil {
		a.Device = cookie.Value
	}
	return a
}
