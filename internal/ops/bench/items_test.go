package bench

import (
	"net/http/httptest"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/s3/k2v"
	"grange/internal/store/storetest"
)

// Every operation works on a real K2V API, and leaves nothing behind.
func TestLoadsItems(t *testing.T) {
	parts := storetest.New(t)
	b := parts.Bucket(t, "box")
	// The fake S3, which stands for the bucket's endpoint, knows the same key.
	if _, _, err := parts.Catalog.ImportKey(t.Context(), "key", "secret",
		catalog.KeyOptions{Account: "tester"}); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(k2v.New(k2v.Options{Store: parts.Store}))
	t.Cleanup(server.Close)
	for _, op := range []Op{Put, Get, List} {
		_, o := newFakeS3(t)
		o.K2V, o.Op, o.Objects, o.Size = server.URL, op, 1500, 100
		o.Region, o.Bucket = "grange", "box"
		report, err := Run(t.Context(), o, nil)
		if err != nil {
			t.Fatalf("%s: %v", op, err)
		}
		row := report.Rows[0]
		if row.Count == 0 || row.Errors != 0 || op == List && row.KeysPerSecond < 1500 {
			t.Errorf("%s: %+v", op, row)
		}
		left, err := parts.ItemPartitions(t.Context(), b, item.Partitions{Limit: 10})
		if err != nil || len(left.Partitions) != 0 {
			t.Errorf("%s left %+v, %v", op, left.Partitions, err)
		}
	}
}
