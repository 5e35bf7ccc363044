package mta

import (
	"context"
	"fmt"
	"net/netip"

	"grange/internal/lib/phrase"
)

// PortVerdict is what nodes of other zones find at port 25 of an address.
type PortVerdict int

// The verdicts.
const (
	PortUnknown PortVerdict = iota // no node offers SMTP at the address
	PortReached
	PortUnreached
	PortUnverified // the address is a node's, but no other zone can try it
)

// addInbound is for an address of the mail host. Other zones know better than this node, whose router may not let it
// reach its own public address.
func (l *checklist) addInbound(ip netip.Addr) {
	at, verdict := netip.AddrPortFrom(ip, 25), PortUnknown
	if l.o.InboundPort != nil {
		verdict = l.o.InboundPort(ip)
	}
	what := "SMTP " + at.String()
	switch verdict {
	case PortUnknown:
		l.addPort(at, false)
	case PortUnverified:
		l.add(what, Advised, phrase.Phrase{}, func(ctx context.Context, c *Check) (bool, error) {
			err := l.o.Network.Probe(ctx, at, false)
			c.Text = phrase.New("mail-check.port-unverified", fmt.Sprint(err))
			return err == nil, nil
		})
	default:
		l.add(what, Wrong, phrase.New("mail-check.port-closed"), func(context.Context, *Check) (bool, error) {
			return verdict == PortReached, nil
		})
	}
}
