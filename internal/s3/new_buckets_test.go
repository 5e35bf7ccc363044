package s3_test

import (
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access"
)

// TestNewBucketsAreAsOpenAsIsSaid: Mastodon, PeerTube and Discourse write objects with "x-amz-acl: public-read" and
// expect a bucket that takes it.
func TestNewBucketsAreAsOpenAsIsSaid(t *testing.T) {
	w := newWorld(t)
	v, err := w.Catalog.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := v.Nodes()
	if err != nil {
		t.Fatal(err)
	}
	one, two := nodes[0].ID, id.Node{7}
	if err := w.Catalog.PutNode(t.Context(), catalog.Node{ID: two, Zone: "there", Format: nodes[0].Format}); err != nil {
		t.Fatal(err)
	}
	owner, err := w.Catalog.View().AccountByName("owner")
	if err != nil {
		t.Fatal(err)
	}
	say := func(name string, n access.NewBuckets) {
		change := catalog.SettingChange{Name: name}
		if n != "" {
			change.Value = []byte(n)
		}
		if _, err := w.Catalog.SetSetting(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
	public := map[string]string{"x-amz-acl": "public-read"}
	for _, c := range []struct {
		name              string
		one, two, account access.NewBuckets
		open              bool
	}{
		{"nobody-says", "", "", "", false},
		{"one-node-says-open", access.OpenBuckets, "", "", true},
		{"another-says-closed", access.OpenBuckets, access.ClosedBuckets, "", false},
		{"the-account-says-open", access.ClosedBuckets, "", access.OpenBuckets, true},
		{"the-account-says-closed", access.OpenBuckets, access.OpenBuckets, access.ClosedBuckets, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			say(access.NewBucketsOfNode(one), c.one)
			say(access.NewBucketsOfNode(two), c.two)
			say(access.NewBucketsOfAccount(owner.ID), c.account)
			w.newBucket(c.name)
			made := w.do(query{method: "PUT", path: "/" + c.name + "-public", header: public})
			put := w.do(query{method: "PUT", path: "/" + c.name + "/key", body: "x", header: public})
			if !c.open {
				expect{status: 400, code: "InvalidBucketAclWithObjectOwnership"}.check(t, made)
				expect{status: 400, code: "AccessControlListNotSupported"}.check(t, put)
				return
			}
			expect{status: 200}.check(t, made)
			expect{status: 200}.check(t, put)
			expect{status: 200, body: "x"}.check(t, w.do(query{method: "GET", path: "/" + c.name + "/key", key: "-"}))
			w.putObject("/"+c.name+"/private", "x")
			expect{status: 403, code: "AccessDenied"}.check(t,
				w.do(query{method: "GET", path: "/" + c.name + "/private", key: "-"}))
			expect{status: 404, code: "NoSuchPublicAccessBlockConfiguration"}.check(t,
				w.do(query{method: "GET", path: "/" + c.name + "?publicAccessBlock"}))
			enforced := map[string]string{"x-amz-object-ownership": "BucketOwnerEnforced"}
			w.must(query{method: "PUT", path: "/" + c.name + "-enforced", header: enforced})
			expect{status: 400, code: "AccessControlListNotSupported"}.check(t,
				w.do(query{method: "PUT", path: "/" + c.name + "-enforced/key", body: "x", header: public}))
		})
	}
	t.Run("a bucket that is there stays as it is", func(t *testing.T) {
		expect{status: 200, body: "x"}.check(t, w.do(query{method: "GET", path: "/one-node-says-open/key", key: "-"}))
		say(access.NewBucketsOfAccount(owner.ID), access.OpenBuckets)
		expect{status: 400, code: "AccessControlListNotSupported"}.check(t,
			w.do(query{method: "PUT", path: "/nobody-says/key", body: "x", header: public}))
	})
}
