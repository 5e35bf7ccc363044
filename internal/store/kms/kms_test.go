package kms_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	memkv "grange/internal/lib/kv/mem"
	"grange/internal/lib/seal"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/store/kms"
	"grange/internal/store/storetest"
)

func newCatalog(t *testing.T) *catalog.Client {
	t.Helper()
	return storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey()))).Catalog
}

func TestIDsOfKeysAreReadInAnyForm(t *testing.T) {
	for text, want := range map[string]string{
		"letters": "letters", "alias/letters": "letters", "arn:aws:kms:::key/letters": "letters",
		"arn:aws-cn:kms:cn-north-1:123456789012:alias/letters": "letters",
		"alias/aws/s3": "aws/s3", "": "", "arn:aws:s3:::letters": "arn:aws:s3:::letters", "arn:aws:kms": "arn:aws:kms",
		"4fb2d7ab-02b6-4cd0-9a3b-4b0aa0f9a9a1": "4fb2d7ab-02b6-4cd0-9a3b-4b0aa0f9a9a1",
	} {
		if got := kms.ParseID(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestChangesAtTheSameTimeAreAllMade(t *testing.T) {
	c := newCatalog(t)
	if _, err := kms.Create(t.Context(), c, "letters", nil); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			if _, err := kms.Change(t.Context(), c, "letters",
				func(k *kms.Key) error { return k.Allow(id.Account{byte(i + 1)}) }); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if k, err := kms.Find(c.View(), "letters"); err != nil || len(k.Accounts) != 8 {
		t.Errorf("got %+v, %v", k, err)
	}
}

func TestWhatAKeyCannotHoldIsRefused(t *testing.T) {
	c := newCatalog(t)
	accounts := make([]id.Account, kms.AccountsMax+1)
	for i := range accounts {
		accounts[i] = id.Account{1, byte(i >> 8), byte(i)}
	}
	if _, err := kms.Create(t.Context(), c, "letters", accounts); !errors.Is(err, kms.ErrInvalid) {
		t.Errorf("too many accounts: got %v", err)
	}
	if _, err := kms.Create(t.Context(), c, "letters", accounts[1:]); err != nil {
		t.Fatal(err)
	}
	rotate := func(k *kms.Key) (err error) {
		for err == nil {
			err = k.Rotate()
		}
		if len(k.Versions) != kms.VersionsMax {
			return fmt.Errorf("%d versions", len(k.Versions))
		}
		return nil
	}
	if _, err := kms.Change(t.Context(), c, "letters", rotate); err != nil { // all of it has room in a setting
		t.Error(err)
	}
}

func TestADestroyedKeyStaysDestroyed(t *testing.T) {
	c := newCatalog(t)
	if _, err := kms.Create(t.Context(), c, "letters", []id.Account{{1}}); err != nil {
		t.Fatal(err)
	}
	if _, err := kms.Change(t.Context(), c, "letters", (*kms.Key).Destroy); err != nil {
		t.Fatal(err)
	}
	k, err := kms.Find(c.View(), "letters")
	if err != nil || len(k.Versions) > 0 || !errors.Is(k.Usable(id.Account{1}), kms.ErrDestroyed) ||
		!errors.Is(k.Usable(id.Account{2}), kms.ErrNotAllowed) {
		t.Errorf("got %+v, %v", k, err)
	}
	if _, err := kms.Create(t.Context(), c, "letters", nil); !errors.Is(err, kms.ErrExists) {
		t.Errorf("made again: got %v", err)
	}
	if _, err := kms.Change(t.Context(), c, "letters", (*kms.Key).Rotate); !errors.Is(err, kms.ErrDestroyed) {
		t.Errorf("rotated: got %v", err)
	}
}

// An older program would take the envelope of an object under such a key for a broken one.
func TestThereAreNoKeysBeforeTheUpgradeIsFinished(t *testing.T) {
	db := memkv.New()
	group := grouptest.New(db)
	group.Add(id.SystemGroup, catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)))
	c := catalog.NewClient(group, db, nil)
	c.SetSecrets(seal.NewRing(seal.NewKey()))
	if _, err := c.Init(t.Context(), catalog.InitOptions{
		First:  catalog.Node{ID: id.Node{1}, Zone: "here"},
		Format: format.One,
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := kms.Create(t.Context(), c, "letters", nil); !errors.Is(err, format.ErrNotYet) {
		t.Errorf("got %v", err)
	}
}
