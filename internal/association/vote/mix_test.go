package vote

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"regexp"
	"slices"
	"sync"
	"testing"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/raft/raftgroup"
	"grange/internal/store/storetest"
)

// wiretap keeps every command of every consensus group, in order. All that is on disks and in backups follows from
// them, since these records are too small for blocks. The store has no key, which is the same as having it.
type wiretap struct {
	raftgroup.Proposer
	mu  sync.Mutex
	log []byte
}

func (w *wiretap) Propose(ctx context.Context, g id.Group, command []byte) ([]byte, error) {
	w.mu.Lock()
	w.log = append(w.log, command...)
	w.mu.Unlock()
	return w.Proposer.Propose(ctx, g, command)
}

// take gives what was written since the last call, followed by all base64 in it, decoded.
func (w *wiretap) take() [][]byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := [][]byte{w.log}
	for _, text := range regexp.MustCompile(`[A-Za-z0-9+/]{16,}=*`).FindAllString(string(w.log), -1) {
		if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
			all = append(all, raw)
		}
	}
	w.log = nil
	return all
}

// The operator knows who voted when, and what was written then. He wins if he finds her tracking code in it, or if
// length or order lead him to it. The same attack must succeed on an open vote, and with the keys of both tellers.
func TestOperatorWithEveryStoredByteAndOneTellerLinksNoBallot(t *testing.T) {
	const voters, plain, layer = 16, codeLength + 3, 48
	tap := &wiretap{}
	w := newWorld(t, voters, func(o *storetest.Options) { tap.Proposer, o.Replica.Proposer = o.Replica.Proposer, tap })
	written := map[string][][]byte{} // by code
	hold := func(q Question) Ref {
		r := w.start(Terms{}, q)
		clear(written)
		for i, m := range w.m {
			tap.take()
			code, err := w.Cast(w.ctx, m.Person, r, m.voter, tally.Marks{byte(i % 5), byte(i / 5), 0})
			w.Must(err)
			written[code] = tap.take()
		}
		w.finish(r)
		return r
	}
	linked := func(r Ref, tellers ...int) (n int) {
		for code, known := range written {
			for _, teller := range tellers {
				for _, sealed := range known {
					inner, _ := people.OpenSealed(w.m[teller].keys[0], sealed, r.layer(teller))
					known = append(known, inner)
				}
			}
			if bytes.Contains(bytes.Join(known, nil), []byte(code)) {
				n++
			}
		}
		return n
	}
	w.equal(linked(hold(election())), voters)
	r := hold(w.secret(election()))
	w.equal([]int{linked(r), linked(r, 0), linked(r, 1), linked(r, 0, 1)}, []int{0, 0, 0, voters})

	// After closing, each layer is written once: all of one length, in an order that follows from the bytes alone.
	after := tap.take()
	for layers := range 3 {
		list := slices.DeleteFunc(slices.Clone(after), func(b []byte) bool { return len(b) != plain+layers*layer })
		w.equal(len(list), voters)
		w.equal(slices.IsSortedFunc(list, bytes.Compare), true)
	}
	for _, m := range w.m {
		w.equal(bytes.Contains(after[0], []byte(m.voter)), false)
	}
	for _, teller := range w.m[:2] {
		w.equal(bytes.Contains(bytes.Join(after, nil), teller.keys[0]), false)
	}
	// Nor does it help to seal the published ballots again.
	ballots, err := w.Ballots(w.ctx, w.chair, r)
	w.Must(err)
	for _, b := range ballots {
		again, err := w.sitting(r.Sitting).Votes[0].seal(r, append([]byte(b.Note), b.Marks...))
		w.Must(err)
		w.equal(written[b.Note] == nil || bytes.Contains(bytes.Join(written[b.Note], nil), again), false)
	}
}

func TestResetLoginOfATellerOpensNothingUntilSheFindsHerRecoveryCode(t *testing.T) {
	w := newWorld(t, 3)
	teller := w.m[0]
	_, code := w.reset(teller)
	r, other := w.start(Terms{}, w.secret(motion())), w.start(Terms{}, w.secret(motion()))
	w.refused("vote.not-your-turn", w.Peel(w.ctx, w.chair, teller.keys, r))
	session, _ := w.reset(teller)
	for _, r := range []Ref{r, other} {
		w.agree(r, w.m...)
		w.Must(w.Close(w.ctx, w.chair, r))
	}
	w.refused("vote.not-your-turn", w.Peel(w.ctx, w.secretary, w.m[1].keys, r))
	w.refused("vote.key-lost", w.Peel(w.ctx, w.chair, teller.keys, r))
	w.Must(w.Cancel(w.ctx, w.secretary, other, "a key is lost"))
	p, err := w.People.Reopen(w.ctx, session, mailboxtest.Attempt(teller.Name, ""), code)
	w.Must(err)
	teller.keys = p.PrivateKeys(teller.keys[0])
	w.equal(w.finish(r).Result.Motion.Yes, 3)
	w.refused("vote.not-your-turn", w.Peel(w.ctx, w.chair, teller.keys, other))
}

func TestBallotsOfTwoPeopleStaySealedHoweverManyProxiesTheyHold(t *testing.T) {
	w := newWorld(t, 3)
	paper := w.party("Granny", association.Party{})
	r := w.start(Terms{ProxiesMax: 1}, w.secret(motion()))
	w.refused(denied, w.cast(r, w.m[0], paper, yes))
	w.Must(w.SetProxy(w.ctx, w.chair, r.Sitting, paper, w.m[2].voter))
	w.Must(w.cast(r, w.m[2], paper, no))
	w.agree(r, w.m[1:]...)
	w.equal(w.finish(r).State, TooFew)
	w.refused("vote.not-your-turn", w.Peel(w.ctx, w.chair, w.m[0].keys, r))
}

func TestTellerPassesOnNoListWithACopiedBallot(t *testing.T) {
	w := newWorld(t, 3)
	r := w.start(Terms{}, w.secret(motion()))
	w.agree(r, w.m...)
	w.Must(w.Close(w.ctx, w.chair, r))
	w.Must(w.change(w.ctx, w.chair, r.Sitting, onVote(r, func(t step, v *Vote) error {
		list, err := mixTable.Get(w.ctx, t.Step, v.mixKey())
		(*list)[0] = (*list)[2]
		mixTable.Put(t.Txn, v.mixKey(), list)
		return err
	})))
	w.equal(errors.Is(w.Peel(w.ctx, w.chair, w.m[0].keys, r), errDamaged), true)
}
