package adminserver

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/audit"
	"grange/internal/store"
	"grange/internal/web/site"
)

const (
	itemPageSize = 1000
	// maxItemWritesBytes bounds the JSON of admin.ItemWrites. The largest item fits.
	maxItemWritesBytes = 16 << 20
)

// itemBucket is clientBucket, or the ledger of migrations. A ledger that was never written is nil.
func (s *Server) itemBucket(r *http.Request) (*catalog.Bucket, error) {
	switch {
	case r.PathValue("bucket") != admin.ImportLedger:
		return s.clientBucket(r)
	case r.Method == http.MethodPost:
		return s.o.Contents.SystemBucket(r.Context(), admin.ImportLedger)
	}
	b, err := s.bucketOf(r)
	if errors.Is(err, store.ErrNoBucket) {
		return nil, nil //nolint:nilnil // see above
	}
	return b, err
}

func (s *Server) listBucketPartitions(r *http.Request) (admin.PartitionPage, error) {
	page := admin.PartitionPage{Partitions: []string{}}
	b, err := s.itemBucket(r)
	if b == nil || err != nil {
		return page, err
	}
	found, err := s.o.Contents.ItemPartitions(r.Context(), b,
		item.Partitions{Span: item.Span{From: r.URL.Query().Get("start")}, Limit: itemPageSize})
	for _, partition := range found.Partitions {
		if partition.Key != site.ReleasePartition { // it refers to versions, which no transfer keeps
			page.Partitions = append(page.Partitions, partition.Key)
		}
	}
	if found.More {
		page.Next = found.Next
	}
	return page, err
}

func (s *Server) listBucketItems(r *http.Request) (admin.ItemPage, error) {
	page := admin.ItemPage{Items: []admin.Item{}}
	b, err := s.itemBucket(r)
	if b == nil || err != nil {
		return page, err
	}
	query := r.URL.Query()
	found, err := s.o.Contents.Items(r.Context(), b,
		item.Range{Partition: query.Get("partition"), Span: item.Span{From: query.Get("start")}, Limit: itemPageSize},
		store.ItemReader{Opener: store.Opener{Account: b.Account}})
	for i := range found.Items {
		page.Items = append(page.Items, toItem(&found.Items[i]))
	}
	if found.More {
		page.Next = found.Next
	}
	return page, transferError(err)
}

func toItem(stored *store.Item) admin.Item {
	shown := admin.Item{Key: stored.Key, Revision: stored.Revision, Values: make([][]byte, len(stored.Values))}
	for i, value := range stored.Values {
		if !value.Deleted {
			shown.Values[i] = append([]byte{}, value.Data...)
		}
	}
	return shown
}

// importItems is a raw handler because its body may be larger than that of other operations.
func (s *Server) importItems(w http.ResponseWriter, r *http.Request) {
	var writes admin.ItemWrites
	if err := json.NewDecoder(io.LimitReader(r.Body, maxItemWritesBytes)).Decode(&writes); err != nil {
		s.fail(w, r, invalid("the body is not the JSON that this route takes, or is too long: %v", err))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	written, err := s.writeItems(r.WithContext(ctx), writes)
	if err != nil {
		s.fail(w, r, transferError(err))
		return
	}
	writeJSON(w, http.StatusOK, written)
}

// writeItems writes the items whose revisions are as expected.
func (s *Server) writeItems(r *http.Request, writes admin.ItemWrites) (written admin.ItemsWritten, err error) {
	b, err := s.itemBucket(r)
	if err != nil {
		return written, err
	}
	s.auditImport(r, b)
	for len(writes.Items) > 0 { // each round ends the loop or drops an item
		change, err := toItemChange(b, writes)
		if err != nil {
			return written, err
		}
		_, err = s.o.Contents.ChangeItems(r.Context(), b, change)
		refused, ok := errors.AsType[*store.ConditionError](err)
		if !ok || len(refused.Failed) == 0 {
			return written, err
		}
		for _, place := range refused.Failed {
			i := slices.IndexFunc(writes.Items, func(i admin.Item) bool { return i.Key == change.Writes[place].Key })
			if i < 0 {
				continue
			}
			isRepeated, err := s.hasItem(r.Context(), b, writes.Partition, writes.Items[i])
			if err != nil {
				return written, err
			}
			if !isRepeated {
				written.Changed = append(written.Changed, writes.Items[i].Key)
			}
			writes.Items = slices.Delete(writes.Items, i, i+1)
		}
	}
	return written, nil
}

// hasItem reports whether the stored item has the values already, as it does when a write is repeated.
func (s *Server) hasItem(ctx context.Context, b *catalog.Bucket, partition string, wanted admin.Item) (bool, error) {
	stored, err := s.o.Contents.Item(ctx, b, partition, wanted.Key,
		store.ItemReader{Opener: store.Opener{Account: b.Account}})
	if errors.Is(err, store.ErrNoItem) {
		return wanted.Digest() == "", nil
	}
	if err != nil {
		return false, err
	}
	return toItem(stored).Digest() == wanted.Digest(), nil
}

// toItemChange lets the first value of each item replace what is there, and adds the others beside it.
func toItemChange(b *catalog.Bucket, writes admin.ItemWrites) (store.ItemChange, error) {
	change := store.ItemChange{Partition: writes.Partition, Account: b.Account}
	if writes.Partition == "" || len(writes.Partition) > item.KeyMax || writes.Partition == site.ReleasePartition {
		return change, invalid("a partition key has 1 to %d bytes, and is not %q", item.KeyMax, site.ReleasePartition)
	}
	for _, one := range writes.Items {
		if len(one.Key) > item.KeyMax {
			return change, invalid("a sort key has at most %d bytes", item.KeyMax)
		}
		condition := item.Condition{Rule: item.Unchanged, Revision: one.Revision}
		if writes.Force {
			condition = item.Condition{Rule: item.Always}
		} else if one.Revision == 0 {
			condition = item.Condition{Rule: item.Absent}
		}
		hasTombstone := len(one.Values) == 0
		for _, value := range one.Values {
			if value == nil {
				hasTombstone = true
				continue
			}
			change.Writes = append(change.Writes, store.ItemWrite{Key: one.Key, Data: value, Condition: condition})
			condition = item.Condition{Rule: item.Seen}
		}
		if hasTombstone { // last, since deleting an absent item leaves no trace
			change.Writes = append(change.Writes, store.ItemWrite{Key: one.Key, Deleted: true, Condition: condition})
		}
	}
	if len(change.Writes) > item.WritesMax {
		return change, invalid("at most %d values are written together", item.WritesMax)
	}
	return change, nil
}

func (s *Server) deleteImportLedger(r *http.Request) error {
	b, err := s.o.Store.AnyBucket(r.Context(), admin.ImportLedger)
	if errors.Is(err, store.ErrNoBucket) {
		return nil
	}
	if err != nil {
		return err
	}
	s.writeAudit(r, audit.Entry{Action: audit.BucketDeleted, Name: b.Name})
	return s.o.Store.EraseBucket(r.Context(), b)
}
