package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/raft/transport"
)

// programHealth is how a program is, as nodes tell each other.
type programHealth struct {
	Host  string    `json:"host"`
	URL   string    `json:"url"`
	Since time.Time `json:"since"`
	Error string    `json:"error,omitempty"`
}

// calls tell other nodes how the programs of this zone are.
func (x *routes) calls() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodPrograms: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) { return json.Marshal(x.health(ctx)) },
	}
}

func (x *routes) health(ctx context.Context) []programHealth {
	all := []programHealth{}
	for _, h := range x.Health(ctx) {
		one := programHealth{Host: h.Host, URL: h.URL, Since: h.Since.UTC()}
		if e, ok := errors.AsType[net.Error](h.Err); ok && e.Timeout() {
			one.Error = "no answer"
		} else if h.Err != nil {
			one.Error = h.Err.Error()
		}
		all = append(all, one)
	}
	return all
}

// ask finds out how the programs behind routes are: from this node, and from one in each other zone that has some.
func (x *routes) ask(ctx context.Context, all []admin.Route) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	type answer struct {
		known []programHealth
		err   error
	}
	zones := map[string]*answer{}
	for _, r := range all {
		for _, b := range r.Backends {
			zones[b.Zone] = new(answer)
		}
	}
	var wait sync.WaitGroup
	for zone, a := range zones {
		wait.Go(func() {
			defer panics.Recover("route health check", nil)
			if zone == "" || zone == x.o.Zone() {
				a.known = x.health(ctx)
				return
			}
			a.err = fmt.Errorf("no node of zone %s can be reached", zone)
			for _, n := range x.o.Nodes(zone) {
				raw, err := x.o.Net.Call(ctx, n, methodPrograms, nil)
				if err == nil {
					a.err = json.Unmarshal(raw, &a.known)
					return
				}
			}
		})
	}
	wait.Wait()
	for _, r := range all {
		for i := range r.Backends {
			b := &r.Backends[i]
			a := zones[b.Zone]
			at := slices.IndexFunc(a.known, func(h programHealth) bool { return h.Host == r.Host && h.URL == b.URL })
			switch {
			case at >= 0:
				b.State, b.Since, b.Error = admin.ProgramAnswers, &a.known[at].Since, a.known[at].Error
				if b.Error != "" {
					b.State = admin.ProgramFails
				}
			case a.err != nil:
				b.State, b.Error = admin.ProgramFails, a.err.Error()
			}
		}
	}
}
