package tlsnet

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"time"

	"grange/internal/lib/id"
)

const acceptRetry = 50 * time.Millisecond

func publicOf(key ed25519.PrivateKey) ed25519.PublicKey { return key.Public().(ed25519.PublicKey) }

// serverConfig offers the protocols that this node serves. The verification runs inside the handshake: a stranger is
// turned away before anything it says is read.
func (n *Node) serverConfig() *tls.Config {
	protos := []string{protoFrames, protoCalls}
	if n.opt.Join != nil {
		protos = append(protos, protoJoin)
	}
	return tlsConfig(n.cert, protos, func(s tls.ConnectionState) error {
		who, err := nodeIn(s)
		if err != nil {
			return err
		}
		if s.NegotiatedProtocol == "" {
			return ErrVersion
		}
		err = n.admit(who)
		if s.NegotiatedProtocol == protoJoin && errors.Is(err, ErrStranger) {
			return nil
		}
		return err
	})
}

// accept takes connections until the listener is closed.
func (n *Node) accept(ctx context.Context) error {
	for {
		n.gate.AwaitRoom(ctx.Done())
		raw, err := n.opt.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return err
		}
		if err != nil { // out of file descriptors, for instance: others may end meanwhile
			t := time.NewTimer(acceptRetry)
			select {
			case <-ctx.Done():
			case <-t.C:
			}
			t.Stop()
			continue
		}
		n.wg.Go(func() { n.serve(ctx, raw) })
	}
}

// serve handles one connection to its end, or hands it on.
func (n *Node) serve(ctx context.Context, raw net.Conn) {
	host := remoteOf(raw).Addr()
	inside := n.gate.Add(raw).Leave
	defer inside()
	tune(raw)
	if t, ok := raw.(*net.TCPConn); ok {
		_ = t.SetKeepAliveConfig(keepAlive(n.opt.DeadAfter))
	}
	member := &member{trackedConn: trackedConn{Conn: raw, meter: new(meter)}, inside: inside}
	member.ended = func(*trackedConn) { n.inbound.forget(member) }
	ctx, member.end = context.WithCancel(ctx)
	defer member.end()
	switch back, err := n.backs.take(&member.trackedConn); {
	case back:
		return
	case err != nil:
		_ = raw.Close()
		n.report(host, id.Node{}, err)
		return
	}
	member.tls = tls.Server(&member.trackedConn, n.server)
	if err := n.welcomeIn(ctx, member); err != nil {
		_ = member.tls.Close()
		n.report(host, member.node, err)
		return
	}
	switch proto := member.tls.ConnectionState().NegotiatedProtocol; proto {
	case protoFrames:
		n.serveFrames(ctx, member)
	case protoCalls:
		inside()
		n.serving.hand(ctx, member)
	default:
		n.serveJoin(ctx, member, host)
	}
}

// welcomeIn completes the handshake, and takes a member into the table of those who are inside.
func (n *Node) welcomeIn(ctx context.Context, m *member) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := m.tls.HandshakeContext(ctx); err != nil {
		who, _ := nodeIn(m.tls.ConnectionState()) // for the report; zero when it is not known
		n.inbound.name(m, who)
		return turnedAway(err)
	}
	s := m.tls.ConnectionState()
	who, err := nodeIn(s)
	if err != nil {
		return err
	}
	n.inbound.name(m, who)
	if s.NegotiatedProtocol == protoJoin {
		return nil
	}
	if p := n.peer(who); p != nil && s.NegotiatedProtocol == protoCalls {
		p.served.meter.add(m.meter) // the first request may have come along with the end of the handshake
		m.meter = &p.served.meter
	}
	if err := n.inbound.add(m); err != nil {
		return err
	}
	return n.admit(who) // again: it may have been expelled before it was in the table
}

// report tells the operator that someone was turned away.
func (n *Node) report(host netip.Addr, who id.Node, err error) {
	if n.refused.allow(host, who.Short()+err.Error()) {
		n.opt.Events.Refused(host, who, err)
	}
}
