package kvtest

import (
	"errors"
	"math/rand/v2"
	"testing"

	"grange/internal/lib/kv"
)

// ingest is the space that these tests replace: "gb", between the neighbours "ga" and "gc".
var ingestSpace = kv.Space("gb")

func ingest(t *testing.T, s kv.Store, pairs ...string) kv.Ingest {
	t.Helper()
	in, err := s.NewIngest(ingestSpace)
	must(t, err)
	for i := 0; i < len(pairs); i += 2 {
		must(t, in.Set([]byte(pairs[i]), []byte(pairs[i+1])))
	}
	return in
}

func fill(t *testing.T, s kv.Store) {
	t.Helper()
	put(t, s, "ga9", "left", "gb", "old", "gb\x00", "old", "gb1", "old", "gb5", "old", "gb\xff\xff", "old", "gc", "right")
}

func ingestReplaces(t *testing.T, s kv.Store) {
	fill(t, s)
	in := ingest(t, s, "gb51", "a", "gb52", "b", "gb12", "c", "gb9", "")
	if got := in.Bytes(); got != 4+4+4+3+3 {
		t.Errorf("got %d bytes, want 18", got)
	}
	must(t, in.Commit())
	must(t, in.Close())
	wantDump(t, s, "ga9=left gb12=c gb51=a gb52=b gb9= gc=right")
	wantMissing(t, s, "gb1")
	wantValue(t, s, "gb52", "b")
}

func emptyIngest(t *testing.T, s kv.Store) {
	fill(t, s)
	in := ingest(t, s)
	must(t, in.Commit())
	must(t, in.Close())
	wantDump(t, s, "ga9=left gc=right")
}

func ingestIsolation(t *testing.T, s kv.Store) {
	fill(t, s)
	before := dump(t, s)
	in := ingest(t, s, "gb1", "new")
	wantDump(t, s, before)
	must(t, in.Close())
	wantDump(t, s, before)
	if err := in.Commit(); err == nil {
		t.Error("an ingest was committed after Close")
	}
	wantDump(t, s, before)
}

func snapshotBeforeIngest(t *testing.T, s kv.Store) {
	fill(t, s)
	before := dump(t, s)
	snap := s.Snapshot()
	it, err := s.NewIter([]byte("gb"), []byte("gc"))
	must(t, err)
	in := ingest(t, s, "gb1", "new", "gb2", "new")
	must(t, in.Commit())
	must(t, in.Close())
	wantDump(t, snap, before)
	wantValue(t, snap, "gb5", "old")
	wantMissing(t, snap, "gb2")
	n := 0
	for it.First(); it.Valid(); it.Next() {
		n++
	}
	must(t, it.Error())
	must(t, it.Close())
	if n != 5 {
		t.Errorf("an iterator that was open sees %d keys, want 5", n)
	}
	must(t, snap.Close())
	wantDump(t, s, "ga9=left gb1=new gb2=new gc=right")
}

func writeAfterIngest(t *testing.T, s kv.Store) {
	fill(t, s)
	in := ingest(t, s, "gb1", "new", "gb2", "new")
	must(t, in.Commit())
	must(t, in.Close())
	put(t, s, "gb1", "newer", "gb5", "newer")
	wantDump(t, s, "ga9=left gb1=newer gb2=new gb5=newer gc=right")
}

func ingestOrder(t *testing.T, s kv.Store) {
	in := ingest(t, s, "gb51", "1", "gb2", "2", "gb21", "3")
	for _, key := range []string{"gb21", "gb20", "gb52", "ga1", "gc1", "gb", ""} {
		if err := in.Set([]byte(key), nil); !errors.Is(err, kv.ErrIngestOrder) {
			t.Errorf("key %q: got %v, want ErrIngestOrder", key, err)
		}
	}
	must(t, in.Set([]byte("gb7"), []byte("4")))
	must(t, in.Commit())
	must(t, in.Close())
	wantDump(t, s, "gb2=2 gb21=3 gb51=1 gb7=4")
}

func ingestOnce(t *testing.T, s kv.Store) {
	in := ingest(t, s, "gb1", "1")
	must(t, in.Commit())
	put(t, s, "gb1", "2")
	if err := in.Commit(); err == nil {
		t.Error("an ingest was committed twice")
	}
	must(t, in.Close())
	wantDump(t, s, "gb1=2")
}

func ingestTakesRoom(t *testing.T, s kv.Store) {
	value := make([]byte, 100<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
	in := ingest(t, s, "gb1", string(value))
	must(t, in.Commit())
	must(t, in.Close())
	for _, space := range []struct {
		name        string
		least, most uint64
	}{{"gb", 100 << 10, 120 << 10}, {"ga", 0, 0}, {"gc", 0, 0}} {
		got, err := s.DiskUsage(kv.Space(space.name).Bounds())
		must(t, err)
		if got < space.least || got > space.most {
			t.Errorf("space %s takes %d bytes, want %d to %d", space.name, got, space.least, space.most)
		}
	}
}
