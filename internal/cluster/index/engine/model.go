package engine

import (
	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Model is a data model of the index. Its commands, questions and answers are bytes to everybody else. Several
// goroutines may ask while one applies.
type Model interface {
	// Apply carries out a command of the model in the bucket of tx. A refusal is a code and changes nothing. What the
	// model answers stands in Result.Body. An error stops the replica.
	Apply(tx *Tx, command []byte) (*indexpb.Result, error)
	// Ask answers a question.
	Ask(v View, b id.Bucket, question []byte) (answer []byte, err error)
	// Empty tells whether the bucket may be deleted as far as this model goes.
	Empty(s *BucketState) bool
	// End drops what is left in a bucket that is empty and is being deleted.
	End(tx *Tx) error
	// Tables are those that the model writes, for people who look inside.
	Tables() []Table
}

// Table is a table of a group's state: the rows whose key begins with one byte.
type Table struct {
	Byte  byte
	Name  string
	Value func() proto.Message // an empty value to be read into; nil: the values are no messages
}

// Message makes an empty message: for Table.Value.
func Message[M any, P interface {
	*M
	proto.Message
}]() proto.Message {
	return P(new(M))
}

// Tables are those that the engine writes.
func Tables() []Table {
	return []Table{
		{tableMachine, "machine", Message[indexpb.Machine]},
		{tableBucket, "buckets", Message[indexpb.Bucket]},
		{tableRef, "references", Message[indexpb.Reference]},
		{tableGarbage, "garbage", Message[indexpb.Garbage]},
		{tableCondemned, "condemned", nil},
		{tableDeleted, "deleted", nil},
		{tableRelease, "release queue", Message[indexpb.Release]},
		{tableReleased, "released extents", Message[indexpb.Payload]},
		{tableOutbox, "outboxes", Message[indexpb.Outbox]},
		{tableEvent, "events", Message[indexpb.Event]},
	}
}
