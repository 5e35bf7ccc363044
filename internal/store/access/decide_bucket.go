package access

import (
	"strconv"
	"strings"
	"time"

	"grange/internal/lib/id"
	"grange/internal/store/access/acl"
	"grange/internal/store/access/policy"
)

// Object is what a decision about an object that is there may take: who owns it, and its list.
type Object struct {
	Owner id.Account
	ACL   acl.List
}

// decideBucket decides about what is in a bucket, or about the bucket itself. own is what the policies of the user say
// who asks.
func decideBucket(r *Request, n need, own policy.Verdict) Decision {
	rules := r.Rules
	if rules == nil {
		rules = NewRules(nil, r.Bucket)
	}
	home := r.home()
	switch {
	case r.Bucket.AccountClosed && n != toRead:
		return no(ReasonAccountClosed)
	case home && r.Who.whole() && keepsPolicy[r.Action]:
		return yes(ReasonRight)
	case rules.Broken != nil:
		return either(home && r.Who.whole() && repairs[r.Action], ReasonRight, ReasonBroken)
	}
	verdict := askPolicy(r, rules, own)
	foreign := rules.ListsCount() && r.Held != nil && r.Held.Owner != r.Bucket.Account && ofObjectOwner[r.Action]
	switch {
	case verdict == policy.Denied:
		return no(ReasonDenied)
	case r.began():
		return yes(ReasonInitiator)
	case r.Who.User != nil && own != policy.Allowed && (!home || foreign):
		return no(ReasonUserSilent)
	case home && !foreign && own == policy.Allowed:
		return yes(ReasonUser)
	case !foreign && r.Who.Rights(r.Bucket)&rightOf[n] != 0:
		return yes(ReasonRight)
	case foreign && r.acts(own) && r.Who.Account == r.Held.Owner:
		return yes(ReasonObjectOwner)
	case rules.ListsCount() && listAllows(r, rules, own):
		return yes(ReasonACL)
	case verdict == policy.Allowed && !foreign:
		return decidePolicy(r, rules, n)
	}
	return no(r.nothing())
}

// decidePolicy decides whether what the policy allows counts.
func decidePolicy(r *Request, rules *Rules, n need) Decision {
	home := r.home()
	switch {
	case !strings.HasPrefix(string(r.Action), "s3:"):
		return no(r.nothing())
	case !home && rules.Block.RestrictPublicBuckets && rules.Policy.Public():
		return no(ReasonRestricted)
	case !home && accountOnly[r.Action]:
		return no(ReasonAccountOnly)
	case r.Who.IsAnonymous() && n == toOwn && !strings.HasPrefix(string(r.Action), "s3:Get"):
		return no(ReasonAnonymous)
	default:
		return yes(ReasonPolicy)
	}
}

// nothing is the reason when no rule speaks for the request.
func (r *Request) nothing() string {
	switch {
	case r.Who.IsAnonymous():
		return ReasonAnonymous
	case r.Who.User != nil:
		return ReasonUserSilent
	default:
		return ReasonNoRight
	}
}

// home tells whether the bucket is one of the account that asks.
func (r *Request) home() bool { return !r.Who.IsAnonymous() && r.Who.Account == r.Bucket.Account }

// acts tells whether who asks may do this if the account may: because it is the account, or because the user's policies
// allow it.
func (r *Request) acts(own policy.Verdict) bool { return r.Who.whole() || own == policy.Allowed }

// listAllows tells whether the list of the bucket or of the object gives what the action takes.
func listAllows(r *Request, rules *Rules, own policy.Verdict) bool {
	who := acl.Who{Anonymous: r.Who.IsAnonymous(), Whole: r.acts(own), Account: r.Who.Account}
	if p, ok := bucketPermission[r.Action]; ok {
		return rules.ACL.Allows(who, p, rules.Block.IgnorePublicACLs)
	}
	if r.FormUpload && r.Action == PutObjectAcl && who.Anonymous {
		// Upload forms nearly always name a canned list. Callers with an account may set it as the new object's owner.
		return rules.ACL.Allows(who, bucketPermission[PutObject], rules.Block.IgnorePublicACLs)
	}
	p, ok := objectPermission[r.Action]
	return ok && r.Held != nil && r.Held.ACL.Allows(who, p, rules.Block.IgnorePublicACLs)
}

// askPolicy asks the policy of the bucket.
func askPolicy(r *Request, rules *Rules, own policy.Verdict) policy.Verdict {
	if rules.Policy == nil {
		return policy.Silent
	}
	q := r.question()
	q.Principal = policy.Principal{
		Anonymous: r.Who.IsAnonymous(), Whole: r.Who.whole(), Delegated: own == policy.Allowed,
	}
	if !r.Who.IsAnonymous() {
		q.Principal.Account = r.Who.Account.String()
	}
	if r.Who.User != nil {
		q.Principal.User = r.Who.ARN()
	}
	return rules.Policy.Evaluate(q)
}

// question is the request as policies understand it, but for the principal.
func (r *Request) question() policy.Request {
	q := policy.Request{Action: string(r.Action), Context: &facts{request: r}}
	switch {
	case r.Bucket != nil && onObjects[r.Action]:
		q.Resource = policy.ResourceARN(r.Bucket.Name, r.Object)
	case r.Bucket != nil:
		q.Resource = policy.ResourceARN(r.Bucket.Name, "")
	case r.NewBucket != "":
		q.Resource = policy.ResourceARN(r.NewBucket, "")
	default: // all of them: only a "*" matches that
		q.Resource = policy.ResourceARN("*", "")
	}
	return q
}

// facts are the values of condition keys that follow from the question itself; the frontend knows the others.
type facts struct{ request *Request }

// Values implements policy.Context.
func (f *facts) Values(key string) []string {
	r := f.request
	switch key {
	case "aws:currenttime":
		return []string{r.Now.UTC().Format(time.RFC3339)}
	case "aws:epochtime":
		return []string{strconv.FormatInt(r.Now.Unix(), 10)}
	case "aws:resourceaccount", "s3:resourceaccount":
		if r.Bucket == nil {
			return nil
		}
		return []string{r.Bucket.Account.String()}
	case "aws:principaltype", "aws:principalaccount", "aws:principalarn", "aws:userid", "aws:username",
		"aws:tokenissuetime":
		return f.principal(key)
	case "aws:viaawsservice", "aws:principalisawsservice":
		return []string{"false"}
	}
	if r.Context == nil {
		return nil
	}
	return r.Context.Values(key)
}

// principal are the values that say who asks (IAM: "Policy elements: Variables and tags", the table of principal key
// values).
func (f *facts) principal(key string) []string {
	r := f.request
	switch {
	case r.Who.IsAnonymous():
		if key == "aws:principaltype" {
			return []string{"Anonymous"}
		}
		return nil
	case key == "aws:principalaccount":
		return []string{r.Who.Account.String()}
	case key == "aws:principalarn":
		return []string{r.Who.ARN()}
	case key == "aws:userid":
		return []string{r.Who.ID()}
	case key == "aws:tokenissuetime":
		if r.Who.Credential.Issued.IsZero() {
			return nil
		}
		return []string{r.Who.Credential.Issued.Format(time.RFC3339)}
	case r.Who.User == nil:
		return map[string][]string{"aws:principaltype": {"Account"}}[key] // and no name
	default:
		return map[string][]string{"aws:principaltype": {"User"}, "aws:username": {r.Who.User.Name}}[key]
	}
}
