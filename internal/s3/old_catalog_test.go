package s3_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// farBarriers makes it pay to decide without asking.
type farBarriers struct{ raftgroup.Proposer }

func (f farBarriers) Barrier(ctx context.Context, g id.Group) error {
	time.Sleep(time.Millisecond)
	return f.Proposer.Barrier(ctx, g)
}

// A node that lags behind in the catalog serves small writes by what it remembers. Clients never notice.
func TestSmallWritesThroughANodeThatLagsBehind(t *testing.T) {
	c := storetest.NewCluster(t, 4, func(o *storetest.Options) { o.Replica.Proposer = farBarriers{o.Replica.Proposer} })
	admin := c.Nodes[0].Parts
	w := newWorldOn(t, c.Nodes[3].Parts)
	w.newBucket("first")
	w.putObject("/first/key", "it knows now how far the catalog is")

	made := func(name string) *catalog.Bucket {
		who, err := admin.Identity(t.Context(), ownerKey, "")
		if err != nil {
			t.Fatal(err)
		}
		b, err := admin.CreateBucket(t.Context(), store.BucketOptions{Name: name, Who: who.Principal(nil)})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	t.Run("a bucket that was just made elsewhere takes objects whole", func(t *testing.T) {
		for i, size := range []int{0, 10, 20_000, 1 << 20, 1<<20 + 1} {
			name := fmt.Sprint("second-", i)
			made(name)
			body := strings.Repeat("0123456789", size/10+1)[:size]
			expect{status: 200}.check(t, w.do(query{method: "PUT", path: "/" + name + "/key", body: body}))
			if got := w.getObject("/" + name + "/key"); got.status != 200 || got.body != body {
				t.Errorf("%d bytes: got %d, and %d bytes", size, got.status, len(got.body))
			}
		}
	})
	t.Run("many at a time do without the memory that is not there", func(t *testing.T) {
		made("many")
		var wait sync.WaitGroup
		for i := range 50 { // of a megabyte each, more than is kept
			wait.Go(func() {
				body := strings.Repeat(string(rune('a'+i%26)), 1<<20)
				expect{status: 200}.check(t, w.do(query{method: "PUT", path: fmt.Sprint("/many/", i), body: body}))
			})
		}
		wait.Wait()
	})
	t.Run("a bucket that was just deleted elsewhere cannot be deleted again", func(t *testing.T) {
		b := made("gone")
		expect{status: 200}.check(t, w.do(query{method: "GET", path: "/gone"}))
		if err := admin.DeleteBucket(t.Context(), b); err != nil {
			t.Fatal(err)
		}
		expect{status: 404, code: "NoSuchBucket"}.check(t, w.do(query{method: "DELETE", path: "/gone"}))
	})
	t.Run("a default encryption that was just set holds", func(t *testing.T) {
		b := made("third")
		w.putObject("/third/key", "plain")
		rule := `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>` +
			`</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`
		if err := admin.SetDocument(t.Context(), b, "encryption", []byte(rule)); err != nil {
			t.Fatal(err)
		}
		// The store has no keys to encrypt with: what matters is that it does not write as before.
		if r := w.do(query{method: "PUT", path: "/third/key", body: "secret"}); r.status == 200 {
			t.Errorf("it was written by the old rule: %d %s", r.status, r.body)
		}
	})
	disable := func(yes bool) {
		if _, err := admin.Catalog.UpdateKey(t.Context(), ownerKey, catalog.KeyUpdate{Disabled: &yes}); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("a key that was just disabled reads nothing that only the catalog has", func(t *testing.T) {
		for _, path := range []string{"/first?location", "/first?location=;", "/first?x-id=;&cors=;"} {
			disable(false)
			w.must(query{method: "GET", path: "/first/key"})
			disable(true)
			expect{status: 403, code: "InvalidAccessKeyId"}.check(t, w.do(query{method: "GET", path: path}))
		}
		disable(false)
		w.must(query{method: "GET", path: "/first/key"})
	})
	t.Run("a key that was just disabled does nothing", func(t *testing.T) {
		disable(true)
		expect{status: 403, code: "InvalidAccessKeyId"}.check(t, w.do(query{method: "PUT", path: "/first/key", body: "x"}))
		expect{status: 403, code: "InvalidAccessKeyId"}.check(t, w.do(query{method: "DELETE", path: "/first/key"}))
	})
}

func TestWhoWasJustGrantedABucketSeesAllOfItsObjects(t *testing.T) {
	c := storetest.NewCluster(t, 4, func(o *storetest.Options) { o.Replica.Proposer = farBarriers{o.Replica.Proposer} })
	w := newWorldOn(t, c.Nodes[3].Parts)
	w.must(query{method: "PUT", path: "/safe", header: map[string]string{"x-amz-bucket-object-lock-enabled": "true"}})
	w.must(query{
		method: "PUT", path: "/safe/k", body: "x",
		header: map[string]string{"x-amz-object-lock-legal-hold": "ON"},
	})
	bob, _, err := w.Catalog.ImportKey(t.Context(), "AKBOB", "secret", catalog.KeyOptions{Account: "bob"})
	if err != nil {
		t.Fatal(err)
	}
	w.must(query{
		method: "PUT", path: "/safe?policy",
		body: `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"` + bob.Account.String() +
			`"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::safe/*"}]}`,
	})
	hold := func() string {
		return w.must(query{
			method: "HEAD", path: "/safe/k", key: "AKBOB",
			secret: "secret",
		}).header.Get("x-amz-object-lock-legal-hold")
	}
	if got := hold(); got != "" {
		t.Fatalf("who may only read the content sees the hold %q", got)
	}
	b, err := w.Store.Bucket(t.Context(), "safe")
	if err == nil {
		err = c.Nodes[0].Catalog.Grant(t.Context(), b.ID, "AKBOB", catalog.Read)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := hold(); got != "ON" {
		t.Errorf("who may read all sees the hold %q", got)
	}
}
