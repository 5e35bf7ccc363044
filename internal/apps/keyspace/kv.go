package keyspace

import (
	"context"
	"fmt"

	"grange/internal/apps/keyspace/etcdpb"
	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Range reads keys. It is linearizable even if the request would accept less.
func (s *Service) Range(ctx context.Context, c Caller, r *etcdpb.RangeRequest) (*etcdpb.RangeResponse, error) {
	result, err := s.single(ctx, c, &etcdpb.RequestOp{Request: &etcdpb.RequestOp_RequestRange{RequestRange: r}})
	return result.GetResponseRange(), err
}

// Put writes a key.
func (s *Service) Put(ctx context.Context, c Caller, r *etcdpb.PutRequest) (*etcdpb.PutResponse, error) {
	if isLeaderClaim(r) {
		return s.putLeader(ctx, c, r)
	}
	result, err := s.single(ctx, c, &etcdpb.RequestOp{Request: &etcdpb.RequestOp_RequestPut{RequestPut: r}})
	return result.GetResponsePut(), err
}

// DeleteRange deletes keys in one revision.
func (s *Service) DeleteRange(
	ctx context.Context, c Caller, r *etcdpb.DeleteRangeRequest,
) (*etcdpb.DeleteRangeResponse, error) {
	op := &etcdpb.RequestOp{Request: &etcdpb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}}
	result, err := s.single(ctx, c, op)
	return result.GetResponseDeleteRange(), err
}

func (s *Service) single(ctx context.Context, c Caller, op *etcdpb.RequestOp) (*etcdpb.ResponseOp, error) {
	response, err := s.Txn(ctx, c, &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{op}})
	if err != nil {
		return nil, err
	}
	return response.GetResponses()[0], nil
}

// Txn runs a transaction. The caller needs the right to write if either branch writes.
func (s *Service) Txn(ctx context.Context, c Caller, r *etcdpb.TxnRequest) (response *etcdpb.TxnResponse, err error) {
	if err := validateTxn(r, MaxTxnOps); err != nil {
		return nil, err
	}
	writes, err := writesOfTxn(r)
	if err != nil {
		return nil, err
	}
	run := func(t *transaction) (err error) {
		response, err = t.runTxn(ctx, r)
		return err
	}
	if writes.isEmpty() {
		err = s.read(ctx, c, func(t *transaction, _ *catalog.Bucket) error { return run(t) })
	} else {
		err = s.write(ctx, c, run)
	}
	return response, err
}

// Compact gives up the revisions before the given one. It frees nothing, since the history is a ring.
func (s *Service) Compact(ctx context.Context, c Caller, r *etcdpb.CompactionRequest) (*etcdpb.HeaderResponse, error) {
	response := new(etcdpb.HeaderResponse)
	return response, s.write(ctx, c, func(t *transaction) error {
		switch {
		case r.GetRevision() > t.root.GetRevision():
			return ErrFutureRevision
		case r.GetRevision() <= t.root.GetCompacted():
			return ErrCompacted
		}
		t.root.Compacted = r.GetRevision()
		t.rootChanged = true
		response.Header = t.header()
		return nil
	})
}

// Revision returns the present revision.
func (s *Service) Revision(ctx context.Context, c Caller) (revision int64, err error) {
	err = s.read(ctx, c, func(t *transaction, _ *catalog.Bucket) error {
		revision = t.root.GetRevision()
		return nil
	})
	return revision, err
}

// maxListedKeys bounds List.
const maxListedKeys = 1000

// List returns the first 1,000 keys with a prefix, all of one revision. It checks no rights, and needs no Service.
func List(ctx context.Context, s *store.Store, b *catalog.Bucket, prefix string) ([]KeyValue, error) {
	var list []KeyValue
	err := db.Read(ctx, db.Partition{Store: s, Bucket: b, Key: Partition}, func(tx *db.Txn) error {
		root, err := readRoot(ctx, tx)
		if err != nil {
			return err
		}
		t := &transaction{source: tx, root: root, reserve: unlimited}
		list, err = t.list(ctx, prefix)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the keyspace of %s: %w", b.Name, err)
	}
	return list, nil
}

func (t *transaction) list(ctx context.Context, prefix string) (list []KeyValue, err error) {
	err = t.scan(ctx, prefixRange(prefix), 0, func(kv *etcdpb.KeyValue) error {
		list = append(list, KeyValue{
			Key: kv.GetKey(), Value: kv.GetValue(), CreateRevision: kv.GetCreateRevision(),
			ModRevision: kv.GetModRevision(), Version: kv.GetVersion(), Lease: kv.GetLease(),
		})
		if len(list) == maxListedKeys {
			return db.StopScan
		}
		return t.hold(weight(kv))
	})
	return list, err
}

func prefixRange(prefix string) keyRange {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			return keyRange{prefix, prefix[:i] + string([]byte{prefix[i] + 1})}
		}
	}
	return keyRange{start: prefix}
}
