package clusteradmin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"syscall"

	"grange/internal/admin"
	"grange/internal/raft/address"
	"grange/internal/raft/transport/lan"
	tlsnet "grange/internal/raft/transport/tls"
)

// Connect implements adminserver.Cluster.
func (c *Service) Connect(ctx context.Context, text string) (admin.Connection, error) {
	at := text
	if _, _, err := net.SplitHostPort(text); err != nil {
		at = net.JoinHostPort(text, strconv.Itoa(lan.Port)) // the default of cluster.listen is the same port
	}
	if !address.Valid(at) {
		return admin.Connection{}, &admin.Error{
			Code:    admin.Invalid,
			Message: fmt.Sprintf("%q is no address: write a host, or host:port", text),
		}
	}
	t := c.o.Network.Direct()
	who, err := t.Identify(ctx, at)
	if err != nil {
		return admin.Connection{}, &admin.Error{
			Code:    admin.Unavailable,
			Message: "no member is at " + at + ": " + whyNobody(err),
		}
	}
	c.o.Discovery.Book().Reached(who, at)
	c.o.Network.AwaitUp(ctx, who)
	found := admin.Connection{Node: who.String(), Address: at, Reached: 1, Nodes: 1}
	for _, s := range c.o.Network.Stats() {
		found.Nodes++
		if s.State == tlsnet.Up {
			found.Reached++
		}
		if s.Node == who {
			found.Name = c.o.Members.State().Nodes[who].Name
			found.Up, found.Error = s.State == tlsnet.Up, s.Err
		}
	}
	return found, nil
}

// whyNobody says what is at an address instead of a member, and what to look at.
func whyNobody(err error) string {
	timeout, isNet := errors.AsType[net.Error](err)
	_, isDNS := errors.AsType[*net.DNSError](err)
	_, isPlain := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case isDNS:
		return "the name leads nowhere; is it written correctly, and is its record there?"
	case errors.Is(err, tlsnet.ErrImpostor):
		return "it leads back to this node itself"
	case errors.Is(err, tlsnet.ErrExpelled), errors.Is(err, tlsnet.ErrStranger):
		return "a node is there that is not of this cluster"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "nothing listens there; does the node run, and does the router there forward the port to it?"
	case errors.Is(err, context.DeadlineExceeded), isNet && timeout.Timeout():
		return "nothing answers; is the machine on, and does the router there forward the port to it?"
	case isPlain, errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, tlsnet.ErrNotWelcome):
		return "what listens there is no node of this cluster"
	}
	return err.Error()
}
