package access

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access/acl"
	"grange/internal/store/access/policy"
	"grange/internal/store/access/session"
)

// asked is a request with the identity of who asks, of whom the rules look at each part; a zero one is nobody's.
type asked struct {
	Request
	Identity
}

// decide decides for the identity as it is now.
func (a *asked) decide() Decision {
	a.Who = Anonymous
	if a.Key != nil {
		a.Who = a.Principal(nil)
	}
	return Decide(a.Request)
}

// TestRandomDecisionsKeepTheRules makes random buckets with documents of every kind and asks for random things. What is
// decided must follow from what each document says for itself: the rules of the package comment, each as one check.
func TestRandomDecisionsKeepTheRules(t *testing.T) {
	seed := rand.Uint64()
	rng := rand.New(rand.NewPCG(seed, 0))
	count := make(map[string]int)
	for range 10_000 {
		r := randomRequest(rng)
		rules := NewRules(nil, r.Bucket)
		if rules.Broken != nil {
			t.Fatalf("seed %d: %v", seed, rules.Broken)
		}
		d := r.decide()
		count[d.Reason]++
		if wrong := brokenRule(&r, rules, d); wrong != "" {
			t.Fatalf("seed %d: %s\n%+v\nkey %+v\nheld %+v\nbucket %s\nconfig %s", seed, wrong, d, r.Key, r.Held, r.Action,
				r.Bucket.Config)
		}
	}
	for _, reason := range []string{
		ReasonRight, ReasonPolicy, ReasonACL, ReasonObjectOwner, ReasonDenied, ReasonRestricted, ReasonAccountOnly,
		ReasonAnonymous, ReasonNoRight,
		ReasonUser, ReasonUserDenied, ReasonUserSilent, ReasonSession,
	} {
		if count[reason] < 20 {
			t.Errorf("seed %d: only %d decisions because %q", seed, count[reason], reason)
		}
	}
}

// brokenRule names the first rule that a decision does not keep; "" if it keeps all.
func brokenRule(r *asked, rules *Rules, d Decision) string {
	if wrong := brokenOwnRule(r, rules, d); wrong != "" || r.User != nil || r.Session != nil {
		return wrong
	}
	verdict := askPolicy(&r.Request, rules, policy.Silent)
	own := r.Key != nil && r.Key.Account == r.Bucket.Account
	keeps := own && r.Who.whole() && strings.HasSuffix(string(r.Action), "BucketPolicy")
	rights := r.Who.Rights(r.Bucket) != 0
	public := rules.ACL.Public() || r.Held != nil && r.Held.ACL.Public()
	switch {
	case keeps:
		if !d.Allowed {
			return "the account is locked out of its policy"
		}
	case verdict == policy.Denied && d.Allowed:
		return "what the policy denies is allowed"
	case !d.Allowed:
		return ""
	case r.Key == nil && verdict != policy.Allowed && !(rules.ListsCount() && public):
		return "somebody without a key is allowed what nobody gave"
	case r.Key == nil && rules.Block.RestrictPublicBuckets && rules.Block.IgnorePublicACLs && rules.Policy != nil &&
		rules.Policy.Public():
		return "somebody without a key passed the block"
	case r.Key == nil && rules.Block.IgnorePublicACLs && verdict != policy.Allowed:
		return "a public list counts in spite of the block"
	case !own && !rights && !rules.ListsCount() && verdict != policy.Allowed:
		return "another account is allowed what nobody gave"
	case !own && !rights && !rules.ListsCount() && rules.Block.RestrictPublicBuckets && rules.Policy.Public():
		return "another account passed the block"
	case !own && !rights && d.Reason == ReasonPolicy && strings.Contains(string(r.Action), "BucketPolicy"):
		return "another account has its hands on the policy"
	case d.Reason == ReasonACL && !rules.ListsCount():
		return "a list counts where lists do not"
	case d.Reason == ReasonRight && r.Held != nil && rules.ListsCount() && r.Held.Owner != r.Bucket.Account &&
		r.Action == GetObject:
		return "the bucket's account reads an object that is another's"
	}
	return ""
}

// verdictOf asks one document by itself.
func verdictOf(r *asked, document []byte) policy.Verdict {
	p, err := policy.ParseIdentity(document)
	if err != nil {
		panic(err)
	}
	return p.Evaluate(r.question())
}

// brokenOwnRule is about the policies that come with a key.
func brokenOwnRule(r *asked, rules *Rules, d Decision) string {
	if r.Session != nil {
		itself := *r
		itself.Session = nil
		verdict := policy.Allowed
		if r.Session.Policy != nil {
			verdict = verdictOf(r, r.Session.Policy)
		}
		if want := itself.decide().Allowed && verdict == policy.Allowed; d.Allowed != want {
			return fmt.Sprintf("the session is no cut of what the key may and what its policy allows: want %t", want)
		}
		return ""
	}
	if r.User == nil {
		return ""
	}
	allowed := false
	for _, p := range r.User.Policies {
		switch verdictOf(r, p.Document) {
		case policy.Denied:
			if d.Allowed {
				return "what a policy of the user denies is allowed"
			}
			return ""
		case policy.Allowed:
			allowed = true
		case policy.Silent:
		}
	}
	asAccount, asNobody := *r, *r
	asAccount.User, asAccount.Key = nil, &catalog.AccessKey{ID: "ROOT", Account: r.Key.Account}
	asNobody.User, asNobody.Key = nil, nil
	mayAccount, home := asAccount.decide().Allowed, r.Key.Account == r.Bucket.Account
	named := rules.Policy != nil && strings.Contains(string(r.Bucket.Config[PolicyDocument]), UserARN(r.User))
	switch {
	case d.Allowed && !allowed && !home:
		return "a user is allowed in another account what its own policies do not allow"
	case d.Allowed && !mayAccount && !named:
		return "a user may more than its account"
	case d.Allowed && !allowed && !named && !asNobody.decide().Allowed &&
		!strings.Contains(string(r.Bucket.Config[PolicyDocument]), `"Principal":"*"`) && !rules.ListsCount():
		return "a user is allowed what nobody gave"
	case !d.Allowed && allowed && mayAccount && !named && !keepsPolicy[r.Action]:
		return "a user is refused what its policies and its account allow"
	}
	return ""
}

// randomUser makes a key one of a user with policies.
func randomUser(r *asked, rng *rand.Rand) {
	r.Key = &catalog.AccessKey{ID: "USER", Account: []id.Account{alice, bob}[rng.IntN(2)], User: "ann"}
	r.User = &catalog.User{ID: "GU1", Name: "ann", Account: r.Key.Account}
	for i := range rng.IntN(3) {
		r.User.Policies = append(r.User.Policies,
			catalog.UserPolicy{Name: fmt.Sprint(i), Document: randomIdentityPolicy(rng)})
	}
}

func randomIdentityPolicy(rng *rand.Rand) []byte {
	one := func(list ...string) string { return list[rng.IntN(len(list))] }
	return fmt.Appendf(nil, `{"Version":"2012-10-17","Statement":{"Effect":%q,"Action":%q,"Resource":%q}}`,
		one("Allow", "Allow", "Allow", "Deny"),
		one("*", "s3:*", "s3:Get*", "s3:PutObject", "s3:*Object"),
		one("*", "arn:aws:s3:::box*", "arn:aws:s3:::box/${aws:username}", "arn:aws:s3:::box/k"))
}

func randomRequest(rng *rand.Rand) asked {
	one := func(list ...string) string { return list[rng.IntN(len(list))] }
	b := withDocuments()
	if rng.IntN(4) > 0 {
		var statements []string
		for range 1 + rng.IntN(2) {
			statements = append(statements, fmt.Sprintf(`{"Effect":%q,"Principal":%s,"Action":%q,"Resource":"*"%s}`,
				one("Allow", "Allow", "Allow", "Deny"),
				one(everyone, everyone, account(bob), account(alice), `{"AWS":"`+policy.UserARN(bob.String(), "ann")+`"}`),
				one("*", "s3:Get*", "s3:GetObject", "s3:*Policy", "s3:PutObject", "s3:ListBucket"),
				one("", "", "", `,"Condition":{"StringEquals":{"aws:PrincipalAccount":"`+bob.String()+`"}}`)))
		}
		b.Config[PolicyDocument] = []byte(`{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`)
	}
	if rng.IntN(4) > 0 {
		block := PublicAccessBlock{IgnorePublicACLs: rng.IntN(2) == 0, RestrictPublicBuckets: rng.IntN(2) == 0}
		b.Config[PublicAccessBlockDocument] = block.Encode()
	}
	if rng.IntN(2) == 0 {
		b.Config[OwnershipDocument] = ObjectWriter.Encode()
	}
	if rng.IntN(2) == 0 {
		b.Config[ACLDocument] = acl.Encode(randomList(rng))
	}
	if rng.IntN(4) == 0 {
		b.Grants = []catalog.KeyGrant{{AccessKeyID: "BOB", Rights: catalog.Rights(1 + rng.IntN(7))}}
	}
	actions := []Action{
		GetObject, GetObject, PutObject, DeleteObject, ListBucket, GetBucketPolicy, PutBucketPolicy,
		GetBucketAcl, PutObjectAcl, PutBucketVersioning,
	}
	r := asked{Request: Request{Action: actions[rng.IntN(len(actions))], Bucket: b, Object: "k", Now: now}}
	switch rng.IntN(8) {
	case 0, 1: // nobody
	case 5, 6, 7:
		randomUser(&r, rng)
	case 2:
		r.Key = key(func(k *catalog.AccessKey) { k.Narrowed = rng.IntN(2) == 0 })
	default:
		r.Key = &catalog.AccessKey{ID: "BOB", Name: one("bob", "small"), Account: bob, Narrowed: rng.IntN(2) == 0}
	}
	if rng.IntN(2) == 0 {
		r.Held = &Object{Owner: []id.Account{alice, bob}[rng.IntN(2)], ACL: randomList(rng)}
	}
	if r.Key != nil && rng.IntN(4) == 0 {
		var narrows []byte
		if rng.IntN(3) > 0 {
			narrows = randomIdentityPolicy(rng)
		}
		r.Session = session.New(r.Key, now, now.Add(time.Hour), narrows)
	}
	return r
}

func randomList(rng *rand.Rand) acl.List {
	var l acl.List
	for range rng.IntN(3) {
		g := acl.Grant{Grantee: acl.Grantee{Kind: acl.Kind(1 + rng.IntN(4))}, Permission: acl.Permission(1 + rng.IntN(5))}
		if g.Grantee.Kind == acl.Account {
			g.Grantee.Account = []id.Account{alice, bob}[rng.IntN(2)]
		}
		l = append(l, g)
	}
	return l
}
