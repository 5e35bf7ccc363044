package proxy

import (
	"context"
	"net/http"
	"strings"
	"time"

	"grange/internal/lib/panics"
	"grange/internal/netx/route"
)

// setUserHeaders gives the program the headers that Authelia and others have made customary. Those of the client are
// gone.
func setUserHeaders(h http.Header, u *route.User) {
	h.Set("Remote-User", u.Name)
	h.Set("Remote-Name", u.Title)
	h.Set("Remote-Groups", strings.Join(u.Groups, ","))
	if u.Email != "" {
		h.Set("Remote-Email", u.Email)
	}
}

// recheckTimeout is how long the answer of Holds may take. Without one the request ends: it is not known that she may.
const recheckTimeout = 10 * time.Second

// endWith ends a request that lasts once its user may not go on. It returns when ctx, that of the request, is over.
func (s *served) endWith(ctx context.Context, u *route.User, end context.CancelFunc) {
	defer end() // also after a panic: a login that is not watched could outlive its revocation
	defer panics.Recover("route login check", nil)
	again := time.NewTicker(s.p.o.Recheck)
	defer again.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		}
		asking, cancel := context.WithTimeout(ctx, recheckTimeout)
		holds := u.Holds(asking)
		cancel()
		if !holds {
			return
		}
	}
}

// cookiePrefix begins the names of the cookies by which browsers are logged in. No program gets one.
const cookiePrefix = "grange-"

// withoutLogin takes the cookies of the front door out of the Cookie headers of a request, and leaves the others as
// they were sent.
func withoutLogin(cookies []string) (left []string) {
	for _, line := range cookies {
		var kept []string
		for one := range strings.SplitSeq(line, ";") {
			if !strings.HasPrefix(strings.TrimPrefix(strings.TrimSpace(one), "__Host-"), cookiePrefix) {
				kept = append(kept, one)
			}
		}
		if len(kept) > 0 {
			left = append(left, strings.TrimSpace(strings.Join(kept, ";")))
		}
	}
	return left
}
