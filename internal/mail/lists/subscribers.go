package lists

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mta"
	"grange/internal/store/db"
)

// Subscribers returns all subscribers of a list by address, for an owner.
func (s *Service) Subscribers(ctx context.Context, c Caller, list string) ([]*Subscriber, error) {
	l, err := s.openFor(ctx, c, list, owns)
	if err != nil {
		return nil, err
	}
	all, err := l.roster(ctx)
	if err != nil {
		return nil, err
	}
	all = all.where(func(s *Subscriber) bool { return !s.gone() })
	if err := l.withholdNames(c, all); err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b *Subscriber) int {
		return strings.Compare(strings.ToLower(a.Address), strings.ToLower(b.Address))
	})
	return all, nil
}

// NewSubscriber is somebody whom an owner adds or imports.
type NewSubscriber struct {
	Address string `json:"address"`
	Name    string `json:"name,omitempty"`
	Digest  bool   `json:"digest,omitempty"`
	Paused  bool   `json:"paused,omitempty"`
}

// AddResult counts what AddSubscribers did.
type AddResult struct {
	Added    int `json:"added"`
	Existing int `json:"existing"`
	// OptedOut are the addresses that were left out because they unsubscribed themselves.
	OptedOut []string `json:"opted_out,omitempty"`
}

// AddSubscribers subscribes addresses without confirmation and mails nobody, for an owner. Existing subscribers stay as
// they are, so it may be repeated. If one address is not valid, nobody is added.
func (s *Service) AddSubscribers(
	ctx context.Context, c Caller, list string, wanted []NewSubscriber,
) (AddResult, error) {
	l, err := s.openFor(ctx, c, list, owns)
	if err != nil {
		return AddResult{}, err
	}
	if len(wanted) > MaxSubscribers {
		return AddResult{}, ErrListFull
	}
	all, err := l.roster(ctx)
	if err != nil {
		return AddResult{}, err
	}
	fresh, result, err := l.selectNew(all, wanted)
	if err != nil || len(fresh) == 0 {
		return result, err
	}
	if !all.hasRoom(len(fresh)) {
		return AddResult{}, ErrListFull
	}
	byKey := map[string]*Subscriber{}
	for _, one := range fresh {
		byKey[one.Key] = one
	}
	err = l.change(ctx, fresh, func(row *Subscriber, _ bool) error {
		if row.Status == optedOut {
			return db.SkipWrite
		}
		*row = *byKey[row.Key]
		return nil
	})
	if err != nil {
		return AddResult{}, err
	}
	l.audit(ctx, c.actor, actionSubscribed, strconv.Itoa(len(fresh)))
	return result, nil
}

// selectNew returns the entries to write for those of wanted that the roster lacks.
func (l *openList) selectNew(all roster, wanted []NewSubscriber) (fresh roster, result AddResult, _ error) {
	known := map[string]*Subscriber{} // by key, and by each address in lower case
	for _, s := range all {
		known[s.Key] = s
		for _, address := range s.addresses() {
			known[strings.ToLower(address)] = s
		}
	}
	for _, one := range wanted {
		s, err := l.newSubscriber(one.Address, one.Name)
		if err != nil {
			return nil, AddResult{}, err
		}
		s.Digest = one.Digest
		if one.Paused {
			s.Status = Paused
		}
		switch before := cmp.Or(known[s.Key], known[strings.ToLower(s.Address)], l.importedOptOut(all, s)); {
		case before == nil:
		case before.Status == optedOut:
			result.OptedOut = append(result.OptedOut, s.Address)
			continue
		case before.Status == removed:
			s.Key, s.Person, s.Party, s.Follows = before.Key, before.Person, before.Party, before.followed
		default:
			result.Existing++
			continue
		}
		known[s.Key] = s
		fresh = append(fresh, s)
		result.Added++
	}
	return fresh, result, nil
}

// newSubscriber makes the active entry for an address. The address of a person here stands for the person.
func (l *openList) newSubscriber(text, name string) (*Subscriber, error) {
	address, personID, err := checkAddress(l.view, text)
	if err != nil {
		return nil, err
	}
	s := &Subscriber{Person: personID, Address: address, Name: clip(name, 100), Status: Active, Since: l.now()}
	s.Key = l.keyOf(s.identity())
	alias, err := isAlias(l.view, address)
	if alias && l.s.o.People.HasFormat(format.Six) {
		s.Alias = address
	}
	return s, err
}

// clip makes untrusted text one printable line of at most maxRunes.
func clip(text string, maxRunes int) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text[:min(len(text), 8*maxRunes)], ""), func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r)
	})
	runes := []rune(strings.Join(words, " "))
	return string(runes[:min(len(runes), maxRunes)])
}

// openSubscribers opens a list for an owner, and finds subscribers by address or key. All must exist.
func (s *Service) openSubscribers(
	ctx context.Context, c Caller, list string, names []string,
) (l *openList, found roster, err error) {
	l, err = s.openFor(ctx, c, list, owns)
	if err != nil {
		return nil, nil, err
	}
	all, err := l.roster(ctx)
	if err != nil {
		return nil, nil, err
	}
	byName := map[string]roster{}
	for _, one := range all.where(func(s *Subscriber) bool { return !s.gone() }) {
		for _, name := range append(one.addresses(), one.Key) {
			byName[strings.ToLower(name)] = append(byName[strings.ToLower(name)], one)
		}
	}
	delete(byName, "")
	chosen := map[*Subscriber]bool{}
	for _, name := range names {
		address, _ := mta.NormalizeAddress(name)
		entries := byName[strings.ToLower(cmp.Or(address, name))]
		if len(entries) == 0 {
			return nil, nil, &phrase.Error{Kind: phrase.NotFound, Phrase: phrase.New("list.not-subscribed", clip(name, 100))}
		}
		for _, one := range entries {
			chosen[one] = true
		}
	}
	return l, all.where(func(s *Subscriber) bool { return chosen[s] }), nil
}

// RemoveSubscribers takes subscribers off a list by address or key, for an owner. It also declines those who are
// Awaiting. If one of them is not subscribed, nobody is removed.
func (s *Service) RemoveSubscribers(ctx context.Context, c Caller, list string, names ...string) error {
	l, found, err := s.openSubscribers(ctx, c, list, names)
	if err != nil {
		return err
	}
	err = l.changeExisting(ctx, found, func(s *Subscriber) error {
		if !s.followed {
			return db.DeleteRow
		}
		s.Status = removed
		return nil
	})
	if err != nil {
		return err
	}
	l.audit(ctx, c.actor, actionUnsubscribed, strconv.Itoa(len(found)))
	return nil
}

// Delivery changes how a subscriber gets a list's mail. A nil field stays as it is.
type Delivery struct {
	Digest *bool `json:"digest,omitempty"`
	// Paused stops the mail. False starts it again, also after bounces; from an owner it approves who is Awaiting.
	Paused *bool `json:"paused,omitempty"`
}

func (d Delivery) apply(s *Subscriber, byOwner bool) {
	if d.Digest != nil {
		s.Digest = *d.Digest
	}
	switch {
	case d.Paused == nil || s.Status == Awaiting && (!byOwner || *d.Paused):
	case *d.Paused:
		s.Status = Paused
	default:
		s.activate()
	}
}

func (s *Subscriber) activate() {
	s.Status = Active
	s.BounceScore, s.LastBounce, s.BounceReason = 0, time.Time{}, ""
}

// ChangeSubscriber changes the delivery of a subscriber, named by address or key, for an owner.
func (s *Service) ChangeSubscriber(ctx context.Context, c Caller, list, name string, d Delivery) error {
	l, found, err := s.openSubscribers(ctx, c, list, []string{name})
	if err != nil {
		return err
	}
	approved := false
	err = l.changeExisting(ctx, found, func(s *Subscriber) error {
		waited := s.Status == Awaiting
		d.apply(s, true)
		approved = approved || waited && s.Status == Active
		return nil
	})
	if err == nil && approved {
		l.audit(ctx, c.actor, actionSubscribed, "1")
	}
	return err
}
