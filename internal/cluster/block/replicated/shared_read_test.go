package replicated_test

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"grange/internal/cluster/block/blocktest"
)

func TestSimultaneousReadsOfARemoteBlockShareOneRequest(t *testing.T) {
	const readers = 8
	for name, c := range map[string]struct {
		leaving      int // the reader that gives up
		wantRequests int64
	}{
		"a later reader gives up":   {3, 1},
		"the first reader gives up": {0, readers},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, addr, data := stored(t, 2, 1)
				var requests atomic.Int64
				answer := make(chan struct{})
				w.nodes[1].local.onRead(func(context.Context) error {
					requests.Add(1)
					<-answer
					return nil
				})
				impatient, giveUp := context.WithCancel(t.Context())
				defer giveUp()
				var all sync.WaitGroup
				for i := range readers {
					ctx, want := t.Context(), error(nil)
					if i == c.leaving {
						ctx, want = impatient, context.Canceled
					}
					all.Go(func() {
						got, err := blocktest.Read(ctx, w.nodes[0], addr, len(data))
						if !errors.Is(err, want) || err == nil && !bytes.Equal(got, data) {
							t.Errorf("reader %d: got %d bytes, %v; want the error %v", i, len(got), err, want)
						}
					})
					synctest.Wait()
				}
				giveUp()
				synctest.Wait()
				close(answer)
				all.Wait()
				if requests.Load() > c.wantRequests {
					t.Errorf("%d requests, want at most %d", requests.Load(), c.wantRequests)
				}
			})
		})
	}
}
