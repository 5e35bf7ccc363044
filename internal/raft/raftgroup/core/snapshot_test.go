package core

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup/grouppb"
)

// snapshotBench is a stored group with some state, and a request to send it.
func snapshotBench(t testing.TB, keys int) (*mem.DB, SnapshotRequest) {
	t.Helper()
	db := mem.New()
	b := db.NewWriteBatch()
	k := keysOf(scriptGroup)
	p := place{
		index: 9, term: 3, conf: &raftpb.ConfState{Voters: []uint64{1}, Learners: []uint64{2}},
		members: Members{1: id.Node{1}, 2: id.Node{2}}, replicaMax: 2,
	}
	err := errors.Join(
		setRecord(b, k.applied(), p.record()),
		setRecord(b, k.session(4), &grouppb.Session{Version: recordVersion, Low: 1, Used: 4}),
		setRecord(b, k.result(4, 1), &grouppb.Result{Version: recordVersion, Payload: []byte("r")}),
		setRecord(b, k.hardState(), &grouppb.HardState{Version: recordVersion, Term: 3, Commit: 9}),
		writeMark(b, k, 1, entryID{9, 3}))
	for i := range keys {
		key := StateSpace(scriptGroup).Key(fmt.Appendf(nil, "%04d", i))
		err = errors.Join(err, b.Set(key, bytes.Repeat([]byte{byte(i)}, 40)))
	}
	if err = errors.Join(err, b.Commit(true)); err != nil {
		t.Fatal(err)
	}
	return db, SnapshotRequest{To: 2, Message: &raftpb.Message{
		Type: raftpb.MsgSnap.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(3)),
		Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(8)), Term: new(uint64(3))}},
	}}
}

func newSource(t testing.TB, db *mem.DB, req SnapshotRequest) *SnapshotSource {
	t.Helper()
	s, err := NewSnapshotSource(db.Snapshot(), scriptGroup, 1, req, 77, 100)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newSink(t testing.TB, h SnapshotHeader) (*SnapshotSink, *mem.DB) {
	t.Helper()
	db := mem.New()
	in, err := db.NewIngest(kv.GroupSpace(h.Group))
	if err != nil {
		t.Fatal(err)
	}
	return NewSnapshotSink(h, in), db
}

func chunksOf(t testing.TB, s *SnapshotSource) (chunks [][]byte) {
	t.Helper()
	for {
		chunk, err := s.Next()
		if errors.Is(err, io.EOF) {
			return chunks
		}
		if err != nil {
			t.Fatal(err)
		}
		chunks = append(chunks, chunk)
	}
}

// stateOf lists the replicated state of a store.
func stateOf(t testing.TB, r kv.Reader) string {
	t.Helper()
	var out bytes.Buffer
	for _, table := range snapshotTables {
		it, err := r.NewIter(kv.GroupSpace(scriptGroup).Sub(table).Bounds())
		if err != nil {
			t.Fatal(err)
		}
		for it.First(); it.Valid(); it.Next() {
			fmt.Fprintf(&out, "%x=%x\n", it.Key(), it.Value())
		}
		if err := errors.Join(it.Error(), it.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return out.String()
}

func TestSnapshotGoesOnAfterEachChunk(t *testing.T) {
	db, req := snapshotBench(t, 20)
	source := newSource(t, db, req)
	all := chunksOf(t, source)
	if len(all) < 8 {
		t.Fatalf("only %d chunks", len(all))
	}
	for cut := range all {
		sink, into := newSink(t, source.Header())
		for _, chunk := range all[:cut] {
			if image, err := sink.Add(chunk); err != nil || image != nil {
				t.Fatalf("cut %d: got %v, %v before the end", cut, image, err)
			}
		}
		if err := source.Resume(sink.Held()); err != nil {
			t.Fatal(err)
		}
		var image *Image
		for _, chunk := range chunksOf(t, source) {
			var err error
			if image, err = sink.Add(chunk); err != nil {
				t.Fatalf("cut %d: %v", cut, err)
			}
		}
		if image == nil {
			t.Fatalf("cut %d: no image", cut)
		}
		if got := image.Index(); got != 9 {
			t.Errorf("cut %d: image of %d, want 9", cut, got)
		}
		if err := image.content.Commit(); err != nil {
			t.Fatal(err)
		}
		if got, want := stateOf(t, into), stateOf(t, db); got != want {
			t.Fatalf("cut %d: got\n%s\nwant\n%s", cut, got, want)
		}
	}
}

// seal puts the checksum before a chunk that a test made.
func seal(t *testing.T, c *grouppb.SnapshotChunk) []byte {
	t.Helper()
	raw, err := encodeChunk(c)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func TestDamagedChunksAreRefusedAndCanComeAgain(t *testing.T) {
	db, req := snapshotBench(t, 20)
	source := newSource(t, db, req)
	chunks := chunksOf(t, source)
	sink, into := newSink(t, source.Header())
	var image *Image
	for i, good := range chunks {
		for name, bad := range map[string][]byte{
			"a bit is wrong":           flip(good, len(good)-1),
			"the checksum is wrong":    flip(good, 0),
			"it is cut short":          good[:len(good)-1],
			"nothing is left":          nil,
			"a chunk is left out":      chunks[(i+1)%len(chunks)],
			"a chunk comes once more":  chunks[(i+len(chunks)-1)%len(chunks)],
			"it is no protobuf at all": withSum([]byte{0xff, 0xff, 0xff}),
		} {
			if _, err := sink.Add(bad); !errors.Is(err, ErrBrokenStream) {
				t.Errorf("chunk %d, %s: got %v, want ErrBrokenStream", i, name, err)
			}
		}
		var err error
		if image, err = sink.Add(good); err != nil {
			t.Fatal(err)
		}
	}
	if err := image.content.Commit(); err != nil {
		t.Fatal(err)
	}
	if stateOf(t, into) != stateOf(t, db) {
		t.Error("the state differs")
	}
}

func flip(raw []byte, at int) []byte {
	out := bytes.Clone(raw)
	out[at] ^= 4
	return out
}

func withSum(payload []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, crc32.Checksum(payload, castagnoli)), payload...)
}

func TestSnapshotWithForeignKeysIsRefused(t *testing.T) {
	db, req := snapshotBench(t, 1)
	for name, pairs := range map[string][]*grouppb.SnapshotPair{
		"an empty key":           {{}},
		"a vote":                 {{Key: []byte("h"), Value: []byte("x")}},
		"a log entry":            {{Key: []byte("l12345678"), Value: []byte("x")}},
		"a tombstone":            {{Key: []byte("x"), Value: []byte("x")}},
		"an unknown table":       {{Key: []byte("q"), Value: []byte("x")}},
		"keys out of order":      {{Key: []byte("s2")}, {Key: []byte("s1")}},
		"a table twice":          {{Key: []byte("s2")}, {Key: []byte("r1")}, {Key: []byte("s3")}},
		"a place that is broken": {{Key: []byte("a"), Value: []byte("x")}},
	} {
		sink, _ := newSink(t, newSource(t, db, req).Header())
		if _, err := sink.Add(seal(t, &grouppb.SnapshotChunk{Pairs: pairs})); !errors.Is(err, ErrBadMessage) {
			t.Errorf("%s: got %v, want ErrBadMessage", name, err)
		}
	}
}

func TestSnapshotThatIsNotWhatItSaysIsRefused(t *testing.T) {
	db, req := snapshotBench(t, 1)
	source := newSource(t, db, req)
	sink, _ := newSink(t, source.Header())
	if _, err := sink.Add(seal(t, &grouppb.SnapshotChunk{Last: true})); !errors.Is(err, ErrBadMessage) {
		t.Errorf("no place at all: got %v, want ErrBadMessage", err)
	}
	header := source.Header()
	header.message.Snapshot.Metadata.Index = new(uint64(10))
	sink, _ = newSink(t, header)
	var err error
	for _, chunk := range chunksOf(t, source) {
		_, err = sink.Add(chunk)
	}
	if !errors.Is(err, ErrBadMessage) {
		t.Errorf("another index: got %v, want ErrBadMessage", err)
	}
}

func TestSourceBehindItsRequestIsAnError(t *testing.T) {
	db, req := snapshotBench(t, 1)
	req.Message.Snapshot.Metadata.Index = new(uint64(10))
	if _, err := NewSnapshotSource(db, scriptGroup, 1, req, 77, 100); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

// A replica's own records are not part of a snapshot: its number, its tombstone, its vote.
func TestInstallKeepsWhatIsTheReplicasOwn(t *testing.T) {
	from, req := snapshotBench(t, 5)
	source := newSource(t, from, req)
	sink, db := newSink(t, source.Header())
	b := db.NewWriteBatch()
	k := keysOf(scriptGroup)
	if err := errors.Join(
		setRecord(b, k.tombstone(), &grouppb.Tombstone{Version: recordVersion, ReplicaMin: 2}),
		setRecord(b, k.hardState(), &grouppb.HardState{Version: recordVersion, Term: 7, Vote: 3, Commit: 2}),
		writeMark(b, k, 2, entryID{2, 2}),
		b.Set(k.entry(3), appendEntry(nil, &raftpb.Entry{Type: raftpb.EntryNormal.Enum()})),
		b.Set(StateSpace(scriptGroup).Key([]byte("old")), []byte("x")),
		b.Commit(true),
	); err != nil {
		t.Fatal(err)
	}
	var image *Image
	for _, chunk := range chunksOf(t, source) {
		var err error
		if image, err = sink.Add(chunk); err != nil {
			t.Fatal(err)
		}
	}
	a := &Append{group: scriptGroup, keys: k, self: 2, image: image, snapshot: entryID{9, 3}}
	if err := a.Install(db); err != nil {
		t.Fatal(err)
	}
	if stateOf(t, db) != stateOf(t, from) {
		t.Error("the state differs")
	}
	var stone grouppb.Tombstone
	if err := getRecord(db, k.tombstone(), &stone); err != nil || stone.GetReplicaMin() != 2 {
		t.Errorf("tombstone: got %v, %v, want 2", stone.GetReplicaMin(), err)
	}
	if term, vote, commit, err := ReadHardState(db, scriptGroup); err != nil || term != 7 || vote != 3 || commit != 9 {
		t.Errorf("hard state: got %d %d %d, %v, want 7 3 9", term, vote, commit, err)
	}
	g, err := Load(Config{Group: scriptGroup, Reader: db})
	if err != nil {
		t.Fatal(err)
	}
	if s := g.Status(); s.Replica != 2 || s.First != 10 || s.Last != 9 || s.Applied != 9 {
		t.Errorf("got %v, want replica 2 with an empty log behind 9", s)
	}
}

func FuzzSnapshotStream(f *testing.F) {
	db, req := snapshotBench(f, 3)
	source := newSource(f, db, req)
	header, err := source.Header().Encode()
	if err != nil {
		f.Fatal(err)
	}
	for _, chunk := range chunksOf(f, source) {
		f.Add(header, chunk[checksumSize:])
	}
	f.Fuzz(func(t *testing.T, rawHeader, payload []byte) {
		h, err := DecodeSnapshotHeader(rawHeader)
		if err != nil {
			h = source.Header()
		} else if again, err := h.Encode(); err != nil {
			t.Fatal(err)
		} else if _, err := DecodeSnapshotHeader(again); err != nil {
			t.Fatalf("what was written cannot be read: %v", err)
		}
		sink, _ := newSink(t, h)
		if _, err := sink.Add(withSum(payload)); err != nil &&
			!errors.Is(err, ErrBrokenStream) && !errors.Is(err, ErrBadMessage) {
			t.Fatalf("got %v", err)
		}
		if a, err := DecodeSnapshotAnswer(payload); err == nil {
			raw, err := a.Encode()
			if err != nil {
				t.Fatal(err)
			}
			if b, err := DecodeSnapshotAnswer(raw); err != nil || b.Held.Seq != a.Held.Seq || b.Installed != a.Installed {
				t.Fatalf("got %v, %v, want %v", b, err, a)
			}
		}
	})
}
