package store_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// errDenied is what the write of writeAsS3 gets from the bucket's document.
var errDenied = errors.New("denied")

// writeAsS3 does what a small PutObject of the S3 face does: it decides by the bucket's "policy", which is a word, and
// stores the word that it saw. It tells how often it had to begin.
func writeAsS3(ctx context.Context, p *storetest.Parts, bucket, key string) (saw string, attempts int, err error) {
	p = p.Begin(ctx, store.RequestOptions{})
	defer p.End()
	saw, err = store.Attempt(p, func() (string, error) {
		attempts++
		return decideAndPut(ctx, p, bucket, key)
	}, nil)
	return saw, attempts, err
}

func decideAndPut(ctx context.Context, p *storetest.Parts, bucket, key string) (saw string, err error) {
	if _, err := p.Identity(ctx, p.Key.ID, ""); err != nil {
		return "", err
	}
	b, err := p.Store.Bucket(ctx, bucket)
	if err != nil {
		return "", err
	}
	if saw = string(b.Config["policy"]); saw == "deny" {
		return saw, errDenied
	}
	_, err = p.PutObject(ctx, b, store.PutOptions{Key: key, Body: strings.NewReader(saw), Size: int64(len(saw))})
	return saw, err
}

func setPolicy(t *testing.T, p *storetest.Parts, bucket, policy string) {
	t.Helper()
	b, err := p.Store.Bucket(t.Context(), bucket)
	if err == nil {
		err = p.SetDocument(t.Context(), b, "policy", []byte(policy))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestSmallWriteAsksNobodyAboutTheCatalog(t *testing.T) {
	for name, node := range map[string]int{"with a replica": 1, "without a replica": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, far := farCluster(t)
				p := c.Nodes[node].Parts
				p.Bucket(t, "far")
				if _, attempts, err := writeAsS3(t.Context(), p, "far", "first"); attempts != 1 || err != nil {
					// it learns how far the catalog is
					t.Fatalf("%d attempts, %v", attempts, err)
				}
				far[node].take()
				began := time.Now()
				if _, attempts, err := writeAsS3(t.Context(), p, "far", "k"); attempts != 1 || err != nil {
					t.Fatalf("%d attempts, %v", attempts, err)
				}
				if catalogs, indexes := far[node].take(); catalogs+indexes != 0 || time.Since(began) != 0 {
					t.Errorf("%d barriers of the catalog and %d of index groups, in %v", catalogs, indexes, time.Since(began))
				}
			})
		})
	}
}

// A node that lags behind has decided by what was there; the index refuses that, and the second decision is by what is
// there now.
func TestWriteIsDecidedByWhatWasAcknowledgedBefore(t *testing.T) {
	for name, node := range map[string]int{"with a replica": 1, "without a replica": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := farCluster(t)
				admin, behind := c.Nodes[0].Parts, c.Nodes[node].Parts
				admin.Bucket(t, "box")
				if _, _, err := writeAsS3(t.Context(), behind, "box", "k"); err != nil {
					t.Fatal(err)
				}
				for i := range 5 {
					word := fmt.Sprint("word", i)
					setPolicy(t, admin, "box", word)
					if saw, attempts, err := writeAsS3(t.Context(), behind, "box", "k"); saw != word || attempts != 2 || err != nil {
						t.Errorf("round %d: decided by %q in %d attempts, %v", i, saw, attempts, err)
					}
					if saw, attempts, err := writeAsS3(t.Context(), behind, "box", "k"); saw != word || attempts != 1 || err != nil {
						t.Errorf("round %d, again: decided by %q in %d attempts, %v", i, saw, attempts, err)
					}
				}
				setPolicy(t, admin, "box", "deny")
				if _, _, err := writeAsS3(t.Context(), behind, "box", "k"); !errors.Is(err, errDenied) {
					t.Errorf("what is denied gave %v", err)
				}
				setPolicy(t, admin, "box", "allow")
				if saw, _, err := writeAsS3(t.Context(), behind, "box", "k"); saw != "allow" || err != nil {
					t.Errorf("what is allowed again was decided by %q, %v", saw, err)
				}
			})
		})
	}
}

func TestRevokedKeyWritesNowhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := farCluster(t)
		admin := c.Nodes[0].Parts
		admin.Bucket(t, "box")
		for _, n := range c.Nodes {
			if _, _, err := writeAsS3(t.Context(), n.Parts, "box", "k"); err != nil {
				t.Fatal(err)
			}
		}
		if err := admin.Catalog.DeleteKey(t.Context(), admin.Key.ID); err != nil {
			t.Fatal(err)
		}
		for i, n := range c.Nodes {
			if _, _, err := writeAsS3(t.Context(), n.Parts, "box", "k"); !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("node %d: a key that was deleted gave %v", i, err)
			}
		}
	})
}

func TestBucketMadeAnewIsFoundByWhoRemembersTheOldOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := farCluster(t)
		admin, behind := c.Nodes[0].Parts, c.Nodes[3].Parts
		old := admin.Bucket(t, "box")
		if _, _, err := writeAsS3(t.Context(), behind, "box", "k"); err != nil {
			t.Fatal(err)
		}
		remove(t, admin, old, "k")
		if err := admin.DeleteBucket(t.Context(), old); err != nil {
			t.Fatal(err)
		}
		again := admin.Bucket(t, "box")
		if _, _, err := writeAsS3(t.Context(), behind, "box", "k"); err != nil {
			t.Fatal(err)
		}
		if _, err := tryGet(t.Context(), admin, again, "k"); err != nil {
			t.Errorf("the new bucket has no object: %v", err)
		}
	})
}

// Changes come from one node while all others write. A write that began after a change was acknowledged was decided by
// it or by a later one.
func TestNoWriteIsDecidedByAnOldCatalog(t *testing.T) {
	t.Parallel()
	c, _ := farCluster(t)
	admin := c.Nodes[0].Parts
	admin.Bucket(t, "box")
	var mu sync.Mutex
	acknowledged := 0
	latest := func() int { mu.Lock(); defer mu.Unlock(); return acknowledged }
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	var wait sync.WaitGroup
	for i, n := range c.Nodes {
		wait.Go(func() {
			for round := 0; ctx.Err() == nil; round++ {
				before := latest()
				saw, _, err := writeAsS3(context.WithoutCancel(ctx), n.Parts, "box", fmt.Sprint(i))
				var by int
				if saw != "" {
					_, _ = fmt.Sscan(saw, &by)
				}
				if err != nil || by < before {
					t.Errorf("node %d, round %d: decided by change %d after change %d was acknowledged, %v", i, round, by, before, err)
					return
				}
			}
		})
	}
	for change := 1; ctx.Err() == nil; change++ {
		setPolicy(t, admin, "box", fmt.Sprint(change))
		mu.Lock()
		acknowledged = change
		mu.Unlock()
	}
	wait.Wait()
	if latest() < 3 {
		t.Errorf("only %d changes", latest())
	}
}

// readAsS3 does what a GetObject of the S3 face does, and begins again where it must.
func readAsS3(ctx context.Context, p *storetest.Parts, bucket, key string) (saw, got string, attempts int, err error) {
	p = p.Begin(ctx, store.RequestOptions{Bucket: bucket, Key: key, Reads: true, Latest: true})
	defer p.End()
	got, err = store.Attempt(p, func() (got string, err error) {
		attempts++
		saw, got, err = decideAndGet(ctx, p, bucket, key)
		return got, err
	}, nil)
	return saw, got, attempts, err
}

func decideAndGet(ctx context.Context, p *storetest.Parts, bucket, key string) (saw, got string, err error) {
	if _, err := p.Identity(ctx, p.Key.ID, ""); err != nil {
		return "", "", err
	}
	b, err := p.Store.Bucket(ctx, bucket)
	if err != nil {
		return "", "", err
	}
	if saw = string(b.Config["policy"]); saw == "deny" {
		return saw, "", errDenied
	}
	raw, err := tryGet(ctx, p, b, key)
	return saw, string(raw), err
}

func TestReadIsDecidedByWhatWasAcknowledgedBefore(t *testing.T) {
	for name, node := range map[string]int{"with a replica": 1, "without a replica": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, far := farCluster(t)
				admin, behind := c.Nodes[0].Parts, c.Nodes[node].Parts
				put(t, admin, admin.Bucket(t, "box"), "k", []byte("content"))
				if _, _, _, err := readAsS3(t.Context(), behind, "box", "k"); err != nil {
					t.Fatal(err)
				}
				far[node].take()
				if _, got, attempts, err := readAsS3(t.Context(), behind, "box", "k"); got != "content" || attempts != 1 ||
					err != nil {
					t.Errorf("got %q in %d attempts, %v", got, attempts, err)
				}
				if catalogs, _ := far[node].take(); catalogs != 0 {
					t.Errorf("the catalog's group was asked %d times", catalogs)
				}
				setPolicy(t, admin, "box", "other")
				if saw, got, attempts, err := readAsS3(t.Context(), behind, "box", "k"); saw != "other" || got != "content" ||
					attempts != 2 || err != nil {
					t.Errorf("decided by %q in %d attempts, got %q, %v", saw, attempts, got, err)
				}
				setPolicy(t, admin, "box", "deny")
				if _, _, _, err := readAsS3(t.Context(), behind, "box", "k"); !errors.Is(err, errDenied) {
					t.Errorf("what is denied gave %v", err)
				}
				setPolicy(t, admin, "box", "allow")
				if saw, _, _, err := readAsS3(t.Context(), behind, "box", "k"); saw != "allow" || err != nil {
					t.Errorf("what is allowed again was decided by %q, %v", saw, err)
				}
			})
		})
	}
}

func TestAccountThatWasJustMadeIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := farCluster(t)
		behind := c.Nodes[3].Parts
		behind.Bucket(t, "box")
		if _, _, err := writeAsS3(t.Context(), behind, "box", "k"); err != nil { // it learns how far the catalog is
			t.Fatal(err)
		}
		made, err := c.Nodes[0].Catalog.CreateAccount(t.Context(), "new", "")
		if err != nil {
			t.Fatal(err)
		}
		r := behind.Begin(t.Context(), store.RequestOptions{Bucket: "box", Reads: true})
		defer r.End()
		_, err = store.Attempt(r, func() (any, error) { return r.Store.Bucket(t.Context(), "box") }, nil)
		if err != nil {
			t.Fatal(err)
		}
		if a, err := r.Account(t.Context(), made.ID); err != nil || a.Name != "new" {
			t.Errorf("got %v, %v", a, err)
		}
	})
}
