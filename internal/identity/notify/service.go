package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/identity/people"
	"grange/internal/lib/panics"
	"grange/internal/lib/phrase"
	"grange/internal/lib/quorum"
	"grange/internal/lib/timestamp"
	"grange/internal/netx/webpush"
	"grange/internal/store"
)

const (
	// maxWaitingPeople and maxWaitingMessages (for each person) bound the queue. What does not fit is dropped.
	maxWaitingPeople   = 2048
	maxWaitingMessages = 8
	maxSendsAtOnce     = 16
	// A push service that answers 429 is left alone for a time between these.
	minBackoff, maxBackoff = time.Minute, time.Hour

	mailTag = "mail"
)

// Options are the parts of a Service. All are needed.
type Options struct {
	Store  *store.Store
	People *people.People
	Sender *webpush.Sender
	// Language returns the translations for a language code.
	Language func(code string) (phrase.Language, bool)
	Now      func() time.Time
	Logger   *slog.Logger
}

// Service keeps browsers' subscriptions and sends notifications to them. It may be used concurrently.
//
// A notification is only a hint. It waits in this node's memory, and one that is lost is not sent again.
type Service struct {
	o       Options
	sending *semaphore.Weighted
	// starting has the people who have messages in waiting, and no goroutine yet.
	starting chan string

	mu sync.Mutex
	// waiting has the messages by the person's id. One goroutine works for each person in it, so that her slow push
	// service holds up nobody else.
	waiting map[string][]Message
}

// New starts nothing: see Run.
func New(o Options) *Service {
	return &Service{
		o: o, sending: semaphore.NewWeighted(maxSendsAtOnce), starting: make(chan string, maxWaitingPeople),
		waiting: map[string][]Message{},
	}
}

// Send queues a notification for a person's devices, and returns nil at once. A nil Service ignores it.
func (s *Service) Send(_ context.Context, personID string, m Message) error {
	s.enqueue(personID, m)
	return nil
}

// MailArrived is Send for new mail. It names neither sender nor subject, which only her session can decrypt.
func (s *Service) MailArrived(personID string) {
	s.enqueue(personID, Message{Title: phrase.New("notify.mail"), Path: "/mail", Tag: mailTag})
}

func (s *Service) enqueue(personID string, m Message) {
	if s == nil || !s.o.Store.HasServiceBucket(pushBucket) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	queue, running := s.waiting[personID]
	if !running && len(s.waiting) >= maxWaitingPeople {
		return
	}
	queue = slices.DeleteFunc(queue, func(old Message) bool { return m.Tag != "" && old.Tag == m.Tag })
	if len(queue) < maxWaitingMessages {
		queue = append(queue, m)
	}
	s.waiting[personID] = queue
	if !running {
		s.starting <- personID // it has room for everybody in waiting
	}
}

// dequeue removes a person's first message. If there is none, her goroutine has to end.
func (s *Service) dequeue(personID string) (m Message, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := s.waiting[personID]
	if len(queue) == 0 {
		delete(s.waiting, personID)
		return m, false
	}
	s.waiting[personID] = queue[1:]
	return queue[0], true
}

// Run sends notifications, and once a day deletes the subscriptions that have ended, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var senders sync.WaitGroup
	defer senders.Wait()
	daily := time.Tick(24 * time.Hour)
	for {
		select {
		case <-ctx.Done():
			return
		case <-daily:
			senders.Go(func() {
				defer panics.Recover("notifications", nil)
				s.warn(ctx, s.deleteEnded(ctx))
			})
		case personID := <-s.starting:
			senders.Go(func() {
				defer panics.Recover("notifications", nil)
				s.drain(ctx, personID)
			})
		}
	}
}

func (s *Service) drain(ctx context.Context, personID string) {
	for {
		m, ok := s.dequeue(personID)
		if !ok {
			return
		}
		sent, err := s.deliver(ctx, personID, m)
		s.warn(ctx, err)
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(sent) * webpush.Interval):
		}
	}
}

func (s *Service) warn(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !errors.Is(err, quorum.ErrNoMajority) {
		s.o.Logger.LogAttrs(ctx, slog.LevelWarn, "a notification was not sent", slog.Any("error", err))
	}
}

// deliver sends a message to a person's devices, and returns the number of requests.
func (s *Service) deliver(ctx context.Context, personID string, m Message) (sent int, err error) {
	defer panics.Recover("notifications", &err)
	if err := s.sending.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer s.sending.Release(1)
	devices, err := s.liveDevices(ctx, personID)
	if err != nil || len(devices) == 0 {
		return 0, err
	}
	person, err := s.o.People.Person(ctx, personID)
	if err != nil {
		return 0, fmt.Errorf("read a subscriber: %w", err)
	}
	for _, d := range devices {
		if d.MuteMail && m.Tag == mailTag || timestamp.Pending(d.NotBefore, s.o.Now(), maxBackoff) {
			continue
		}
		sent++
		if err := s.push(ctx, person, d, m); err != nil {
			return sent, err
		}
	}
	return sent, nil
}

func (s *Service) push(ctx context.Context, to *people.Person, d Device, m Message) error {
	language, ok := s.o.Language(cmp.Or(to.Language, d.Language))
	if !ok {
		language = phrase.English()
	}
	body, err := m.payload(language)
	if err != nil {
		return err
	}
	message := webpush.Message{ContentType: "application/json", Body: body, TTL: m.TTL}
	if m.Tag == mailTag { // a push service reads the topic, so no other tag becomes one
		message.Topic = mailTag
	}
	result, err := s.o.Sender.Send(ctx, d.target(), message)
	if err != nil || !result.Gone && !result.Throttled {
		return err
	}
	return s.changeDevices(ctx, to.ID, func(all []Device) []Device {
		i := slices.IndexFunc(all, func(stored Device) bool { return stored.URL == d.URL })
		switch {
		case i < 0:
		case result.Gone:
			return slices.Delete(all, i, i+1)
		default:
			all[i].NotBefore = s.o.Now().Add(min(max(result.RetryAfter, minBackoff), maxBackoff))
		}
		return all
	})
}

// maxPayloadBytes is what push services take (RFC 8291, 4).
const maxPayloadBytes = 3993

// payload is the JSON that service-worker.js shows. Long texts are cut.
func (m Message) payload(language phrase.Language) (string, error) {
	title, ok := language.Say(m.Title)
	if !ok {
		return "", fmt.Errorf("translate the notification %q", m.Title.Key)
	}
	body, _ := language.Say(m.Body) // it may have none
	fields := map[string]string{
		"title": fmt.Sprintf("%.120s", title), "body": fmt.Sprintf("%.240s", body), "path": m.Path,
		"tag": fmt.Sprintf("%.200s", m.Tag),
	}
	raw, err := json.Marshal(fields)
	if len(raw) > maxPayloadBytes {
		fields["path"] = "/"
		raw, err = json.Marshal(fields)
	}
	return string(raw), err
}
