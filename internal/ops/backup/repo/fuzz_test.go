package repo

import (
	"bytes"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/zeebo/blake3"
	"google.golang.org/protobuf/proto"

	"grange/internal/lib/kv/mem"
	"grange/internal/lib/seal"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/target"
)

// sealer is a repository as far as sealing goes.
func sealer(t testing.TB) *Repo {
	t.Helper()
	at, err := target.Open(target.Options{URL: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	r := &Repo{target: at, secret: seal.Key{1}, cache: cache{mem.New()}}
	if r.zip, err = zstd.NewWriter(nil); err != nil {
		t.Fatal(err)
	}
	if r.unzip, err = zstd.NewReader(nil, zstd.WithDecoderMaxMemory(target.FileMax)); err != nil {
		t.Fatal(err)
	}
	return r
}

func FuzzSealedContent(f *testing.F) {
	r := sealer(f)
	f.Add([]byte("content"), 0)
	f.Add(bytes.Repeat([]byte("again"), 50_000), 70_001)
	f.Add([]byte{}, 5)
	f.Fuzz(func(t *testing.T, content []byte, flip int) {
		sealed := r.seal([]byte("before"), "packs/x", 6, content)[6:]
		if len(sealed) > sealedMax(len(content)) {
			t.Fatalf("%d bytes of content are %d when they are sealed", len(content), len(sealed))
		}
		if got, err := r.open("packs/x", 6, sealed); err != nil || !bytes.Equal(got, content) {
			t.Fatalf("got %d bytes, %v, want %d", len(got), err, len(content))
		}
		if _, err := r.open("packs/x", 7, sealed); err == nil {
			t.Fatal("it opens in another place")
		}
		sealed[uint(flip)%uint(len(sealed))] ^= 1
		if _, err := r.open("packs/x", 6, sealed); err == nil {
			t.Fatal("it opens after a change")
		}
		if _, err := r.open("packs/x", 6, content); err == nil {
			t.Fatal("bytes open that were never sealed")
		}
	})
}

func FuzzListsOfChunks(f *testing.F) {
	entries := appendEntry(appendEntry(nil, Hash{1}, 100), Hash{2}, 200)
	for _, m := range []proto.Message{
		&backuppb.Directory{Version: format, Entries: entries},
		&backuppb.Index{Version: format, Packs: []*backuppb.Pack{{Id: make([]byte, 16), Size: 300, Entries: entries}}},
		&backuppb.Index{Version: format + 1},
	} {
		raw, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		var d backuppb.Directory
		var i backuppb.Index
		lists := [][]byte{raw}
		if decode(raw, &d, format) == nil {
			lists = append(lists, d.GetEntries())
		}
		if decode(raw, &i, format) == nil {
			for _, p := range i.GetPacks() {
				lists = append(lists, p.GetEntries())
			}
		}
		for _, list := range lists {
			chunks, err := parseEntries(list)
			if err != nil {
				continue
			}
			var again []byte
			for _, e := range chunks {
				again = appendEntry(again, e.hash, int(e.length))
			}
			if !bytes.Equal(again, list) {
				t.Fatalf("%x became %x", list, again)
			}
		}
	})
}

func TestWhatAPackHoldsIsReadFromItsEnd(t *testing.T) {
	r := sealer(t)
	w := r.NewWriter(t.Context())
	var names []Hash
	for i := range 3000 { // so many that the list is longer than what is read at first
		data := bytes.Repeat([]byte{byte(i), byte(i >> 8)}, 200)
		h := Hash(blake3.Sum256(data))
		if err := w.Content(h, data); err != nil {
			t.Fatal(err)
		}
		names = append(names, h)
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := r.target.List(t.Context(), indexFolder,
		func(f target.File) error { return r.target.Delete(t.Context(), f.Name) }); err != nil {
		t.Fatal(err)
	}
	r.cache = cache{mem.New()}
	if h, err := r.Sync(t.Context()); err != nil || h.Packs != 1 || len(h.Damaged) > 0 {
		t.Fatalf("got %+v, %v", h, err)
	}
	for i, h := range names {
		if data, err := r.Get(t.Context(), h); err != nil || data[0] != byte(i) {
			t.Fatalf("chunk %d: got %v", i, err)
		}
	}
}
