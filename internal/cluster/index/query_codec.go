package index

import (
	"fmt"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// EncodeQuestion is the form in which a question is sent.
func EncodeQuestion(q Question) []byte {
	m := &indexpb.Question{
		Group: uint32(q.Group), Session: q.Session, Closed: q.Closed, Basis: q.Basis, Told: q.Told,
	}
	q.Query.ToPB(m)
	return engine.Encode(m)
}

// questionBlocksMax is how many blocks one question may be about.
const questionBlocksMax = 10_000

// DecodeQuestion reads what another node asks. ErrFormat reports one of a newer version, ErrCorrupt what no correct
// node sends.
func DecodeQuestion(raw []byte) (Question, error) {
	var m indexpb.Question
	err := engine.Decode(raw, &m)
	var q Query
	if err == nil {
		q, err = queryFromPB(&m)
	}
	if err != nil {
		return Question{}, fmt.Errorf("decode question: %w", err)
	}
	return Question{
		Group: id.Group(m.GetGroup()), Session: m.GetSession(), Closed: m.GetClosed(), Basis: m.GetBasis(),
		Told: m.GetTold(), Query: q,
	}, nil
}

func queryFromPB(m *indexpb.Question) (Query, error) {
	switch k := m.GetKind().(type) {
	case *indexpb.Question_Bucket:
		return BucketQuery{id.Bucket(k.Bucket.GetBucket())}, nil
	case *indexpb.Question_Epoch:
		return EpochQuery{}, nil
	case *indexpb.Question_Known:
		if n := len(k.Known.GetBlocks()); n > questionBlocksMax {
			return nil, fmt.Errorf("%w: a question about %d blocks", engine.ErrCorrupt, n)
		}
		blocks, err := engine.AddressesFromPB(k.Known.GetBlocks())
		return KnownQuery{blocks}, err
	case *indexpb.Question_Model:
		return ModelQuery{k.Model.GetModel(), id.Bucket(k.Model.GetBucket()), k.Model.GetBody()}, nil
	default:
		return object.QueryFromPB(m)
	}
}

// The outcomes of a question, as they are sent.
var outcomes = [...]error{
	1: engine.ErrNotFound, 2: object.ErrDeleteMarker, 3: object.ErrLatestIsMarker, 4: object.ErrNoUpload, 5: ErrOldBasis,
}

func outcomeOf(a *Answer) uint32 {
	for i, err := range outcomes {
		if err == a.Err { //nolint:errorlint // these errors are returned as they are; one of them is two others
			return uint32(i)
		}
	}
	// Content that is not there is wrapped.
	return 1
}

// EncodeAnswer is the form in which an answer is sent.
func EncodeAnswer(a *Answer) []byte {
	m := &indexpb.Answer{
		Outcome: outcomeOf(a), Session: a.Session, Epoch: uint64(a.Epoch), Known: a.Known, Body: a.Body,
	}
	if a.Bucket != nil {
		s := engine.BucketState{
			Seq: a.Bucket.Seq, BucketStats: a.Bucket.BucketStats, BucketRules: a.Bucket.BucketRules, Tree: a.Bucket.Tree,
		}
		m.Bucket = s.ToPB()
	}
	a.ToPB(m)
	return engine.Encode(m)
}

// DecodeAnswer reads the answer to a question.
func DecodeAnswer(q Query, raw []byte) (Answer, error) {
	var m indexpb.Answer
	err := engine.Decode(raw, &m)
	var a Answer
	if err == nil {
		a, err = answerFromPB(q, &m)
	}
	if err != nil {
		return Answer{}, fmt.Errorf("decode answer: %w", err)
	}
	return a, nil
}

func answerFromPB(q Query, m *indexpb.Answer) (a Answer, err error) {
	if int(m.GetOutcome()) >= len(outcomes) {
		return Answer{}, fmt.Errorf("%w: outcome %d", engine.ErrFormat, m.GetOutcome())
	}
	a = Answer{
		Err: outcomes[m.GetOutcome()], Session: m.GetSession(), Epoch: block.Epoch(m.GetEpoch()),
		Known: m.GetKnown(), Body: m.GetBody(),
	}
	if m.GetBucket() != nil {
		s := engine.BucketFromPB(m.GetBucket())
		a.Bucket = &BucketInfo{s.BucketStats, s.BucketRules, s.Seq, s.Tree}
	}
	has := true
	switch q := q.(type) {
	case object.Query:
		a.Answer, err = object.AnswerFromPB(q, m, a.Err == nil)
	case BucketQuery, ModelQuery:
		has = a.Bucket != nil
	case KnownQuery:
		has = len(a.Known) == len(q.Blocks)
	}
	if a.Err == nil && !has {
		err = fmt.Errorf("%w: an answer without what was asked for", engine.ErrCorrupt)
	}
	return a, err
}
