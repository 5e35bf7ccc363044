package store_test

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// sealedStores are the stores that encryption is tested on.
var sealedStores = map[string]func(testing.TB, ...storetest.Option) *storetest.Parts{
	"one node": storetest.New, "through a node of a cluster": storetest.Through,
}

// encryptions are the ways to ask for encryption.
func encryptions() map[string]store.Encryption {
	customer := seal.NewKey()
	return map[string]store.Encryption{
		"the cluster's key": {Cluster: true}, "the client's key": {Customer: &customer},
		"as it is the rule": {},
	}
}

func putSealed(
	t testing.TB, p *storetest.Parts, b *catalog.Bucket, key string, data []byte, size int64, e store.Encryption,
) object.Version {
	t.Helper()
	v, err := p.PutObject(t.Context(), b, store.PutOptions{
		Key: key, Body: bytes.NewReader(data), Size: size, Encryption: e,
		Sums: checksum.SetOf(checksum.SHA256), Verify: func(h *checksum.Hasher) (checksum.Value,
			error,
		) {
			return h.Sum(checksum.SHA256), nil
		},
	})
	if err != nil {
		t.Fatalf("put %s: %v", key, err)
	}
	return v
}

// readSealed reads a range with a client's key, nil for none; length -1: to the end.
func readSealed(
	ctx context.Context, p *storetest.Parts, b *catalog.Bucket, key string, customer *seal.Key, off, length int64,
) ([]byte, error) {
	o, err := p.Head(ctx, b, key, nil)
	if err != nil {
		return nil, err
	}
	defer o.Close()
	if err := o.Unlock(store.Opener{Customer: customer}); err != nil {
		return nil, err
	}
	if length < 0 {
		length = o.Size - off
	}
	r, err := o.Open(ctx, off, length)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var out bytes.Buffer
	if off%2 == 0 {
		_, err = io.Copy(&out, r) // by way of WriteTo
	} else {
		_, err = io.Copy(&out, struct{ io.Reader }{r})
	}
	return out.Bytes(), err
}

// stored is everything that lies on the disks of all nodes: the blocks, and the rows of the metadata.
func stored(t testing.TB, p *storetest.Parts) (all []byte) {
	t.Helper()
	for _, n := range p.All() {
		all = append(all, rows(t, n.DB)...)
	}
	return append(all, blockBytes(t, p)...)
}

func rows(t testing.TB, db kv.Store) (all []byte) {
	t.Helper()
	it, err := db.NewIter(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		all = append(append(all, it.Key()...), it.Value()...)
	}
	return all
}

func blockBytes(t testing.TB, p *storetest.Parts) (all []byte) {
	t.Helper()
	var infos []block.Info
	if err := p.Blocks.Each(t.Context(), id.Hash{},
		func(i block.Info) bool { infos = append(infos, i); return true }); err != nil {
		t.Fatal(err)
	}
	for _, i := range infos {
		data := make([]byte, i.Size)
		if _, err := p.Blocks.ReadAt(t.Context(), i.Address, data, 0); err != nil {
			t.Fatal(err)
		}
		all = append(all, data...)
	}
	return all
}

func TestEncryptedContentComesBackAsItWasPut(t *testing.T) {
	t.Parallel()
	for where, newStore := range sealedStores {
		for how, e := range encryptions() {
			t.Run(where+", "+how, func(t *testing.T) {
				p := newStore(t, storetest.WithRing(seal.NewRing(seal.NewKey())))
				b := p.Bucket(t, "sealed")
				for _, n := range []int{
					0, 1, object.InlineMax - 17, object.InlineMax - 16, object.InlineMax, seal.ChunkSize,
					seal.ChunkSize + 1, 1 << 20, 3<<20 + 77,
				} {
					for _, known := range []bool{true, false} {
						checkSealed(t, p, b, fmt.Sprintf("%d-%v", n, known), n, known, e)
					}
				}
			})
		}
	}
}

func checkSealed(
	t *testing.T, p *storetest.Parts, b *catalog.Bucket, key string, n int, known bool, e store.Encryption,
) {
	t.Helper()
	data, size := content(uint64(n), n), int64(n)
	if !known {
		size = -1
	}
	v := putSealed(t, p, b, key, data, size, e)
	md5Sum := md5.Sum(data)
	plainTag := v.ETag == hex.EncodeToString(md5Sum[:])
	if v.Size != int64(n) || plainTag == (e.Customer != nil) || len(v.ETag) != 32 {
		t.Errorf("%s: version %+v", key, v)
	}
	want := checksum.NewHasher(checksum.SetOf(checksum.SHA256))
	want.Write(data)
	if !v.Checksum.Equal(want.Sum(checksum.SHA256)) {
		t.Errorf("%s: the checksum is not that of the content", key)
	}
	mode := seal.ByCluster
	if e.Customer != nil {
		mode = seal.ByCustomer
	}
	if got, err := seal.Envelope(v.Meta.Envelope).Mode(); got != mode || err != nil {
		t.Errorf("%s: mode %d, %v", key, got, err)
	}
	got, err := readSealed(t.Context(), p, b, key, e.Customer, 0, -1)
	if err != nil || !bytes.Equal(got, data) {
		t.Errorf("%s: got %d bytes, %v", key, len(got), err)
	}
	for _, off := range []int64{1, 17, seal.ChunkSize - 1, seal.ChunkSize, int64(n) - 1} {
		for _, length := range []int64{1, 100, seal.ChunkSize, 2 * seal.ChunkSize} {
			if off < 0 || off+length > int64(n) {
				continue
			}
			got, err := readSealed(t.Context(), p, b, key, e.Customer, off, length)
			if err != nil || !bytes.Equal(got, data[off:off+length]) {
				t.Errorf("%s: range %d+%d: got %d bytes, %v", key, off, length, len(got), err)
			}
		}
	}
}

func TestWhatIsStoredOfEncryptedContentIsCiphertext(t *testing.T) {
	secret := []byte("the quick brown fox jumps over the lazy dog")
	for how, e := range encryptions() {
		t.Run(how, func(t *testing.T) {
			master := seal.NewKey()
			p := storetest.New(t, storetest.WithRing(seal.NewRing(master)))
			b := p.Bucket(t, "sealed")
			putSealed(t, p, b, "inline", secret, -1, e)
			putSealed(t, p, b, "blocks", bytes.Repeat(secret, 100_000), -1, e)
			all := stored(t, p)
			if len(all) < 100_000*len(secret) {
				t.Fatalf("only %d bytes are stored", len(all))
			}
			if bytes.Contains(all, secret[:16]) {
				t.Error("content is stored in the clear")
			}
			if bytes.Contains(all, master[:]) || e.Customer != nil && bytes.Contains(all, e.Customer[:]) {
				t.Error("a key is stored")
			}
		})
	}
}

func TestBodyToBeEncryptedThatIsNotWhatWasAnnouncedIsRefused(t *testing.T) {
	p := storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey())))
	b := p.Bucket(t, "sealed")
	broken := errors.New("broken off")
	for name, c := range map[string]struct {
		body io.Reader
		size int64
		want error
	}{
		"shorter, inline":  {bytes.NewReader(make([]byte, 10)), 11, store.ErrSizeMismatch},
		"longer, inline":   {bytes.NewReader(make([]byte, 10)), 9, store.ErrSizeMismatch},
		"shorter, blocks":  {bytes.NewReader(make([]byte, 3<<20)), 3<<20 + 1, store.ErrSizeMismatch},
		"longer, blocks":   {bytes.NewReader(make([]byte, 3<<20)), 3<<20 - 1, store.ErrSizeMismatch},
		"longer by chunks": {bytes.NewReader(make([]byte, 2<<20)), 1 << 20, store.ErrSizeMismatch},
		"empty, announced": {bytes.NewReader(nil), 1, store.ErrSizeMismatch},
		"not empty":        {bytes.NewReader([]byte{1}), 0, store.ErrSizeMismatch},
		"broken off":       {io.MultiReader(bytes.NewReader(make([]byte, 2<<20)), errReader{broken}), 3 << 20, broken},
		"broken off, -1":   {io.MultiReader(bytes.NewReader(make([]byte, 10)), errReader{broken}), -1, broken},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := p.PutObject(t.Context(), b, store.PutOptions{
				Key: "k", Body: c.body, Size: c.size,
				Encryption: store.Encryption{Cluster: true},
			})
			if !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			if _, err := p.Head(t.Context(), b, "k", nil); !errors.Is(err, store.ErrNoObject) {
				t.Errorf("something is stored: %v", err)
			}
		})
	}
}

type errReader struct{ err error }

func (r errReader) Read([]byte) (int, error) { return 0, r.err }

func TestEncryptedContentIsGivenToNobodyWithoutItsKey(t *testing.T) {
	right, wrong, old := seal.NewKey(), seal.NewKey(), seal.NewKey()
	p := storetest.New(t, storetest.WithRing(seal.NewRing(old)))
	b := p.Bucket(t, "sealed")
	putSealed(t, p, b, "customer", []byte("secret"), -1, store.Encryption{Customer: &right})
	putSealed(t, p, b, "cluster", []byte("secret"), -1, store.Encryption{})
	without := storeBeside(p, nil)
	if _, err := without.PutObject(t.Context(), b, store.PutOptions{
		Key: "plain", Body: bytes.NewReader([]byte("open")),
		Size: 4,
	}); err != nil {
		t.Fatal(err)
	}
	others := storeBeside(p, seal.NewRing(seal.NewKey()))
	rotated := storeBeside(p, seal.NewRing(seal.NewKey(), old))
	for name, c := range map[string]struct {
		store    *store.Store
		key      string
		customer *seal.Key
		want     error
	}{
		"the client's key":                       {p.Store, "customer", &right, nil},
		"no key":                                 {p.Store, "customer", nil, store.ErrKeyNeeded},
		"another key":                            {p.Store, "customer", &wrong, store.ErrWrongKey},
		"the client's key, no ring":              {without, "customer", &right, nil},
		"a key for what needs none":              {p.Store, "cluster", &right, store.ErrKeyNotApplicable},
		"a key for what is not encrypted":        {p.Store, "plain", &right, store.ErrKeyNotApplicable},
		"not encrypted, through a node with key": {p.Store, "plain", nil, nil},
		"the cluster's key":                      {p.Store, "cluster", nil, nil},
		"through a node without a key":           {without, "cluster", nil, store.ErrUnknownKey},
		"through a node with another key":        {others, "cluster", nil, store.ErrUnknownKey},
		"after the key was rotated":              {rotated, "cluster", nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			beside := *p
			beside.Store = c.store
			got, err := readSealed(t.Context(), &beside, b, c.key, c.customer, 0, -1)
			if !errors.Is(err, c.want) || c.want != nil && len(got) > 0 {
				t.Errorf("got %q, %v, want %v", got, err, c.want)
			}
		})
	}
	// A caller that forgets Unlock gets an error, never the key's absence.
	if got, err := tryGet(t.Context(), p, b, "customer"); !errors.Is(err, store.ErrKeyNeeded) {
		t.Errorf("without Unlock: %q, %v", got, err)
	}
}

// storeBeside is another store over the same state and blocks, with a ring of its own.
func storeBeside(p *storetest.Parts, ring *seal.Ring) *store.Store {
	return p.Beside(func(o *store.Options) { o.Ring = ring })
}

func TestWithoutAClusterKeyNothingIsClaimedToBeEncrypted(t *testing.T) {
	p := storetest.New(t)
	b := p.Bucket(t, "open")
	if p.Encrypts() {
		t.Error("it says that it encrypts")
	}
	body := func() io.Reader { return bytes.NewReader([]byte("x")) }
	if _, err := p.PutObject(t.Context(), b, store.PutOptions{
		Key: "k", Body: body(), Size: 1,
		Encryption: store.Encryption{Cluster: true},
	}); !errors.Is(err, store.ErrNoClusterKey) {
		t.Errorf("put that asks for it: %v", err)
	}
	if _, err := p.CreateUpload(t.Context(), b,
		store.UploadOptions{Key: "k", Encryption: store.Encryption{Cluster: true}}); !errors.Is(err, store.ErrNoClusterKey) {
		t.Errorf("upload that asks for it: %v", err)
	}
	if err := p.SetDocument(t.Context(), b, store.EncryptionDocument, []byte("AES256")); err != nil {
		t.Fatal(err)
	}
	b, err := p.Store.Bucket(t.Context(), "open")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.PutObject(t.Context(), b, store.PutOptions{Key: "k", Body: body(), Size: 1}); !errors.Is(err,
		store.ErrNoClusterKey) {
		t.Errorf("put into a bucket that wants it: %v", err)
	}
	customer := seal.NewKey()
	if _, err := p.PutObject(t.Context(), b, store.PutOptions{
		Key: "k", Body: body(), Size: 1,
		Encryption: store.Encryption{Customer: &customer},
	}); err != nil {
		t.Errorf("put with the client's key into a bucket that wants encryption: %v", err)
	}
}
