package vote

import (
	"context"
	"maps"

	"grange/internal/association"
	"grange/internal/people"
)

// Proxy lets a voter vote for another one.
type Proxy struct {
	Holder string `json:"holder"`
	// EnteredBy is the name of who presides and has it on paper; "": the giver entered it herself.
	EnteredBy string `json:"entered_by,omitempty"`
}

// dropVoidProxies forgets those of voters who left the roll before it was frozen.
func (m *Sitting) dropVoidProxies() {
	maps.DeleteFunc(m.Proxies, func(giver string, p Proxy) bool {
		return !m.Voter(giver).hasVote() || !m.Voter(p.Holder).hasVote()
	})
}

// Holder is who has the proxy of a voter; nil: nobody.
func (m *Sitting) Holder(v *Voter) *Voter { return m.Voter(m.Proxies[v.ID].Holder) }

func (m *Sitting) heldBy(holder string) (n int) {
	for _, p := range m.Proxies {
		if p.Holder == holder {
			n++
		}
	}
	return n
}

// MaySetProxy tells whether the reader can give or take back the proxy of a voter now. Who presides enters those on
// paper: in an assembly, or for voters without a login. She never overrules what a voter has entered.
func (m *Sitting) MaySetProxy(v *Voter) bool {
	a := m.Assembly
	if !v.hasVote() || m.ProxiesMax <= 0 || a == nil && m.Votes[0].State != Open ||
		a != nil && a.Stage != Planned && a.Stage != Begun {
		return false
	}
	p, given := m.Proxies[v.ID]
	return v.Person == m.Reader.ID || m.Presides && (a != nil || v.Person == "") && (!given || p.EnteredBy != "")
}

// Givers are the voters for which MaySetProxy holds.
func (m *Sitting) Givers() []*Voter { return m.those(m.MaySetProxy) }

// SetProxy gives one, or with no holder takes it back. A ballot that was cast with it stays.
func (s Service) SetProxy(ctx context.Context, by *people.Person, id, giver, holder string) error {
	return s.change(ctx, by, id, func(t step) error {
		if !t.MaySetProxy(t.Voter(giver)) {
			return association.ErrDenied
		}
		delete(t.Proxies, giver)
		if holder != "" {
			to := t.Voter(holder)
			switch {
			case !to.hasVote() || holder == giver || t.Assembly == nil && to.Person == "":
				return refuse("vote.bad-holder")
			case t.Holder(to) != nil || t.heldBy(giver) > 0:
				return refuse("vote.proxy-chain")
			case t.heldBy(holder) >= t.ProxiesMax:
				return refuse("vote.proxies-max")
			}
			p := Proxy{Holder: holder}
			if t.Voter(giver).Person != by.ID {
				p.EnteredBy = by.Label()
			}
			set(&t.Proxies, giver, p)
		}
		t.save()
		return nil
	})
}

// set writes to a map that a record may not have yet.
func set[T any](m *map[string]T, key string, value T) {
	if *m == nil {
		*m = map[string]T{}
	}
	(*m)[key] = value
}
