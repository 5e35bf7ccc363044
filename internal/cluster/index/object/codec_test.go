package object

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
)

// FuzzRecords reads stored values that nobody wrote: no panic, and what is a version is the same when written and read
// again.
func FuzzRecords(f *testing.F) {
	when := time.UnixMilli(1_700_000_000_123).UTC()
	put := Put{
		Version: Version{
			Bucket: 5, Key: "a/\xff\x00", Size: 30, ETag: "tag", Modified: when,
			Checksum: checksum.Value{
				Algorithm: checksum.SHA256, Type: checksum.Composite, Sum: bytes.Repeat([]byte{7}, 32), Parts: 3,
			},
			Meta: Meta{
				Headers:      map[string]string{"content-type": "text/plain", "cache-control": "no-store"},
				User:         map[string]string{"b": "2", "a": "\xff"},
				StorageClass: "GLACIER", Owner: id.Account{1, 2}, Tags: []Tag{{"z", "1"}, {"a", ""}},
				ChecksumAlgorithm: checksum.CRC32, ChecksumType: checksum.Composite,
			},
			Lock: Lock{engine.Compliance, when.AddDate(0, 0, 1), HoldOn},
		},
		Payload: Payload{Extents: []engine.Extent{
			{Hash: id.Hash{1}, Size: 20, Length: 20},
			{Size: 20, Offset: 5, Length: 10},
		}},
	}
	f.Add(engine.Encode(recordToPB(&put.Version)))
	f.Add(engine.Encode(payloadToPB(&put.Payload)))
	f.Add(encodeMeta(&put.Version.Meta))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var rec indexpb.Record
		if engine.Decode(raw, &rec) == nil {
			again(t, &rec, recordFromPB, recordToPB)
		}
		var payload indexpb.Payload
		if engine.Decode(raw, &payload) == nil {
			again(t, &payload, payloadFromPB, payloadToPB)
		}
		var upload indexpb.Upload
		if engine.Decode(raw, &upload) == nil {
			again(t, &upload, uploadFromPB, uploadToPB)
		}
		var meta Meta
		if decodeMeta(raw, &meta) == nil {
			var second Meta
			if err := decodeMeta(encodeMeta(&meta), &second); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(meta, second, cmpopts.EquateEmpty()); diff != "" {
				t.Error(diff)
			}
		}
	})
}

// again checks that a domain value survives another round.
func again[M proto.Message, V any](t *testing.T, m M, from func(M) (V, error), to func(*V) M) {
	t.Helper()
	first, err := from(m)
	if err != nil {
		return
	}
	second, err := from(to(&first))
	if diff := cmp.Diff(first, second, cmpopts.EquateEmpty()); diff != "" || err != nil {
		t.Errorf("%v:\n%s", err, diff)
	}
}
