package index

import (
	"errors"
	"fmt"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// ErrOldBasis reports a question that was allowed by a catalog that has changed since.
var ErrOldBasis = errors.New("index: allowed by an old catalog")

// Query asks one thing of a group's state. View.Ask answers it where there is a replica; other nodes send it there in a
// Question. Those about objects are in package object.
type Query interface {
	// ToPB writes the question into the message that is sent.
	ToPB(m *indexpb.Question)
}

// BucketQuery asks for the counts and rules of a bucket.
type BucketQuery struct{ Bucket id.Bucket }

// EpochQuery asks for the group's epoch. An old answer is as good: see package block.
type EpochQuery struct{}

// KnownQuery asks of which blocks the index knows, as View.Known.
type KnownQuery struct{ Blocks []block.Address }

// ModelQuery asks another data model than the objects.
type ModelQuery struct {
	Model  uint32 // its number in models
	Bucket id.Bucket
	Body   []byte // in the model's own form
}

// ToPB writes the question into the message that is sent.
func (q BucketQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Bucket{Bucket: &indexpb.BucketQuery{Bucket: uint64(q.Bucket)}}
}

// ToPB writes the question into the message that is sent.
func (q EpochQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Epoch{Epoch: &indexpb.EpochQuery{}}
}

// ToPB writes the question into the message that is sent.
func (q KnownQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Known{Known: &indexpb.KnownQuery{Blocks: engine.AddressesToPB(q.Blocks)}}
}

// ToPB writes the question into the message that is sent.
func (q ModelQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_Model{Model: &indexpb.ModelQuery{Model: q.Model, Bucket: uint64(q.Bucket), Body: q.Body}}
}

// Question is a query as it is sent to another node.
type Question struct {
	Group   id.Group
	Session uint64   // a state that the node keeps for the one that asks; 0: the state of now
	Closed  []uint64 // sessions that are needed no more
	// Basis is the revision of the catalog by which the question was allowed, if that may be old; 0: it is not.
	Basis uint64
	// Told is the process that told of a change which the question is about (watch.Place.Boot): its state is new enough
	// as it is. 0: nobody did.
	Told  uint64
	Query Query
}

// BucketInfo is what a group knows of a bucket.
type BucketInfo struct {
	engine.BucketStats
	engine.BucketRules
	Seq  uint64 // the place of the last write that has one; 0 also when an older program answered
	Tree engine.TreeState
}

// Answer is what became of a Query. Only what was asked for is set.
type Answer struct {
	// Err is nil, or what View's method of that question returns when something is not there: ErrNotFound,
	// ErrDeleteMarker, both, or ErrNoUpload. Or it is ErrOldBasis, and nothing was looked up.
	Err     error
	Session uint64 // a state that the answering node keeps for what it could not send; 0: none
	// Bucket comes also where nothing was found or listed, to tell whether the bucket is sealed.
	Bucket *BucketInfo
	object.Answer
	Epoch block.Epoch
	Known []bool // in the order of the question
	Body  []byte // what another data model answered
}

// View reads the state of a group: all of it by the methods of the engine and of the objects, and by questions.
type View struct{ object.View }

// NewView returns a view of the machine whose rows live in space.
func NewView(space kv.Space, r kv.Reader) *View { return &View{object.NewView(space, r)} }

// Ask answers a query. An error is a failure of the store; what is not there is in the answer.
func (v *View) Ask(q Query) (a Answer, err error) {
	var of *id.Bucket // whose state belongs to the answer
	switch q := q.(type) {
	case object.Query:
		a.Answer, of, err = v.Answer(q)
		if errors.Is(err, engine.ErrNotFound) || errors.Is(err, object.ErrDeleteMarker) ||
			errors.Is(err, object.ErrNoUpload) {
			a.Err, err = err, nil
		}
	case BucketQuery:
		of = &q.Bucket
	case EpochQuery:
		a.Epoch, err = v.Epoch()
	case KnownQuery:
		a.Known = make([]bool, len(q.Blocks))
		for i := 0; i < len(q.Blocks) && err == nil; i++ {
			a.Known[i], err = v.Known(q.Blocks[i])
		}
	case ModelQuery:
		model, known := models[q.Model]
		if !known {
			return Answer{}, fmt.Errorf("%w: question to data model %d", engine.ErrFormat, q.Model)
		}
		of = &q.Bucket
		a.Body, err = model.Ask(engine.View{Rows: v.Rows}, q.Bucket, q.Body)
	default:
		panic(fmt.Sprintf("index: ask query %T", q))
	}
	if err != nil {
		return Answer{}, err
	}
	if of != nil {
		s, err := v.State(*of)
		a.Bucket = &BucketInfo{s.BucketStats, s.BucketRules, s.Seq, s.Tree}
		return a, err
	}
	return a, nil
}
