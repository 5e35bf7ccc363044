package userdata

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/identity/audit"
)

// GrantKind is a kind of standing grant.
type GrantKind string

// Grant is something that a person has issued and that gives access while she is away. As a rule, the service that
// honours a grant checks her present rights at each use, so it lapses with them, and works again if she gets them back.
type Grant struct {
	Kind GrantKind
	// ID is unique among the grants of one person. A service sets anything that is unique within the kind, and
	// Kinds.Grants replaces it with a hash.
	ID string
	// Name may be shown to administrators. PrivateName is for the issuer and the managers of Groups only.
	Name, PrivateName string
	// Title replaces Name for those who see PrivateName, where members know the thing by another name than operators.
	Title string
	// Groups are the ids of the groups whose resources the grant opens.
	Groups  []string
	Created time.Time // zero: unknown
	// Lapsed: the issuer lacks the rights for it now, so it gives nothing.
	Lapsed bool
	// Revoke ends the grant for good. It does not check the actor's rights.
	Revoke func(context.Context, audit.Actor) error
	// Adopt makes the actor the issuer, if she could issue the grant. nil: the former issuer knows its secret.
	Adopt func(context.Context, audit.Actor) error
}

// PrivateLabel describes the grant to its issuer, or to a manager of its groups.
func (g Grant) PrivateLabel() string {
	return strings.TrimSpace(cmp.Or(g.Title, g.Name) + " " + g.PrivateName)
}

// GrantsDuty is a GrantsFunc or NotApplicable.
type GrantsDuty interface{ answersGrants() }

// GrantsFunc lists the standing grants of one kind that a person has issued.
type GrantsFunc func(context.Context, Owner) ([]Grant, error)

func (GrantsFunc) answersGrants()    {}
func (NotApplicable) answersGrants() {}

// Grants lists the standing grants of a person, by kind and age. With an error it returns those that it could list, so
// that one damaged record does not keep the others from being revoked.
func (all Kinds) Grants(ctx context.Context, o Owner) (grants []Grant, failed error) {
	for i := range all {
		list, ok := all[i].Grants.(GrantsFunc)
		if !ok {
			continue
		}
		found, err := list(ctx, o)
		if err != nil {
			failed = cmp.Or(failed, fmt.Errorf("list the %s grants of %s: %w", all[i].Name, o.Name, err))
		}
		grants = append(grants, found...)
	}
	for i := range grants {
		grants[i].ID = publicID(string(grants[i].Kind), grants[i].ID)
	}
	slices.SortFunc(grants, func(a, b Grant) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	return grants, failed
}

// publicID hides an id that may be a secret or a private name.
func publicID(kind, internal string) string {
	sum := sha256.Sum256([]byte(kind + " " + internal))
	return hex.EncodeToString(sum[:8])
}
