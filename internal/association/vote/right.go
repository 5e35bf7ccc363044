package vote

import (
	"cmp"
	"math/bits"
	"time"
)

// voterSet has a bit for each place on a frozen roll.
type voterSet []byte

func (s voterSet) has(v *Voter) bool {
	return v != nil && v.place/8 < len(s) && s[v.place/8]&(1<<(v.place%8)) != 0
}

func (s *voterSet) add(v *Voter) {
	for len(*s) <= v.place/8 {
		*s = append(*s, 0)
	}
	(*s)[v.place/8] |= 1 << (v.place % 8)
}

func (s voterSet) size() (n int) {
	for _, b := range s {
		n += bits.OnesCount8(b)
	}
	return n
}

// Electorate is who takes part in one vote. It only grows while the vote is open, so who keeps the list of attendance
// cannot take a ballot from anybody.
type Electorate struct {
	Present     voterSet `json:"present,omitempty"`
	Represented voterSet `json:"represented,omitempty"`
	// Able are those whose ballots somebody can cast. Only they count for the quorum of an assembly.
	Able voterSet `json:"able,omitempty"`
	// Grew is when the last of them came, if that was after the vote was opened.
	Grew time.Time `json:"grew,omitzero"`
}

// admit adds those to an open vote who are there now.
func (m *Sitting) admit(v *Vote) {
	for _, voter := range m.Electors() {
		if m.IsPresent(voter) {
			v.Present.add(voter)
		}
		holder := m.Holder(voter)
		// No tick of who presides voids a proxy that a voter has entered, or puts one on paper above the voter herself.
		if m.IsPresent(holder) && (m.Proxies[voter.ID].EnteredBy == "" || !v.Present.has(voter) || voter.Person == "") {
			v.Represented.add(voter)
		}
		// In a vote by itself, who has no login can still send a proxy.
		casts := func(who *Voter) bool {
			return who.Person != "" || !v.IsSecret() || m.Assembly == nil && m.ProxiesMax > 0
		}
		if v.Present.has(voter) && casts(voter) || m.holderIn(v, voter) != nil && casts(holder) {
			v.Able.add(voter)
		}
	}
}

// holderIn is who can use the proxy of a voter in a vote; nil: nobody.
func (m *Sitting) holderIn(v *Vote, voter *Voter) *Voter {
	if holder := m.Holder(voter); v.Represented.has(voter) && (v.Present.has(holder) || m.IsPresent(holder)) {
		return holder
	}
	return nil
}

// loginsIn counts the different people who can cast ballots.
func (m *Sitting) loginsIn(v *Vote) int {
	logins := map[string]bool{}
	for _, voter := range m.those(v.Present.has) {
		logins[voter.Person] = true
	}
	delete(logins, "")
	return len(logins)
}

// ShutOut are present or represented, and have no ballot in a secret vote, for want of a login.
func (m *Sitting) ShutOut(v *Vote) []*Voter {
	return m.those(func(voter *Voter) bool {
		return (v.Present.has(voter) || v.Represented.has(voter)) && !v.Able.has(voter)
	})
}

// Right is why somebody may cast the ballot of a voter; "": she may not.
type Right string

// OnPaper is that of who presides, for a voter without a login, unless the vote is secret.
const (
	Own     Right = "own"
	ByProxy Right = "proxy"
	OnPaper Right = "paper"
)

// right is the one place that says which ballots the reader may cast.
func (m *Sitting) right(v *Vote, voter *Voter) Right {
	if !voter.hasVote() {
		return ""
	}
	var logins []string // of those who act for the voter
	if v.Present.has(voter) {
		if logins = append(logins, voter.Person); voter.Person == m.Reader.ID {
			return Own
		}
	}
	if holder := m.holderIn(v, voter); holder != nil {
		if logins = append(logins, holder.Person); holder.Person == m.Reader.ID {
			return ByProxy
		}
	}
	if m.Presides && !v.IsSecret() && len(logins) > 0 && cmp.Or(logins...) == "" {
		return OnPaper
	}
	return ""
}
