package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
)

const (
	// partition has all items of the benchmark.
	partition = "grange-bench"
	// itemMax is the largest value that K2V takes, in bytes, and batchMax how many bytes of values one batch is given.
	itemMax  = 1 << 20
	batchMax = 2 << 20
)

// selection names items in a batch of the K2V API.
type selection struct {
	Partition string `json:"partitionKey"`
	Prefix    string `json:"prefix,omitempty"`
	Start     string `json:"start,omitempty"`
	Limit     int    `json:"limit,omitempty"`
	Single    bool   `json:"singleItem,omitempty"`
}

// itemsAtOnce is how many items of the data set one batch stores.
func (o *Options) itemsAtOnce() int { return int(min(1000, max(1, batchMax/max(o.Size, 1)))) }

// batch is a request of the K2V API that has a JSON body.
func (w *worker) batch(ctx context.Context, call string, document any) (answer []byte, err error) {
	body, err := json.Marshal(document)
	if err != nil {
		return nil, err
	}
	r := request{method: http.MethodPost, body: body}
	if call != "" {
		r.query = url.Values{call: {""}}
	}
	answer, _, _, err = w.items.do(ctx, r, true)
	return answer, err
}

func (w *worker) putItem(ctx context.Context, key string) error {
	_, _, _, err := w.items.do(ctx, request{
		method: http.MethodPut, key: partition, query: url.Values{"sort_key": {key}}, size: w.job.opts.Size,
	}, false)
	return err
}

// putItems stores items of the data set, as many as fit into one batch.
func (w *worker) putItems(ctx context.Context, from, to int) error {
	type insert struct {
		Partition string `json:"pk"`
		Key       string `json:"sk"`
		Value     []byte `json:"v"`
	}
	var all []insert
	for i := from; i < to; i++ {
		value := bytes.NewBuffer(make([]byte, 0, w.job.opts.Size))
		if err := w.items.content.write(value, w.job.opts.Size); err != nil {
			return err
		}
		all = append(all, insert{partition, w.job.dataKey(i), value.Bytes()})
	}
	_, err := w.batch(ctx, "", all)
	return err
}

func (w *worker) getItem(ctx context.Context, key string) (bytes int64, err error) {
	_, n, _, err := w.items.do(ctx, request{
		method: http.MethodGet, key: partition, query: url.Values{"sort_key": {key}},
		header: "Accept: application/octet-stream\r\n",
	}, false)
	return n, err
}

func (w *worker) getAnyItem(ctx context.Context) (int64, error) {
	key := w.job.dataKey(rand.IntN(w.job.opts.Objects))
	n, err := w.getItem(ctx, key)
	if err == nil && n != w.job.opts.Size {
		err = fmt.Errorf("got %d bytes of %s, want %d", n, key, w.job.opts.Size)
	}
	return n, err
}

// listItems reads the next 1,000 items of the data set with their values.
func (w *worker) listItems(ctx context.Context) (bytesRead, keys int64, err error) {
	if len(w.listings) == 0 {
		w.listings = []listing{{prefix: w.job.dataPrefix()}}
	}
	at := &w.listings[0]
	body, err := w.batch(ctx, "search", []selection{{
		Partition: partition, Prefix: at.prefix, Start: at.token, Limit: 1000,
	}})
	if err != nil {
		return 0, 0, err
	}
	// As in readPage: a whole JSON parser would cost more than the store needs to make the page.
	next, _, more := between(body, `"nextStart":"`, `"`)
	if at.token = next; !more {
		w.listings = nil
	}
	return int64(len(body)), int64(bytes.Count(body, []byte(`{"sk":`))), nil
}

func (w *worker) deleteItems(ctx context.Context, keys []string) error {
	all := make([]selection, len(keys))
	for i, key := range keys {
		all[i] = selection{Partition: partition, Start: key, Single: true}
	}
	_, err := w.batch(ctx, "delete", all)
	return err
}
