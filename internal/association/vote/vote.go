package vote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

const (
	candidatesMax = 40
	gradesMax     = 7
	votesMax      = 50 // of an assembly
	codeLength    = 12 // 60 bits
)

// State is how far a vote is. It never goes back.
type State string

// All but the first two are final, except that a show of hands can be cancelled while its assembly lasts.
const (
	Open      State = "open"
	Sealed    State = "sealed" // it is closed, and waits for a teller
	Counted   State = "counted"
	NoQuorum  State = "no-quorum"
	TooFew    State = "too-few" // for the ballots to stay secret
	Cancelled State = "cancelled"
)

// Question is what a vote is about. It never changes.
type Question struct {
	// ID is from association.NewID. Asking twice with the same one makes one vote.
	ID    string `json:"id"`
	Title string `json:"title"`
	Text  string `json:"text,omitempty"`
	tally.Rules
	// Until is the last day for ballots; "": see Sitting.ClosesFrom.
	Until association.Day `json:"until,omitempty"`
	// Tellers make it secret. Who asks sets only their Person.
	Tellers []Teller `json:"tellers,omitempty"`
	// Hands are the numbers of yes, no and abstain that were shown in an assembly; nil: it is by ballot.
	Hands *[3]int `json:"hands,omitempty"`
}

// Vote is a question with what became of it.
type Vote struct {
	Question
	Number int       `json:"number"` // in its sitting
	State  State     `json:"state"`
	Opened time.Time `json:"opened,omitzero"`
	Closed time.Time `json:"closed,omitzero"`
	Electorate
	// Cast counts the ballots, and ByProxy those of each holder for others.
	Cast    int            `json:"cast"`
	ByProxy map[string]int `json:"by_proxy,omitempty"`
	// Casters is how many different people have cast them, once it is closed.
	Casters int `json:"casters,omitempty"`
	// Peeled is how many tellers have taken their layer off.
	Peeled int `json:"peeled,omitempty"`
	// Reason is why it was cancelled, and by whom.
	Reason string                `json:"reason,omitempty"`
	Result *tally.Result         `json:"result,omitempty"`
	File   *association.Document `json:"file,omitempty"`
}

// IsSecret tells whether ballots are sealed.
func (q *Question) IsSecret() bool { return len(q.Tellers) > 0 }

func (q *Question) same(other Question) bool {
	one := *q
	sameTellers := slices.EqualFunc(one.Tellers, other.Tellers, func(a, b Teller) bool { return a.Person == b.Person })
	one.Tellers, other.Tellers = nil, nil
	return sameTellers && bytes.Equal(db.Encode(&one), db.Encode(&other))
}

// IsOver tells whether its state is final.
func (v *Vote) IsOver() bool { return v.State != Open && v.State != Sealed }

// TakesBallots tells whether it does on a day.
func (v *Vote) TakesBallots(today association.Day) bool {
	return v.State == Open && (v.Until == "" || today <= v.Until)
}

// Ref names a vote. One by itself has the id of its sitting.
type Ref struct{ Sitting, Vote string }

func onVote(r Ref, f func(step, *Vote) error) func(step) error {
	return func(t step) error {
		if v := t.Vote(r.Vote); v != nil {
			return f(t, v)
		}
		return association.ErrNotFound
	}
}

// Start opens a vote by itself, for those who are members today, or for the people of a circle.
func (s Service) Start(ctx context.Context, by *people.Person, circle string, terms Terms, q Question) error {
	same := func(was *Sitting) bool { return was.Votes[0].same(q) }
	return s.create(ctx, by, &Sitting{ID: q.ID, Circle: circle, Terms: terms}, same, func(t step) error {
		t.Day = t.Today
		roll, err := s.currentRoll(ctx, t.Sitting)
		if err != nil {
			return err
		}
		t.setRoll(roll)
		rollTable.Put(t.Txn, "", &t.Roll)
		return s.addVote(t, q)
	})
}

// Ask opens a vote in an assembly that has its quorum, or records a show of hands.
func (s Service) Ask(ctx context.Context, by *people.Person, id string, q Question) error {
	q.Until = ""
	err := s.preside(ctx, by, id, Begun, func(t step) error {
		switch was := t.Vote(q.ID); {
		case was == nil:
			return s.addVote(t, q)
		case !was.same(q):
			return ErrFormUsed
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.Publish(ctx, by, Ref{id, q.ID})
}

func (s Service) addVote(t step, q Question) error {
	v := &Vote{Question: q, Number: len(t.Votes) + 1, State: Open, Opened: t.Now}
	t.admit(v)
	voices := v.Able.size()
	err := cmp.Or(association.CheckName(q.Title), association.CheckTexts(4000, q.Text),
		association.CheckTexts(100, slices.Concat(q.Grades, q.Candidates)...))
	switch {
	case err != nil:
		return err
	case !association.IsID(q.ID) || len(t.Votes) >= votesMax:
		return refuse("affairs.too-many")
	case q.Check() != nil || len(q.Candidates) > candidatesMax || len(q.Grades) > gradesMax ||
		q.Seats > len(q.Candidates):
		return association.Refuse(phrase.New("vote.bad-rules", candidatesMax, gradesMax))
	case q.Until != "" && q.Until <= t.Today:
		return refuse("vote.too-short")
	case voices < max(1, t.Needed()):
		return association.Refuse(phrase.New("vote.few-voices", voices, max(1, t.Needed())))
	case q.IsSecret() && t.loginsIn(v) < castersMin:
		return refuse("vote.few-for-secret")
	}
	if h := q.Hands; h != nil {
		v.Cast = h[0] + h[1] + h[2]
		if t.Assembly == nil || !q.IsMotion() || q.IsSecret() || slices.Min(h[:]) < 0 || v.Cast == 0 ||
			max(v.Cast, slices.Max(h[:])) > voices {
			return association.Refuse(phrase.New("vote.bad-hands", voices))
		}
		v.count(v.shownHands())
		t.showHandsOfHolders(v)
	}
	v.Tellers, err = s.tellers(q.Tellers)
	t.saveVote(v)
	return err
}

// envelope is the ballot of a voter. It is written once, and never changed or deleted.
type envelope struct {
	// By is the id of the person who cast it, and ByName her name if it is not her own.
	By     string `json:"by"`
	ByName string `json:"by_name,omitempty"`
	// Content is the tracking code and the marks; in a secret vote, sealed.
	Content []byte `json:"content"`
}

// voterKey is the key of a voter's ballot or deputies. With "" it is the prefix of all those of the vote.
func (v *Vote) voterKey(voter string) string { return v.ID + "/" + voter }

// Paper is a ballot that somebody may cast, or that was cast in her name.
type Paper struct {
	*Voter
	Right Right
	// Cast says that it is in the box, and By who else than the voter put it there.
	Cast bool
	By   string
}

// Poll is a vote as one person finds it.
type Poll struct {
	Sitting *Sitting
	Vote    *Vote
	// Papers are hers, her own first.
	Papers   []Paper
	Deputies []*Deputy
}

// Poll reads one.
func (s Service) Poll(ctx context.Context, by *people.Person, r Ref) (p Poll, err error) {
	err = s.view(ctx, by, r.Sitting, onVote(r, func(t step, v *Vote) (err error) {
		p.Sitting, p.Vote = t.Sitting, v
		if p.Papers, err = t.papers(ctx, v); err == nil {
			p.Deputies, err = t.deputies(ctx, v)
		}
		return err
	}))
	return p, err
}

func (t step) papers(ctx context.Context, v *Vote) ([]Paper, error) {
	var own, others []Paper
	for _, voter := range t.Roll {
		p := Paper{Voter: voter, Right: t.right(v, voter)}
		if voter.Person != t.Reader.ID && (p.Right == "" || v.State != Open) {
			continue
		}
		e, err := ballotTable.Get(ctx, t.Step, v.voterKey(voter.ID))
		if err == nil {
			p.Cast, p.By = true, e.ByName
		} else if !errors.Is(err, association.ErrNotFound) {
			return nil, err
		}
		if voter.Person == t.Reader.ID {
			own = append(own, p)
		} else {
			others = append(others, p)
		}
	}
	return slices.Concat(own, others), nil
}
