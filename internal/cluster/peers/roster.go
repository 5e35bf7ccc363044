package peers

import (
	"bytes"
	"slices"

	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/raft/address"
	tlsnet "grange/internal/raft/transport/tls"
)

// Roster is the members of the cluster as the transport asks for them.
type Roster struct {
	members *membership.Directory
	book    *address.Book
}

// NewRoster returns the members of the directory, at the addresses that the book has.
func NewRoster(members *membership.Directory, book *address.Book) Roster {
	return Roster{members, book}
}

// Lookup tells what a node may do here.
func (p Roster) Lookup(n id.Node) tlsnet.Peer {
	known, ok := p.members.Address(n)
	switch {
	case p.members.State().Expelled(n):
		return tlsnet.Peer{Standing: tlsnet.Expelled}
	case !ok:
		return tlsnet.Peer{Standing: tlsnet.Stranger}
	}
	return tlsnet.Peer{
		Standing: tlsnet.Member, Addresses: append(p.book.Addresses(n), known),
		Ready: p.members.Close(n),
	}
}

// Members lists the nodes to stay in touch with.
func (p Roster) Members() []id.Node { return p.members.Members() }

// UpDeciders are the nodes that store blocks or vote, and are up, by id. That may include self.
func UpDeciders(self id.Node, s *membership.State, links []tlsnet.PeerStats) []id.Node {
	up := []id.Node{self}
	for _, p := range links {
		if p.State == tlsnet.Up {
			up = append(up, p.Node)
		}
	}
	slices.SortFunc(up, func(a, b id.Node) int { return bytes.Compare(a[:], b[:]) })
	return slices.DeleteFunc(up, func(one id.Node) bool { return !s.Decides(one) })
}
