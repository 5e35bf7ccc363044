package alert

import (
	"bytes"
	"runtime/debug"
	"testing"

	"grange/internal/lib/id"
)

func TestAnAlertWhoseSendingPanickedIsSentLater(t *testing.T) {
	w := newWorld(t)
	left := 2
	for _, a := range w.nodes {
		senders := a.o.Senders
		a.o.Senders = func() []id.Node {
			w.mu.Lock()
			inject := left > 0 && bytes.Contains(debug.Stack(), []byte("tellLocked"))
			if inject {
				left--
			}
			w.mu.Unlock()
			if inject {
				panic("injected by a test")
			}
			return senders()
		}
	}
	w.pass(10*delay, "full")
	w.want("trouble full")
	if left != 0 {
		t.Errorf("%d panics were not injected", left)
	}
}
