package store_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/storetest"
)

func TestLimitOfAnAccountIsAboutAllItsBuckets(t *testing.T) {
	now := time.Now()
	p := storetest.New(t, func(o *storetest.Options) { o.Clock = func() time.Time { return now } })
	if _, err := p.Catalog.UpdateAccount(
		t.Context(),
		p.Key.Account,
		catalog.AccountUpdate{BytesMax: new(int64(1000))},
	); err != nil {
		t.Fatal(err)
	}
	write := func(bucket string, size int) error {
		t.Helper()
		b, err := p.Store.Bucket(t.Context(), bucket)
		if errors.Is(err, store.ErrNoBucket) {
			if _, err = p.Store.CreateBucket(t.Context(), store.BucketOptions{
				Name: bucket, Who: &access.Principal{Account: p.Key.Account},
			}); err == nil {
				b, err = p.Store.Bucket(t.Context(), bucket)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		_, err = p.Store.PutObject(t.Context(), b, store.PutOptions{
			Key: "x", Body: strings.NewReader(strings.Repeat("x", size)), Size: int64(size),
		})
		return err
	}
	if err := write("one", 600); err != nil {
		t.Fatal(err)
	}
	if err := write("two", 500); !errors.Is(err, store.ErrQuota) {
		t.Errorf("600 and 500 of 1000 bytes: %v, want ErrQuota", err)
	}
	if err := write("two", 400); err != nil {
		t.Errorf("600 and 400 of 1000 bytes: %v", err)
	}
	if err := write("one", 601); !errors.Is(err, store.ErrQuota) {
		t.Errorf("601 and 400 of 1000 bytes: %v, want ErrQuota", err)
	}
}

// bucketsWithQuota makes empty buckets of one account.
func bucketsWithQuota(t *testing.T, count int, quota int64) (p *storetest.Parts, all []*catalog.Bucket) {
	p = storetest.New(t)
	_, err := p.Catalog.UpdateAccount(t.Context(), p.Key.Account, catalog.AccountUpdate{BytesMax: &quota})
	for i := 0; err == nil && i < count; i++ {
		o := store.BucketOptions{Name: fmt.Sprint("space", i), Who: &access.Principal{Account: p.Key.Account}}
		var b *catalog.Bucket
		if _, err = p.Store.CreateBucket(t.Context(), o); err == nil {
			b, err = p.Store.Bucket(t.Context(), o.Name)
		}
		all = append(all, b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p, all
}

func TestWritesToManyBucketsAtOnceStayWithinTheQuotaOfTheAccount(t *testing.T) {
	const quota, size = 10_000, 3000
	p, buckets := bucketsWithQuota(t, 12, quota)
	var stored atomic.Int64
	var writers sync.WaitGroup
	for i, b := range buckets {
		writers.Go(func() {
			var err error
			if text := strings.Repeat("x", size); i%2 == 0 {
				_, err = p.Store.PutObject(t.Context(), b, store.PutOptions{Key: "x", Body: strings.NewReader(text), Size: size})
			} else {
				_, err = p.Store.ChangeItems(t.Context(), b, store.ItemChange{
					Partition: "p", Writes: []store.ItemWrite{{Key: "x", Data: []byte(text)}},
				})
			}
			if err == nil {
				stored.Add(size)
			} else if !errors.Is(err, store.ErrQuota) {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	if stored.Load() == 0 || stored.Load() > quota {
		t.Errorf("%d bytes were stored with a quota of %d", stored.Load(), quota)
	}
}

func TestPropertiesCountTowardsTheQuota(t *testing.T) {
	p, buckets := bucketsWithQuota(t, 1, 10_000)
	b, large := buckets[0], map[string]string{"n": strings.Repeat("x", 5999)}
	put := func(key string, properties map[string]string) error {
		o := store.PutOptions{Key: key, Body: strings.NewReader(""), Meta: object.Meta{Properties: properties}}
		_, err := p.Store.PutObject(t.Context(), b, o)
		return err
	}
	set := func(key string, properties map[string]string) error {
		return p.Store.SetProperties(t.Context(), b, object.SetProperties{Key: key, Properties: properties})
	}
	step := func(what string, err, want error, bytes int64) {
		t.Helper()
		if stats, _ := p.Store.Stats(t.Context(), b); !errors.Is(err, want) || stats.Bytes != bytes {
			t.Errorf("%s: %v with %d bytes in use, want %v with %d", what, err, stats.Bytes, want, bytes)
		}
	}
	step("two empty files", errors.Join(put("a", nil), put("b", nil)), nil, 0)
	step("a property", set("a", large), nil, 6000)
	step("another", set("b", large), store.ErrQuota, 6000)
	step("a copy with it", put("c", large), store.ErrQuota, 6000)
	step("its removal", set("a", map[string]string{"n": ""}), nil, 0)
	step("a file with it", put("c", large), nil, 6000)
	step("that file replaced", put("c", nil), nil, 0)
}
