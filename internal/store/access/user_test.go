package access

import (
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access/session"
)

// identityPolicy is a policy of a user or a session.
func identityPolicy(effect, action, resource string) string {
	return `{"Version":"2012-10-17","Statement":{"Effect":"` + effect + `","Action":"` + action + `","Resource":"` +
		resource + `"}}`
}

// userOf is a request by a key of ann, a user of the account with these policies.
func userOf(a id.Account, policies ...string) Request {
	u := &catalog.User{ID: "GU1", Name: "ann", Account: a}
	for _, p := range policies {
		u.Policies = append(u.Policies, catalog.UserPolicy{Name: "p", Document: []byte(p)})
	}
	i := Identity{Key: &catalog.AccessKey{ID: "ANN", Account: a, User: "ann"}, User: u}
	return Request{Who: i.Principal(new(Cache)), Now: now}
}

// inSession is who signs with credentials that were given for a key.
func inSession(k *catalog.AccessKey, s *session.Session) *Principal {
	return (&Identity{Key: k, Session: s}).Principal(nil)
}

// TestDecideForUsers follows "Policy evaluation logic" of IAM's manual.
func TestDecideForUsers(t *testing.T) {
	const box = "arn:aws:s3:::box"
	reads := identityPolicy("Allow", "s3:GetObject", box+"/*")
	all := identityPolicy("Allow", "s3:*", "*")
	home := identityPolicy("Allow", "s3:*", box+"/home/${aws:username}/*")
	named := `{"AWS":"` + userOf(bob).Who.ARN() + `"}`
	closed := withDocuments()
	given := func(principal string) *catalog.Bucket {
		return withDocuments(PolicyDocument, policyOf("Allow", principal, "s3:GetObject"))
	}
	opened := withDocuments(PolicyDocument, policyOf("Allow", everyone, "s3:GetObject"), PublicAccessBlockDocument,
		removed)
	denied := withDocuments(PolicyDocument, policyOf("Deny", account(alice), "s3:GetObject"))
	broken := withDocuments(PolicyDocument, "{")
	ask := func(r Request, a Action, b *catalog.Bucket, object string) Request {
		r.Action, r.Bucket, r.Object = a, b, object
		return r
	}
	type decision struct {
		request Request
		want    string
	}
	cases := map[string]decision{
		"without a policy nothing": {ask(userOf(alice), GetObject, closed, "k"), ReasonUserSilent},
		"what a policy allows":     {ask(userOf(alice, reads), GetObject, closed, "k"), ReasonUser},
		"and nothing else": {
			ask(userOf(alice, reads), PutObject, closed, "k"),
			ReasonUserSilent,
		},
		"one of two policies is enough": {ask(userOf(alice, reads,
			identityPolicy("Allow", "s3:PutObject", "*")), PutObject, closed, "k"), ReasonUser},
		"one denial is enough": {ask(userOf(alice, all,
			identityPolicy("Deny", "s3:GetObject", box+"/secret*")), GetObject, closed, "secret/k"), ReasonUserDenied},
		"a denial wins over the bucket": {ask(userOf(alice, identityPolicy("Deny", "*", "*")), GetObject,
			opened, "k"), ReasonUserDenied},
		"a home of one's own": {
			ask(userOf(alice, home), PutObject, closed, "home/ann/k"),
			ReasonUser,
		},
		"somebody else's home": {
			ask(userOf(alice, home), PutObject, closed, "home/bob/k"),
			ReasonUserSilent,
		},
		"the bucket denies it to the account": {ask(userOf(alice, all), GetObject, denied, "k"), ReasonDenied},
		"at home the bucket's word is enough": {ask(userOf(alice), GetObject, opened, "k"), ReasonPolicy},
		"at home what is given to the account is not": {
			ask(userOf(alice), GetObject, given(account(alice)), "k"),
			ReasonUserSilent,
		},
		"a policy of the bucket is no matter of others": {
			ask(userOf(alice, reads), PutBucketPolicy, closed, ""),
			ReasonUserSilent,
		},
		"a user that may do all changes the policy": {
			ask(userOf(alice, all), PutBucketPolicy, closed, ""),
			ReasonUser,
		},
		"a broken document of the bucket closes it": {
			ask(userOf(alice, all), PutBucketPolicy, broken, ""),
			ReasonBroken,
		},
		"abroad the own word is not enough": {
			ask(userOf(bob, all), GetObject, closed, "k"),
			ReasonUserSilent,
		},
		"abroad the bucket's word is not enough": {
			ask(userOf(bob), GetObject, given(named), "k"),
			ReasonUserSilent,
		},
		"abroad not even that to everyone": {ask(userOf(bob), GetObject, opened, "k"), ReasonUserSilent},
		"abroad both are": {
			ask(userOf(bob, reads), GetObject, given(named), "k"),
			ReasonPolicy,
		},
		"abroad both are, and the bucket names the account": {
			ask(userOf(bob, reads), GetObject, given(account(bob)), "k"),
			ReasonPolicy,
		},
		"abroad, and the bucket names another": {ask(userOf(bob, reads), GetObject,
			given(`{"AWS":"`+account(alice)[8:72]+`"}`), "k"), ReasonUserSilent},
		"buckets are listed by permission": {ask(userOf(alice, identityPolicy("Allow", "s3:ListAllMyBuckets",
			"arn:aws:s3:::*")), ListAllMyBuckets, nil, ""), ReasonUser},
		"buckets are not listed without": {
			ask(userOf(alice, reads), ListAllMyBuckets, nil, ""),
			ReasonUserSilent,
		},
		"a policy that cannot be read closes everything": {
			ask(userOf(alice, all, "{"), GetObject, opened, "k"),
			ReasonUserBroken,
		},
		"the administrator's is not the user's": {ask(userOf(alice, identityPolicy("Allow", "*", "*")),
			AdminManageKeys, nil, ""), ReasonNotAdmin},
		"sessions are for all": {ask(userOf(alice), AssumeRole, nil, ""), ReasonKey},
		"unless it is denied": {ask(userOf(alice, identityPolicy("Deny", "sts:*", "*")),
			AssumeRole, nil, ""), ReasonUserDenied},
		"who one is can always be asked": {ask(userOf(alice, identityPolicy("Deny", "*", "*")),
			GetCallerIdentity, nil, ""), ReasonKey},
	}
	create := ask(userOf(alice, identityPolicy("Allow", "s3:CreateBucket", "arn:aws:s3:::ann-*")), CreateBucket, nil, "")
	create.NewBucket = "ann-1"
	cases["a bucket is made by permission"] = decision{create, ReasonUser}
	create.NewBucket = "bob-1"
	cases["a bucket of another name is not"] = decision{create, ReasonUserSilent}
	forged := ask(userOf(alice, all), GetObject, closed, "k")
	forged.Who = signed(&catalog.AccessKey{ID: "ANN", Account: alice, User: "ann"})
	cases["a user's key without its user"] = decision{forged, ReasonNotIdentified}
	forged = ask(userOf(alice, all), GetObject, closed, "k")
	forged.Who = (&Identity{Key: key(nil), User: forged.Who.User}).Principal(nil)
	cases["a user with the account's key"] = decision{forged, ReasonNotIdentified}
	allowed := map[string]bool{ReasonUser: true, ReasonPolicy: true, ReasonKey: true}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			want := Decision{Allowed: allowed[c.want], Reason: c.want}
			if got := Decide(c.request); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestDecideInSessions(t *testing.T) {
	box := withDocuments()
	lasts := func(k *catalog.AccessKey, policy string) *session.Session {
		return session.New(k, now.Add(-time.Hour), now.Add(time.Second), []byte(policy))
	}
	reads := identityPolicy("Allow", "s3:GetObject", "*")
	owner := key(nil)
	narrowed := key(func(k *catalog.AccessKey) { k.Narrowed = true })
	later := identityPolicy("Allow", "s3:*", "*")
	later = later[:len(later)-2] + `,"Condition":{"DateLessThan":{"aws:TokenIssueTime":"2029-12-31T23:00:00Z"}}}}`
	cases := map[string]struct {
		request Request
		want    string
	}{
		"as the key": {
			Request{Who: inSession(owner, lasts(owner, "")), Action: PutObject},
			ReasonRight,
		},
		"as the key and its policy": {
			Request{Who: inSession(owner, lasts(owner, reads)), Action: GetObject},
			ReasonRight,
		},
		"not beyond its policy": {
			Request{Who: inSession(owner, lasts(owner, reads)), Action: PutObject},
			ReasonSession,
		},
		"not even to the bucket's policy": {
			Request{Who: inSession(owner, lasts(owner, reads)), Action: PutBucketPolicy},
			ReasonSession,
		},
		"not beyond the key": {
			Request{Who: inSession(narrowed, lasts(narrowed, reads)), Action: GetObject},
			ReasonNoRight,
		},
		"its own issue time": {
			Request{Who: inSession(owner, lasts(owner, later)), Action: GetObject},
			ReasonSession,
		},
		"it begets no other": {
			Request{Who: inSession(owner, lasts(owner, "")), Action: AssumeRole},
			ReasonInSession,
		},
		"a policy that cannot be read": {
			Request{Who: inSession(owner, lasts(owner, "{")), Action: GetObject},
			ReasonUserBroken,
		},
		"of another key": {Request{
			Who:    inSession(owner, lasts(&catalog.AccessKey{ID: "OTHER"}, "")),
			Action: GetObject,
		}, ReasonNotIdentified},
		"that ended": {Request{
			Who:    inSession(owner, session.New(owner, now, now, nil)),
			Action: GetObject,
		}, ReasonSessionEnded},
		"of a key that is disabled": {Request{
			Who: inSession(key(func(k *catalog.AccessKey) { k.Disabled = true }), lasts(owner, "")), Action: GetObject,
		}, ReasonDisabled},
		"of a key that has another secret since": {Request{
			Who: inSession(key(func(k *catalog.AccessKey) { k.Secret = "new" }), lasts(owner, "")), Action: GetObject,
		}, ReasonNotIdentified},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			c.request.Now, c.request.Bucket, c.request.Object = now, box, "k"
			want := Decision{Allowed: c.want == ReasonRight, Reason: c.want}
			if got := Decide(c.request); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}
