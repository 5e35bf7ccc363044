package store_test

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// putParts makes the object "k" of three parts, of which the second was sent twice.
func putParts(t *testing.T, p *storetest.Parts, b *catalog.Bucket, e store.Encryption) (all []byte, v object.Version) {
	t.Helper()
	up, err := p.CreateUpload(t.Context(), b, store.UploadOptions{Key: "k", Encryption: e})
	if err != nil {
		t.Fatal(err)
	}
	var named []store.CompletePart
	for i, n := range []int{5 << 20, 6<<20 + 1, 17} {
		data := content(uint64(i), n)
		o := store.PartOptions{
			Key: "k", Upload: up.ID, Number: i + 1, Size: int64(n),
			Opener: store.Opener{Customer: e.Customer},
		}
		if i == 1 {
			o.Body = bytes.NewReader(make([]byte, n))
			if _, err := p.PutPart(t.Context(), b, o); err != nil {
				t.Fatal(err)
			}
		}
		o.Body = bytes.NewReader(data)
		part, err := p.PutPart(t.Context(), b, o)
		if err != nil {
			t.Fatal(err)
		}
		if part.Size != int64(n) || part.Envelope == nil {
			t.Errorf("part is %+v", part)
		}
		all = append(all, data...)
		named = append(named, store.CompletePart{Number: part.Number, ETag: part.ETag})
	}
	v, err = p.CompleteUpload(t.Context(), b, store.CompleteOptions{
		Key: "k", Upload: up.ID, Parts: named,
		Size: int64(len(all)),
	})
	if err != nil {
		t.Fatal(err)
	}
	return all, v
}

func TestEncryptedMultipartObjectIsItsParts(t *testing.T) {
	t.Parallel()
	for where, newStore := range sealedStores {
		for how, e := range encryptions() {
			t.Run(where+", "+how, func(t *testing.T) {
				p := newStore(t, storetest.WithRing(seal.NewRing(seal.NewKey())))
				b := p.Bucket(t, "parts")
				all, v := putParts(t, p, b, e)
				sum := checksum.NewHasher(checksum.SetOf(checksum.CRC64NVME))
				sum.Write(all)
				if v.Size != int64(len(all)) || !v.Checksum.Equal(sum.Sum(checksum.CRC64NVME)) || len(v.Meta.Envelope) == 0 {
					t.Errorf("version is %+v", v)
				}
				first, second := int64(5<<20), int64(5<<20+6<<20+1)
				for _, r := range [][2]int64{
					{0, -1},
					{first - 3, 6},
					{first, 1},
					{first - 1, 6<<20 + 3},
					{second - 1, 2},
					{second, 17},
					{second + 16, 1},
					{seal.ChunkSize - 1, 2 * seal.ChunkSize},
				} {
					want := all[r[0]:]
					if r[1] >= 0 {
						want = want[:r[1]]
					}
					got, err := readSealed(t.Context(), p, b, "k", e.Customer, r[0], r[1])
					if err != nil || !bytes.Equal(got, want) {
						t.Errorf("range %v: got %d bytes, %v", r, len(got), err)
					}
				}
			})
		}
	}
}

func TestPartOfAnEncryptedUploadNeedsItsKey(t *testing.T) {
	right, wrong := seal.NewKey(), seal.NewKey()
	p := storetest.New(t)
	b := p.Bucket(t, "parts")
	for name, c := range map[string]struct {
		upload, part *seal.Key
		want         error
	}{
		"the key":                {&right, &right, nil},
		"no key":                 {&right, nil, store.ErrKeyNeeded},
		"another key":            {&right, &wrong, store.ErrWrongKey},
		"a key that is not used": {nil, &right, store.ErrKeyNotApplicable},
	} {
		t.Run(name, func(t *testing.T) {
			up, err := p.CreateUpload(t.Context(), b,
				store.UploadOptions{Key: "k", Encryption: store.Encryption{Customer: c.upload}})
			if err != nil {
				t.Fatal(err)
			}
			o := store.PartOptions{
				Key: "k", Upload: up.ID, Number: 1, Body: bytes.NewReader([]byte("x")), Size: 1,
				Opener: store.Opener{Customer: c.part},
			}
			if _, err := p.PutPart(t.Context(), b, o); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func TestCopiesOfEncryptedContent(t *testing.T) {
	t.Parallel()
	customer, other := seal.NewKey(), seal.NewKey()
	for name, c := range map[string]struct {
		source, target store.Encryption
		bytesToo       bool // the content is stored anew
	}{
		"from the cluster's key to it":       {store.Encryption{}, store.Encryption{}, false},
		"from the cluster's to the client's": {store.Encryption{}, store.Encryption{Customer: &customer}, true},
		"from the client's to the cluster's": {store.Encryption{Customer: &customer}, store.Encryption{Cluster: true}, true},
		"from one of the client's to another": {
			store.Encryption{Customer: &customer},
			store.Encryption{Customer: &other},
			true,
		},
		"from one of the client's to it": {
			store.Encryption{Customer: &customer},
			store.Encryption{Customer: &customer},
			true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey())))
			b, elsewhere := p.Bucket(t, "here"), p.Bucket(t, "elsewhere")
			all, _ := putParts(t, p, b, c.source)
			src, err := p.Head(t.Context(), b, "k", nil)
			if err != nil {
				t.Fatal(err)
			}
			defer src.Close()
			if c.source.Customer != nil {
				if _, err := p.CopyObject(t.Context(), b, store.CopyOptions{
					Source: src, SourceBucket: b, Key: "locked",
					Encryption: c.target,
				}); !errors.Is(err, store.ErrKeyNeeded) {
					t.Fatalf("copy of a source that was not unlocked: %v", err)
				}
			}
			if err := src.Unlock(store.Opener{Customer: c.source.Customer}); err != nil {
				t.Fatal(err)
			}
			before := blocks(t, p)
			v, err := p.CopyObject(t.Context(), b, store.CopyOptions{
				Source: src, SourceBucket: b, Key: "copy",
				Encryption: c.target,
			})
			if err != nil {
				t.Fatal(err)
			}
			if made := blocks(t, p) > before; made != c.bytesToo {
				t.Errorf("blocks were made: %v, want %v", made, c.bytesToo)
			}
			if len(v.Meta.Envelope) == 0 || bytes.Equal(v.Meta.Envelope, src.Meta.Envelope) {
				t.Error("the copy has no envelope of its own")
			}
			if _, err := p.CopyObject(t.Context(), elsewhere, store.CopyOptions{
				Source: src, SourceBucket: b, Key: "copy",
				Encryption: c.target,
			}); err != nil {
				t.Fatal(err)
			}
			if _, err := p.DeleteObject(t.Context(), b, store.DeleteOptions{Key: "k"}); err != nil {
				t.Fatal(err)
			}
			for _, b := range []*catalog.Bucket{b, elsewhere} {
				got, err := readSealed(t.Context(), p, b, "copy", c.target.Customer, 0, -1)
				if err != nil || !bytes.Equal(got, all) {
					t.Errorf("%s: got %d bytes, %v", b.Name, len(got), err)
				}
				got, err = readSealed(t.Context(), p, b, "copy", c.target.Customer, 5<<20-5, 10)
				if err != nil || !bytes.Equal(got, all[5<<20-5:5<<20+5]) {
					t.Errorf("%s: range across two parts: %q, %v", b.Name, got, err)
				}
			}
			partOf(t, p, elsewhere, c.target.Customer, all)
		})
	}
}

// partOf copies a range of "copy" into an upload of each kind.
func partOf(t *testing.T, p *storetest.Parts, b *catalog.Bucket, customer *seal.Key, all []byte) {
	t.Helper()
	src, err := p.Head(t.Context(), b, "copy", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer src.Close()
	if err := src.Unlock(store.Opener{Customer: customer}); err != nil {
		t.Fatal(err)
	}
	for how, e := range encryptions() {
		up, err := p.CreateUpload(t.Context(), b, store.UploadOptions{Key: "range", Encryption: e})
		if err != nil {
			t.Fatal(err)
		}
		off, n := int64(5<<20-3), int64(1<<20)
		part, err := p.CopyPart(t.Context(), b, store.PartCopyOptions{
			Key: "range", Upload: up.ID, Number: 1, Source: src, SourceBucket: b, Offset: off, Length: n,
			Opener: store.Opener{Customer: e.Customer},
		})
		if err != nil {
			t.Fatalf("%s: %v", how, err)
		}
		complete := store.CompleteOptions{
			Key: "range", Upload: up.ID,
			Parts: []store.CompletePart{{Number: 1, ETag: part.ETag}}, Size: n,
		}
		if _, err := p.CompleteUpload(t.Context(), b, complete); err != nil {
			t.Fatalf("%s: %v", how, err)
		}
		got, err := readSealed(t.Context(), p, b, "range", e.Customer, 0, -1)
		if err != nil || !bytes.Equal(got, all[off:off+n]) {
			t.Errorf("%s: range as a part: got %d bytes, %v", how, len(got), err)
		}
	}
}

func TestCopyOntoItselfBringsAnObjectUnderTheNewKey(t *testing.T) {
	older, newer := seal.NewKey(), seal.NewKey()
	p := storetest.New(t, storetest.WithRing(seal.NewRing(older)))
	b := p.Bucket(t, "rotation")
	data := content(1, 3<<20)
	putSealed(t, p, b, "k", data, -1, store.Encryption{})
	before := blocks(t, p)
	p.Store = storeBeside(p, seal.NewRing(newer, older))
	src, err := p.Head(t.Context(), b, "k", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer src.Close()
	if _, err := p.CopyObject(t.Context(), b, store.CopyOptions{Source: src, SourceBucket: b, Key: "k"}); err != nil {
		t.Fatal(err)
	}
	if n := blocks(t, p); n != before {
		t.Errorf("%d blocks were made", n-before)
	}
	p.Store = storeBeside(p, seal.NewRing(newer))
	if got := get(t, p, b, "k"); !bytes.Equal(got, data) {
		t.Error("content differs under the new key alone")
	}
}

// changing is a block store whose disks change one byte of what they give.
type changing struct {
	block.Store
	on bool
}

func (c *changing) ReadAt(ctx context.Context, addr block.Address, buf []byte, off int64) (int, error) {
	n, err := c.Store.ReadAt(ctx, addr, buf, off)
	if c.on && n > 100 {
		buf[100] ^= 1
	}
	return n, err
}

func TestStoredBytesThatWereChangedAreNotGiven(t *testing.T) {
	disk := &changing{}
	p := storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey())),
		storetest.WithBlocks(func(s block.Store) block.Store { disk.Store = s; return disk }))
	b := p.Bucket(t, "sealed")
	data := content(1, 3<<20)
	putSealed(t, p, b, "k", data, -1, store.Encryption{})
	disk.on = true
	got, err := readSealed(t.Context(), p, b, "k", nil, 0, -1)
	if !errors.Is(err, store.ErrCorrupt) || !bytes.HasPrefix(data, got) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}
