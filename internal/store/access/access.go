// Package access decides who may do what. It is the one place of such decisions: every frontend asks [Decide] before it
// does anything for a client, and goes by nothing else. Who asks is a [Principal], which package identity makes.
//
// # The rules
//
//   - Everything is forbidden that no rule allows.
//   - A key that is disabled or expired may do nothing, and neither may what asks in a session that ended.
//   - A key of a user may do what the user's policies allow; what one of them denies is forbidden to it, whatever else
//     allows it. Within the account of a bucket the word of the user's policies or that of the bucket is enough; across
//     accounts it takes both (IAM: "Policy evaluation logic"). What the bucket gives to the user's account, it gives to
//     the user if the user's policies allow it too.
//   - A session may do what its key may, and if it has a policy, only what that allows besides.
//   - What the policy of a bucket denies is forbidden to everybody. Only the policy itself can always be read, replaced
//     and deleted by keys of the bucket's account that are not narrowed.
//   - A key of the account itself has all rights on its buckets. A narrowed key has only the rights in its scope; on
//     buckets of other accounts such keys have what they grant to them, and nothing else.
//   - Nothing signs for an account that is closed, and nobody changes its buckets. Whoever else could read them still
//     can.
//   - Each action takes one right on its bucket: table.go lists them. The rights do not include each other: a key that
//     may only write cannot read back what it wrote.
//   - What the policy of a bucket allows is allowed to those whom it names, with or without a key, as far as the
//     bucket's public access block lets it: package policy says how it is read. It gives no rights to change policy,
//     block or ownership outside of the account.
//   - While a bucket's ownership lets access control lists count, they allow what S3 says, as far as the block lets
//     them; an object of another account is then that account's, and the bucket's account may read it only if its list
//     says so.
//   - A document about access that cannot be read closes the bucket, but for its account to mend it.
//   - Who began a multipart upload may list its parts and abort it, unless a policy denies it.
//   - Buckets are created by keys with that flag, for their account. A narrowed key that creates a bucket is given all
//     rights on it in its scope, in the step that creates it (catalog.BucketOptions).
//   - Somebody without a key may do what a policy or a list allows to everyone, read what a bucket shows as a website,
//     through the web frontend, and ask whether the node is well, and nothing else.
//   - People decide about themselves, those who look after a group about that, and administrators about everybody.
//   - What the admin API does is for the administrator, whom no access key can be; the administrator reads and writes
//     objects with a key as everybody does.
//
// Decisions are pure: no clock, no store, no state; a [Cache] only saves reading the same documents again. All of it
// may be used concurrently.
package access

import (
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store/access/policy"
)

// Request is a question: may this be done?
type Request struct {
	Who       *Principal // nil: it is not clear, so that nothing is allowed
	Action    Action
	Bucket    *catalog.Bucket // what it is about; nil where the action names none
	NewBucket string          // the name that a bucket is to have, for CreateBucket
	// FormUpload: the action is about the object that a browser's form uploads, not about one that exists.
	FormUpload bool
	Object     string    // key of the object, when the action is about one
	Now        time.Time // for the expiry of keys, and for conditions
	// Rules are those of Bucket; nil: they are read from its documents.
	Rules *Rules
	// Held is the object that is there; nil when there is none, or when Rules.NeedsObject says that it does not matter.
	Held *Object
	// Person is the id of whom it is about; "": nobody. Managers are the ids of those who look after the group that it is
	// about, or who hold an office for the action.
	Person   string
	Managers []string
	// Upload is the multipart upload that the action is about; nil: none, or it does not matter.
	Upload *Initiator
	// Context tells the values of condition keys that are about the request itself; nil: it has none.
	Context policy.Context
}

// Decision is the answer.
type Decision struct {
	Allowed bool
	Reason  string // a constant phrase, for logs and for the message of a refusal
}

// The reasons of decisions.
const (
	ReasonNotIdentified  = "it is not clear who asks"
	ReasonUnknownAction  = "no rule for the action"
	ReasonDisabled       = "the access key is disabled"
	ReasonAccountClosed  = "the account is closed"
	ReasonIssuerLapsed   = "whoever made the access key has lost the rights for it"
	ReasonExpired        = "the access key has expired"
	ReasonSessionEnded   = "the session has ended"
	ReasonSession        = "the policy of the session does not allow it"
	ReasonInSession      = "it takes an access key, not a session"
	ReasonUserDenied     = "a policy of the user denies it"
	ReasonUserSilent     = "no policy of the user allows it"
	ReasonUserBroken     = "a policy of the user or of the session cannot be read"
	ReasonUser           = "a policy of the user allows it"
	ReasonAnonymous      = "the action takes an access key"
	ReasonNotAdmin       = "the action is the administrator's"
	ReasonAdminOnly      = "the administrator needs an access key for it"
	ReasonNoBucket       = "there is no bucket to decide about"
	ReasonNoRight        = "the access key has no right to it on the bucket"
	ReasonNotCreator     = "the access key may not create buckets"
	ReasonNoWebsite      = "the bucket is not shown as a website"
	ReasonDenied         = "the bucket policy denies it"
	ReasonRestricted     = "the bucket policy is public, and RestrictPublicBuckets is on"
	ReasonAccountOnly    = "only the account of the bucket may do it"
	ReasonBroken         = "a document about access to the bucket cannot be read"
	ReasonPolicy         = "the bucket policy allows it"
	ReasonACL            = "an access control list allows it"
	ReasonObjectOwner    = "the account owns the object"
	ReasonInitiator      = "the upload was begun by who asks"
	ReasonAnyone         = "anyone"
	ReasonAdmin          = "administrator"
	ReasonKey            = "any valid access key"
	ReasonRight          = "right on the bucket"
	ReasonCreator        = "the access key may create buckets"
	ReasonWebsite        = "the bucket is shown as a website"
	ReasonMember         = "any member"
	ReasonNobody         = "it takes somebody who has logged in"
	ReasonOneself        = "it is about oneself"
	ReasonSomebodyElse   = "it is about somebody else"
	ReasonManager        = "looks after the group"
	ReasonNoManager      = "does not look after the group"
	websiteConfiguration = "website" // the document that makes a bucket a website
)

// Decide answers a request.
func Decide(r Request) Decision {
	if reason, ok := r.Who.Usable(r.Now); !ok {
		return no(reason)
	}
	administrator, person := r.Who.Credential.Kind == AdminToken, r.Who.Person
	switch n := needs[r.Action]; {
	case n == unknown:
		return no(ReasonUnknownAction)
	case n == anyone:
		return yes(ReasonAnyone)
	case n == website:
		return decideWebsite(r)
	case n >= toBelong && (administrator || person != nil && person.Administrator):
		return yes(ReasonAdmin)
	case n == toAdminister:
		return no(ReasonNotAdmin)
	case n == toBelong:
		return either(person != nil, ReasonMember, ReasonNobody)
	case n == toBeThePerson:
		return either(person != nil && person.ID != "" && person.ID == r.Person, ReasonOneself, ReasonSomebodyElse)
	case n == toLookAfter || n == toHoldOffice:
		return either(person != nil && slices.Contains(r.Managers, person.ID), ReasonManager, ReasonNoManager)
	case administrator:
		return no(ReasonAdminOnly)
	case !r.Who.IsAnonymous():
		return decideNamed(&r, n)
	case n == toKnowOneself || n == toLend || n == anyKey || n == toCreateBuckets:
		return no(ReasonAnonymous)
	case r.Bucket == nil:
		return no(ReasonNoBucket)
	default:
		return decideBucket(&r, n, policy.Silent)
	}
}

// decideNamed decides what somebody with an account may do. First the principal's own policies speak: one of them may
// forbid it.
func decideNamed(r *Request, n need) Decision {
	if n == toKnowOneself {
		return yes(ReasonKey)
	}
	if n == toLend && r.Who.Credential.Kind == SessionSignature {
		return no(ReasonInSession)
	}
	if r.Bucket == nil && r.NewBucket != "" {
		n = toCreateBuckets // what a bucket is made with belongs to its making
	}
	own, reason := r.askOwn()
	switch {
	case reason != "":
		return no(reason)
	case n == toLend:
		return yes(ReasonKey)
	case n == anyKey && r.Who.User == nil:
		return yes(ReasonKey)
	case n == toCreateBuckets && r.Who.User == nil:
		return either(r.Who.CreateBuckets, ReasonCreator, ReasonNotCreator)
	case n == anyKey || n == toCreateBuckets:
		return either(own == policy.Allowed, ReasonUser, ReasonUserSilent)
	case r.Bucket == nil:
		return no(ReasonNoBucket)
	default:
		return decideBucket(r, n, own)
	}
}

var rightOf = map[need]catalog.Rights{toRead: catalog.Read, toWrite: catalog.Write, toOwn: catalog.Owner}

func decideWebsite(r Request) Decision {
	if r.Bucket == nil {
		return no(ReasonNoBucket)
	}
	_, shown := r.Bucket.Config[websiteConfiguration]
	return either(shown, ReasonWebsite, ReasonNoWebsite)
}

func yes(reason string) Decision { return Decision{Allowed: true, Reason: reason} }
func no(reason string) Decision  { return Decision{Reason: reason} }

func either(ok bool, allowed, refused string) Decision {
	if ok {
		return yes(allowed)
	}
	return no(refused)
}
