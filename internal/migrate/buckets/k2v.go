package buckets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"grange/internal/admin"
)

const (
	k2vPartitionPage = "1000"
	// k2vItemPage is small because Garage bounds a page by its items only, each of which may have megabytes.
	k2vItemPage = 64
)

// partitions reads K2V's ReadIndex.
func (b *s3Bucket) partitions(ctx context.Context) *cursor[sourcePartition] {
	if b.k2v == nil {
		return nil
	}
	query := url.Values{"limit": {k2vPartitionPage}}
	fetch := func() (page []sourcePartition, more bool, err error) {
		var index struct {
			PartitionKeys []struct{ PK string }
			More          bool
			NextStart     string
		}
		text, err := b.k2v.get(ctx, b.path, query)
		if err == nil {
			err = json.Unmarshal(text, &index)
		}
		if err != nil {
			return nil, false, fmt.Errorf("list the partitions: %w", err)
		}
		query.Set("start", index.NextStart)
		for _, partition := range index.PartitionKeys {
			page = append(page, sourcePartition{key: partition.PK})
		}
		return page, index.More, nil
	}
	return &cursor[sourcePartition]{fetch: fetch, keyOf: partitionKey}
}

// items reads K2V's ReadBatch, which is a POST that changes nothing. It also asks for a partition that the index lacks,
// since Garage's index lags behind.
func (b *s3Bucket) items(ctx context.Context, partition sourcePartition) *cursor[admin.Item] {
	search := map[string]any{"partitionKey": partition.key, "limit": k2vItemPage}
	fetch := func() (page []admin.Item, more bool, err error) {
		body, err := json.Marshal([]any{search})
		if err != nil {
			return nil, false, fmt.Errorf("encode the search: %w", err)
		}
		var results []struct {
			Items []struct {
				SK string
				V  [][]byte
			}
			More      bool
			NextStart string
		}
		//nolint:bodyclose // readDocument closes it
		text, err := readDocument(b.k2v.do(ctx, http.MethodPost, b.path, url.Values{"search": {""}}, body))
		if err == nil {
			err = json.Unmarshal(text, &results)
		}
		if err == nil && len(results) != 1 {
			err = errors.New("the source did not answer the search")
		}
		if err != nil {
			return nil, false, fmt.Errorf("read the items: %w", err)
		}
		search["start"] = results[0].NextStart
		for _, found := range results[0].Items {
			page = append(page, admin.Item{Key: found.SK, Values: found.V})
		}
		return page, results[0].More, nil
	}
	return &cursor[admin.Item]{fetch: fetch, keyOf: itemKey}
}
