package calendar

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/people"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	tidyInterval = 7 * 24 * time.Hour
	inboxKeeps   = 30 * 24 * time.Hour
)

// Resend delivers the invitations and answers that a request could not, queues the reminders that it could not, and
// plans those of older events. One node calls it every few minutes.
func (s *Service) Resend(ctx context.Context) error {
	return s.eachAccount(ctx, func(a *account) error {
		if a.Outgoing > 0 {
			ctx, cancel := context.WithTimeout(ctx, takeOver)
			defer cancel()
			s.warn(ctx, "deliver an invitation", s.outbox(a.owner).Drain(ctx, a.items))
		}
		return cmp.Or(a.repairWake(ctx), a.backfillWhileAway(ctx))
	})
}

// Tend fetches the feeds that are due, and forgets what is older than Keep. One node calls it about every hour, if it
// trusts its clock.
func (s *Service) Tend(ctx context.Context) error {
	return errors.Join(s.tidySettings(ctx, settings), s.eachAccount(ctx, func(a *account) (err error) {
		now := s.o.Now()
		for _, h := range a.heads {
			if h.live() && h.Feed != nil && a.owner.active() && now.Sub(h.Feed.Tried).Abs() > feedInterval &&
				s.o.Now().Sub(now) < takeOver { // slow feeds of one account do not hold up the others
				err = cmp.Or(s.refresh(ctx, a.owner, h), err)
			}
		}
		if now.Sub(a.Tidied).Abs() > tidyInterval || a.find(func(h *head) bool { return h.Purged }) != nil {
			err = cmp.Or(a.tidy(ctx, now.Add(-Keep)), a.deleteExpiredPolls(ctx, now), err)
		}
		return err
	}))
}

// eachAccount goes on behind one that fails. It costs nothing where nobody has a calendar.
func (s *Service) eachAccount(ctx context.Context, visit func(*account) error) (failed error) {
	request := s.o.Store.Begin(ctx, store.RequestOptions{})
	defer request.End()
	err := s.o.Store.EachServiceBucket(ctx, bucketPrefix, func(b *catalog.Bucket) {
		memory := &parseShare{service: s}
		defer memory.release()
		a := &account{rows: db.Partition{Store: request, Bucket: b, Key: partition}}
		r, _, err := read[root](ctx, a, rootKey)
		if r != nil {
			if a.owner, err = s.owner(r.Owner); err == nil {
				if a, err = s.load(ctx, request, a.owner, nil, memory); err == nil {
					err = visit(a)
				}
			}
		}
		failed = cmp.Or(failed, unlessMissing(err))
	})
	return cmp.Or(err, failed)
}

// sweep has steps look at all records below a prefix, until look says db.StopScan.
func sweep[T any](
	ctx context.Context, s *Service, o Owner, prefix string, look func(t *step, rest string, meta *T, body []byte) error,
) error {
	return sweepWith(ctx, s, o, nil, prefix, look)
}

// sweepWith is sweep with the owner's private keys.
func sweepWith[T any](
	ctx context.Context, s *Service, o Owner, keys [][]byte, prefix string,
	look func(t *step, rest string, meta *T, body []byte) error,
) (err error) {
	for after, more := "", true; more && err == nil; {
		from := after
		err = s.change(ctx, o, keys, func(t *step) error {
			after, more = from, false
			return each(ctx, t.account, prefix, from, func(rest string, meta *T, body []byte) error {
				if more = t.isFull(); more {
					return db.StopScan
				}
				after = rest
				return look(t, rest, meta, body)
			})
		})
	}
	return err
}

func (s *Service) deleteBelow(ctx context.Context, o Owner, prefix string) error {
	return sweep(ctx, s, o, prefix, func(t *step, rest string, _ *struct{}, _ []byte) error {
		t.set(prefix+rest, nil)
		return nil
	})
}

func (a *account) tidy(ctx context.Context, old time.Time) error {
	var heads []*head
	err := a.s.change(ctx, a.owner, nil, func(t *step) error {
		for _, h := range t.heads {
			if !h.live() && h.Deleted.Before(old) {
				t.purge(h)
			}
		}
		heads, t.Tidied = t.heads, t.now
		t.saveRoot()
		return nil
	})
	for i := 0; err == nil && i < len(heads); i++ {
		if h := heads[i]; h.Purged {
			err = a.clearAway(ctx, h)
		} else {
			err = a.forgetChanges(ctx, h, old)
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(a.tidyAttachments(ctx, old),
		sweep(ctx, a.s, a.owner, stampKeys, func(t *step, about string, m *moment, _ []byte) error {
			if m.Time.Before(old) {
				t.set(stampKeys+about, nil)
			}
			return nil
		}))
}

// clearAway deletes the items of a purged collection, and its head last.
func (a *account) clearAway(ctx context.Context, h *head) error {
	err := errors.Join(a.s.deleteBelow(ctx, a.owner, contentKeys+h.ID+"/"),
		sweep(ctx, a.s, a.owner, holderKeys, func(t *step, rest string, _ *struct{}, _ []byte) error {
			if _, place, _ := strings.Cut(rest, "/"); strings.HasPrefix(place, h.ID+"/") {
				t.set(holderKeys+rest, nil)
			}
			return nil
		}))
	if err != nil {
		return err
	}
	return a.s.change(ctx, a.owner, nil, func(t *step) error {
		delete(t.Counts, h.ID)
		t.set(headKeys+h.ID, nil)
		return nil
	})
}

func (a *account) forgetChanges(ctx context.Context, h *head, old time.Time) error {
	return sweep(ctx, a.s, a.owner, h.key(changes, ""), func(t *step, number string, l *logged, _ []byte) error {
		if !l.Time.Before(old) {
			return db.StopScan
		}
		n := t.Counts[h.ID]
		n.Forgotten++
		t.Counts[h.ID] = n
		t.set(h.key(changes, number), nil)
		if l.Before == "" {
			return nil
		}
		return t.dropVersion(ctx, h, number)
	})
}

// tidyAttachments deletes those that no event has had for so long that no undo brings one back.
func (a *account) tidyAttachments(ctx context.Context, old time.Time) error {
	return sweep(ctx, a.s, a.owner, fileKeys, func(t *step, id string, f *file, body []byte) error {
		switch held, err := t.isHeld(ctx, id, func(*head) bool { return true }); {
		case err != nil:
			return err
		case !held && f.Unused.IsZero():
			t.set(fileKeys+id, frame(&file{f.Size, t.now}, body))
		case !held && f.Unused.Before(old):
			t.set(fileKeys+id, nil)
			for at := 0; at < f.Size; at += chunkBytes {
				t.set(chunkKey(id, at), nil)
			}
		}
		return nil
	})
}

// trimInbox drops the oldest messages: most programs never look there.
func (t *step) trimInbox(ctx context.Context) error {
	inbox := t.byName(Inbox, InboxName)
	return t.entries(ctx, inbox, "", Range{}, func(e *entry) error {
		rows, _ := t.txn.Size()
		if rows > item.WritesMax/4 || t.now.Sub(e.Modified) < inboxKeeps && t.Counts[inbox.ID].Objects < inboxMax {
			return db.StopScan
		}
		return t.erase(ctx, inbox, e)
	})
}

// tidySettings takes from the catalog what is about people who were erased, and groups and rooms that are gone.
func (s *Service) tidySettings(ctx context.Context, prefix string) error {
	names, err := settingNames(s.o.Catalog.View(), prefix)
	for i := 0; err == nil && i < len(names); i++ {
		var drop func(*people.Amendment) error
		if drop, err = s.leftover(ctx, prefix[len(settings):]+names[i]); drop != nil && err == nil {
			err = unlessMissing(s.o.People.Amend(ctx, people.Actor{}, drop))
		}
	}
	return err
}

// leftover is how to drop a setting; nil: it stays.
func (s *Service) leftover(ctx context.Context, name string) (func(*people.Amendment) error, error) {
	steps := append(strings.SplitN(name, "/", 3), "", "")
	kind, first, rest := settings+steps[0]+"/", steps[1], steps[2]
	if kind == roomSetting {
		r, revision, err := setting[room](s.o.Catalog.View(), settings+name)
		if exists, failure := s.exists(ctx, r.Owner, r.Collection); exists || cmp.Or(err, failure) != nil {
			return nil, cmp.Or(err, failure)
		}
		return func(a *people.Amendment) error {
			_, now, err := setting[room](a.View, settings+name)
			if now == revision && now != 0 {
				a.Set(settings+name, nil, revision)
			}
			return err
		}, nil
	}
	_, err := s.owner(first)
	if !errors.Is(err, ErrNotFound) || !slices.Contains([]string{linkSetting, sharedSetting, sharingSetting}, kind) {
		return nil, unlessMissing(err)
	}
	return func(a *people.Amendment) error {
		switch kind {
		case linkSetting:
			return dropLink(a, first, rest)
		case sharedSetting:
			return editSharing(a, rest, func(s *sharing) error {
				delete(s.Grants, first)
				return nil
			})
		}
		return editSharing(a, first+"/"+rest, func(s *sharing) error {
			*s = sharing{}
			return nil
		})
	}, nil
}
