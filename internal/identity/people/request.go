package people

import (
	"context"
	"errors"
	"fmt"
	"net/mail"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"grange/internal/identity/audit"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Request is what a stranger says who would like to become a member. Somebody here answers it with an invitation, or
// dismisses it.
type Request struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	NewRequest

	key string
}

// NewRequest is what strangers say about themselves.
type NewRequest struct {
	Title string `json:"title"` // as people write the name
	Email string `json:"email"` // where the answer goes
	Words string `json:"words,omitempty"`
}

const (
	requestsPartition = "requests"
	// requestsMax is how many are open. Each has one of as many keys, so that whoever fills them up with rubbish costs
	// that many writes, and then none.
	requestsMax  = 200
	requestsKept = 90 * 24 * time.Hour
	wordsMax     = 1000 // characters
)

var requestTable = db.Table[Request]{
	Expired: func(r *Request, now time.Time) bool { return now.Sub(r.Created) >= requestsKept },
}

func requestKey(i int) string { return fmt.Sprintf("%03d", i) }

// note reminds whoever answers where the link has to go.
func (n *NewRequest) note() string { return n.Title + ", " + n.Email }

func (n *NewRequest) check() error {
	if err := checkTexts(n.note()); err != nil {
		return err
	}
	if strings.TrimSpace(n.Title) == "" {
		return refuse(TextInvalid, "a request needs a name")
	}
	if a, err := mail.ParseAddress(n.Email); err != nil || a.Address != n.Email {
		return refuse(EmailInvalid, "this is no mail address, and there is no other way to answer")
	}
	strange := func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }
	if utf8.RuneCountInString(n.Words) > wordsMax || !utf8.ValidString(n.Words) || strings.ContainsFunc(n.Words, strange) {
		return refuse(TextInvalid, "a request has at most %d characters", wordsMax)
	}
	return nil
}

// Ask notes that somebody would like to become a member, if the rules allow strangers to ask.
func (s *People) Ask(ctx context.Context, client netip.Addr, n NewRequest) error {
	r, err := s.Rules(ctx)
	if err != nil {
		return err
	}
	if !r.Requests {
		return refuse(RequestsOff, "new members need an invitation")
	}
	if err := n.check(); err != nil {
		return err
	}
	if !s.throttle.admitMembershipRequest(client) {
		return refuse(RequestLimit, "there were several requests from this address: try again in an hour")
	}
	items, err := s.partition(ctx, requestsPartition)
	if err != nil {
		return err
	}
	one := &Request{ID: newID(), Created: s.o.Now().UTC().Truncate(time.Second), NewRequest: n}
	err = db.Retry(ctx, func() error {
		key, err := freeKey(ctx, items)
		if err != nil {
			return err
		}
		return items.Commit(ctx, requestTable.Write(key, one, db.IfRevision(0)))
	})
	if errors.Is(err, db.ErrContention) {
		return refuse(RequestLimit, "many ask at this moment: try again later")
	}
	return err
}

// freeKey finds a key that no open request has.
func freeKey(ctx context.Context, items db.Partition) (string, error) {
	taken := map[string]bool{}
	err := requestTable.Scan(ctx, items, "", func(key string, _ *Request) error {
		taken[key] = true
		return nil
	})
	if err != nil {
		return "", err
	}
	for i := range requestsMax {
		if key := requestKey(i); !taken[key] {
			return key, nil
		}
	}
	return "", refuse(RequestLimit, "%d requests wait for an answer already: try again later", requestsMax)
}

// Requests lists those that nobody has answered, the latest first.
func (s *People) Requests(ctx context.Context) (all []*Request, err error) {
	items, err := s.partition(ctx, requestsPartition)
	if err != nil {
		return nil, err
	}
	err = requestTable.Scan(ctx, items, "", func(key string, one *Request) error {
		one.key = key
		all = append(all, one)
		return nil
	})
	slices.SortFunc(all, func(a, b *Request) int { return b.Created.Compare(a.Created) })
	return all, err
}

// ApproveRequest answers a request with an invitation, and gives its code.
func (s *People) ApproveRequest(ctx context.Context, by Actor, requestID string) (*Invitation, string, error) {
	one, err := s.request(ctx, requestID)
	if err != nil {
		return nil, "", err
	}
	made, code, err := s.Invite(ctx, by, NewInvitation{Note: one.note(), answers: one})
	if err != nil {
		return nil, "", err
	}
	// The request goes last: if this breaks off before, somebody can still answer it. Whoever comes second takes back
	// the invitation.
	if err := s.endRequest(ctx, one); err != nil {
		return nil, "", errors.Join(err, s.Revoke(ctx, by, made.ID))
	}
	return made, code, nil
}

// DismissRequest forgets a request.
func (s *People) DismissRequest(ctx context.Context, by Actor, requestID string) error {
	one, err := s.request(ctx, requestID)
	if err != nil {
		return err
	}
	if err := s.endRequest(ctx, one); err != nil {
		return err
	}
	return s.change(ctx, by, func(e *edit) error {
		e.note(audit.Entry{Action: audit.RequestDismissed, Detail: one.Title})
		return nil
	})
}

func (s *People) request(ctx context.Context, requestID string) (*Request, error) {
	all, err := s.Requests(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(one *Request) bool { return one.ID == requestID })
	if i < 0 {
		return nil, ErrNotFound
	}
	return all[i], nil
}

// endRequest deletes a request; ErrNotFound when somebody else did.
func (s *People) endRequest(ctx context.Context, one *Request) error {
	items, err := s.partition(ctx, requestsPartition)
	if err != nil {
		return err
	}
	_, err = requestTable.Upsert(ctx, items, one.key, func(stored *Request, exists bool) error {
		if !exists || stored.ID != one.ID {
			return ErrNotFound
		}
		return db.DeleteRow
	})
	return err
}

// forgetRequests drops those that nobody has answered for long, with what strangers said about themselves.
func (s *People) forgetRequests(ctx context.Context, now time.Time) error {
	if _, err := s.o.Store.Bucket(ctx, Bucket); errors.Is(err, store.ErrNoBucket) {
		return nil // reading would make it, and a store that nobody uses yet stays empty
	}
	items, err := s.partition(ctx, requestsPartition)
	if err != nil {
		return err
	}
	if err := requestTable.DeleteExpired(ctx, items, now); err != nil {
		return fmt.Errorf("delete old membership requests: %w", err)
	}
	return nil
}
