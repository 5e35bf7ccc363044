package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

func textPut(key, text string) store.PutOptions {
	return store.PutOptions{Key: key, Body: strings.NewReader(text), Size: int64(len(text))}
}

func contentsOf(t *testing.T, s *storetest.Parts, b *catalog.Bucket) string {
	t.Helper()
	page, err := s.List(t.Context(), b, store.ListOptions{Max: 1000})
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, e := range page.Entries {
		o, err := s.Head(t.Context(), b, e.Key, nil)
		if err != nil {
			t.Fatal(err)
		}
		body, err := o.Open(t.Context(), 0, o.Size)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(body)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, fmt.Sprintf("%s=%.8s", e.Key, text))
		o.Close()
	}
	return strings.Join(all, " ")
}

// TestABatchShowsAllOrNothing also has contents that go into blocks, and a bucket that encrypts.
func TestABatchShowsAllOrNothing(t *testing.T) {
	large := bytes.Repeat([]byte("large-"), 1<<18)
	for name, options := range map[string][]storetest.Option{
		"plain": nil, "encrypted": {storetest.WithRing(seal.NewRing(seal.NewKey()))},
	} {
		t.Run(name, func(t *testing.T) {
			s := storetest.New(t, options...)
			b := s.Bucket(t, "site")
			if err := s.SetVersioning(t.Context(), b, engine.Enabled); err != nil {
				t.Fatal(err)
			}
			batch := s.NewBatch(b)
			var wait sync.WaitGroup
			for i := range 20 {
				wait.Go(func() {
					if err := batch.Put(t.Context(), textPut(fmt.Sprintf("p%d%d", i%10, i/10), fmt.Sprint(i))); err != nil {
						t.Error(err)
					}
				})
			}
			wait.Wait()
			if err := batch.Put(t.Context(),
				store.PutOptions{Key: "film", Body: bytes.NewReader(large), Size: -1}); err != nil {
				t.Fatal(err)
			}
			if got := contentsOf(t, s, b); got != "" {
				t.Fatalf("somebody saw %s before the batch was committed", got)
			}
			if _, err := batch.Commit(t.Context()); err != nil {
				t.Fatal(err)
			}
			before := contentsOf(t, s, b)
			if !strings.HasPrefix(before, "film=large-la p00=0 p01=10 p10=1 ") || strings.Count(before, " ") != 20 {
				t.Fatalf("the bucket has %s", before)
			}

			batch = s.NewBatch(b)
			must(t, batch.Put(t.Context(), textPut("p00", "new")))
			must(t, batch.Delete(store.DeleteOptions{Key: "film"}))
			must(t, batch.Delete(store.DeleteOptions{Key: "p10", Condition: object.Condition{IfMatch: []string{"other"}}}))
			_, err := batch.Commit(t.Context())
			changed, ok := errors.AsType[*store.ChangedError](err)
			if !ok || !slices.Equal(changed.Keys, []string{"p10"}) || !errors.Is(err, store.ErrPrecondition) {
				t.Errorf("a batch of which one condition does not hold: %v", err)
			}
			if got := contentsOf(t, s, b); got != before {
				t.Errorf("a refused batch left %s", got)
			}
			restore(t, s, b, before)
		})
	}
}

// restore changes the bucket and brings its versions back.
func restore(t *testing.T, s *storetest.Parts, b *catalog.Bucket, before string) {
	t.Helper()
	then := map[string]*store.Object{}
	for _, key := range []string{"film", "p00"} {
		o, err := s.Head(t.Context(), b, key, nil)
		must(t, err)
		defer o.Close()
		then[key] = o
	}
	batch := s.NewBatch(b)
	must(t, batch.Put(t.Context(), textPut("p00", "new")))
	must(t, batch.Delete(store.DeleteOptions{Key: "film"}))
	_, err := batch.Commit(t.Context())
	must(t, err)
	if got := contentsOf(t, s, b); !strings.HasPrefix(got, "p00=new ") {
		t.Errorf("after a change the bucket has %s", got)
	}
	batch = s.NewBatch(b)
	for _, o := range then {
		must(t, batch.Restore(t.Context(), o, object.Condition{}))
	}
	_, err = batch.Commit(t.Context())
	must(t, err)
	if got := contentsOf(t, s, b); got != before {
		t.Errorf("restored: %s", got)
	}
}

func TestABatchHasABound(t *testing.T) {
	s := storetest.New(t)
	batch := s.NewBatch(s.Bucket(t, "site"))
	var err error
	for i := 0; err == nil && i <= object.ChangesMax; i++ {
		err = batch.Delete(store.DeleteOptions{Key: fmt.Sprint(i)})
	}
	if !errors.Is(err, store.ErrTooManyChanges) {
		t.Errorf("got %v", err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
