package store

import (
	"context"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
)

// ErrOldCatalog ends a request that has to be carried out again; see Attempt.
var ErrOldCatalog = replica.ErrOldCatalog

// ErrKeyRevoked reports a write whose fenced access key was revoked after the request began; see Store.Identity.
var ErrKeyRevoked = replica.ErrKeyRevoked

// RequestOptions are what a request is likely about, before anything of it was checked. What is wrong costs a question
// that nobody reads the answer of.
type RequestOptions struct {
	Bucket string // its name; empty: nothing is known
	Key    string
	// Reads says that the request reads the bucket: its group is asked while the catalog still is.
	Reads bool
	// Latest says that it looks up the latest version of the key.
	Latest bool
	// Origin is what events tell of each of its changes; nil: nothing.
	Origin func() engine.Origin
}

// Begin gives the store for one request, whose reads then share their barriers: see replica.Request for what that asks
// of it. The caller calls End when the request is over.
func (s *Store) Begin(ctx context.Context, o RequestOptions) *Store {
	hint := replica.Hint{Reads: o.Reads}
	if o.Reads && o.Bucket != "" {
		hint.Likely = o.likely
	}
	return &Store{parts: s.parts, replicas: s.replicas.Begin(ctx, hint), from: o.Origin}
}

// likely is replica.Hint.Likely.
func (o *RequestOptions) likely(remembered catalog.View, along int) (id.Group, index.Query, error) {
	b, err := remembered.ResolveBucket(o.Bucket, "")
	if err != nil {
		return 0, nil, err
	}
	if !o.Latest || o.Key == "" {
		return b.Group(o.Key), nil, nil
	}
	return b.Group(o.Key), object.VersionQuery{Bucket: b.ID, Key: o.Key, Content: along}, nil
}

// End ends the request of the store.
func (s *Store) End() { s.replicas.End() }

// Repeatable tells whether the request may have to be carried out again, so that its body must be kept.
func (s *Store) Repeatable() bool { return s.replicas.Repeatable() }

// origin is what events tell of a command that is proposed now.
func (s *Store) origin() (o engine.Origin) {
	if s.from != nil {
		o = s.from()
	}
	o.Time = s.now()
	return o
}

// asCopy is the store for changes that make a copy.
func (s *Store) asCopy() *Store {
	copying := *s
	copying.from = func() engine.Origin {
		o := s.origin()
		o.Way = engine.ByCopy
		return o
	}
	return &copying
}

// InRequest reports whether the store was returned by Begin.
func (s *Store) InRequest() bool { return s.replicas.Begun() }

// ExpectChange makes the request's next read of a key or partition cross a new barrier. Call it when something that the
// request must see was written through another Store.
func (s *Store) ExpectChange(ctx context.Context, b *catalog.Bucket, key string) {
	s.replicas.ExpectChange(ctx, b.Group(key))
}
