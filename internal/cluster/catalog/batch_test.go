package catalog_test

import (
	"errors"
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// newCluster is a client of a catalog that has one node.
func newCluster(t *testing.T) *catalog.Client {
	c, _ := newClient(t)
	first := catalog.Node{ID: id.Node{1}, Zone: "home", Format: format.Current}
	if _, err := c.Init(t.Context(), catalog.InitOptions{First: first, IndexGroups: 1}); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestBatchMakesAllChangesOrNone(t *testing.T) {
	c := newCluster(t)
	var first catalog.Batch
	account := first.CreateAccount("ada", "", 0)
	first.Set(catalog.SettingChange{Name: "one", Value: []byte("1"), Expected: new(uint64(0))})
	first.Set(catalog.SettingChange{Name: "two", Value: []byte("2")})
	revision, err := c.Change(t.Context(), &first)
	if err != nil {
		t.Fatal(err)
	}
	if s, err := c.View().Setting("two"); err != nil || s.Revision != revision {
		t.Errorf("setting two: %+v, %v; want revision %d", s, err, revision)
	}

	var second catalog.Batch
	second.UpdateAccount(account, catalog.AccountUpdate{Closed: new(true)})
	second.Set(catalog.SettingChange{Name: "three", Value: []byte("3")})
	second.Set(catalog.SettingChange{Name: "one", Value: []byte("again"), Expected: new(uint64(0))})
	if _, err := c.Change(t.Context(), &second); !errors.Is(err, catalog.ErrConflict) {
		t.Errorf("with a setting that is there already: %v, want ErrConflict", err)
	}
	if _, err := c.View().Setting("three"); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("setting of a refused batch: %v, want ErrNotFound", err)
	}
	if a, err := c.View().Account(account); err != nil || a.Closed {
		t.Errorf("account of a refused batch: %+v, %v", a, err)
	}
}

func TestBatchRefusesTwoChangesOfTheSameThing(t *testing.T) {
	c := newCluster(t)
	var b catalog.Batch
	b.CreateAccount("ada", "", 0)
	b.CreateAccount("ada", "another one", 0)
	if _, err := c.Change(t.Context(), &b); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("two accounts of one name: %v, want ErrInvalid", err)
	}
	if _, err := c.View().AccountByName("ada"); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("account of a refused batch: %v, want ErrNotFound", err)
	}
}

func TestClosedAccountShowsAtItsKeysAndBuckets(t *testing.T) {
	c := newCluster(t)
	k, err := c.CreateKey(t.Context(), catalog.KeyOptions{Account: "ada"})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.CreateBucket(t.Context(), catalog.BucketOptions{Name: "photos", Account: k.Account}); err != nil {
		t.Fatal(err)
	}
	for _, closed := range []bool{true, false} {
		if _, err := c.UpdateAccount(t.Context(), k.Account, catalog.AccountUpdate{Closed: &closed}); err != nil {
			t.Fatal(err)
		}
		k, err := c.View().AccessKey(k.ID)
		if err != nil || k.AccountClosed != closed {
			t.Errorf("key: closed %v, %v; want %v", k.AccountClosed, err, closed)
		}
		b, err := c.View().BucketByName("photos")
		if err != nil || b.AccountClosed != closed {
			t.Errorf("bucket: closed %v, %v; want %v", b.AccountClosed, err, closed)
		}
	}
}

func TestNamesOfSystemBucketsAreNobodyElses(t *testing.T) {
	c := newCluster(t)
	a, err := c.CreateAccount(t.Context(), "ada", "")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"_people": true, "people": false, "_": false, "_People": false} {
		_, _, err := c.CreateBucket(t.Context(), catalog.BucketOptions{Name: name, Account: a.ID, System: true})
		if (err == nil) != want {
			t.Errorf("system bucket %s: %v, want it to work: %v", name, err, want)
		}
	}
	_, _, err = c.CreateBucket(t.Context(), catalog.BucketOptions{Name: "_mail", Account: a.ID})
	if !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), "_mail") {
		t.Errorf("_mail for an account: %v, want ErrInvalid", err)
	}
}
