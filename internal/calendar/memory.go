package calendar

import (
	"context"
	"sync"
	"time"

	"grange/internal/calendar/contentline"
	"grange/internal/lib/admission"
)

const (
	// defaultParseMemory is the default of Options.ParseMemory.
	defaultParseMemory = 64 << 20
	// workingCopies is how many forms of an entry a request has at a time: the tree, an edited or expanded copy, and
	// what is sent.
	workingCopies = 3
	// unchargedBytes is what a request may take without asking. The frontends bound the number of requests.
	unchargedBytes = 256 << 10
	// memoryWait is how long a request waits for its share.
	memoryWait = 10 * time.Second
)

// parseShare is one request's share of Options.ParseMemory. A request works on entries one after the other, so the
// share is that of the largest so far. It is charged when an entry is read or received, before anybody parses it.
type parseShare struct {
	service *Service
	mu      sync.Mutex
	held    int64
}

// cover makes the share large enough for an entry. It is admission.ErrBusy when that takes too long.
func (p *parseShare) cover(ctx context.Context, entry []byte) error {
	return p.reserve(ctx, workingCopies*contentline.ParsedSize(entry))
}

// reserve is cover for a number of bytes.
func (p *parseShare) reserve(ctx context.Context, need int64) error {
	if need <= unchargedBytes {
		return nil
	}
	need = min(need, p.service.o.ParseMemory)
	p.mu.Lock()
	defer p.mu.Unlock()
	if need <= p.held {
		return nil
	}
	p.releaseLocked() // two requests that each hold a part would wait for each other
	waiting, cancel := context.WithTimeout(ctx, memoryWait)
	defer cancel()
	if p.service.parsing.Acquire(waiting, need) != nil { // also once ctx has ended, so nothing is held after that
		return admission.ErrBusy
	}
	p.held = need
	return nil
}

// release may be called at any time, and more than once.
func (p *parseShare) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.releaseLocked()
}

func (p *parseShare) releaseLocked() {
	p.service.parsing.Release(p.held)
	p.held = 0
}
