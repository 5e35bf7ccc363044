package store

import "grange/internal/cluster/replica"

// Request is a Store that Begin returned, or something that embeds one.
type Request interface{ request() *replica.Request }

func (s *Store) request() *replica.Request { return s.replicas }

// Attempt carries out a request by this node's copy of the catalog, without a round trip. If that fails, and the copy
// may have been old, it runs attempt once more behind the catalog's barrier. It is the only way to speculate, and must
// be the first use of the request. The request must succeed only by what it reads or changes in an index.
//
// An attempt that is repeated has changed nothing through the request: the first command that an index carries out
// makes the attempt final, and changes of the catalog are refused until the second. isFinal reports the failures that a
// newer catalog would not change; nil: there are none. HTTP handlers use exchange.Attempt, which adds the response.
func Attempt[T any](r Request, attempt func() (T, error), isFinal func(error) bool) (T, error) {
	r.request().Speculate()
	result, err := attempt()
	if err == nil || isFinal != nil && isFinal(err) || !r.request().Doubtful() {
		return result, err
	}
	return attempt()
}
