package item

import (
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// Model is the engine's way to items.
type Model struct{}

var _ engine.Model = Model{}

// Apply implements engine.Model.
func (Model) Apply(tx *engine.Tx, command []byte) (*indexpb.Result, error) {
	var cmd itempb.Command
	if err := engine.Decode(command, &cmd); err != nil {
		return nil, fmt.Errorf("command on items: %w", err)
	}
	w := writer{tx, keys{tx.Keys, tx.Bucket()}}
	switch k := cmd.GetKind().(type) {
	case *itempb.Command_Change:
		return w.change(k.Change)
	case *itempb.Command_Purge:
		return w.purge(k.Purge)
	case *itempb.Command_Import:
		return w.importAll(k.Import)
	case *itempb.Command_Rewrap:
		return w.rewrap(k.Rewrap)
	default:
		return nil, fmt.Errorf("%w: command on items of an unknown kind", engine.ErrFormat)
	}
}

// Ask implements engine.Model.
func (Model) Ask(v engine.View, b id.Bucket, question []byte) ([]byte, error) {
	var q itempb.Question
	if err := engine.Decode(question, &q); err != nil {
		return nil, fmt.Errorf("question about items: %w", err)
	}
	answer, err := reader{v, keys{v.Keys, b}}.ask(&q)
	if err != nil {
		return nil, err
	}
	return engine.Encode(answer), nil
}

// Empty implements engine.Model: tombstones do not keep a bucket.
func (Model) Empty(s *engine.BucketState) bool { return s.Items == 0 }

// End implements engine.Model. Only tombstones are left, so that no block is named.
func (Model) End(tx *engine.Tx) error {
	k := keys{tx.Keys, tx.Bucket()}
	for _, table := range []byte{tableItem, tableChange, tablePartition, tableTombstone, tableForgotten} {
		all := k.InBucket(table, k.bucket)
		used := false
		err := tx.Walk(all, kv.PrefixEnd(all), func(_, _ []byte) (bool, error) {
			used = true
			return false, nil
		})
		if err == nil && used {
			err = tx.DeleteRange(all, kv.PrefixEnd(all))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Tables implements engine.Model.
func (Model) Tables() []engine.Table {
	return []engine.Table{
		{Byte: tableItem, Name: "items", Value: engine.Message[itempb.Item]},
		{Byte: tableChange, Name: "changes of items"},
		{Byte: tablePartition, Name: "partitions", Value: engine.Message[itempb.Partition]},
		{Byte: tableTombstone, Name: "deleted items", Value: engine.Message[itempb.Tombstone]},
		{Byte: tableForgotten, Name: "forgotten items", Value: engine.Message[itempb.Forgotten]},
	}
}

// accept is the answer of a command that did what it says.
func accept(r *itempb.Result) *indexpb.Result {
	return &indexpb.Result{Code: uint32(engine.OK), Body: engine.Encode(r)}
}
