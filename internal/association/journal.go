package association

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
)

// Who is a member is who votes, so the journal hears of each change that an officer makes. It is in another consensus
// group than the register. A step therefore writes what is to be told beside the change, in an outbox.

const (
	outboxKeys = "journal/"
	// afterStepMax is how long is tried what follows a step, also when its request is gone. Tidy does the rest.
	afterStepMax = 10 * time.Second
)

type journalNote struct {
	By      people.Actor `json:"by"`
	Parties []string     `json:"parties"`
}

// Journal says who has made the step, at its end. If a name, login, vote or period has changed, that is one more write.
func (t *Step) Journal(by people.Actor) {
	if len(t.changed) > 0 {
		t.outbox = outboxKeys + rand.Text()
		Put(t, t.outbox, &journalNote{by, slices.Compact(slices.Sorted(slices.Values(t.changed)))})
	}
}

// deliver moves the notes with a prefix to the journal. After a crash one can be there twice.
func (s *Service) deliver(ctx context.Context, prefix string) error {
	notes, err := recordsUnder[journalNote](ctx, s, prefix)
	for key, n := range notes {
		entry := audit.Entry{Action: audit.RegisterChanged, Detail: strings.Join(n.Parties, " ")}
		if err := s.People.AuditLog().Record(ctx, n.By, entry); err != nil {
			return err
		}
		err = errors.Join(err, s.deleteRecord(ctx, key))
	}
	return err
}

// afterStep does what Tidy would do later. The step has succeeded, whatever becomes of this.
func (s *Service) afterStep(ctx context.Context, f func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterStepMax)
	defer cancel()
	if err := f(ctx); err != nil {
		s.Logger.WarnContext(ctx, "the association's records will be tidied later", slog.Any("error", err))
	}
}

// Tidy finishes what a crash has left: it tells the journal of changes, and deletes documents to which nothing refers.
// One node calls it a few times a day.
func (s *Service) Tidy(ctx context.Context) error {
	if settings, err := s.Settings(); err != nil || !settings.On {
		return err
	}
	return errors.Join(s.deliver(ctx, outboxKeys), s.sweepDocuments(ctx))
}

func recordsUnder[T any](ctx context.Context, s *Service, prefix string) (map[string]*T, error) {
	all := map[string]*T{}
	return all, s.Peek(ctx, Affairs, func(t *Step) error {
		return Each(ctx, t, prefix, func(key string, one *T) error {
			all[key] = one
			return nil
		})
	})
}

func (s *Service) deleteRecord(ctx context.Context, key string) error {
	return s.Change(ctx, Affairs, func(t *Step) error {
		Put[struct{}](t, key, nil)
		return nil
	})
}
