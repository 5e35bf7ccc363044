package vote

// Pages, published files and minutes say the same things in the same words.

import (
	"cmp"
	"strings"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/lib/phrase"
)

// Words say who signed as what, and when.
func (s Signature) Words(settings *association.Settings) phrase.Phrase {
	if s.Office == association.Chair {
		return phrase.New("minutes.chair", s.Name, When(s.Time, settings))
	}
	return phrase.New("minutes.secretary", s.Name, When(s.Time, settings))
}

// Words say them.
func (t Terms) Words() phrase.Phrase {
	return phrase.New("assembly.terms", cmp.Or(t.Quorum, "0"), t.ProxiesMax)
}

// Words say who acted for whom.
func (d *Deputy) Words() phrase.Phrase {
	if d.Holder == "" {
		return phrase.New("minutes.paper-ballot", d.For, d.BallotEnteredBy)
	}
	p := phrase.New("minutes.proxy", d.For, d.Holder)
	if d.ProxyEnteredBy != "" {
		p = phrase.New("minutes.paper-proxy", p, d.ProxyEnteredBy)
	}
	if d.BallotEnteredBy != "" {
		p = phrase.New("minutes.paper-ballot", p, d.BallotEnteredBy)
	}
	return p
}

// Times say how long people had to vote.
func (v *Vote) Times(settings *association.Settings) phrase.Phrase {
	if v.Closed.IsZero() {
		return phrase.New("vote.asked", When(v.Opened, settings))
	}
	return phrase.New("vote.held", When(v.Opened, settings), When(v.Closed, settings))
}

// Attendance says how many votes are in the room.
func (m *Sitting) Attendance() phrase.Phrase {
	return m.withQuorum(phrase.New("assembly.voices", m.Voices(), len(m.Electors())))
}

// Turnout says how many have voted.
func (m *Sitting) Turnout(v *Vote) phrase.Phrase {
	p := phrase.New("vote.turnout", v.Cast, len(m.Electors()))
	if v.Casters != 0 && v.Casters != v.Cast {
		p = phrase.New("vote.casters", p, v.Casters)
	}
	if m.Assembly != nil && v.Able != nil {
		p = phrase.New("vote.voices", p, v.Able.size())
	}
	return m.withQuorum(p)
}

func (m *Sitting) withQuorum(p phrase.Phrase) phrase.Phrase {
	if m.Needed() == 0 {
		return p
	}
	return phrase.New("vote.quorum", p, m.Needed())
}

// Manner says whether a vote is secret.
func (v *Vote) Manner() phrase.Phrase {
	if v.Hands != nil {
		return phrase.New("vote.by-hands")
	}
	if !v.IsSecret() {
		return phrase.New("vote.by-name")
	}
	var names []string
	for _, t := range v.Tellers {
		names = append(names, t.Name)
	}
	return phrase.New("vote.in-secret", strings.Join(names, ", "))
}

// Rule says what it takes to win.
func (v *Vote) Rule() phrase.Phrase {
	switch v.Majority {
	case "":
		return phrase.New("vote.judgment", v.Seats)
	case tally.Simple:
		return phrase.New("vote.simple")
	case tally.Absolute:
		return phrase.New("vote.absolute")
	default:
		return phrase.New("vote.qualified", v.Majority)
	}
}

// Outcome says what was decided, or why nothing was.
func (v *Vote) Outcome() phrase.Phrase {
	switch v.State {
	case Open:
		if v.Until != "" {
			return phrase.New("vote.open-until", v.Until.Time())
		}
		return phrase.New("vote.open")
	case Sealed:
		return phrase.New("vote.sealed", v.NextTeller().Name)
	case NoQuorum:
		return phrase.New("vote.no-quorum")
	case TooFew:
		return phrase.New("vote.too-few")
	case Cancelled:
		return v.cancellation()
	case Counted:
	}
	if m := v.Result.Motion; m != nil && m.Adopted {
		return phrase.New("vote.adopted", m.Yes, m.No, m.Abstain)
	} else if m != nil {
		return phrase.New("vote.rejected", m.Yes, m.No, m.Abstain)
	}
	var elected, undecided []string
	for _, p := range v.Result.Ranking {
		if p.Elected {
			elected = append(elected, p.Candidate)
		} else if p.Undecided {
			undecided = append(undecided, p.Candidate)
		}
	}
	chosen := phrase.New("vote.chosen", cmp.Or(strings.Join(elected, ", "), "–"))
	if undecided != nil {
		return phrase.New("vote.tie", chosen, strings.Join(undecided, ", "))
	}
	return chosen
}

// cancellation also says what was known of the result, or could be.
func (v *Vote) cancellation() phrase.Phrase {
	p := phrase.New("vote.cancelled", v.Reason)
	switch h := v.Hands; {
	case h != nil:
		return phrase.New("vote.cancelled.hands", p, h[tally.Yes], h[tally.No], h[tally.Abstain])
	case v.Cast > 0 && v.Peeled == len(v.Tellers)-1:
		return phrase.New("vote.cancelled.teller", p, v.Tellers[v.Peeled].Name)
	}
	return p
}
