package catalog_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// aliasWorld is a catalog with the key "KEY" and the buckets "one" and "two" of another account.
func aliasWorld(t *testing.T, clusterFormat uint32) (c *catalog.Client, one, two id.Bucket) {
	t.Helper()
	c, _ = newClient(t)
	first := catalog.Node{ID: id.Node{1}, Zone: "home", Format: format.Current}
	_, err := c.Init(t.Context(), catalog.InitOptions{First: first, Format: clusterFormat})
	wantError(t, err, nil)
	_, _, err = c.ImportKey(t.Context(), "KEY", "secret", catalog.KeyOptions{})
	wantError(t, err, nil)
	a, err := c.CreateAccount(t.Context(), "owner", "")
	wantError(t, err, nil)
	var made []id.Bucket
	for _, name := range []string{"one", "two"} {
		b, _, err := c.CreateBucket(t.Context(), catalog.BucketOptions{Name: name, Account: a.ID})
		wantError(t, err, nil)
		made = append(made, b.ID)
	}
	return c, made[0], made[1]
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func wantResolved(t *testing.T, c *catalog.Client, name, key string, want id.Bucket) {
	t.Helper()
	b, err := c.View().ResolveBucket(name, key)
	if want == 0 {
		wantError(t, err, catalog.ErrNotFound)
	} else if err != nil || b.ID != want {
		t.Fatalf("%q for key %q: got %v, %v, want bucket %d", name, key, b, err, want)
	}
}

func TestAliasesShareTheNamespaceOfBuckets(t *testing.T) {
	ctx := t.Context()
	c, one, two := aliasWorld(t, format.Five)
	imported := strings.Repeat("ab", 32)
	for _, a := range []catalog.Alias{{Name: "uno"}, {Name: "uno"}, {Name: imported}, {Name: "two", Key: "KEY"}} {
		wantError(t, c.AddAlias(ctx, one, a), nil)
	}
	wantResolved(t, c, "uno", "", one)
	wantResolved(t, c, imported, "", one)
	wantResolved(t, c, "two", "KEY", one)
	wantResolved(t, c, "two", "", two)
	second, err := c.View().Bucket(two)
	wantError(t, err, nil)
	wantResolved(t, c, second.HexID(), "", two)

	wantError(t, c.AddAlias(ctx, two, catalog.Alias{Name: "uno"}), catalog.ErrExists)
	wantError(t, c.AddAlias(ctx, two, catalog.Alias{Name: "one"}), catalog.ErrExists)
	wantError(t, c.AddAlias(ctx, two, catalog.Alias{Name: "two", Key: "KEY"}), catalog.ErrExists)
	wantError(t, c.AddAlias(ctx, two, catalog.Alias{Name: "due", Key: "NONE"}), catalog.ErrNotFound)
	wantError(t, c.AddAlias(ctx, two, catalog.Alias{Name: "_system"}), catalog.ErrInvalid)
	wantError(t, c.AddAlias(ctx, one, catalog.Alias{Name: second.HexID()}), catalog.ErrInvalid)
	wantError(t, c.RenameBucket(ctx, two, "uno"), catalog.ErrExists)
	_, _, err = c.CreateBucket(ctx, catalog.BucketOptions{Name: "uno", Account: second.Account})
	wantError(t, err, catalog.ErrExists)

	wantError(t, c.DeleteBucket(ctx, one), nil)
	wantResolved(t, c, "uno", "", 0)
	wantResolved(t, c, "two", "KEY", two)
	wantError(t, c.AddAlias(ctx, two, catalog.Alias{Name: "uno"}), nil)
}

func TestBucketKeepsItsLastName(t *testing.T) {
	ctx := t.Context()
	c, one, two := aliasWorld(t, format.Five)
	wantNames := func(want ...string) {
		t.Helper()
		b, err := c.View().Bucket(one)
		if err != nil || !slices.Equal(b.GlobalNames(), want) {
			t.Fatalf("got %v, %v, want the names %v", b, err, want)
		}
	}
	local := catalog.Alias{Name: "mine", Key: "KEY"}
	wantError(t, c.RemoveAlias(ctx, one, catalog.Alias{Name: "one"}), catalog.ErrInUse)
	wantError(t, c.AddAlias(ctx, one, catalog.Alias{Name: "uno"}), nil)
	wantError(t, c.AddAlias(ctx, one, local), nil)
	wantError(t, c.RemoveAlias(ctx, two, catalog.Alias{Name: "uno"}), catalog.ErrNotFound)
	wantError(t, c.RemoveAlias(ctx, one, catalog.Alias{Name: "one"}), nil)
	wantNames("uno")
	wantError(t, c.RemoveAlias(ctx, one, catalog.Alias{Name: "uno"}), nil)
	wantNames()
	wantError(t, c.RemoveAlias(ctx, one, local), catalog.ErrInUse)
	wantError(t, c.AddAlias(ctx, one, catalog.Alias{Name: "eins"}), nil)
	_, err := c.View().BucketByName("eins")
	wantError(t, err, nil)
}

func TestDeletedKeyLeavesNeitherGrantNorAlias(t *testing.T) {
	ctx := t.Context()
	c, one, _ := aliasWorld(t, format.Five)
	wantError(t, c.Grant(ctx, one, "KEY", catalog.Read), nil)
	wantError(t, c.AddAlias(ctx, one, catalog.Alias{Name: "mine", Key: "KEY"}), nil)
	wantError(t, c.DeleteKey(ctx, "KEY"), nil)
	wantResolved(t, c, "mine", "KEY", 0)
	if b, err := c.View().Bucket(one); err != nil || len(b.Aliases)+len(b.Grants) > 0 {
		t.Errorf("got %+v, %v", b, err)
	}
}

func TestAliasesWaitForFormatFive(t *testing.T) {
	c, one, _ := aliasWorld(t, format.Four)
	wantError(t, c.AddAlias(t.Context(), one, catalog.Alias{Name: "uno"}), format.ErrNotYet)
}
