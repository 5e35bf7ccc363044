// Package hostname is the registry of host names: it tells which service or account holds a name, and whether another
// may claim it. It stores nothing. Each service that holds names is a Source that reads its own records, so the
// registry cannot disagree with what is served.
package hostname

import (
	"fmt"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

// Use is what a name is held for, in words that complete "it is ...".
type Use string

// The uses.
const (
	Service    Use = "a name of this cluster itself" // the console, DAV, S3 or K2V
	Route      Use = "the host of a route"
	PathRoute  Use = "the host of a route with a path" // which a site or a route for the whole host may share
	Site       Use = "the domain of a site"
	Wildcard   Use = "covered by a route"
	MailServer Use = "a name of the mail server"
	MailDomain Use = "a mail domain"
)

// servesHTTP tells whether all requests for the name are answered by its holder, so that nobody can share it.
func (u Use) servesHTTP() bool { return u == Service || u == Route || u == Site }

// Holder is one use of a name.
type Holder struct {
	Name string
	Use  Use
	// Account owns it; zero: the association does.
	Account id.Account
}

// Source lists the holders of a name in one service. Names are in lower case and ASCII, without a final dot.
type Source func(v catalog.View, name string) ([]Holder, error)

// Registry is all sources. The zero Registry knows no names.
type Registry []Source

// Fixed is a Source of the association's names in the settings. Empty names are left out.
func Fixed(use Use, names ...string) Source {
	return func(_ catalog.View, name string) ([]Holder, error) {
		if name == "" || !slices.Contains(names, name) {
			return nil, nil
		}
		return []Holder{{Name: name, Use: use}}, nil
	}
}

// Subtrees is Fixed for names with all names below them.
func Subtrees(use Use, roots ...string) Source {
	return func(_ catalog.View, name string) ([]Holder, error) {
		if !slices.ContainsFunc(roots, func(root string) bool { return name == root || strings.HasSuffix(name, "."+root) }) {
			return nil, nil
		}
		return []Holder{{Name: name, Use: use}}, nil
	}
}

// Holders lists all uses of a name.
func (r Registry) Holders(v catalog.View, name string) (all []Holder, _ error) {
	for _, source := range r {
		found, err := source(v, name)
		if err != nil {
			return nil, fmt.Errorf("find the holder of %s: %w", name, err)
		}
		all = append(all, found...)
	}
	return all, nil
}

// Claim is the wish to use a name.
type Claim struct {
	Holder
	// Privileged: an operator or an administrator asks, who speaks for the association and needs no proof.
	Privileged bool
}

// TakenError reports the holder who stands in the way of a claim. Its name is the claimed one, or one above it.
type TakenError struct{ Holder }

// Error implements error.
func (e *TakenError) Error() string { return e.Name + " is " + string(e.Use) }

// Check refuses a claim with a *TakenError, or tells whether the claimant has to prove control of the name in DNS.
// Conflicts within the claimant's own service are for that service to settle, in the step that stores the name.
//
// Nobody shares a name at which another service answers HTTP. A member gets no name that somebody else holds, and none
// below a name of the association. Her own mail domain proves all names below it.
func (r Registry) Check(v catalog.View, c Claim) (needsProof bool, _ error) {
	for name := c.Name; strings.Contains(name, "."); _, name, _ = strings.Cut(name, ".") {
		holders, err := r.Holders(v, name)
		if err != nil {
			return false, err
		}
		proven := false
		for _, h := range holders {
			if c.conflictsWith(h) {
				return false, &TakenError{h}
			}
			proven = proven || h.Use == MailDomain && h.Account == c.Account
		}
		if c.Privileged || proven {
			return false, nil
		}
	}
	return !c.Privileged, nil
}

func (c Claim) conflictsWith(h Holder) bool {
	switch {
	case h.Name != c.Name:
		return h.Account == id.Account{}
	case h.Use == c.Use:
		return false
	case h.Use.servesHTTP() && c.Use.servesHTTP(), h.Use == Service && c.Use == PathRoute:
		return true
	default:
		return !c.Privileged && h.Account != c.Account
	}
}
