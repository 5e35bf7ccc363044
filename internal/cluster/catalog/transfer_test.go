package catalog_test

import (
	"encoding/hex"
	"maps"
	"slices"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

func TestATransferredBucketKeepsNothingOfItsOldAccount(t *testing.T) {
	ctx := t.Context()
	c, one, _ := aliasWorld(t, format.Six)
	scope := []catalog.Grant{{Bucket: one, Rights: catalog.Read}}
	old, _, err := c.ImportKey(ctx, "OLD", "secret", catalog.KeyOptions{Account: "owner", Scope: scope})
	wantError(t, err, nil)
	heir, _, err := c.ImportKey(ctx, "HEIR", "secret", catalog.KeyOptions{Name: "heir", Narrowed: true})
	wantError(t, err, nil)
	for _, key := range []string{"OLD", "HEIR", "KEY"} {
		wantError(t, c.Grant(ctx, one, key, catalog.Read), nil)
		wantError(t, c.AddAlias(ctx, one, catalog.Alias{Name: "local", Key: key}), nil)
	}
	for _, name := range []string{"acl", "policy", "cors"} {
		content := hex.AppendEncode(nil, old.Account[:])
		_, err := c.SetDocument(ctx, catalog.DocumentChange{Bucket: one, Name: name, Content: content})
		wantError(t, err, nil)
	}

	wantError(t, c.TransferBucket(ctx, one, id.Account{9}, heir.Account), catalog.ErrConflict)
	for range 2 {
		wantError(t, c.TransferBucket(ctx, one, old.Account, heir.Account), nil)
	}

	wantResolved(t, c, "local", "OLD", 0)
	wantResolved(t, c, "local", "KEY", one)
	b, err := c.View().BucketByName("one")
	wantError(t, err, nil)
	if b.ID != one || !slices.Equal(b.Grants, []catalog.KeyGrant{{AccessKeyID: "KEY", Rights: catalog.Read}}) ||
		!slices.Equal(slices.Collect(maps.Keys(b.Config)), []string{"cors"}) {
		t.Errorf("the bucket: %+v", b)
	}
	scoped, err := c.View().ScopedKeys(one)
	if err != nil || len(scoped) != 1 || scoped[0].ID != "HEIR" {
		t.Errorf("keys with the bucket in their scope: %+v, %v", scoped, err)
	}
	for account, want := range map[id.Account]string{old.Account: "two", heir.Account: "one"} {
		got, _, err := c.View().AccountBuckets(account, catalog.Page{})
		if err != nil || len(got) != 1 || got[0].Name != want {
			t.Errorf("got the buckets %+v, %v; want %s", got, err, want)
		}
	}
}
