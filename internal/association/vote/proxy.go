package vote

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"grange/internal/association"
	"grange/internal/identity/people"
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

func (m *Sitting) takesProxies() bool {
	if m.Assembly == nil {
		return m.ProxiesMax > 0 && m.Votes[0].TakesBallots(m.today)
	}
	return m.ProxiesMax > 0 && (m.Assembly.Stage == Planned || m.Assembly.Stage == Begun)
}

// MaySetProxy tells whether the reader can give or take back the proxy of a voter now. Who presides enters those on
// paper: in an assembly, or for voters without a login. She never overrules what a voter has entered or taken back, and
// takes no proxy away while an assembly votes.
func (m *Sitting) MaySetProxy(v *Voter) bool {
	if !v.hasVote() || !m.takesProxies() {
		return false
	}
	switch p, given := m.Proxies[v.ID]; {
	case v.Person == m.Reader.ID:
		return true
	case !m.Presides || m.Withdrawn[v.ID] || given && p.EnteredBy == "":
		return false
	case m.Assembly == nil:
		return v.Person == ""
	default:
		return !slices.ContainsFunc(m.openVotes(), func(open *Vote) bool {
			return given || v.Person != "" && open.Present.has(v)
		})
	}
}

// MayDecline tells whether the reader holds the proxy of a voter, and can give it back.
func (m *Sitting) MayDecline(v *Voter) bool {
	return v != nil && m.takesProxies() && m.Holder(v) != nil && m.Holder(v).Person == m.Reader.ID
}

// Givers are the voters for which MaySetProxy holds.
func (m *Sitting) Givers() []*Voter { return m.those(m.MaySetProxy) }

// SetProxy gives one, or with no holder takes it back or declines it. A ballot that was cast with it stays, and so does
// its Deputy.
func (s Service) SetProxy(ctx context.Context, by *people.Person, id, giver, holder string) error {
	pace := sync.OnceValue(func() error { return s.Affairs.Pace(by) })
	return s.change(ctx, by, id, func(t step) error {
		from := t.Voter(giver)
		if !t.MaySetProxy(from) && (holder != "" || !t.MayDecline(from)) {
			return association.ErrDenied
		}
		if !t.Presides && pace() != nil {
			return pace()
		}
		if t.Assembly == nil {
			if err := t.checkNotCast(ctx, t.Votes[0], giver); err != nil {
				return err
			}
		}
		defer t.save()
		if delete(t.Proxies, giver); holder != "" {
			return t.giveProxy(from, t.Voter(holder))
		}
		if from.Person == by.ID {
			set(&t.Withdrawn, giver, true)
		}
		return nil
	})
}

func (m *Sitting) giveProxy(from, to *Voter) error {
	onPaper := from.Person != m.Reader.ID
	switch {
	case !to.hasVote() || to == from || m.Assembly == nil && to.Person == "":
		return refuse("vote.bad-holder")
	case onPaper && to.Person == m.Reader.ID:
		return refuse("vote.proxy-own")
	case m.Holder(to) != nil || m.heldBy(from.ID) > 0:
		return refuse("vote.proxy-chain")
	case m.heldBy(to.ID) >= m.ProxiesMax:
		return refuse("vote.proxies-max")
	}
	p := Proxy{Holder: to.ID}
	if onPaper {
		p.EnteredBy = nameOf(m.Reader)
	}
	set(&m.Proxies, from.ID, p)
	return nil
}

// Deputy says, by their names, who had a hand in a ballot that its voter did not cast. It is written with the ballot,
// never changes, and is published, also in a secret vote.
type Deputy struct {
	For string `json:"for"`
	// Holder is "" if no proxy was used.
	Holder string `json:"holder,omitempty"`
	// ProxyEnteredBy and BallotEnteredBy are who presided, and said that she had it on paper.
	ProxyEnteredBy  string `json:"proxy_entered_by,omitempty"`
	BallotEnteredBy string `json:"ballot_entered_by,omitempty"`
}

// deputyOf is that of a proxy as it stands.
func (m *Sitting) deputyOf(v *Voter) *Deputy {
	return &Deputy{For: v.Name, Holder: m.Holder(v).Name, ProxyEnteredBy: m.Proxies[v.ID].EnteredBy}
}

// showHandsOfHolders notes the proxies that count in a show of hands.
func (t step) showHandsOfHolders(v *Vote) {
	all := []*Deputy{}
	for _, voter := range t.those(v.Represented.has) {
		if !v.Present.has(voter) {
			all = append(all, t.deputyOf(voter))
		}
	}
	deputyTable.Put(t.Txn, v.voterKey("hands"), &all)
}

func (t step) deputies(ctx context.Context, v *Vote) (all []*Deputy, err error) {
	err = deputyTable.Scan(ctx, t.Step, v.voterKey(""), func(_ string, some *[]*Deputy) error {
		all = append(all, *some...)
		return nil
	})
	slices.SortFunc(all, func(a, b *Deputy) int { return strings.Compare(a.For, b.For) })
	return all, err
}

// set writes to a map that a record may not have yet.
func set[T any](m *map[string]T, key string, value T) {
	if *m == nil {
		*m = map[string]T{}
	}
	(*m)[key] = value
}
