package admission

import (
	"context"
	"errors"
	"io"

	"golang.org/x/sync/semaphore"
)

// ErrBusy reports that a Budget is spent. The client is told to come again later.
var ErrBusy = errors.New("admission: too many requests, or too much memory in use")

const (
	// strangersPart is the part of a Budget's memory that requests have which are not yet permitted.
	strangersPart = 4
	// ownChunk is what every permitted request may keep of a signed chunk, whatever others have: clients sign 64 or 128
	// KiB at a time.
	ownChunk = 128 << 10
)

// Budget is what a frontend gives to all its requests together: places in flight, and memory for what has to be kept as
// a whole, such as documents, the fields of forms, and signed chunks that must be verified before they are used.
type Budget struct {
	places               chan struct{}
	permitted, strangers *semaphore.Weighted
}

// NewBudget gives so many places, and so many bytes.
func NewBudget(places int, bytes int64) *Budget {
	return &Budget{
		make(chan struct{}, places), semaphore.NewWeighted(bytes), semaphore.NewWeighted(bytes / strangersPart),
	}
}

// Share is what one request has of a Budget, until Free. It belongs to one goroutine. There is no waiting for more:
// requests that wait for each other with what they have would never end.
type Share struct {
	of        *Budget
	placed    bool  // it has one of the places
	stranger  int64 // bytes that it took before it was permitted
	bytes     int64 // and since
	chunk     int   // of its own, for a signed chunk
	permitted bool
}

// Share begins a request that has nothing yet.
func (b *Budget) Share() *Share { return &Share{of: b} }

// Enter takes a place among the requests in flight. The error is ErrBusy.
func (s *Share) Enter() error {
	select {
	case s.of.places <- struct{}{}:
		s.placed = true
		return nil
	default:
		return ErrBusy
	}
}

// Leave gives the place back.
func (s *Share) Leave() {
	if s.placed {
		<-s.of.places
		s.placed = false
	}
}

// Permit notes that the request is permitted: its client may take its time with the rest of the body, and the request
// has its part of the whole memory. ctx is that of the HTTP request; see [Permit].
func (s *Share) Permit(ctx context.Context) {
	Permit(ctx)
	s.permitted = true
}

// Take adds bytes. The error is ErrBusy.
func (s *Share) Take(bytes int) error {
	from, count := s.of.strangers, &s.stranger
	if s.permitted {
		from, count = s.of.permitted, &s.bytes
	}
	if !from.TryAcquire(int64(bytes)) {
		return ErrBusy
	}
	*count += int64(bytes)
	return nil
}

// TakeChunk adds bytes for a signed chunk. So somebody who never ends large ones leaves others the usual size.
func (s *Share) TakeChunk(bytes int) error {
	if s.permitted && s.chunk+bytes <= ownChunk {
		s.chunk += bytes
		return nil
	}
	return s.Take(bytes)
}

// Reader takes what io.ReadAll needs for all that is read from a source.
func (s *Share) Reader(src io.Reader) io.Reader { return &taking{src, s} }

type taking struct {
	src   io.Reader
	share *Share
}

// Read implements io.Reader.
func (t *taking) Read(p []byte) (int, error) {
	n, err := t.src.Read(p)
	if busy := t.share.Take(2 * n); busy != nil { // io.ReadAll copies what it has into a larger buffer
		return 0, busy
	}
	return n, err
}

// FromStranger reads what has to be known before the request can be permitted. Others have its place meanwhile: how
// many strangers are waited for is the business of a Gate.
func (s *Share) FromStranger(read func() error) error {
	if s.permitted {
		return read()
	}
	s.Leave()
	if err := read(); err != nil {
		return err
	}
	return s.Enter()
}

// Free gives everything back.
func (s *Share) Free() {
	s.Leave()
	s.of.strangers.Release(s.stranger)
	s.of.permitted.Release(s.bytes)
}
