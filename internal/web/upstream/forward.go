package upstream

import (
	"context"
	"encoding/json"
	"errors"
	"io"

	"grange/internal/lib/id"
	"grange/internal/lib/panics"
)

// methodForward opens a tunnel for a node whose own link to the tunnel's other end is down. The bytes pass unchanged.
const methodForward = "route/forward"

var errNotForwarded = errors.New("node: only the tunnels of routes are forwarded")

// forwardRequest is a request for a tunnel with its destination.
type forwardRequest struct {
	To      []byte          `json:"to"`
	Method  string          `json:"method"`
	Request json.RawMessage `json:"request"`
	tunnelOptions
}

// tunnelPath is the way of a tunnel to a node.
type tunnelPath struct {
	to, firstHop id.Node
	// link ends when the link to firstHop goes down.
	link context.Context //nolint:containedctx // of the tunnel
}

// pathTo chooses the direct link, or a third node if that reaches n and this one does not.
func (x *Router) pathTo(n id.Node) tunnelPath {
	hop, ok := x.o.Via(n)
	if !ok {
		hop = n
	}
	return tunnelPath{to: n, firstHop: hop, link: x.o.Links.life(hop)}
}

// serveForward joins two other nodes. It uses its direct link only, so no tunnel is forwarded twice.
func (x *Router) serveForward(
	ctx context.Context, _ id.Node, raw []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	var want forwardRequest
	if json.Unmarshal(raw, &want) != nil || len(want.To) != len(id.Node{}) ||
		want.Method != methodTCP && want.Method != methodProgram {
		return nil, nil, errNotForwarded
	}
	if x.others.Add(1) > int64(x.o.OthersMax) {
		x.others.Add(-1)
		return nil, nil, errBusy
	}
	to := id.Node(want.To)
	path := tunnelPath{to: to, firstHop: to, link: x.o.Links.life(to)}
	// Unlike the bodies of the calls, pipes can be interrupted.
	source, sourceWriter := io.Pipe()
	out, outWriter := io.Pipe()
	answers, end, err := x.openTunnel(ctx, path, want.Method, want.Request, source)
	if err != nil {
		x.others.Add(-1)
		return nil, nil, err
	}
	abort := func() {
		end()
		_ = source.CloseWithError(errMoved) // never fails, and keeps an earlier reason
		_ = outWriter.CloseWithError(errMoved)
	}
	detach, unlink := context.AfterFunc(ctx, abort), context.AfterFunc(path.link, abort)
	go func() { // until the call ends
		defer panics.Recover("route relay", nil)
		_, err := io.Copy(sourceWriter, body)
		_ = sourceWriter.CloseWithError(err)
	}()
	go func() {
		defer panics.Recover("route relay", nil)
		defer x.others.Add(-1)
		defer detach()
		defer unlink()
		defer answers.Close()
		defer abort()
		_, err := io.Copy(outWriter, answers)
		_ = outWriter.CloseWithError(err)
	}()
	return nil, out, nil
}
