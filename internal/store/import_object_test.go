package store_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/storetest"
)

func TestImportedObjectKeepsDateAndPartsButIsRetainedFromNow(t *testing.T) {
	ctx, s := t.Context(), storetest.New(t)
	b, err := s.CreateBucket(ctx,
		store.BucketOptions{Name: "box", Who: &access.Principal{Account: s.Key.Account}, ObjectLock: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.SetObjectLock(ctx, b, engine.LockRule{Mode: engine.Governance, Days: 2}); err != nil {
		t.Fatal(err)
	}
	old := time.Date(2019, 5, 4, 3, 2, 1, 0, time.UTC)
	importAs := func(key, content string, sizes ...int64) error {
		_, err := s.ImportObject(ctx, b, store.ImportOptions{PartSizes: sizes, PutOptions: store.PutOptions{
			Key: key, Body: strings.NewReader(content), Size: int64(len(content)),
			Imported: &store.ImportedAs{Modified: old, ETag: "given-2"},
		}})
		return err
	}
	for key, sizes := range map[string][]int64{"whole": nil, "parts": {2, 3}} {
		if err := importAs(key, "hello", sizes...); err != nil {
			t.Fatal(err)
		}
		o, err := s.Head(ctx, b, key, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !o.Modified.Equal(old) || o.ETag != "given-2" || o.Version.Parts != len(sizes) ||
			o.Lock.Until.Sub(o.ImportedAt) != 48*time.Hour {
			t.Errorf("%s: got %+v", key, o.Version)
		}
		o.Close()
	}
	for _, sizes := range [][]int64{{2, 2}, {2, 4}} {
		if err := importAs("wrong", "hello", sizes...); !errors.Is(err, store.ErrSizeMismatch) {
			t.Errorf("parts of %v bytes: got %v", sizes, err)
		}
	}
	if page, err := s.Uploads(ctx, b, object.UploadsQuery{Max: 10}); err != nil || len(page.Entries) > 0 {
		t.Errorf("uploads left: %v, %v", page.Entries, err)
	}
}
