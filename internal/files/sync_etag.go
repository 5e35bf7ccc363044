package files

// A sync app descends only into folders whose ETag has changed, so a folder's ETag must change with all that is below
// it, whatever protocol or node made the change. Nothing is therefore derived from the writes themselves:
//
//   - The ETag of a whole bucket follows from the counters of its index, which every write moves.
//   - That of any other folder is a digest of the objects below it. One scan yields the digests of all folders that it
//     passes, and a node keeps them for as long as the bucket's counters stay.
//
// A digest alone would repeat: an app uploads a file, somebody deletes it, and the folder is as the app saw it before
// its upload. So an app's write first raises change counters of all folders above it, which are part of their ETags.

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

const (
	// changeSlots is how many change counters a bucket has. Folders that share one cost an app a needless listing.
	changeSlots = 1000
	// maxSlotReads is how many change counters a request reads one by one before it reads all.
	maxSlotReads = 8
	// maxSizeScan is up to how many objects a bucket is scanned for its size.
	maxSizeScan = 10_000
	// maxDigestBytes bounds a node's cache of folder digests.
	maxDigestBytes = 8 << 20
	// digestBytes is the memory of a cached digest besides its key's texts.
	digestBytes = 256
	// syncUpdateTimeout bounds an update of the sync state after a change.
	syncUpdateTimeout = 30 * time.Second
)

// changeCounters are rows whose revision is the counter.
var changeCounters = db.Table[[]byte]{Prefix: "change/", Codec: db.Bytes{}}

// syncBucketName names the service bucket with the change counters and file IDs of an account's buckets.
func syncBucketName(of id.Account) string {
	return fmt.Sprintf("%s%x", syncBuckets, of[:16])
}

// syncRows returns the partition with the change counters and file IDs of the tree's bucket, and makes its bucket.
func (t *Tree) syncRows(ctx context.Context) (db.Partition, error) {
	s := t.files.o.Store // the tree's own has a view of the catalog without a bucket that is made now
	b, err := s.ServiceBucket(ctx, syncBucketName(t.Bucket.Account), t.Bucket.Account)
	if err != nil {
		return db.Partition{}, fmt.Errorf("open the sync state: %w", err)
	}
	return db.Partition{Store: s, Bucket: b, Key: strconv.FormatUint(uint64(t.Bucket.ID), 10)}, nil
}

// ifSynced updates the sync state if an app has ever looked at the account's files; other accounts pay nothing. It
// follows a change that has succeeded, so it goes on when the client leaves, and only logs an error.
func (t *Tree) ifSynced(ctx context.Context, update func(context.Context, db.Partition) error) {
	if !t.store.HasServiceBucket(syncBucketName(t.Bucket.Account)) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), syncUpdateTimeout)
	defer cancel()
	rows, err := t.syncRows(ctx)
	if err == nil {
		err = update(ctx, rows)
	}
	t.files.logFailure(ctx, "update the sync state of bucket "+t.Bucket.Name, err)
}

// NoteChange gives all folders above a path ETags that they never had. A sync frontend calls it before each write.
func (t *Tree) NoteChange(ctx context.Context, path string) error {
	if !t.Writable() {
		return nil // the write is refused
	}
	rows, err := t.syncRows(ctx)
	if err != nil {
		return err
	}
	err = raiseCounters(ctx, rows, t.Key(path))
	if err == nil || errors.Is(err, store.ErrNoSpace) { // full disks must not stop a deletion
		return nil
	}
	return fmt.Errorf("raise the change counters: %w", err)
}

// noteNewDate tells sync apps of a changed modification time, which moves no counter of the index.
func (t *Tree) noteNewDate(ctx context.Context, path string) {
	t.ifSynced(ctx, func(ctx context.Context, rows db.Partition) error { return raiseCounters(ctx, rows, t.Key(path)) })
}

func raiseCounters(ctx context.Context, rows db.Partition, key string) error {
	var writes []store.ItemWrite
	for slot := range slotsAbove(key) {
		writes = append(writes, changeCounters.Write(slot, &[]byte{1}, item.Condition{}))
	}
	return rows.WithoutQuota().Commit(ctx, writes...)
}

func slotOf(folderKey string) string {
	return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(folderKey)) % changeSlots))
}

// slotsAbove returns the change counters of all folders that hold an object key.
func slotsAbove(key string) map[string]bool {
	slots := map[string]bool{slotOf(""): true}
	for folder, _ := Split(key); folder != ""; folder, _ = Split(folder) {
		slots[slotOf(folder)] = true
	}
	return slots
}

// bucketState identifies the objects of a bucket at one moment. With seq 0 nothing is known.
type bucketState struct {
	seq      uint64
	versions int64
}

// digestKey names a folder. file is that of a share of one file, which sees nothing else in the folder.
type digestKey struct {
	bucket       id.Bucket
	folder, file string
}

// folderDigest sums up all objects below a folder.
type folderDigest struct {
	state bucketState // as it was before the scan
	sum   [2]uint64
	size  int64 // bytes
}

func (d *folderDigest) add(other folderDigest) {
	d.sum[0] += other.sum[0]
	d.sum[1] += other.sum[1]
	d.size += other.size
}

func newDigestCache() *lru.Cache[digestKey, folderDigest] {
	return &lru.Cache[digestKey, folderDigest]{
		MaxCost: maxDigestBytes,
		Cost:    func(k digestKey, _ folderDigest) int64 { return int64(digestBytes + len(k.folder) + len(k.file)) },
	}
}

// SyncIndex gives the folder ETags and the file IDs of a tree, for one request and one goroutine.
//
// Read a folder's ETag before its listing. In the other order an app would keep the new ETag with the old listing, and
// never learn of a change between the two.
type SyncIndex struct {
	tree     *Tree
	rows     db.Partition
	state    bucketState
	stats    engine.BucketStats
	rights   string            // a hash of what decides about permissions
	counters map[string]uint64 // by slot
	complete bool              // counters has all that exist
	ids      idReader
}

func (t *Tree) openSyncIndex(ctx context.Context) (*SyncIndex, error) {
	rows, err := t.syncRows(ctx)
	if err != nil {
		return nil, err
	}
	state, err := t.store.State(ctx, t.Bucket)
	if err != nil {
		return nil, fmt.Errorf("read the bucket's counters: %w", err)
	}
	return &SyncIndex{
		tree: t, rows: rows, state: bucketState{state.Seq, state.Versions}, counters: map[string]uint64{},
		stats: state.BucketStats, ids: newIDReader(t, rows),
		rights: hashOf(t.ID(), t.Bucket.ID, t.Top().Access, t.Bucket.Config["policy"], store.HistoryMark(rows.Bucket)),
	}, nil
}

// hashOf is 32 hexadecimal digits that follow from some values.
func hashOf(parts ...any) string {
	h := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(h, "%v\x00", part)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

// FolderETag changes whenever anything below the folder does, or the rights to it. A folder that may not be listed has
// an ETag, too, so that an app asks for it and is refused.
func (x *SyncIndex) FolderETag(ctx context.Context, folder string) (string, error) {
	if x.tree.May(access.ListBucket, folder) != nil {
		return hashOf(x.rights, "denied"), nil //nolint:nilerr // a refused folder has an ETag
	}
	key := x.tree.Key(folder)
	counter, err := x.counter(ctx, slotOf(key))
	if err != nil {
		return "", fmt.Errorf("read a change counter: %w", err)
	}
	if key == "" && x.tree.Top().File == "" && x.state.seq != 0 {
		return hashOf(x.rights, counter, x.state), nil
	}
	digest, err := x.digest(ctx, folder)
	return hashOf(x.rights, counter, digest.sum), err
}

// FolderSize is the bytes of all files below a folder; 0 if it may not be listed. That of a large bucket as a whole
// includes its trash, so that a backup which changes all the time is not scanned for a number.
func (x *SyncIndex) FolderSize(ctx context.Context, folder string) (int64, error) {
	if x.tree.May(access.ListBucket, folder) != nil {
		return 0, nil //nolint:nilerr // a refused folder shows no size
	}
	if folder == "" && x.tree.Top().Kind != SharedFolder && x.stats.Objects > maxSizeScan {
		return x.stats.Bytes, nil
	}
	digest, err := x.digest(ctx, folder)
	return digest.size, err
}

func (x *SyncIndex) counter(ctx context.Context, slot string) (uint64, error) {
	if revision, ok := x.counters[slot]; ok || x.complete {
		return revision, nil
	}
	if len(x.counters) < maxSlotReads {
		row, err := changeCounters.GetRow(ctx, x.rows, slot)
		if errors.Is(err, db.ErrNotFound) {
			row.Revision = 0
		} else if err != nil {
			return 0, err
		}
		x.counters[slot] = row.Revision
		return row.Revision, nil
	}
	err := changeCounters.ScanRows(ctx, x.rows, db.Query{}, func(row db.Row[[]byte]) error {
		x.counters[row.Key] = row.Revision
		return nil
	})
	x.complete = err == nil
	return x.counters[slot], err
}

func (x *SyncIndex) digestKey(folder string) digestKey {
	return digestKey{x.tree.Bucket.ID, strings.Clone(x.tree.Key(folder)), x.tree.Top().File}
}

func (x *SyncIndex) digest(ctx context.Context, folder string) (folderDigest, error) {
	cached, ok := x.tree.files.digests.Get(x.digestKey(folder))
	if ok && cached.state == x.state && x.state.seq != 0 {
		return cached, nil
	}
	scan := digestScan{index: x, open: []openFolder{{path: folder}}}
	err := x.tree.walk(ctx, folder, func(some []Entry) error {
		for i := range some {
			scan.add(&some[i])
		}
		return nil
	})
	if err != nil {
		return folderDigest{}, fmt.Errorf("scan a folder: %w", err)
	}
	for len(scan.open) > 1 {
		scan.closeFolder()
	}
	return scan.closeFolder(), nil
}

// digestScan turns objects, in the order of their keys, into the digests of their folders.
type digestScan struct {
	index  *SyncIndex
	open   []openFolder // from the scanned folder down to that of the last object
	buffer []byte
}

type openFolder struct {
	path   string
	digest folderDigest
}

func (s *digestScan) innermost() *openFolder { return &s.open[len(s.open)-1] }

func (s *digestScan) add(e *Entry) {
	for !strings.HasPrefix(e.Path, s.innermost().path) {
		s.closeFolder()
	}
	for end := len(s.innermost().path); end < len(e.Path); end++ {
		if e.Path[end] == '/' {
			s.open = append(s.open, openFolder{path: e.Path[:end+1]})
		}
	}
	s.buffer = append(s.buffer[:0], e.Version[:]...)
	s.buffer = binary.BigEndian.AppendUint64(s.buffer, uint64(e.Modified.UnixMilli()))
	s.buffer = append(append(s.buffer, e.etag...), 0)
	s.buffer = append(append(s.buffer, s.index.tree.root...), e.Path...) // a share and its owner cache the same digest
	sum := sha256.Sum256(s.buffer)
	s.innermost().digest.add(folderDigest{
		sum: [2]uint64{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}, size: e.Size,
	})
}

// closeFolder caches the digest of the innermost folder, which is complete, and adds it to that of its parent.
func (s *digestScan) closeFolder() folderDigest {
	done := *s.innermost()
	done.digest.state = s.index.state
	s.index.tree.files.digests.Put(s.index.digestKey(done.path), done.digest)
	s.open = s.open[:len(s.open)-1]
	if len(s.open) > 0 {
		s.innermost().digest.add(done.digest)
	}
	return done.digest
}
