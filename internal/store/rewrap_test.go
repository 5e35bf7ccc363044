package store_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

func runRewrapPass(t *testing.T, s *store.Store) *store.RewrapPass {
	t.Helper()
	pass, err := s.NewRewrapPass(t.Context())
	for err == nil && !pass.Finished() {
		err = pass.Step(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return pass
}

func TestAfterARewrapPassNothingNeedsTheOlderKey(t *testing.T) {
	t.Parallel()
	ctx, older, newer := t.Context(), seal.NewKey(), seal.NewKey()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	p := storetest.New(t, storetest.WithRing(seal.NewRing(older)))
	b := p.Bucket(t, "papers")
	type stored struct {
		key, text string
		version   id.Version
	}
	var versions []stored
	put := func(key, text string, lock object.Lock) {
		v, err := p.PutObject(ctx, b, store.PutOptions{Key: key, Body: strings.NewReader(text), Size: -1, Lock: lock})
		check(err)
		versions = append(versions, stored{key, text, v.ID})
	}
	put("a null version", strings.Repeat("in blocks ", 50_000), object.Lock{})
	check(p.SetVersioning(ctx, b, engine.Enabled))
	check(p.SetObjectLock(ctx, b, engine.LockRule{Enabled: true, Mode: engine.Compliance, Days: 1}))
	for i := range 1200 { // one key with more versions than a page has, between pages of others
		put(fmt.Sprintf("key %04d", min(i, 300)+max(0, i-900)), fmt.Sprint("text ", i), object.Lock{})
	}
	upload, err := p.CreateUpload(ctx, b, store.UploadOptions{Key: "unfinished"})
	check(err)
	part, err := p.PutPart(ctx, b, store.PartOptions{
		Key: upload.Key, Upload: upload.ID, Number: 1, Body: strings.NewReader("a part"), Size: -1,
	})
	check(err)
	var writes []store.ItemWrite
	for i := range 600 {
		writes = append(writes, store.ItemWrite{Key: fmt.Sprint(i), Data: []byte("first")})
	}
	_, err = p.ChangeItems(ctx, b, store.ItemChange{Partition: "p", Writes: writes})
	check(err)
	sibling := store.ItemWrite{
		Key: "0", Data: bytes.Repeat([]byte("x"), 200_000), Condition: item.Condition{Rule: item.Seen},
	}
	revision, err := p.ChangeItems(ctx, b, store.ItemChange{Partition: "p", Writes: []store.ItemWrite{sibling}})
	check(err)
	envelopes := int64(len(versions) + 1 + len(writes) + 1)

	dropped := p.Beside(func(o *store.Options) { o.Ring = seal.NewRing(newer) })
	if pass := runRewrapPass(t, dropped); pass.Rewrapped != 0 || pass.Unopened[older.ID()] != envelopes {
		t.Fatalf("without the older key: %+v, want %d unopened", pass, envelopes)
	}
	both := p.Beside(func(o *store.Options) { o.Ring = seal.NewRing(newer, older) })
	if pass := runRewrapPass(t, both); pass.Rewrapped != envelopes || len(pass.Unopened) > 0 {
		t.Fatalf("with both keys: %+v, want %d rewrapped", pass, envelopes)
	}
	if pass := runRewrapPass(t, dropped); pass.Rewrapped != 0 || len(pass.Unopened) > 0 {
		t.Fatalf("afterwards: %+v", pass)
	}

	completed, err := dropped.CompleteUpload(ctx, b, store.CompleteOptions{
		Key: upload.Key, Upload: upload.ID, Parts: []store.CompletePart{{Number: 1, ETag: part.ETag}}, Size: -1,
	})
	check(err)
	for _, v := range append(versions, stored{upload.Key, "a part", completed.ID}) {
		o, err := dropped.Head(ctx, b, v.key, &v.version)
		check(err)
		content, err := o.Open(ctx, 0, o.Size)
		check(err)
		if got, err := io.ReadAll(content); err != nil || string(got) != v.text {
			t.Errorf("%s: %.20q, %v", v.key, got, err)
		}
		check(content.Close())
		o.Close()
	}
	first, err := dropped.Item(ctx, b, "p", "0", store.ItemReader{})
	check(err)
	if first.Revision != revision || len(first.Values) != 2 || !bytes.Equal(first.Values[1].Data, sibling.Data) {
		t.Errorf("the item has the revision %d instead of %d, and %d values", first.Revision, revision, len(first.Values))
	}
}
