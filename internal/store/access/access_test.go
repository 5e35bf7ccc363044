package access

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

var (
	alice = id.Account{1}
	bob   = id.Account{2}
	now   = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
)

func key(change func(*catalog.AccessKey)) *catalog.AccessKey {
	k := &catalog.AccessKey{ID: "KEY", Account: alice}
	if change != nil {
		change(k)
	}
	return k
}

// signed is who signs with a key of the account itself.
func signed(k *catalog.AccessKey) *Principal { return (&Identity{Key: k}).Principal(nil) }

func TestDecide(t *testing.T) {
	photos := &catalog.Bucket{ID: 1, Account: alice}
	site := &catalog.Bucket{ID: 2, Account: bob, Config: map[string][]byte{"website": []byte("<x/>")}}
	shared := &catalog.Bucket{ID: 3, Account: bob, Grants: []catalog.KeyGrant{
		{AccessKeyID: "KEY", Rights: catalog.Read}, {AccessKeyID: "OTHER", Rights: catalog.AllRights},
	}}
	closed := &catalog.Bucket{ID: 4, Account: bob, Grants: shared.Grants, AccountClosed: true}
	narrow := func(scope ...catalog.Grant) *catalog.AccessKey {
		return key(func(k *catalog.AccessKey) { k.Narrowed, k.Scope = true, scope })
	}
	writeOnly := narrow(catalog.Grant{Bucket: 1, Rights: catalog.Write})
	cases := map[string]struct {
		request Request
		want    string
	}{
		"a key reads in its account's bucket": {
			Request{Who: signed(key(nil)), Action: GetObject, Bucket: photos},
			ReasonRight,
		},
		"a key changes its account's bucket": {
			Request{Who: signed(key(nil)), Action: PutBucketPolicy, Bucket: photos},
			ReasonRight,
		},
		"a key of a closed account reads": {
			Request{Who: signed(key(func(k *catalog.AccessKey) { k.AccountClosed = true })), Action: GetObject, Bucket: photos},
			ReasonAccountClosed,
		},
		"a key writes in the bucket of a closed account where it was granted": {
			Request{Who: signed(&catalog.AccessKey{ID: "OTHER", Account: alice}), Action: PutObject, Bucket: closed},
			ReasonAccountClosed,
		},
		"a key reads in the bucket of a closed account where it was granted": {
			Request{Who: signed(&catalog.AccessKey{ID: "OTHER", Account: alice}), Action: GetObject, Bucket: closed},
			ReasonRight,
		},
		"a key reads in a stranger's bucket": {
			Request{Who: signed(key(nil)), Action: GetObject, Bucket: site},
			ReasonNoRight,
		},
		"a key reads where it was granted": {
			Request{Who: signed(key(nil)), Action: GetObject, Bucket: shared},
			ReasonRight,
		},
		"a key lists where it was granted to read": {
			Request{Who: signed(key(nil)), Action: ListBucket, Bucket: shared},
			ReasonRight,
		},
		"a key writes where it was granted to read": {
			Request{Who: signed(key(nil)), Action: PutObject, Bucket: shared},
			ReasonNoRight,
		},
		"a grant to another key": {Request{
			Who:    signed(key(func(k *catalog.AccessKey) { k.ID = "THIRD" })),
			Action: GetObject, Bucket: shared,
		}, ReasonNoRight},
		"a grant to a key that is narrowed": {
			Request{Who: signed(narrow()), Action: GetObject, Bucket: shared},
			ReasonRight,
		},
		"a narrowed key within its scope": {
			Request{Who: signed(writeOnly), Action: PutObject, Bucket: photos},
			ReasonRight,
		},
		"a narrowed key with another right": {
			Request{Who: signed(writeOnly), Action: GetObject, Bucket: photos},
			ReasonNoRight,
		},
		"a narrowed key without a scope": {
			Request{Who: signed(narrow()), Action: GetObject, Bucket: photos},
			ReasonNoRight,
		},
		"a scope that names a bucket that is now another's": {Request{Who: signed(narrow(catalog.Grant{
			Bucket: 2,
			Rights: catalog.AllRights,
		})), Action: GetObject, Bucket: site}, ReasonNoRight},
		"a scope narrows even without the flag": {Request{
			Who:    signed(key(func(k *catalog.AccessKey) { k.Scope = writeOnly.Scope })),
			Action: GetObject, Bucket: photos,
		}, ReasonNoRight},
		"a narrowed key lists buckets": {Request{Who: signed(narrow()), Action: ListAllMyBuckets}, ReasonKey},

		"a disabled key": {Request{
			Who:    signed(key(func(k *catalog.AccessKey) { k.Disabled = true })),
			Action: ListAllMyBuckets,
		}, ReasonDisabled},
		"a disabled key on a website": {Request{
			Who:    signed(key(func(k *catalog.AccessKey) { k.Disabled = true })),
			Action: WebGetObject, Bucket: site,
		}, ReasonDisabled},
		"a key that expires now": {Request{
			Who: signed(key(func(k *catalog.AccessKey) { k.Expires = now })), Action: GetObject,
			Bucket: photos,
		}, ReasonExpired},
		"a key that expires in a while": {Request{
			Who:    signed(key(func(k *catalog.AccessKey) { k.Expires = now.Add(time.Nanosecond) })),
			Action: GetObject, Bucket: photos,
		}, ReasonRight},

		"a key that may create buckets": {Request{
			Who:    signed(key(func(k *catalog.AccessKey) { k.CreateBuckets = true })),
			Action: CreateBucket,
		}, ReasonCreator},
		"a key that may not create buckets": {Request{Who: signed(key(nil)), Action: CreateBucket}, ReasonNotCreator},

		"anonymous reads a website":         {Request{Who: Anonymous, Action: WebGetObject, Bucket: site}, ReasonWebsite},
		"anonymous reads a website over S3": {Request{Who: Anonymous, Action: GetObject, Bucket: site}, ReasonAnonymous},
		"anonymous reads what is not a site": {
			Request{Who: Anonymous, Action: WebGetObject, Bucket: photos},
			ReasonNoWebsite,
		},
		"anonymous reads a site that is gone": {Request{Who: Anonymous, Action: WebGetObject}, ReasonNoBucket},
		"anonymous lists buckets":             {Request{Who: Anonymous, Action: ListAllMyBuckets}, ReasonAnonymous},
		"anonymous creates a bucket":          {Request{Who: Anonymous, Action: CreateBucket}, ReasonAnonymous},
		"anonymous asks for health":           {Request{Who: Anonymous, Action: AdminReadHealth}, ReasonAnyone},
		"anonymous asks for metrics":          {Request{Who: Anonymous, Action: AdminReadMetrics}, ReasonNotAdmin},

		"the administrator manages keys": {Request{Who: Administrator, Action: AdminManageKeys}, ReasonAdmin},
		"the administrator reads an object": {
			Request{Who: Administrator, Action: GetObject, Bucket: photos},
			ReasonAdminOnly,
		},
		"the administrator lists as a key": {Request{Who: Administrator, Action: ListAllMyBuckets}, ReasonAdminOnly},
		"a key with all rights manages keys": {Request{
			Who:    signed(key(func(k *catalog.AccessKey) { k.CreateBuckets = true })),
			Action: AdminManageKeys,
		}, ReasonNotAdmin},

		"nobody": {Request{Action: GetObject, Bucket: photos}, ReasonNotIdentified},
		"somebody who did not sign in": {
			Request{Who: new(Principal), Action: GetObject, Bucket: photos},
			ReasonNotIdentified,
		},
		"no action": {Request{Who: signed(key(nil)), Bucket: photos}, ReasonUnknownAction},
		"an unknown action": {
			Request{Who: signed(key(nil)), Action: "s3:GetEverything", Bucket: photos},
			ReasonUnknownAction,
		},
		"no bucket": {Request{Who: signed(key(nil)), Action: GetObject}, ReasonNoBucket},
	}
	allowed := []string{ReasonRight, ReasonKey, ReasonCreator, ReasonWebsite, ReasonAnyone, ReasonAdmin}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			tc.request.Now = now
			want := Decision{Reason: tc.want}
			for _, reason := range allowed {
				want.Allowed = want.Allowed || reason == tc.want
			}
			if got := Decide(tc.request); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

// TestEveryActionHasARule reads the constants from the source: one that is forgotten in the table fails here, not in
// front of a user.
func TestEveryActionHasARule(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "action.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	seen := make(map[Action]string)
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok {
			return true
		}
		if len(spec.Names) != 1 || len(spec.Values) != 1 {
			t.Fatalf("not one constant: %v", spec.Names)
		}
		value, err := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
		if err != nil {
			t.Fatal(err)
		}
		if other, twice := seen[Action(value)]; twice {
			t.Errorf("%s and %s are both %q", spec.Names[0].Name, other, value)
		}
		seen[Action(value)] = spec.Names[0].Name
		if needs[Action(value)] == unknown {
			t.Errorf("%s (%q) has no rule", spec.Names[0].Name, value)
		}
		return true
	})
	if len(seen) != len(needs) || len(seen) < 90 {
		t.Errorf("%d constants, %d rules", len(seen), len(needs))
	}
}

// TestNothingIsOpenByAccident tries every action without a key and with a key that has no rights.
func TestNothingIsOpenByAccident(t *testing.T) {
	stranger := &catalog.Bucket{ID: 1, Account: bob}
	for action := range needs {
		if d := Decide(Request{Who: Anonymous, Action: action, Bucket: stranger, Now: now}); d.Allowed &&
			action != AdminReadHealth {
			t.Errorf("anonymous may do %s: %s", action, d.Reason)
		}
		d := Decide(Request{Who: signed(key(nil)), Action: action, Bucket: stranger, Now: now})
		if d.Allowed && action != AdminReadHealth && action != ListAllMyBuckets && !ofSessions(action) {
			t.Errorf("any key may do %s: %s", action, d.Reason)
		}
		admin := Decide(Request{Who: Administrator, Action: action, Bucket: stranger, Now: now})
		if admin.Allowed != (strings.HasPrefix(string(action), "admin:") || strings.HasPrefix(string(action), "people:")) {
			t.Errorf("the administrator and %s: %+v", action, admin)
		}
	}
}

// ofSessions are the actions that any key may do, since they give nothing that it has not.
func ofSessions(a Action) bool { return strings.HasPrefix(string(a), "sts:") }

// TestReadersCannotChange holds the table against the names: what begins with Put or Delete never takes only Read.
func TestReadersCannotChange(t *testing.T) {
	reader := key(func(k *catalog.AccessKey) {
		k.Narrowed, k.Scope = true, []catalog.Grant{{Bucket: 1, Rights: catalog.Read}}
	})
	bucket := &catalog.Bucket{ID: 1, Account: alice}
	for action := range needs {
		_, verb, _ := strings.Cut(string(action), ":")
		changes := !strings.HasPrefix(verb, "Get") && !strings.HasPrefix(verb, "List") && !strings.HasPrefix(verb, "Read")
		if d := Decide(Request{Who: signed(reader), Action: action, Bucket: bucket, Now: now}); d.Allowed && changes &&
			!ofSessions(action) {
			t.Errorf("a reader may do %s", action)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	r := Request{Who: signed(key(nil)), Action: GetObject, Bucket: &catalog.Bucket{ID: 1, Account: alice}, Now: now}
	b.ReportAllocs()
	for b.Loop() {
		if !Decide(r).Allowed {
			b.Fatal("refused")
		}
	}
}
