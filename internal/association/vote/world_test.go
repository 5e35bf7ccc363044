package vote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"grange/internal/association"
	"grange/internal/association/associationtest"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

type member struct {
	*people.Person
	voter string
	keys  [][]byte
}

// world has members m00, m01 and so on. The first is the chair, the second the secretary.
type world struct {
	*associationtest.World
	Service
	t                *testing.T
	ctx              context.Context
	m                []*member
	chair, secretary *people.Person
}

var yes, no = tally.Marks{tally.Yes}, tally.Marks{tally.No}

func newWorld(t *testing.T, members int, options ...storetest.Option) *world {
	w := &world{World: associationtest.New(t, options...), t: t, ctx: t.Context()}
	w.Service = New(w.World.Affairs)
	for i := range members {
		p, _ := w.Login(fmt.Sprintf("m%02d", i), signers[min(i, 2):min(i+1, 2)]...)
		w.m = append(w.m, &member{Person: p, voter: w.Admit(p).ID})
	}
	w.chair, w.secretary = w.m[0].Person, w.m[1].Person
	return w
}

// reset gives a member a password and a new key, as an administrator can.
func (w *world) reset(m *member) (session *people.Session, recoveryCode string) {
	_, link, err := w.People.RecoveryLink(w.ctx, mailboxtest.Operator, m.ID, nil)
	w.Must(err)
	a := mailboxtest.Attempt(m.Name, mailboxtest.Password)
	session, recoveryCode, err = w.People.AcceptRecovery(w.ctx, link, "", a.Password, a.Client, a.Agent)
	w.Must(err)
	m.keys, err = session.PrivateKeys()
	w.Must(err)
	return session, recoveryCode
}

// party admits one as it is given.
func (w *world) party(name string, p association.Party) string {
	p.ID, p.Name = association.NewID(), name
	if p.Periods == nil {
		p.Periods = []association.Period{{Status: association.Member, Since: "2020-01-01"}}
	}
	w.Must(w.World.Affairs.Save(w.ctx, mailboxtest.Operator, &p, ""))
	return p.ID
}

func motion() Question {
	return Question{ID: association.NewID(), Title: "Move the address", Rules: tally.Rules{Majority: tally.Simple}}
}

func election() Question {
	return Question{ID: association.NewID(), Title: "The board", Rules: tally.Rules{
		Grades: tally.List("Excellent,Good,Fair,Poor,Reject"), Candidates: tally.List("Ada,Bob,Cléo"), Seats: 3,
	}}
}

// secret makes the chair and the secretary tellers.
func (w *world) secret(q Question) Question {
	for _, m := range w.m[:2] {
		if q.Tellers = append(q.Tellers, Teller{Person: m.ID}); m.keys == nil {
			w.reset(m)
		}
	}
	return q
}

func (w *world) start(terms Terms, q Question) Ref {
	w.t.Helper()
	w.Must(w.Start(w.ctx, w.chair, "", terms, q))
	return Ref{q.ID, q.ID}
}

func (w *world) cast(r Ref, by *member, voter string, marks tally.Marks) error {
	_, err := w.Cast(w.ctx, by.Person, r, voter, marks)
	return err
}

func (w *world) agree(r Ref, members ...*member) {
	w.t.Helper()
	for _, m := range members {
		w.Must(w.cast(r, m, m.voter, yes))
	}
}

func (w *world) sitting(id string) *Sitting {
	w.t.Helper()
	m, err := w.Sitting(w.ctx, w.chair, id)
	w.Must(err)
	return m
}

// finish closes a vote, and has its tellers do their part.
func (w *world) finish(r Ref) *Vote {
	w.t.Helper()
	if m := w.sitting(r.Sitting); !m.isDecided(m.Vote(r.Vote)) {
		w.Pass(m.ClosesFrom(m.Vote(r.Vote)).Sub(w.Now()))
	}
	w.Must(w.Close(w.ctx, w.chair, r))
	for i := 0; ; i++ {
		if v := w.sitting(r.Sitting).Vote(r.Vote); v.IsOver() {
			return v
		}
		w.Must(w.Peel(w.ctx, w.m[i].Person, w.m[i].keys, r))
	}
}

const denied = "denied"

// refused wants a refusal by the key of its phrase, or denied.
func (w *world) refused(key string, err error) {
	w.t.Helper()
	if phrase.HasKey(err, key) {
		return
	}
	if key != denied || !errors.Is(err, association.ErrDenied) {
		w.t.Errorf("got %v, want %s", err, key)
	}
}

func (w *world) equal(got, want any) {
	w.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("got %v, want %v", got, want)
	}
}

// locked reads a document that must refuse to be deleted.
func (w *world) locked(d *association.Document) []byte {
	w.t.Helper()
	w.equal(errors.Is(w.World.Affairs.DeleteDocument(w.ctx, *d), store.ErrLocked), true)
	o, err := w.World.Affairs.OpenDocument(w.ctx, d.ID)
	w.Must(err)
	defer o.Close()
	body, err := o.Open(w.ctx, 0, d.Size)
	w.Must(err)
	defer body.Close()
	all, err := io.ReadAll(body)
	w.Must(err)
	return all
}
