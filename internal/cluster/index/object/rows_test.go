package object

import (
	"bytes"
	"slices"
	"testing"

	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
)

// TestNewestVersionComesFirst checks the order of a key's version rows, and that another key's rows never stand among
// them.
func TestNewestVersionComesFirst(t *testing.T) {
	k := keyspace{engine.NewView(nil, nil).Keys}
	rows := [][]byte{
		k.version(1, "a", 1<<40), k.version(1, "a", 2), k.version(1, "a", 1), k.version(1, "a\x00", 9), k.version(1, "aa", 9),
		k.version(2, "", 9),
	}
	if !slices.IsSortedFunc(rows, bytes.Compare) {
		t.Errorf("rows are not in order: %x", rows)
	}
}

// TestRowsOfOneBucketStandTogether is what moving a bucket or a range of its keys relies on.
func TestRowsOfOneBucketStandTogether(t *testing.T) {
	k := keyspace{engine.NewView(nil, nil).Keys}
	for _, table := range []byte{tableHead, tableVersion, tableNull, tablePayload, tableUpload, tablePart, tablePartData} {
		low, high := k.OfText(table, 7, "m"), k.OfText(table, 7, "m\xff")
		for _, row := range [][]byte{low, append(low, 1, 2, 3), k.ofUpload(table, 7, "m\x00", id.Upload{1}), high} {
			if bytes.Compare(row, k.WithPrefix(table, 7, "m")) < 0 || bytes.Compare(row, k.InBucket(table, 8)) >= 0 {
				t.Errorf("row %x is outside of its bucket's range", row)
			}
		}
	}
}
