package s3_test

import (
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access"
)

// accessWorld is a world with the bucket "box" of the owner, which holds "k", "pub/k" and "tagged" (with the tag
// kind=open), and with keys of another account: AKBOB, which may do all that its account may, AKSMALL, which is
// narrowed, and AKANN of the user ann, whose policies allow her everything in S3. AKPART is a narrowed key of the
// owner, and AKGUEST that of the owner's user guest, who has no policies.
type accessWorld struct {
	*world
	owner, bob string // canonical ids
}

func newAccessWorld(t *testing.T) *accessWorld {
	t.Helper()
	a := &accessWorld{world: newWorld(t)}
	a.newBucket("box")
	a.putObject("/box/k", "content")
	a.putObject("/box/pub/k", "public")
	a.must(query{method: "PUT", path: "/box/tagged", body: "t", header: map[string]string{"x-amz-tagging": "kind=open"}})
	add := func(keyID string, o catalog.KeyOptions) id.Account {
		k, _, err := a.Catalog.ImportKey(t.Context(), keyID, "secret", o)
		if err != nil {
			t.Fatal(err)
		}
		return k.Account
	}
	user := func(account id.Account, name string) {
		if _, err := a.Catalog.CreateUser(t.Context(), account, name); err != nil {
			t.Fatal(err)
		}
	}
	bob := add("AKBOB", catalog.KeyOptions{Account: "bob", Name: "bob", CreateBuckets: true})
	add("AKSMALL", catalog.KeyOptions{Account: "bob", Name: "small", Narrowed: true})
	owner := add("AKPART", catalog.KeyOptions{Account: "owner", Name: "part", Narrowed: true})
	user(bob, "ann")
	user(owner, "guest")
	add("AKANN", catalog.KeyOptions{Account: "bob", User: "ann"})
	add("AKGUEST", catalog.KeyOptions{Account: "owner", User: "guest"})
	a.bob, a.owner = bob.String(), owner.String()
	a.userPolicy(bob, "ann", `{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}}`)
	return a
}

// userPolicy replaces the policy of a user.
func (a *accessWorld) userPolicy(account id.Account, user, document string) {
	a.t.Helper()
	if _, err := a.Catalog.SetUserPolicy(a.t.Context(), account, user, "policy", []byte(document)); err != nil {
		a.t.Fatal(err)
	}
}

// by sends a request as a key; "-" is nobody.
func (a *accessWorld) by(key, request string, more ...string) reply {
	a.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	q := query{method: method, path: path, key: key, secret: "secret", header: make(map[string]string)}
	if key == "" {
		q.secret = ownerSecret
	}
	for _, m := range more {
		if name, value, ok := strings.Cut(m, ": "); ok {
			q.header[name] = value
		} else {
			q.body = m
		}
	}
	return a.do(q)
}

// open takes away what keeps the bucket from being public.
func (a *accessWorld) open() {
	a.t.Helper()
	a.must(query{method: "DELETE", path: "/box?publicAccessBlock"})
}

// lists lets access control lists count.
func (a *accessWorld) lists(ownership string) {
	a.t.Helper()
	a.must(query{method: "PUT", path: "/box?ownershipControls", body: "<OwnershipControls><Rule><ObjectOwnership>" +
		ownership + "</ObjectOwnership></Rule></OwnershipControls>"})
}

// named puts the ids of accounts and users into a text: OWNER, BOB, USERANN and USERGUEST.
func (a *accessWorld) named(text string) string {
	return strings.NewReplacer(
		"USERANN", "arn:aws:iam::"+a.bob+":user/ann", "USERGUEST", "arn:aws:iam::"+a.owner+":user/guest", "OWNER", a.owner,
		"BOB", a.bob,
	).Replace(text)
}

// put replaces the policy by one of these statements. A line stands for a statement: effect, principal, actions,
// resources, and conditions as JSON, with spaces between them and commas within.
func (a *accessWorld) put(lines ...string) {
	a.t.Helper()
	a.must(query{method: "PUT", path: "/box?policy", body: a.policy(lines...)})
}

func (a *accessWorld) policy(lines ...string) string {
	a.t.Helper()
	var statements []string
	for _, line := range lines {
		f := strings.SplitN(line, " ", 5)
		if len(f) < 4 {
			a.t.Fatalf("%q is no statement", line)
		}
		principal := `"*"`
		if f[1] != "*" {
			principal = `{"AWS":` + quoted(f[1], "") + `}`
		}
		s := `{"Effect":"` + f[0] + `","Principal":` + principal + `,"Action":` + quoted(f[2], "s3:") + `,"Resource":` +
			quoted(f[3], "arn:aws:s3:::")
		if len(f) == 5 {
			s += `,"Condition":` + f[4]
		}
		statements = append(statements, s+"}")
	}
	return a.named(`{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`)
}

// quoted is a JSON list of what stands between commas, each with a prefix.
func quoted(text, prefix string) string {
	return `["` + prefix + strings.ReplaceAll(text, ",", `","`+prefix) + `"]`
}

// a step is a request of somebody and the answer that it gets: "200", or "403 AccessDenied".
type step struct {
	key, request string
	more         []string
	want         string
}

func (a *accessWorld) check(t *testing.T, steps []step) {
	t.Helper()
	for _, s := range steps {
		r := a.by(s.key, s.request, s.more...)
		got := strings.TrimSpace(statusText(r.status) + " " + r.code())
		if strings.HasPrefix(s.request, "HEAD") {
			s.want, _, _ = strings.Cut(s.want, " ")
		}
		if got != s.want {
			t.Errorf("%s: %s %v: got %s, want %s; %s", s.key, s.request, s.more, got, s.want, r.body)
		}
	}
}

func statusText(status int) string {
	return strings.TrimSpace(string([]byte{byte('0' + status/100), byte('0' + status/10%10), byte('0' + status%10)}))
}

const refused = "403 AccessDenied"

// setDocument stores a document past the frontend.
func (a *accessWorld) setDocument(name, content string) {
	a.t.Helper()
	b, err := a.Store.Bucket(a.t.Context(), "box")
	if err != nil {
		a.t.Fatal(err)
	}
	if err := a.Store.SetDocument(a.t.Context(), b, name, []byte(content)); err != nil {
		a.t.Fatal(err)
	}
}

var documentNames = []string{
	access.PolicyDocument, access.PublicAccessBlockDocument, access.OwnershipDocument,
	access.ACLDocument,
}

func keyOf(account string) catalog.KeyOptions {
	return catalog.KeyOptions{Account: account, Name: account}
}
