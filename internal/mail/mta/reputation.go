package mta

import (
	"cmp"
	"context"
	"net/netip"
	"time"
)

// Reputation is what all nodes have seen of a sender in the last one or two months. A sender is the domain that vouches
// for a message, else the network that it comes from: nobody can spoil a name that he cannot prove.
type Reputation string

// The reputations. A sender of whom little is known has the empty one.
const (
	Good Reputation = "good"
	Bad  Reputation = "bad"
)

// greylistDelay is how long a doubtful sender has to wait (RFC 6647, 5).
const greylistDelay = time.Minute

// networkOf is what one sender usually has for himself.
func networkOf(ip netip.Addr) string {
	bits := 24
	if ip.Is6() {
		bits = 64
	}
	return netip.PrefixFrom(ip, bits).Masked().String()
}

// recall adds the sender's reputation to a judgement.
func (m *MTA) recall(ctx context.Context, e *Envelope, s secret, j *judgement) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	j.sender = s.hash("sender", cmp.Or(j.Authenticated, networkOf(e.Client)))
	seen, err := m.sum(ctx, reputations, j.sender)
	switch good, bad := seen[string(Good)], seen[string(Bad)]; {
	case bad >= 10 && bad > 9*good:
		j.Reputation = Bad
	case good >= 3 && good > 4*bad:
		j.Reputation = Good
	}
	j.doubtful = j.Reputation == Bad || j.Authenticated == "" && j.Reputation != Good
	// Millions share the domain of a large provider, so only a network's mail is junk for its name alone. That does not
	// count against it again, or it could never recover.
	if j.Reputation == Bad && j.Authenticated == "" {
		j.Junk, j.sender = true, ""
	}
	return err
}

// rate counts a message for its sender's reputation.
func (m *MTA) rate(j *judgement, junk bool) {
	if j.sender == "" || j.refusal != nil && !m.strangers.Allow() {
		return
	}
	as := Good
	if junk {
		as = Bad
	}
	m.count(reputations, j.sender, string(as), 1)
}

// greylist lets a sender in who has tried before, at any node.
func (m *MTA) greylist(ctx context.Context, e *Envelope, s secret, j *judgement) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	now, key := m.o.Now(), s.hash("greylist", cmp.Or(j.Authenticated, networkOf(e.Client)), domainOf(e.From), e.To[0])
	for _, partition := range greylisted.all(now) {
		first, err := readRow[time.Time](ctx, m, partition, key)
		switch {
		case err != nil:
			return err
		case first.IsZero():
		case now.Sub(*first) < greylistDelay:
			return errGreylisted
		default:
			return nil
		}
	}
	if !m.strangers.Allow() {
		return nil // a flood must not lock out honest senders, whom we could not remember
	}
	return cmp.Or(upsertRow(ctx, m, greylisted.at(now), key, func(first *time.Time) bool {
		*first = now
		return true
	}), error(errGreylisted))
}
