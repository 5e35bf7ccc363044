package db_test

import (
	"errors"
	"math/big"
	"reflect"
	"testing"
	"time"

	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

type nestedRecord struct {
	At      time.Time
	Bytes   []byte
	Pointer *counter
	Lists   map[string][]*counter
	Array   [1][]int
	Number  *big.Int // has unexported fields
	Any     any
}

func TestChangingAReadSettingDoesNotReachLaterReaders(t *testing.T) {
	c := storetest.New(t).Catalog
	setting := db.Setting[nestedRecord]{Prefix: "test/"}
	for key, record := range map[string]nestedRecord{
		"plain": {}, "unexported": {Number: big.NewInt(1)}, "interface": {Any: []any{"a"}},
	} {
		record.At = time.Unix(1, 0).UTC()
		record.Bytes = []byte{1}
		record.Pointer = &counter{1}
		record.Lists = map[string][]*counter{"a": {{1}}}
		record.Array[0] = []int{1}
		check(t, setting.Set(t.Context(), c, key, &record))
		for range 3 {
			got, err := setting.Get(c.View(), key)
			check(t, err)
			if !reflect.DeepEqual(got, &record) {
				t.Fatalf("%s: got %+v, want %+v", key, got, record)
			}
			got.Bytes[0]++
			got.Pointer.N++
			got.Lists["a"][0].N++
			got.Lists["b"] = nil
			got.Array[0][0]++
			if got.Number != nil {
				got.Number.Bits()[0]++
			}
			if list, ok := got.Any.([]any); ok {
				list[0] = "b"
			}
		}
	}
}

func TestACachedSettingFollowsEachChangeAtAnotherNode(t *testing.T) {
	nodes := storetest.NewCluster(t, 3).Nodes
	setting := db.Setting[counter]{Prefix: "secret/test/"}
	for _, want := range []*counter{nil, {1}, {2}, nil, {1}} {
		check(t, setting.Set(t.Context(), nodes[0].Catalog, "a", want))
		v, err := nodes[1].Catalog.Read(t.Context())
		check(t, err)
		for range 2 {
			got, err := setting.Get(v, "a")
			if !reflect.DeepEqual(got, want) || errors.Is(err, db.ErrNotFound) != (want == nil) {
				t.Fatalf("got %v, %v, want %v", got, err, want)
			}
		}
	}
}
