package store_test

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	memkv "grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// stagedChange stages a new object for each content, named "a", "b", and so on, for a change that writes one item.
func stagedChange(t *testing.T, s *store.Store, b *catalog.Bucket, contents ...[]byte) store.ItemChange {
	t.Helper()
	change := store.ItemChange{Partition: "p", Writes: []store.ItemWrite{writeItem("entry", "names them")}}
	for i, data := range contents {
		o, err := s.StageObject(t.Context(), b, store.PutOptions{
			Key: string(rune('a' + i)), Body: bytes.NewReader(data), Size: int64(len(data)),
			Condition: object.Condition{IfNoneMatch: []string{"*"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(o.Close)
		change.Objects = append(change.Objects, o)
	}
	return change
}

func countProposals(p *storetest.Parts) *int {
	n := new(int)
	p.Groups.Before(func(id.Group, []byte) error { *n++; return nil })
	return n
}

func TestStagedObjectsAndItemsTakeOneProposal(t *testing.T) {
	everywhere(t, func(t *testing.T, s *storetest.Parts) {
		b, small, large := s.Bucket(t, "box"), content(1, 100), content(2, 100<<10)
		proposals := countProposals(s)
		_, err := s.ChangeItems(t.Context(), b, stagedChange(t, s.Store, b, small, large))
		if err != nil || *proposals != 1 {
			t.Fatalf("got %v after %d proposals, want success after 1", err, *proposals)
		}
		for _, node := range s.All() {
			if !bytes.Equal(get(t, node, b, "a"), small) || !bytes.Equal(get(t, node, b, "b"), large) {
				t.Error("content differs")
			}
		}
	})
}

func TestChangeThatLostARaceIsRetriedWithoutItsObjects(t *testing.T) {
	s := storetest.New(t)
	b := s.Bucket(t, "box")
	change := stagedChange(t, s.Store, b, content(1, 100))
	change.Writes[0].Condition = item.Condition{Rule: item.Unchanged, Revision: 99}
	if _, err := s.ChangeItems(t.Context(), b, change); !errors.Is(err, store.ErrPrecondition) {
		t.Fatalf("got %v, want a failed condition", err)
	}
	change.Writes[0].Condition = item.Condition{}
	if _, err := s.ChangeItems(t.Context(), b, change); err != nil {
		t.Errorf("the retry: %v", err)
	}
}

func TestNoItemNamesARefusedObject(t *testing.T) {
	for name, refuse := range map[string]func(*storetest.Parts, *catalog.Bucket){
		"quota":     func(_ *storetest.Parts, b *catalog.Bucket) { b.Limits.Bytes = 150 },
		"condition": func(s *storetest.Parts, b *catalog.Bucket) { put(t, s, b, "b", nil) },
	} {
		s := storetest.New(t)
		b := s.Bucket(t, "box")
		refuse(s, b)
		_, err := s.ChangeItems(t.Context(), b, stagedChange(t, s.Store, b, content(1, 100), content(2, 100)))
		if !errors.Is(err, store.ErrObjectRefused) || errors.Is(err, store.ErrPrecondition) ||
			errors.Is(err, store.ErrQuota) != (name == "quota") {
			t.Errorf("%s: got %v", name, err)
		}
		if _, err := s.Item(t.Context(), b, "p", "entry", store.ItemReader{}); !errors.Is(err, store.ErrNoItem) {
			t.Errorf("%s: the item: got %v, want none", name, err)
		}
	}
}

func TestStagedBlocksThatWereCondemnedAreStoredAgain(t *testing.T) {
	s := newParts(t, storetest.WithSettings(store.Settings{GarbageGrace: time.Millisecond}))
	b, data, step := s.Bucket(t, "box"), content(1, 100<<10), garbageOf(t, s)
	collect := func() {
		sweepAll(t, s)
		for range 5 {
			step()
		}
	}
	change := stagedChange(t, s.Store, b, data)
	collect()
	if _, err := s.ChangeItems(t.Context(), b, change); err != nil {
		t.Fatal(err)
	}
	change.Objects[0].Close()
	collect()
	if !bytes.Equal(get(t, s, b, "a"), data) {
		t.Error("content differs")
	}
}

func TestStagedObjectIsPutByItselfBesideOlderPrograms(t *testing.T) {
	db := memkv.New()
	group := grouptest.New(db)
	group.Add(id.SystemGroup, catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)))
	upgrading := catalog.NewClient(group, db, nil)
	first := catalog.Node{ID: id.Node{1}, Zone: "here", Format: format.Current}
	o := catalog.InitOptions{First: first, IndexGroups: 2, Format: index.SequenceNeeds - 1}
	if _, err := upgrading.Init(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	parts := storetest.New(t)
	b, s := parts.Bucket(t, "box"), parts.Beside(func(o *store.Options) { o.Catalog = upgrading })
	proposals := countProposals(parts)
	if _, err := s.ChangeItems(t.Context(), b, stagedChange(t, s, b, content(1, 100))); err != nil || *proposals != 2 {
		t.Errorf("got %v after %d proposals, want success after 2", err, *proposals)
	}
}
