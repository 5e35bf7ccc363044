package index

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/engine/enginetest"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// The tables of the objects, as docs/formats/index.md has them.
const (
	tableBucket   = 'b'
	tableHead     = 'h'
	tableVersion  = 'v'
	tableNull     = 'n'
	tablePayload  = 'p'
	tableUpload   = 'u'
	tablePart     = 't'
	tablePartData = 'q'
	uploadLen     = 16
	numberLen     = 2
)

func tableRows(t testing.TB, r kv.Reader, table byte) []enginetest.Row {
	t.Helper()
	return enginetest.Rows(t, engine.NewView(testSpace, r), table)
}

func bucketKeyOf(t testing.TB, r enginetest.Row) (b id.Bucket, key string, rest []byte) {
	t.Helper()
	b, rest, err := engine.CutBucket(r.Tail)
	if err != nil {
		t.Fatal(err)
	}
	if key, rest, err = engine.CutText(rest); err != nil {
		t.Fatal(err)
	}
	return b, key, rest
}

// chainRows lists the rows of a table of versions, and those of its counterpart for trees in the same form: with
// "FOLDER NUMBER/NAME" as the key. It leaves out the entries of subfolders.
func chainRows(t testing.TB, r kv.Reader, table byte) []enginetest.Row {
	t.Helper()
	all := tableRows(t, r, table)
	for _, row := range tableRows(t, r, table-'a'+'A') {
		at, rest := placeOf(t, row)
		if !strings.HasSuffix(at.name, "/") {
			key := fmt.Sprintf("folder %d/%s", at.folder, at.name)
			row.Tail = append(engine.AppendText(at.bucket.AppendKey(nil), key), rest...)
			all = append(all, row)
		}
	}
	return all
}

// checkState recomputes everything that is stored twice, by reading the whole state.
func checkState(t testing.TB, r kv.Reader) {
	t.Helper()
	stats := checkVersions(t, r)
	checkTrees(t, r, stats)
	checkUploads(t, r, stats)
	checkBuckets(t, r, stats)
	checkContent(t, r)
	checkNotifications(t, r)
	enginetest.Check(t, r, testSpace, func(engine.View) map[block.Address]uint64 { return namedBlocks(t, r) })
}

type bucketKey struct {
	bucket id.Bucket
	key    string
}

func statsOf(all map[id.Bucket]*engine.BucketStats, b id.Bucket) *engine.BucketStats {
	if all[b] == nil {
		all[b] = new(engine.BucketStats)
	}
	return all[b]
}

// checkVersions checks the order and the kinds of every key's versions, and counts them.
func checkVersions(t testing.TB, r kv.Reader) map[id.Bucket]*engine.BucketStats {
	t.Helper()
	stats := make(map[id.Bucket]*engine.BucketStats)
	last := make(map[bucketKey]uint64)
	nulls := make(map[bucketKey]int)
	atNull := make(map[bucketKey]uint64)
	count := func(b id.Bucket, rec *indexpb.Record) {
		checkLock(t, r, b, rec)
		statsOf(stats, b).Versions++
		statsOf(stats, b).Bytes += rec.Size
	}
	for _, head := range chainRows(t, r, tableHead) {
		b, key, _ := bucketKeyOf(t, head)
		var rec indexpb.Record
		head.Into(t, &rec)
		if rec.DeleteMarker {
			t.Errorf("head of %s/%q is a delete marker", b, key)
		}
		if rec.Null {
			nulls[bucketKey{b, key}]++
		}
		last[bucketKey{b, key}] = rec.Seq
		statsOf(stats, b).Objects++
		count(b, &rec)
	}
	for _, other := range chainRows(t, r, tableVersion) {
		b, key, rest := bucketKeyOf(t, other)
		k := bucketKey{b, key}
		var rec indexpb.Record
		other.Into(t, &rec)
		if ^binary.BigEndian.Uint64(rest) != rec.Seq {
			t.Errorf("version %d of %s/%q stands at %x", rec.Seq, b, key, rest)
		}
		newer, ok := last[k]
		if !ok && !rec.DeleteMarker || ok && newer <= rec.Seq {
			t.Errorf("version %d of %s/%q, delete marker %t, is behind %d", rec.Seq, b, key, rec.DeleteMarker, newer)
		}
		if rec.Null {
			nulls[k]++
			atNull[k] = rec.Seq
		}
		last[k] = rec.Seq
		count(b, &rec)
	}
	for k, n := range nulls {
		if n > 1 {
			t.Errorf("%s/%q has %d null versions", k.bucket, k.key, n)
		}
	}
	stored := make(map[bucketKey]uint64)
	for _, null := range chainRows(t, r, tableNull) {
		b, key, _ := bucketKeyOf(t, null)
		stored[bucketKey{b, key}] = binary.BigEndian.Uint64(null.Value[1:])
	}
	if diff := cmp.Diff(atNull, stored, cmp.AllowUnexported(bucketKey{})); diff != "" {
		t.Errorf("null versions that are no heads, counted and stored:\n%s", diff)
	}
	return stats
}

// checkLock checks that only versions of buckets with Object Lock are locked, and no delete marker.
func checkLock(t testing.TB, r kv.Reader, b id.Bucket, rec *indexpb.Record) {
	t.Helper()
	if rec.Lock == nil {
		return
	}
	rules, err := NewView(testSpace, r).Rules(b)
	if err != nil || !rules.Lock.Enabled || rec.DeleteMarker {
		t.Errorf("version %d of bucket %s is locked (%v): object lock %t, delete marker %t, %v", rec.Seq, b, rec.Lock,
			rules.Lock.Enabled, rec.DeleteMarker, err)
	}
}

func checkUploads(t testing.TB, r kv.Reader, stats map[id.Bucket]*engine.BucketStats) {
	t.Helper()
	open := make(map[string]bool)
	for _, u := range tableRows(t, r, tableUpload) {
		b, _, _ := bucketKeyOf(t, u)
		statsOf(stats, b).Uploads++
		open[string(u.Tail)] = true
	}
	for _, p := range tableRows(t, r, tablePart) {
		b, key, _ := bucketKeyOf(t, p)
		var part indexpb.Part
		p.Into(t, &part)
		statsOf(stats, b).UploadBytes += part.Size
		if !open[string(p.Tail[:len(p.Tail)-numberLen])] {
			t.Errorf("part of no upload in %s/%q", b, key)
		}
	}
}

func checkBuckets(t testing.TB, r kv.Reader, counted map[id.Bucket]*engine.BucketStats) {
	t.Helper()
	for _, row := range tableRows(t, r, tableBucket) {
		b := id.Bucket(binary.BigEndian.Uint64(row.Tail))
		var m indexpb.Bucket
		row.Into(t, &m)
		got := engine.BucketFromPB(&m).BucketStats
		want := *statsOf(counted, b)
		want.Sealed = got.Sealed
		if got != want {
			t.Errorf("stats of bucket %s: got %+v, want %+v", b, got, want)
		}
		delete(counted, b)
		if rule := engine.BucketFromPB(&m).Lock; rule.Enabled && engine.Versioning(m.Versioning) != engine.Enabled {
			t.Errorf("bucket %s has Object Lock and versioning %d", b, m.Versioning)
		}
	}
	for b, s := range counted {
		t.Errorf("bucket %s holds %+v and has no row", b, *s)
	}
}

// checkContent checks that every payload row has exactly one owner, and every owner its rows.
func checkContent(t testing.TB, r kv.Reader) {
	t.Helper()
	v := NewView(testSpace, r)
	partData := func(b id.Bucket, key string, upload, number []byte, seq uint64) string {
		row := append(append(v.OfText(tablePartData, b, key), upload...), number...)
		return string(binary.BigEndian.AppendUint64(row, seq))
	}
	want := make(map[string]uint32) // payload row: extents
	for _, table := range []byte{tableHead, tableVersion} {
		for _, version := range chainRows(t, r, table) {
			b, key, _ := bucketKeyOf(t, version)
			var rec indexpb.Record
			version.Into(t, &rec)
			if rec.DeleteMarker {
				continue
			}
			if rec.ContentKey != nil {
				key = string(rec.ContentKey)
			}
			if rec.ContentSeq != 0 {
				rec.Seq = rec.ContentSeq
			}
			want[string(binary.BigEndian.AppendUint64(v.OfText(tablePayload, b, key), rec.Seq))] = rec.Extents
			payload, err := v.Payload(object.Version{Bucket: b, Key: key, Seq: rec.Seq})
			if err != nil {
				t.Fatalf("payload of %s/%q: %v", b, key, err)
			}
			for _, p := range payload.Parts {
				number := binary.BigEndian.AppendUint16(nil, uint16(p.Number))
				want[partData(b, key, rec.Upload, number, p.Seq)] = anyExtents
			}
		}
	}
	for _, row := range tableRows(t, r, tablePart) {
		b, key, rest := bucketKeyOf(t, row)
		var part indexpb.Part
		row.Into(t, &part)
		want[partData(b, key, rest[:uploadLen], rest[uploadLen:], part.Seq)] = part.Extents
	}
	waiting := queuePrefixes(t, r)
	for _, table := range []byte{tablePayload, tablePartData} {
		for _, row := range tableRows(t, r, table) {
			full := string(append(testSpace.Sub(table), row.Tail...))
			var p indexpb.Payload
			row.Into(t, &p)
			n, owned := want[full]
			if owned && n != anyExtents && int(n) != len(p.Extents) {
				t.Errorf("payload %x has %d extents, its owner says %d", full, len(p.Extents), n)
			}
			if owned == slices.ContainsFunc(waiting, func(prefix string) bool {
				return len(full) >= len(prefix) &&
					full[:len(prefix)] == prefix
			}) {
				t.Errorf("payload %x: owned and waiting for release are both %t", full, owned)
			}
			delete(want, full)
		}
	}
	for row := range want {
		t.Errorf("payload %x is missing", row)
	}
}

const anyExtents = ^uint32(0)

func queuePrefixes(t testing.TB, r kv.Reader) (out []string) {
	t.Helper()
	for _, row := range tableRows(t, r, 'x') {
		var entry indexpb.Release
		row.Into(t, &entry)
		prefix, err := object.Released(NewView(testSpace, r).Keys, &entry)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, string(prefix))
	}
	return out
}

// namedBlocks counts the extents of all payload rows.
func namedBlocks(t testing.TB, r kv.Reader) map[block.Address]uint64 {
	t.Helper()
	count := make(map[block.Address]uint64)
	for _, table := range []byte{tablePayload, tablePartData} {
		for _, row := range tableRows(t, r, table) {
			b, _, _ := bucketKeyOf(t, row)
			var p indexpb.Payload
			row.Into(t, &p)
			for _, e := range p.Extents {
				count[block.Address{Bucket: b, Hash: id.Hash(e.Hash)}]++
			}
		}
	}
	return count
}
