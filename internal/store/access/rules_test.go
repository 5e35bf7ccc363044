package access

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access/acl"
	"grange/internal/store/access/policy"
)

// withDocuments is a bucket of alice's with documents by name and content in turns.
func withDocuments(documents ...string) *catalog.Bucket {
	b := &catalog.Bucket{ID: 1, Name: "box", Account: alice, Config: make(map[string][]byte)}
	for i := 0; i < len(documents); i += 2 {
		b.Config[documents[i]] = []byte(documents[i+1])
	}
	return b
}

func policyOf(effect, principal, action string) string {
	return fmt.Sprintf(`{"Version":"2012-10-17","Statement":{"Effect":%q,"Principal":%s,"Action":%q,"Resource":["arn:aws:s3:::box","arn:aws:s3:::box/*"]}}`, effect, principal, action)
}

const everyone = `"*"`

func account(a id.Account) string { return `{"AWS":"` + a.String() + `"}` }

func TestDecideByDocuments(t *testing.T) {
	own := key(nil)
	narrowed := key(func(k *catalog.AccessKey) { k.Narrowed = true })
	stranger := &catalog.AccessKey{ID: "BOB", Name: "bob", Account: bob}
	strangersNarrow := &catalog.AccessKey{ID: "SMALL", Account: bob, Narrowed: true}
	const open, lists = PublicAccessBlockDocument, OwnershipDocument
	public := withDocuments(PolicyDocument, policyOf("Allow", everyone, "s3:*"), open, removed)
	closed := withDocuments(PolicyDocument, policyOf("Allow", everyone, "s3:*"))
	shared := withDocuments(PolicyDocument, policyOf("Allow", account(bob), "*"))
	denied := withDocuments(PolicyDocument, policyOf("Deny", everyone, "*"))
	granted := withDocuments(PolicyDocument, policyOf("Deny", account(bob), "s3:PutObject"))
	granted.Grants = []catalog.KeyGrant{{AccessKeyID: "BOB", Rights: catalog.AllRights}}
	broken := withDocuments(PolicyDocument, `{"Version":"2099-01-01","Statement":[]}`)
	listed := withDocuments(ACLDocument,
		string(acl.Encode(acl.List{{Grantee: acl.Grantee{Kind: acl.Account, Account: bob}, Permission: acl.Read}})), lists,
		removed)
	ignored := withDocuments(ACLDocument,
		string(acl.Encode(acl.List{{Grantee: acl.Grantee{Kind: acl.AllUsers}, Permission: acl.Read}})), lists, removed)
	enforced := withDocuments(ACLDocument, string(listed.Config[ACLDocument]))
	ofBob := &Object{Owner: bob, ACL: acl.Private(bob)}
	forBob := &Object{Owner: alice, ACL: acl.List{{
		Grantee:    acl.Grantee{Kind: acl.Account, Account: bob},
		Permission: acl.Read,
	}}}
	cases := map[string]struct {
		request Request
		want    string
	}{
		"everyone by policy": {
			Request{Who: Anonymous, Action: GetObject, Bucket: public},
			ReasonPolicy,
		},
		"everyone by policy, while it is restricted": {
			Request{Who: Anonymous, Action: GetObject, Bucket: closed},
			ReasonRestricted,
		},
		"a stranger by policy, while it is restricted": {
			Request{Who: signed(stranger), Action: GetObject, Bucket: closed},
			ReasonRestricted,
		},
		"the owner while it is restricted": {Request{Who: signed(own), Action: GetObject, Bucket: closed}, ReasonRight},
		"the owner's narrowed key by policy": {
			Request{Who: signed(narrowed), Action: GetObject, Bucket: closed},
			ReasonPolicy,
		},
		"everyone may not change the bucket": {Request{
			Who: Anonymous, Action: PutBucketVersioning,
			Bucket: public,
		}, ReasonAnonymous},
		"everyone may not bypass": {Request{
			Who: Anonymous, Action: BypassGovernanceRetention,
			Bucket: public,
		}, ReasonAnonymous},
		"everyone may see a setting": {
			Request{Who: Anonymous, Action: GetBucketCORS, Bucket: public},
			ReasonPolicy,
		},
		"everyone has no key-value access": {
			Request{Who: Anonymous, Action: K2VRead, Bucket: public},
			ReasonAnonymous,
		},
		"a stranger by policy": {
			Request{Who: signed(stranger), Action: PutObject, Bucket: shared},
			ReasonPolicy,
		},
		"a stranger has no key-value access": {
			Request{Who: signed(stranger), Action: K2VRead, Bucket: shared},
			ReasonNoRight,
		},
		"a stranger's narrowed key": {
			Request{Who: signed(strangersNarrow), Action: PutObject, Bucket: shared},
			ReasonNoRight,
		},
		"a stranger may not touch the policy": {
			Request{Who: signed(stranger), Action: PutBucketPolicy, Bucket: shared},
			ReasonAccountOnly,
		},
		"a stranger may not open it": {Request{
			Who: signed(stranger), Action: PutBucketPublicAccessBlock,
			Bucket: shared,
		}, ReasonAccountOnly},
		"the owner is denied":                  {Request{Who: signed(own), Action: GetObject, Bucket: denied}, ReasonDenied},
		"the owner is denied key-value access": {Request{Who: signed(own), Action: K2VRead, Bucket: denied}, ReasonDenied},
		"the owner mends the policy": {
			Request{Who: signed(own), Action: PutBucketPolicy, Bucket: denied},
			ReasonRight,
		},
		"the owner's narrowed key does not": {
			Request{Who: signed(narrowed), Action: PutBucketPolicy, Bucket: denied},
			ReasonDenied,
		},
		"a key with a grant": {
			Request{Who: signed(stranger), Action: GetObject, Bucket: granted},
			ReasonRight,
		},
		"a key with a grant that is denied": {
			Request{Who: signed(stranger), Action: PutObject, Bucket: granted},
			ReasonDenied,
		},
		"the owner, and the policy is broken": {Request{Who: signed(own), Action: GetObject, Bucket: broken}, ReasonBroken},
		"the owner mends what is broken": {
			Request{Who: signed(own), Action: DeleteBucketPolicy, Bucket: broken},
			ReasonRight,
		},
		"everyone, and the policy is broken": {
			Request{Who: Anonymous, Action: GetObject, Bucket: broken},
			ReasonBroken,
		},
		"a list": {
			Request{Who: signed(stranger), Action: ListBucket, Bucket: listed},
			ReasonACL,
		},
		"a list does not give more": {
			Request{Who: signed(stranger), Action: GetObject, Bucket: listed},
			ReasonNoRight,
		},
		"a list does not count": {
			Request{Who: signed(stranger), Action: ListBucket, Bucket: enforced},
			ReasonNoRight,
		},
		"a public list is ignored": {
			Request{Who: Anonymous, Action: ListBucket, Bucket: ignored},
			ReasonAnonymous,
		},
		"the list of an object": {Request{
			Who: signed(stranger), Action: GetObject, Bucket: listed,
			Object: "k", Held: forBob,
		}, ReasonACL},
		"the list of an object does not count": {Request{
			Who: signed(stranger), Action: GetObject, Bucket: enforced,
			Object: "k", Held: forBob,
		}, ReasonNoRight},
		"another's object, who owns the bucket": {Request{
			Who: signed(own), Action: GetObject, Bucket: listed, Object: "k",
			Held: ofBob,
		}, ReasonNoRight},
		"another's object, who owns it": {Request{
			Who: signed(stranger), Action: GetObject, Bucket: listed,
			Object: "k", Held: ofBob,
		}, ReasonObjectOwner},
		"another's object, its owner's narrowed key": {Request{
			Who: signed(strangersNarrow), Action: GetObject, Bucket: listed,
			Object: "k", Held: ofBob,
		}, ReasonNoRight},
		"another's object is deleted by the owner": {Request{
			Who: signed(own), Action: DeleteObject, Bucket: listed, Object: "k",
			Held: ofBob,
		}, ReasonRight},
		"another's object where lists do not count": {Request{
			Who: signed(own), Action: GetObject, Bucket: enforced, Object: "k",
			Held: ofBob,
		}, ReasonRight},
	}
	allowed := map[string]bool{ReasonRight: true, ReasonPolicy: true, ReasonACL: true, ReasonObjectOwner: true}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			c.request.Now = now
			want := Decision{Allowed: allowed[c.want], Reason: c.want}
			if got := Decide(c.request); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
			c.request.Rules = NewRules(new(Cache), c.request.Bucket)
			if got := Decide(c.request); got != want {
				t.Errorf("with rules: got %+v, want %+v", got, want)
			}
		})
	}
}

// TestOnlyRulesOpenAnything tries every action of strangers on buckets whose documents are all closed, missing or
// broken.
func TestOnlyRulesOpenAnything(t *testing.T) {
	public := policyOf("Allow", everyone, "*")
	buckets := map[string]*catalog.Bucket{
		"no documents":     withDocuments(),
		"a restricted one": withDocuments(PolicyDocument, public),
		"a broken policy":  withDocuments(PolicyDocument, "{", PublicAccessBlockDocument, removed),
		"a broken block":   withDocuments(PolicyDocument, public, PublicAccessBlockDocument, "<"),
		"a broken ownership": withDocuments(PolicyDocument, public, PublicAccessBlockDocument, removed, OwnershipDocument,
			"<OwnershipControls/>"),
		"a broken list": withDocuments(PolicyDocument, public, PublicAccessBlockDocument, removed, ACLDocument, "\x09"),
	}
	stranger := &catalog.AccessKey{ID: "BOB", Account: bob}
	for name, b := range buckets {
		for action := range needs {
			if action == AdminReadHealth || action == ListAllMyBuckets || ofSessions(action) {
				continue
			}
			for who, r := range map[string]Request{"nobody": {Who: Anonymous}, "a stranger": {Who: signed(stranger)}} {
				r.Action, r.Bucket, r.Object, r.Now = action, b, "k", now
				if d := Decide(r); d.Allowed {
					t.Errorf("%s: %s may do %s: %s", name, who, action, d.Reason)
				}
			}
		}
	}
}

func TestVocabularyHasEveryActionOfS3(t *testing.T) {
	for action, n := range needs {
		level, ok := Vocabulary[strings.ToLower(string(action))]
		isS3 := strings.HasPrefix(string(action), "s3:")
		onBucket := strings.Contains(string(action), "Bucket") || strings.Contains(string(action), "Configuration")
		switch {
		case ok != isS3:
			t.Errorf("%s: in the vocabulary %t", action, ok)
		case !isS3 || n == anyKey || n == toCreateBuckets:
		case action == BypassGovernanceRetention || action == ObjectOwnerOverrideToBucketOwner:
			onBucket = false
			fallthrough
		default:
			if (level == policy.OnBucket) != onBucket {
				t.Errorf("%s is about level %d", action, level)
			}
		}
	}
	if len(taggedActions) != len(policy.TaggedActions) {
		t.Errorf("%d of %d actions with tags are ours", len(taggedActions), len(policy.TaggedActions))
	}
}

func TestDocumentsAreWrittenAsTheyAreRead(t *testing.T) {
	block := PublicAccessBlock{IgnorePublicACLs: true, RestrictPublicBuckets: true}
	r := NewRules(nil, withDocuments(PublicAccessBlockDocument, string(block.Encode()), OwnershipDocument,
		string(BucketOwnerPreferred.Encode())))
	block.XMLName = r.Block.XMLName
	if r.Block != block || r.Ownership != BucketOwnerPreferred || !r.BlockSet || !r.OwnerSet || r.Broken != nil {
		t.Errorf("got %+v", r)
	}
	r = NewRules(nil, withDocuments(PublicAccessBlockDocument, string(Removed()), OwnershipDocument, string(Removed())))
	if r.BlockSet || r.OwnerSet || r.Block != (PublicAccessBlock{}) || r.Ownership != ObjectWriter || r.Broken != nil {
		t.Errorf("removed: got %+v", r)
	}
}

// TestCacheGivesWhatTheTextSays fills a cache beyond its bound, from several sides.
func TestCacheGivesWhatTheTextSays(t *testing.T) {
	var c Cache
	var workers sync.WaitGroup
	for w := range 4 {
		workers.Go(func() {
			for i := range 400 {
				action := []string{"s3:GetObject", "s3:PutObject"}[i%2]
				text := policyOf("Allow", account(bob), action) + strings.Repeat(" ", 4096+(i*7+w)%100)
				r := NewRules(&c, withDocuments(PolicyDocument, text))
				q := Request{
					Who: signed(&catalog.AccessKey{ID: "BOB", Account: bob}), Action: GetObject, Bucket: withDocuments(),
					Object: "k", Now: now, Rules: r,
				}
				if got := Decide(q).Allowed; got != (i%2 == 0) {
					t.Errorf("%s: got %t", action, got)
				}
			}
		})
	}
	workers.Wait()
	if c.documents.TotalCost() > cacheBytesMax || c.documents.TotalCost() == 0 {
		t.Errorf("%d bytes are kept", c.documents.TotalCost())
	}
	before := c.documents.TotalCost()
	if r := NewRules(&c, withDocuments(PolicyDocument, "{")); r.Broken == nil || c.documents.TotalCost() != before {
		t.Errorf("a broken document: %v, %d bytes", r.Broken, c.documents.TotalCost())
	}
}

func BenchmarkDecideWithPolicy(b *testing.B) {
	bucket := withDocuments(PolicyDocument, policyOf("Allow", account(bob), "s3:Get*"))
	who := signed(&catalog.AccessKey{ID: "BOB", Account: bob})
	var c Cache
	b.ReportAllocs()
	for b.Loop() {
		r := Request{
			Who: who, Action: GetObject, Bucket: bucket, Object: "a/b",
			Now: now, Rules: NewRules(&c, bucket),
		}
		if !Decide(r).Allowed {
			b.Fatal("refused")
		}
	}
}
