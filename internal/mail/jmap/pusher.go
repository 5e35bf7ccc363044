package jmap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/identity/people"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/lib/timestamp"
	"grange/internal/mail/mailbox"
	"grange/internal/netx/webpush"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// maxPendingPushes bounds the changed accounts. More are dropped.
	maxPendingPushes = 2048
	maxPushesAtOnce  = 16
	// A push service that answers 429 is left alone for a time between these.
	minPushBackoff, maxPushBackoff = time.Minute, time.Hour
)

// PusherOptions are the parts of a Pusher. All are needed.
type PusherOptions struct {
	Store     *store.Store
	People    *people.People
	Mailboxes *mailbox.Service
	Sender    *webpush.Sender
	Now       func() time.Time
	Logger    *slog.Logger
}

// Pusher keeps push subscriptions (RFC 8620, 7.2), and tells them of the changes that this node commits. It runs on
// every node that can change a mailbox, whether or not that serves JMAP.
//
// A node records the new state in a subscription before it sends, so each state is pushed at most once in the cluster.
// A message is only a hint: one that is lost is not sent again, unless the push service asked for a pause.
type Pusher struct {
	o       PusherOptions
	wake    chan struct{}
	sending *semaphore.Weighted
	due     webpush.Queue[id.Account, changedMailbox]
	key     atomic.Pointer[string] // see serverKey

	mu      sync.Mutex
	changed map[id.Account]bool
	// throttled are the accounts whose changes are tried again every minPushBackoff.
	throttled map[id.Account]bool
}

// changedMailbox is that of an account. group is empty for the subscriber's own.
type changedMailbox struct {
	account id.Account
	group   string
}

// NewPusher starts nothing.
func NewPusher(o PusherOptions) *Pusher {
	return &Pusher{
		o: o, wake: make(chan struct{}, 1), sending: semaphore.NewWeighted(maxPushesAtOnce),
		changed: map[id.Account]bool{}, throttled: map[id.Account]bool{},
	}
}

func (p *Pusher) isAvailable() bool { return p.o.People.HasFormat(format.Five) }

// serverKey returns the public VAPID key (RFC 9749), or "" while there is none to be had.
func (p *Pusher) serverKey(ctx context.Context) string {
	if key := p.key.Load(); key != nil {
		return *key
	}
	if !p.isAvailable() || quorum.IsStale(ctx) { // the first use generates the key, which needs a majority
		return ""
	}
	key, err := p.o.Sender.PublicKey(ctx)
	if err != nil {
		p.warn(ctx, err)
		return ""
	}
	p.key.Store(&key)
	return key
}

// Changed notes that the mailbox of an account has changed. It returns at once. A nil Pusher ignores it.
func (p *Pusher) Changed(account id.Account) {
	if p == nil || !p.o.Store.HasServiceBucket(pushBucket) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.changed) < maxPendingPushes {
		p.changed[account] = true
	}
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// Run sends messages, and once a day deletes the subscriptions that have ended, until ctx ends.
func (p *Pusher) Run(ctx context.Context) {
	var senders sync.WaitGroup
	defer senders.Wait()
	daily, retries := time.Tick(24*time.Hour), time.Tick(minPushBackoff)
	var gathered <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-daily:
			p.warn(ctx, panics.Do("jmap push", func() error { return p.deleteEnded(ctx) }))
		case <-retries:
			for account := range p.take(&p.throttled) {
				p.Changed(account)
			}
		case <-p.wake:
			gathered = cmp.Or(gathered, time.After(webpush.Interval))
		case <-gathered:
			gathered = nil
			p.warn(ctx, panics.Do("jmap push", func() error { return p.dispatch(ctx, &senders) }))
		}
	}
}

// take returns one of the sets of accounts, and leaves it empty.
func (p *Pusher) take(set *map[id.Account]bool) map[id.Account]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := *set
	*set = map[id.Account]bool{}
	return taken
}

func (p *Pusher) warn(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !errors.Is(err, quorum.ErrNoMajority) {
		p.o.Logger.LogAttrs(ctx, slog.LevelWarn, "mail clients were not told of a change", slog.Any("error", err))
	}
}

// dispatch starts a sender for each subscriber who can read one of the changed mailboxes.
func (p *Pusher) dispatch(ctx context.Context, senders *sync.WaitGroup) error {
	changed := p.take(&p.changed)
	reading, end := barrier.Share(ctx)
	defer end()
	readers, err := p.readersOf(reading, changed)
	if err != nil {
		return err
	}
	for account, mailboxes := range readers {
		subscriber, err := p.subscriber(reading, account)
		if err != nil {
			return err
		}
		if len(subscriber.Subscriptions) > 0 && p.due.Add(account, mailboxes...) {
			senders.Go(func() {
				defer panics.Recover("jmap push", nil)
				p.drain(ctx, account)
			})
		}
	}
	return nil
}

// readersOf returns the changed mailboxes by the accounts of the people who can read them.
func (p *Pusher) readersOf(ctx context.Context, changed map[id.Account]bool) (map[id.Account][]changedMailbox, error) {
	groups, err := p.o.People.Groups(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the groups: %w", err)
	}
	readers := map[id.Account][]changedMailbox{}
	for _, g := range groups {
		if !changed[g.Account] {
			continue
		}
		delete(changed, g.Account)
		members, err := p.o.People.Members(ctx, g.ID)
		if err != nil {
			return nil, fmt.Errorf("list the members of %s: %w", g.Name, err)
		}
		for _, member := range members {
			readers[member.Account] = append(readers[member.Account], changedMailbox{g.Account, g.ID})
		}
	}
	for account := range changed {
		readers[account] = append(readers[account], changedMailbox{account: account})
	}
	return readers, nil
}

func (p *Pusher) drain(ctx context.Context, subscriber id.Account) {
	p.due.Drain(ctx, subscriber, func(m changedMailbox) int {
		sent, err := p.tell(ctx, subscriber, m)
		p.warn(ctx, err)
		return sent
	})
}

// tell pushes the state of a mailbox to those of a person's subscriptions that have not got it yet.
func (p *Pusher) tell(ctx context.Context, account id.Account, m changedMailbox) (sent int, err error) {
	defer panics.Recover("jmap push", &err)
	if err := p.sending.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer p.sending.Release(1)
	subscriber, err := p.subscriber(ctx, account)
	if err != nil {
		return 0, err
	}
	owner := mailbox.Owner{Group: m.group}
	if m.group == "" {
		owner.Person = subscriber.Person
	}
	for _, s := range subscriber.Subscriptions {
		if !s.Verified {
			continue
		}
		if timestamp.Pending(s.NotBefore, p.o.Now(), maxPushBackoff) {
			p.retryLater(m.account)
			continue
		}
		box := p.o.Mailboxes.SealedMailbox(subscriber.Person, s.Credential, owner)
		pushed, throttled, err := p.push(ctx, account, s, box)
		switch {
		case errors.Is(err, people.ErrRefused):
			err = p.unsubscribe(ctx, account, s.ID)
		case errors.Is(err, mailbox.ErrNoMailbox): // she has left the group
			err = nil
		case throttled:
			p.retryLater(m.account)
		}
		if pushed {
			sent++
		}
		if err != nil && !errors.Is(err, errNotFound) {
			return sent, err
		}
	}
	return sent, nil
}

func (p *Pusher) retryLater(account id.Account) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.throttled) < maxPendingPushes {
		p.throttled[account] = true
	}
}

// push sends one StateChange, unless the subscription has it already or wants none of the changed types.
func (p *Pusher) push(
	ctx context.Context, account id.Account, s pushSubscription, box *mailbox.Mailbox,
) (pushed, throttled bool, _ error) {
	view, err := box.View(ctx)
	if err != nil {
		return false, false, err
	}
	quota, err := readQuota(ctx, box)
	if err != nil {
		return false, false, err
	}
	now := (&snapshot{View: view, box: box}).state()
	var before pushedState
	var states object
	err = p.changeSubscription(ctx, account, s.ID, func(s *pushSubscription) error {
		before, states = s.claim(accountID(box), now, quota)
		if len(states) == 0 {
			return db.SkipWrite
		}
		return nil
	})
	if err != nil || len(states) == 0 {
		return false, false, err
	}
	result, err := p.send(ctx, s, object{"@type": "StateChange", "changed": object{accountID(box): states}})
	switch {
	case result.Gone:
		err = p.unsubscribe(ctx, account, s.ID)
	case result.Throttled:
		err = p.changeSubscription(ctx, account, s.ID, func(s *pushSubscription) error {
			s.NotBefore = p.o.Now().Add(min(max(result.RetryAfter, minPushBackoff), maxPushBackoff))
			put(&s.Pushed, accountID(box), before)
			return nil
		})
	}
	return true, result.Throttled, err
}

// claim records that a state of an account is being pushed. It returns the previous record, and the states of the
// wanted types that have changed since.
func (s *pushSubscription) claim(account string, now state, quota quotaState) (before pushedState, states object) {
	before, known := s.Pushed[account]
	if now.modSeq <= before.ModSeq {
		return before, nil
	}
	if !known {
		before.Hidden = digest([]mailbox.FolderID{})
	}
	now.hidden = before.Hidden
	states = typeStates(now, quota)
	maps.DeleteFunc(states, func(name string, _ any) bool {
		return s.Types != nil && !slices.Contains(s.Types, name) ||
			name == "EmailDelivery" && now.last == before.LastMessage || name == "Quota" && quota.String() == before.Quota
	})
	put(&s.Pushed, account, pushedState{now.modSeq, now.last, quota.String(), before.Hidden})
	return before, states
}

func (p *Pusher) send(ctx context.Context, to pushSubscription, message object) (webpush.Result, error) {
	body := string(encode(message))
	return p.o.Sender.Send(ctx, to.target(), webpush.Message{ContentType: "application/json", Body: body})
}
