package lists

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"grange/internal/lib/phrase"
	"grange/internal/mail/mta"
	"grange/internal/store/db"
)

// Request is a wish to subscribe or unsubscribe that waits for the owner of the address to confirm it.
type Request struct {
	Address     string    `json:"address"`
	Name        string    `json:"name,omitempty"`
	Digest      bool      `json:"digest,omitempty"`
	Unsubscribe bool      `json:"unsubscribe,omitempty"`
	Created     time.Time `json:"created"`
}

// storedRequest is a Request with what makes its token its own.
type storedRequest struct {
	Request
	Nonce string `json:"nonce"`
}

const requestLife = 3 * day

var requestTable = db.Table[storedRequest]{ // by the key of the token
	Prefix:  "request/",
	Expired: func(r *storedRequest, now time.Time) bool { return now.Sub(r.Created) > requestLife },
}

// RequestSubscription mails a confirmation request to r.Address. The answer does not tell whether the address is
// subscribed: a request to unsubscribe an address that is not succeeds and mails nobody.
func (s *Service) RequestSubscription(ctx context.Context, c Caller, list string, r Request) error {
	l, err := s.openFor(ctx, c, list, func(Access) bool { return true })
	if err != nil {
		return err
	}
	if !r.Unsubscribe && !l.takesOutsiders() {
		return ErrDenied
	}
	return mta.UserError(l.request(ctx, c, r, randomID(keyLength)))
}

// request stores a request under a key and mails its token. With the same key it may be repeated.
func (l *openList) request(ctx context.Context, c Caller, r Request, key string) error {
	wanted, err := l.newSubscriber(r.Address, r.Name)
	if err != nil {
		return err
	}
	if err := l.chargeConfirmation(ctx, c, wanted.Address); err != nil {
		return err
	}
	if r.Unsubscribe {
		all, err := l.roster(ctx)
		if err != nil || len(all.sameAs(wanted).where(func(s *Subscriber) bool { return !s.gone() })) == 0 {
			return err
		}
	}
	r.Address, r.Name, r.Created = wanted.Address, wanted.Name, l.now()
	stored, err := requestTable.Upsert(ctx, l.items, key, func(row *storedRequest, exists bool) error {
		if !exists {
			*row = storedRequest{Request: r, Nonce: randomID(macLength)}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store request: %w", err)
	}
	// The notice has no word of the requester's, who may be anybody.
	token := l.token("confirm", key, stored.Nonce)
	subject, text := phrase.New("list.confirm-subject", l.Address), phrase.New("list.confirm", r.Address, l.Address)
	if r.Unsubscribe {
		subject, text = phrase.New("list.leave-subject", l.Address), phrase.New("list.leave", r.Address, l.Address)
	}
	return l.notify(ctx, r.Address, notice{
		once: token, token: token, subject: subject,
		body: []string{l.say(text), l.tokenURL("confirm", token), l.say(phrase.New("list.confirm-ignore"))},
	})
}

func (l *openList) findRequest(ctx context.Context, token string) (*storedRequest, error) {
	r, err := find(ctx, requestTable, l.items, tokenKey(token))
	if r == nil || !l.tokenHolds(token, "confirm", r.Nonce) || requestTable.Expired(r, l.now()) {
		return nil, cmp.Or(err, ErrBadToken)
	}
	return r, nil
}

// Confirmation is what a confirmation token is about.
type Confirmation struct {
	List *Overview
	Request
	// Status is that of the subscription after Confirm: Active or Awaiting.
	Status Status
}

// PeekConfirmation tells what Confirm would do with a token, and changes nothing.
func (s *Service) PeekConfirmation(ctx context.Context, token string) (*Confirmation, error) {
	l, err := s.openByToken(ctx, token)
	if err != nil {
		return nil, err
	}
	r, err := l.findRequest(ctx, token)
	if err != nil {
		return nil, err
	}
	return &Confirmation{List: l.overview(Access{}), Request: r.Request}, nil
}

// Confirm carries out the request of a token, which is then used up.
func (s *Service) Confirm(ctx context.Context, token string) (*Confirmation, error) {
	l, err := s.openByToken(ctx, token)
	if err != nil {
		return nil, err
	}
	return l.confirm(ctx, token)
}

func (l *openList) confirm(ctx context.Context, token string) (*Confirmation, error) {
	r, err := l.findRequest(ctx, token)
	if err != nil {
		return nil, err
	}
	wanted, err := l.newSubscriber(r.Address, r.Name)
	if err != nil {
		return nil, err
	}
	wanted.Digest = r.Digest
	done := &Confirmation{List: l.overview(Access{}), Request: r.Request}
	if r.Unsubscribe {
		err = l.optOut(ctx, wanted)
	} else {
		done.Status, err = l.subscribe(ctx, wanted, l.takesOutsiders())
	}
	if err != nil {
		return nil, err
	}
	if err := requestTable.Set(ctx, l.items, tokenKey(token), nil); err != nil {
		return nil, fmt.Errorf("delete request: %w", err)
	}
	return done, nil
}

// subscribe puts somebody on the list by her own wish. Unless open is set, only a subscriber or follower comes back.
func (l *openList) subscribe(ctx context.Context, wanted *Subscriber, open bool) (Status, error) {
	all, err := l.roster(ctx)
	if err != nil {
		return "", err
	}
	entry := wanted
	if back := all.sameAs(wanted).where((*Subscriber).mayReturn); len(back) > 0 {
		entry = back[0]
	} else if !open {
		return "", ErrDenied
	} else if !all.hasRoom(1) {
		return "", ErrListFull
	}
	var status Status
	err = l.change(ctx, roster{entry}, func(s *Subscriber, stored bool) error {
		switch returns := s.mayReturn() && (stored || s.followed); {
		case returns:
			s.Follows = s.Follows || s.gone()
			s.activate()
		case !open:
			return ErrDenied
		default:
			*s = *wanted
			s.Key = entry.Key
			if l.Subscription == SubscribeWithApproval {
				s.Status = Awaiting
			}
		}
		s.Digest = wanted.Digest
		status = s.Status
		return nil
	})
	if err == nil && status == Awaiting {
		l.notifyOwners(ctx, notice{
			once:    "awaiting " + entry.Key + l.now().Format(time.DateOnly),
			subject: phrase.New("list.awaiting-subject", l.Address),
			body:    []string{l.say(phrase.New("list.awaiting", wanted.Address, l.Address)), l.pageURL("/subscribers")},
		})
	}
	return status, err
}

// optOut ends all subscriptions of a recipient by her own wish, and remembers that.
func (l *openList) optOut(ctx context.Context, who *Subscriber) error {
	all, err := l.roster(ctx)
	if err != nil {
		return err
	}
	return l.change(ctx, all.sameAs(who), func(s *Subscriber, _ bool) error {
		if s.Status == removed {
			return db.SkipWrite
		}
		s.Status = optedOut
		return nil
	})
}

func (l *openList) changeOwnDelivery(ctx context.Context, who *Subscriber, d Delivery) error {
	all, err := l.roster(ctx)
	if err != nil {
		return err
	}
	return l.changeExisting(ctx, all.sameAs(who), func(s *Subscriber) error {
		d.apply(s, false)
		return nil
	})
}

// openAsPerson opens a list for a signed-in person, and returns the entry that would stand for her.
func (s *Service) openAsPerson(ctx context.Context, c Caller, list string) (*openList, *Subscriber, error) {
	l, err := s.openFor(ctx, c, list, func(Access) bool { return true })
	if err != nil {
		return nil, nil, err
	}
	self := &Subscriber{Person: c.actor.Person, Status: Active, Since: l.now()}
	self.Key = l.keyOf(self.identity())
	if holds, err := l.resolve(self); !holds || self.Person == "" {
		return nil, nil, cmp.Or(err, ErrDenied)
	}
	return l, self, nil
}

// Join subscribes the signed-in caller, without confirmation. The status is Active or Awaiting.
func (s *Service) Join(ctx context.Context, c Caller, list string, digest bool) (Status, error) {
	l, self, err := s.openAsPerson(ctx, c, list)
	if err != nil {
		return "", err
	}
	self.Digest = digest
	return l.subscribe(ctx, self, l.Subscription != SubscribeClosed)
}

// Leave unsubscribes the signed-in caller, also from a list that follows her group.
func (s *Service) Leave(ctx context.Context, c Caller, list string) error {
	l, self, err := s.openAsPerson(ctx, c, list)
	if err != nil {
		return err
	}
	return l.optOut(ctx, self)
}

// ChangeDelivery changes the signed-in caller's own subscription.
func (s *Service) ChangeDelivery(ctx context.Context, c Caller, list string, d Delivery) error {
	l, self, err := s.openAsPerson(ctx, c, list)
	if err != nil {
		return err
	}
	return l.changeOwnDelivery(ctx, self, d)
}

// openAsSubscriber opens the list of an unsubscribe token. The subscriber is nil if she is not on the list.
func (s *Service) openAsSubscriber(ctx context.Context, token string) (*openList, *Subscriber, error) {
	l, err := s.openByToken(ctx, token)
	if err != nil {
		return nil, nil, err
	}
	if !l.tokenHolds(token, "unsubscribe") {
		return nil, nil, ErrBadToken
	}
	all, err := l.roster(ctx)
	if err != nil {
		return nil, nil, err
	}
	who := all.byKey(tokenKey(token))
	if who == nil || who.gone() {
		return l, nil, nil
	}
	return l, who, nil
}

// PeekSubscription returns the list of an unsubscribe token, with Access.Subscriber unless she has left it.
func (s *Service) PeekSubscription(ctx context.Context, token string) (*Overview, error) {
	l, who, err := s.openAsSubscriber(ctx, token)
	if err != nil {
		return nil, err
	}
	return l.overview(Access{Subscriber: who}), nil
}

// Unsubscribe ends the subscription of an unsubscribe token (RFC 8058). It may be repeated.
func (s *Service) Unsubscribe(ctx context.Context, token string) error {
	l, who, err := s.openAsSubscriber(ctx, token)
	if who == nil {
		return err
	}
	return l.optOut(ctx, who)
}

// ChangeDeliveryByToken changes the subscription of an unsubscribe token.
func (s *Service) ChangeDeliveryByToken(ctx context.Context, token string, d Delivery) error {
	l, who, err := s.openAsSubscriber(ctx, token)
	if who == nil {
		return cmp.Or(err, ErrBadToken)
	}
	return l.changeOwnDelivery(ctx, who, d)
}

// archiveLinkDays is for how many UTC days an archive token holds.
const archiveLinkDays = 7

// RequestArchiveLink mails a subscriber without a login a link to the private archive. The answer does not tell whether
// the address is subscribed.
func (s *Service) RequestArchiveLink(ctx context.Context, c Caller, list, address string) error {
	l, err := s.openFor(ctx, c, list, func(Access) bool { return true })
	if err != nil {
		return err
	}
	wanted, err := l.newSubscriber(address, "")
	if err != nil {
		return err
	}
	if err := l.chargeConfirmation(ctx, c, wanted.Address); err != nil {
		return err
	}
	all, err := l.roster(ctx)
	found := all.sameAs(wanted).where((*Subscriber).admitted)
	if len(found) == 0 || l.Archive == ArchiveOff {
		return err
	}
	token := l.token("archive", found[0].Key, l.archiveFacts(found[0], l.now())...)
	return mta.UserError(l.notify(ctx, found[0].Address, notice{
		once: randomID(keyLength), subject: phrase.New("list.archive-subject", l.Address),
		body: []string{l.say(phrase.New("list.archive-link", l.Address)), l.pageURL("/archive?token=" + token)},
	}))
}

// archiveTokenHolds tells whether a token is recent, and its subscriber still on the list.
func (l *openList) archiveTokenHolds(ctx context.Context, token string) (bool, error) {
	if tokenKey(token) == "" {
		return false, nil
	}
	all, err := l.roster(ctx)
	who := all.byKey(tokenKey(token))
	if who == nil {
		return false, err
	}
	for age := range archiveLinkDays {
		if l.tokenHolds(token, "archive", l.archiveFacts(who, l.now().AddDate(0, 0, -age))...) {
			return who.admitted(), nil
		}
	}
	return false, nil
}
