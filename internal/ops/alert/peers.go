package alert

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/panics"
)

// peersMax is how many other nodes get the ledger: those that would be the sender next.
const peersMax = 8

// call is what one node asks of another one. With nothing but its version it asks whether that one is ready.
type call struct {
	Version int `json:"version"`
	// Exchange asks to merge the Entries, and to answer with the ledger.
	Exchange bool    `json:"exchange,omitempty"`
	Entries  []Entry `json:"entries,omitempty"`
	// Message is to be sent to the Target of that name.
	Message *message `json:"message,omitempty"`
	Target  string   `json:"target,omitempty"`
}

type reply struct {
	Serves  string  `json:"serves,omitempty"`
	Entries []Entry `json:"entries,omitempty"`
}

// Handle answers another node. Only those that may send may call it.
func (a *Alerts) Handle(ctx context.Context, _ id.Node, request []byte) ([]byte, error) {
	var c call
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, err
	}
	var r reply
	switch {
	case c.Version != version:
		return nil, fmt.Errorf("alert: a call of version %d", c.Version)
	case c.Exchange:
		r.Entries = a.merge(c.Entries...).sorted()
	case c.Message != nil:
		t, err := a.target(ctx, c.Target)
		if err != nil {
			return nil, err
		}
		if err := a.send(ctx, t, *c.Message); err != nil {
			return nil, err
		}
	default:
		a.mu.Lock()
		if time.Since(a.mu.looked) < a.o.Delay+time.Minute { // else it hangs, perhaps on its disk
			r.Serves = a.mu.serves
		}
		a.mu.Unlock()
	}
	return json.Marshal(r)
}

func (a *Alerts) ask(ctx context.Context, to id.Node, c call, timeout time.Duration) (r reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.Version = version
	raw, err := json.Marshal(c)
	if err != nil {
		return r, err
	}
	if raw, err = a.o.Call(ctx, to, raw); err != nil {
		return r, err
	}
	err = json.Unmarshal(raw, &r)
	return r, err
}

// isSender tells that no node before this one is ready to send to the same targets. One with an older program is not,
// nor is one whose full disk has kept it from learning of a target.
func (a *Alerts) isSender(ctx context.Context, targets []*Target) bool {
	senders, serves := a.o.Senders(), ""
	place := slices.Index(senders, a.o.Self)
	if place >= 0 {
		for _, t := range targets {
			serves = digest(serves, t.ID)
		}
	}
	a.mu.Lock()
	a.mu.serves, a.mu.looked = serves, time.Now()
	a.mu.Unlock()
	return serves != "" && !slices.ContainsFunc(senders[:place], func(before id.Node) bool {
		r, err := a.ask(ctx, before, call{}, clusterTimeout)
		return err == nil && r.Serves == serves
	})
}

func (a *Alerts) peers() []id.Node {
	peers := slices.DeleteFunc(a.o.Senders(), func(n id.Node) bool { return n == a.o.Self })
	return peers[:min(len(peers), peersMax)]
}

// exchange merges the ledger with those of the nodes that answer, both ways.
func (a *Alerts) exchange(ctx context.Context) {
	c := call{Exchange: true, Entries: a.merge().sorted()}
	var all sync.WaitGroup
	for _, peer := range a.peers() {
		all.Go(func() {
			defer panics.Recover("alerts", nil)
			if r, err := a.ask(ctx, peer, c, clusterTimeout); err == nil {
				a.merge(r.Entries...)
			}
		})
	}
	all.Wait()
}

// deliver sends a message from here, or else from some other node: a home may not reach what another one does.
func (a *Alerts) deliver(ctx context.Context, t *Target, m message) error {
	err := a.send(ctx, t, m)
	if peers := a.peers(); err != nil && len(peers) > 0 {
		c := call{Message: &m, Target: t.Name}
		if _, failed := a.ask(ctx, peers[rand.IntN(len(peers))], c, sendTimeout+2*clusterTimeout); failed == nil {
			return nil
		}
	}
	return err
}
