package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/store/notify"
)

// Teller tells targets of events, as package notify/webhook does. Its methods return nil when the target has said that
// it has the message.
type Teller interface {
	Tell(ctx context.Context, t *notify.Target, box *engine.Outbox, e *engine.Event) error
	Test(ctx context.Context, t *notify.Target, bucket string, o engine.Origin) error
}

// ErrNoTarget reports that no operator has set up a target of that name for buckets of the account.
var ErrNoTarget = errors.New("store: no such target")

// TargetError is the refusal of a notification for one of its targets: there is none (ErrNoTarget), or it did not take
// a test.
type TargetError struct {
	ARN string // as the rule names it
	Err error
}

// Error implements error.
func (e *TargetError) Error() string { return fmt.Sprintf("target %s: %v", e.ARN, e.Err) }

// Unwrap returns the reason.
func (e *TargetError) Unwrap() error { return e.Err }

// waitingMax is how many events of a bucket may wait for one target. A week of one event every six seconds is as many.
const waitingMax = 100_000

// Notification is whom a bucket tells of what.
func (s *Store) Notification(ctx context.Context, b *catalog.Bucket) (object.Notification, error) {
	v, err := s.replicas.Read(ctx, b.Group(""))
	if err != nil {
		return object.Notification{}, err
	}
	defer v.Close()
	a, err := v.Ask(ctx, object.NotificationQuery{Bucket: b.ID})
	if err != nil {
		return object.Notification{}, fmt.Errorf("look up the notification of bucket %d: %w", b.ID, err)
	}
	if a.Bucket.Sealed {
		return object.Notification{}, s.refuse(ctx, b, engine.BucketSealed)
	}
	return *a.Notification, nil
}

// SetNotification replaces whom a bucket tells of what. Every change that is decided after it follows it. All targets
// must be there, and with test each must take a message first: else it is a *TargetError, and nothing changes.
func (s *Store) SetNotification(
	ctx context.Context, b *catalog.Bucket, rules []object.NotificationRule, test bool,
) error {
	if err := s.checkTargets(ctx, b, rules, test); err != nil {
		return err
	}
	_, err := s.update(ctx, b, "", object.SetNotification{Bucket: b.ID, Notification: object.Notification{
		BucketName: b.Name, Owner: b.Account, Keep: waitingMax, Rules: rules,
	}})
	return err
}

func (s *Store) checkTargets(ctx context.Context, b *catalog.Bucket, rules []object.NotificationRule, test bool) error {
	seen := map[string]bool{}
	for i := range rules {
		r := &rules[i]
		if seen[r.Target] {
			continue
		}
		seen[r.Target] = true
		t, err := s.target(ctx, r.Target)
		if err == nil {
			err = s.checkAccount(ctx, b, t)
		}
		if err == nil && test && s.teller != nil {
			if err = s.teller.Test(ctx, t, b.Name, s.origin()); err != nil {
				return &TargetError{r.ARN, err}
			}
		}
		if errors.Is(err, ErrNoTarget) {
			return &TargetError{r.ARN, err}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkAccount is ErrNoTarget when buckets of the account must not have the target told: messages are signed, and
// whoever gets them believes them.
func (s *Store) checkAccount(ctx context.Context, b *catalog.Bucket, t *notify.Target) error {
	serves, known := t.Serves(b.Account)
	if !known {
		n, err := s.Notification(ctx, b)
		if err != nil {
			return err
		}
		serves = slices.ContainsFunc(n.Rules, func(r object.NotificationRule) bool { return r.Target == t.Name })
	}
	if !serves {
		return fmt.Errorf("%w for account %s: %s", ErrNoTarget, b.Account, t.Name)
	}
	return nil
}

// target looks up a target; ErrNoTarget if there is none.
func (s *Store) target(ctx context.Context, name string) (*notify.Target, error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, err
	}
	setting, err := v.Setting(notify.Setting(name))
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, fmt.Errorf("%w: %s", ErrNoTarget, name)
	}
	if err != nil {
		return nil, err
	}
	return notify.Decode(name, setting.Value)
}
