package vote

// The log of the cluster, revisions and backups all keep the order of writes. So a ballot that is ever stored in the
// clear while others are still coming can be linked to who voted at that moment, wherever it is put.
//
// Secret ballots therefore go through a decryption mix (Chaum, "Untraceable electronic mail", 1981). Each is sealed to
// all tellers, one layer inside the other, and all of a vote have the same length. After closing, each teller takes her
// layer off all of them in memory, and only the sorted list is stored. The randomness of HPKE is kept nowhere, so
// nobody can seal an entry of that list again to see where it came from.

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"grange/internal/association"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

const (
	// TellersMax is how many a vote can have. Each makes it more secret, and easier to lose.
	TellersMax = 3
	// castersMin is how many different people must have cast ballots. Of two, each would know the other's.
	castersMin = 3
)

// Teller is somebody without whom the ballots cannot be read.
type Teller struct {
	Person string `json:"person"`
	Name   string `json:"name"`
	// Key is her public key when the vote began. An administrator who resets her login gets another one, which opens
	// no ballot, not even a later one.
	Key people.KeyPair `json:"key"`
}

func (s Service) tellers(named []Teller) (all []Teller, _ error) {
	for i, one := range named {
		if i >= TellersMax || slices.ContainsFunc(all, func(t Teller) bool { return t.Person == one.Person }) {
			return nil, refuse("vote.bad-tellers")
		}
		p, err := s.people().Person(one.Person)
		if err != nil {
			return nil, err
		}
		if p.Key == nil || p.KeyInEscrow() || p.State != people.Active {
			return nil, association.Refuse(phrase.New("vote.teller-keyless", p.Label()))
		}
		all = append(all, Teller{p.ID, nameOf(p), people.KeyPair{KEM: p.Key.KEM, Public: p.Key.Public}})
	}
	return all, nil
}

func (m *Sitting) hasTeller(p *people.Person) bool {
	return slices.ContainsFunc(m.Votes, func(v *Vote) bool {
		return slices.ContainsFunc(v.Tellers, func(t Teller) bool { return t.Person == p.ID })
	})
}

// NextTeller is whose turn it is; nil: nobody's.
func (v *Vote) NextTeller() *Teller {
	if v.State != Sealed {
		return nil
	}
	return &v.Tellers[v.Peeled]
}

// layer binds a seal to its vote, so that a teller cannot be made to open it in another one.
func (r Ref) layer(teller int) string {
	return fmt.Sprintf("ballot %s %s %d", r.Sitting, r.Vote, teller)
}

func (v *Vote) mixKey() string { return fmt.Sprintf("%s/%d", v.ID, v.Peeled) }

func (v *Vote) seal(r Ref, content []byte) (_ []byte, err error) {
	for i, t := range slices.Backward(v.Tellers) {
		if content, err = (&people.Person{Key: &t.Key}).SealTo(content, r.layer(i)); err != nil {
			return nil, err
		}
	}
	return content, nil
}

// passOn hands ballots to the next teller, or counts them if none is left.
func (t step) passOn(ctx context.Context, v *Vote, contents [][]byte) error {
	slices.SortFunc(contents, bytes.Compare) // this is what unlinks them
	if contents = slices.CompactFunc(contents, bytes.Equal); len(contents) != v.Cast {
		return errDamaged // a copy of a ballot would give it away
	}
	if v.IsSecret() {
		mixTable.Put(t.Txn, v.mixKey(), &contents)
	}
	if v.State = Sealed; v.Peeled < len(v.Tellers) {
		return nil
	}
	ballots, err := t.ballots(ctx, v)
	v.count(ballots)
	return err
}

// Peel has a teller take her layer off, with the private keys of her session. The last one is shown the result no
// sooner than it is stored. With the stored bytes she can read it before.
func (s Service) Peel(ctx context.Context, by *people.Person, keys [][]byte, r Ref) error {
	err := s.change(ctx, by, r.Sitting, onVote(r, func(t step, v *Vote) error {
		if next := v.NextTeller(); next == nil || next.Person != by.ID {
			return refuse("vote.not-your-turn")
		}
		sealed, err := mixTable.Get(ctx, t.Step, v.mixKey())
		if err != nil {
			return err
		}
		var opened [][]byte
		for _, key := range keys {
			for _, content := range *sealed {
				if inner, err := people.OpenSealed(key, content, r.layer(v.Peeled)); err == nil {
					opened = append(opened, inner)
				}
			}
		}
		if opened == nil {
			return refuse("vote.key-lost")
		}
		v.Peeled++
		err = t.passOn(ctx, v, opened)
		t.saveVote(v)
		return err
	}))
	if err != nil {
		return err
	}
	return s.handOn(ctx, by, r)
}
