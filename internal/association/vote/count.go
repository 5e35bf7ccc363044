package vote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

var errDamaged = errors.New("vote: the stored ballots are damaged")

func (v *Vote) allHaveVoted() bool { return v.Cast >= v.Able.size() }

// ClosesFrom is when a vote without a last day can be closed although ballots are missing. Else who presides could stop
// as soon as her friends have voted; or after one ballot more than theirs, which she would then know.
func (m *Sitting) ClosesFrom(v *Vote) time.Time {
	withMost, without := 24*time.Hour, 72*time.Hour
	if m.Assembly != nil {
		withMost, without = 2*time.Minute, 10*time.Minute
	}
	wait := without
	if 2*v.Cast > v.Able.size() {
		wait = withMost
	}
	return slices.MaxFunc([]time.Time{v.Opened.Add(wait), v.Grew.Add(withMost)}, time.Time.Compare)
}

// isDecided tells whether no ballot can come any more, unless somebody joins the assembly.
func (m *Sitting) isDecided(v *Vote) bool { return !v.TakesBallots(m.today) || v.allHaveVoted() }

// MayClose tells whether the reader can close a vote. One by itself that is decided does not wait for who presides.
func (m *Sitting) MayClose(v *Vote) bool {
	if m.isDecided(v) {
		return v.State == Open && (m.Presides || m.Assembly == nil)
	}
	return m.Presides && v.Until == "" && !m.now.Before(m.ClosesFrom(v))
}

// MayCancel tells whether the reader can end a vote without a result. Once it is decided it is closed instead: she may
// know the result. A vote that waits for a teller, and a show of hands, which can be mistyped, are the exceptions.
func (m *Sitting) MayCancel(v *Vote) bool {
	return m.Presides && (!m.isDecided(v) || v.State == Sealed ||
		v.Hands != nil && v.State == Counted && m.Assembly.Stage == Begun)
}

// Close ends a vote. An open one is counted and published; a secret one goes to its tellers.
func (s Service) Close(ctx context.Context, by *people.Person, r Ref) error {
	err := s.change(ctx, by, r.Sitting, onVote(r, func(t step, v *Vote) error {
		if v.State != Open {
			return nil
		}
		if !t.MayClose(v) {
			return association.ErrDenied
		}
		var contents [][]byte
		casters := map[string]bool{}
		err := ballotTable.Scan(ctx, t.Step, v.voterKey(""), func(_ string, e *envelope) error {
			contents, casters[e.By] = append(contents, e.Content), true
			return nil
		})
		v.Closed, v.Casters = t.Now, len(casters)
		switch {
		case err != nil:
		case v.Cast == 0 || t.Assembly == nil && v.Cast < t.Needed(): // an assembly had its quorum when it was asked
			v.State = NoQuorum
		case v.IsSecret() && len(casters) < castersMin:
			v.State = TooFew
		default:
			err = t.passOn(ctx, v, contents)
		}
		t.saveVote(v)
		return err
	}))
	if err != nil {
		return err
	}
	return s.handOn(ctx, by, r)
}

// Cancel ends a vote without a result. It stays in the list, with the reason.
func (s Service) Cancel(ctx context.Context, by *people.Person, r Ref, reason string) error {
	return s.change(ctx, by, r.Sitting, onVote(r, func(t step, v *Vote) error {
		if !t.Presides {
			return association.ErrDenied
		}
		if !t.MayCancel(v) {
			return refuse("vote.decided")
		}
		v.State, v.Result, v.Reason = Cancelled, nil, withBrackets(reason, nameOf(by))
		t.saveVote(v)
		return association.CheckName(reason)
	}))
}

func (v *Vote) count(ballots []tally.Ballot) { v.State, v.Result = Counted, new(v.Count(ballots)) }

func (v *Vote) shownHands() (all []tally.Ballot) {
	for answer, n := range v.Hands {
		all = append(all, slices.Repeat([]tally.Ballot{{Marks: tally.Marks{byte(answer)}}}, n)...)
	}
	return all
}

// ballots reads those of a vote that has no layer left, in the order of their codes.
func (t step) ballots(ctx context.Context, v *Vote) (all []tally.Ballot, err error) {
	add := func(content []byte, name string) {
		if len(content) > codeLength && v.Fits(content[codeLength:]) {
			all = append(all, tally.Ballot{Marks: content[codeLength:], Note: string(content[:codeLength]) + name})
		}
	}
	switch {
	case v.Hands != nil:
		all = v.shownHands()
	case v.IsSecret():
		mixed, err := mixTable.Get(ctx, t.Step, v.mixKey())
		if err != nil {
			return nil, err
		}
		for _, content := range *mixed {
			add(content, "")
		}
	default:
		err = ballotTable.Scan(ctx, t.Step, v.voterKey(""), func(key string, e *envelope) error {
			if voter := t.Voter(strings.TrimPrefix(key, v.voterKey(""))); voter != nil {
				add(e.Content, " "+withBrackets(voter.Name, e.ByName))
			}
			return nil
		})
		slices.SortFunc(all, func(a, b tally.Ballot) int { return strings.Compare(a.Note, b.Note) })
	}
	if err == nil && len(all) != v.Cast {
		err = errDamaged
	}
	return all, err
}

func withBrackets(text, remark string) string {
	if remark == "" {
		return text
	}
	return text + " (" + remark + ")"
}

// Ballots are those of a vote that is counted, and none before.
func (s Service) Ballots(ctx context.Context, by *people.Person, r Ref) (all []tally.Ballot, err error) {
	err = s.view(ctx, by, r.Sitting, onVote(r, func(t step, v *Vote) (err error) {
		if v.State == Counted {
			all, err = t.ballots(ctx, v)
		}
		return err
	}))
	return all, err
}

// Publish puts the ballots of a counted vote under Object Lock, unless they are. Whatever counts a vote calls it; if
// the node stopped in between, any reader can.
func (s Service) Publish(ctx context.Context, by *people.Person, r Ref) error {
	var file []byte
	err := s.view(ctx, by, r.Sitting, onVote(r, func(t step, v *Vote) error {
		if v.State != Counted || v.File != nil {
			return nil
		}
		ballots, err := t.ballots(ctx, v)
		deputies, failure := t.deputies(ctx, v)
		said := []phrase.Phrase{v.Manner(), t.Turnout(v), v.Times(t.Settings)}
		for _, d := range deputies {
			said = append(said, d.Words())
		}
		comments := []string{fmt.Sprintf("%s, %s", t.Settings.Name, t.Day), v.Title}
		for _, p := range said {
			comments = append(comments, association.Say(s.Affairs.LanguageOf(t.Settings.Language), p))
		}
		comments = append(comments, "grange association vote tally FILE")
		file = (&tally.File{Rules: v.Rules, Ballots: ballots}).Bytes(comments...)
		return cmp.Or(err, failure)
	}))
	if err != nil || file == nil {
		return err
	}
	document, err := s.lock(ctx, "ballots-"+r.Vote+".txt", file)
	if err != nil {
		return err
	}
	return s.change(ctx, by, r.Sitting, onVote(r, func(t step, v *Vote) error {
		if v.File == nil {
			v.File = &document
			t.saveVote(v)
		}
		return nil
	}))
}

func (s Service) lock(ctx context.Context, name string, content []byte) (association.Document, error) {
	return s.Affairs.PutDocument(ctx, name, bytes.NewReader(content), s.Affairs.Now().AddDate(keepYears, 0, 0))
}
