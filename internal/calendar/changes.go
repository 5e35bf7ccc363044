package calendar

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/people"
	"grange/internal/store/db"
)

// logged is a change. The log serves both sync and history. Its body is who made the change, sealed.
type logged struct {
	Name string    `json:"name"`
	Time time.Time `json:"time"`
	// Before and After are ETags; empty: there was no such object.
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// Secret says that it was a private event before and after.
	Secret bool   `json:"secret,omitempty"`
	Author string `json:"author,omitempty"`
}

const authorPlace = "/by"

func (t *step) log(h *head, k *sealer, before, after *entry) {
	n, either := t.Counts[h.ID], cmp.Or(before, after)
	n.Sequence++
	l := logged{Name: either.name, Time: t.now, Author: either.Author}
	l.Secret = either.Class == private && cmp.Or(after, before).Class == private
	if before != nil {
		n.Objects--
		if l.Before = before.ETag; h.Kind != Inbox && h.Feed == nil {
			t.set(h.key(versions, numbered(n.Sequence)), frame(before, k.seal(before.rowData(), before.name)))
		}
	}
	if after != nil {
		n.Objects++
		l.After = after.ETag
	}
	t.set(h.key(changes, numbered(n.Sequence)), frame(&l, k.seal([]byte(t.by), authorPlace)))
	t.Counts[h.ID], t.touched[h.ID] = n, true
}

// hides tells whether she must not even hear of a change.
func (c *Collection) hides(l *logged) bool {
	return l.Secret && c.classFor(&entry{Class: private, Author: l.Author}) == private
}

type syncToken struct {
	generation string
	sequence   int64
	after      string // a first sync has come as far as this name
}

func (t syncToken) String() string {
	after := base64.RawURLEncoding.EncodeToString([]byte(t.after))
	return strings.TrimSuffix(fmt.Sprintf("%s.%d.%s", t.generation, t.sequence, after), ".")
}

func parseToken(text string) (syncToken, bool) {
	generation, rest, _ := strings.Cut(text, ".")
	number, name, _ := strings.Cut(rest, ".")
	sequence, err := strconv.ParseInt(number, 10, 64)
	after, broken := base64.RawURLEncoding.DecodeString(name)
	return syncToken{generation, sequence, string(after)}, err == nil && broken == nil && len(after) <= nameMax
}

// Changes visits each object that changed since a token once, with nil for one that is gone; without a token, all there
// are (RFC 6578). After limit of them (0: any number) it says that there are more. A token holds for at least Keep
// after it was last given. ErrToken and ErrLocked come before the first visit.
func (c *Collection) Changes(
	ctx context.Context, token string, limit int, visit func(name string, o *Object) error,
) (next string, more bool, err error) {
	a, err := c.account(ctx)
	if err != nil || !a.opens(c.head) {
		return "", false, cmp.Or(err, ErrLocked)
	}
	n := a.Counts[c.ID]
	at, ok := syncToken{c.generation(a), n.Sequence, ""}, true
	if token != "" {
		at, ok = parseToken(token)
	}
	if !ok || at.generation != c.generation(a) || at.sequence < n.Forgotten || at.sequence > n.Sequence {
		return "", false, ErrToken
	}
	if limit <= 0 {
		limit = 2 * ObjectsMax
	}
	if token == "" || at.after != "" {
		err = c.eachAfter(ctx, at.after, Range{}, func(o *Object) error {
			if more = limit == 0; more {
				return db.StopScan
			}
			limit, at.after = limit-1, o.Name
			return visit(o.Name, o)
		})
		if !more {
			at.after = ""
		}
		return at.String(), more || at.sequence < n.Sequence, err
	}
	names, err := c.changedNames(ctx, a, &at, limit)
	for i := 0; err == nil && i < len(names); i++ {
		o, failure := c.Get(ctx, names[i])
		if err = unlessMissing(failure); err == nil {
			err = visit(names[i], o)
		}
	}
	return at.String(), at.sequence < n.Sequence, err
}

// changedNames reads the log, and moves the token on.
func (c *Collection) changedNames(ctx context.Context, a *account, at *syncToken, limit int) ([]string, error) {
	var names []string
	last, seen := a.Counts[c.ID].Sequence, map[string]bool{}
	if at.sequence == last {
		return nil, nil
	}
	err := each(ctx, a, c.head.key(changes, ""), numbered(at.sequence), func(number string, l *logged, _ []byte) error {
		switch news := !seen[l.Name] && !c.hides(l); {
		case number != numbered(at.sequence+1): // forgotten this moment
			return ErrToken
		case at.sequence == last || news && len(names) == limit:
			return db.StopScan
		case news:
			names, seen[l.Name] = append(names, l.Name), true
		}
		at.sequence++
		return nil
	})
	return names, err
}

// Change is a line of the history.
type Change struct {
	Sequence int64
	Time     time.Time
	// By is what the person is called, or the address of somebody outside.
	By string
	// Before is nil for what was made, and After for what was deleted.
	Before, After *Object
}

// logBack visits the log from its end.
func (c *Collection) logBack(ctx context.Context, a *account, visit func(int64, *logged, []byte) error) error {
	log := framedTable[logged](c.head.key(changes, ""))
	return log.ScanRows(ctx, a.rows, db.Query{Reverse: true}, func(row db.Row[framed[logged]]) error {
		sequence, err := strconv.ParseInt(row.Key, 16, 64)
		if err != nil {
			return fmt.Errorf("read the log: %w", err)
		}
		return visit(sequence, row.Value.meta, row.Value.body)
	})
}

// History visits changes before a sequence number (0: all), the latest first, while visit says true; with a name, those
// of one object. Who does not own the collection sees those since it was shared with her.
func (c *Collection) History(ctx context.Context, name string, before int64, visit func(*Change) bool) error {
	a, err := c.account(ctx)
	if err != nil {
		return err
	}
	k, locked := a.sealer(c.head)
	since, err := c.sharedSince()
	if err = cmp.Or(err, locked); err != nil {
		return err
	}
	later := map[string]string{} // by name: where the version is that the change at hand has made
	return c.logBack(ctx, a, func(sequence int64, l *logged, sealed []byte) error {
		is, was := cmp.Or(later[l.Name], c.head.key(objects, l.Name)), c.head.key(versions, numbered(sequence))
		switch later[l.Name] = was; {
		case sequence <= since || len(later) > ObjectsMax:
			return db.StopScan
		case name != "" && l.Name != name || before != 0 && sequence >= before:
			return nil
		}
		by, err := k.open(sealed, authorPlace)
		one := &Change{Sequence: sequence, Time: l.Time, By: c.home.s.called(string(by), c.home.Person)}
		if err == nil {
			one.Before, err = c.version(ctx, a, was, l.Name, l.Before)
		}
		if err == nil {
			one.After, err = c.version(ctx, a, is, l.Name, l.After)
		}
		if err == nil && !visit(one) {
			return db.StopScan
		}
		return unlessMissing(err)
	})
}

// version is nil without an ETag, and ErrNotFound if it is forgotten, or if it or the object now is not hers to see.
func (c *Collection) version(ctx context.Context, a *account, key, name, etag string) (*Object, error) {
	if etag == "" {
		return nil, nil
	}
	now, _, err := read[entry](ctx, a, c.head.key(objects, name))
	if err != nil {
		return nil, err
	}
	e, err := a.entryAt(ctx, c.head, key, name)
	if err != nil || e == nil || e.ETag != etag || c.classFor(e) != public || c.classFor(cmp.Or(now, e)) != public {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return c.show(e)
}

func (s *Service) called(by string, viewer *people.Person) string {
	if isAddress(by) {
		return by
	}
	o, _ := s.owner(by) // who was erased has no name
	if o.person != nil {
		return o.person.LabelFor(viewer)
	}
	return o.Label
}

// Undo makes an object what it was before a change. That is one more change, of which attendees are told.
func (c *Collection) Undo(ctx context.Context, sequence int64) error {
	return c.change(ctx, Write, func(t *step, h *head) error { return c.undo(ctx, t, h, sequence) })
}

func (c *Collection) undo(ctx context.Context, t *step, h *head, sequence int64) error {
	since, err := c.sharedSince()
	if err != nil {
		return err
	}
	l, _, err := read[logged](ctx, t.account, h.key(changes, numbered(sequence)))
	if l == nil || sequence <= since {
		return cmp.Or(err, ErrNotFound)
	}
	was, err := c.version(ctx, t.account, h.key(versions, numbered(sequence)), l.Name, l.Before)
	if err != nil {
		return err
	}
	if was == nil {
		return unlessMissing(c.remove(ctx, t, h, l.Name, Conditions{}))
	}
	e, _, err := read[entry](ctx, t.account, h.key(versions, numbered(sequence)))
	if e != nil {
		_, err = c.put(ctx, t, h, l.Name, was.Data, Conditions{restores: e.Organizer})
	}
	return err
}

// UndoFrom undoes a change and all later ones: for the day when a phone has deleted everything. It tells how many
// objects had to stay as they are.
func (c *Collection) UndoFrom(ctx context.Context, sequence int64) (left int, err error) {
	a, err := c.account(ctx)
	if err != nil {
		return 0, err
	}
	first, made := map[string]int64{}, map[string]bool{}
	err = c.logBack(ctx, a, func(at int64, l *logged, _ []byte) error {
		if at < sequence {
			return db.StopScan
		}
		if first[l.Name], made[l.Name] = at, l.Before == ""; len(first) > 2*ObjectsMax {
			return ErrTooMany
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	var removals, returns []int64 // in this order, so that UIDs and rooms are free again
	for name, at := range first {
		if made[name] {
			removals = append(removals, at)
		} else {
			returns = append(returns, at)
		}
	}
	all := append(removals, returns...)
	refusals, err := inSteps(len(all), func(f func(*step, *head) error) error { return c.change(ctx, Write, f) },
		func(t *step, h *head, i int) error { return c.undo(ctx, t, h, all[i]) })
	return len(refusals), err
}

// inSteps does something n times, as often in one step as fits. It leaves out what is refused, and returns those errors
// by their index.
func inSteps(
	n int, change func(func(*step, *head) error) error, do func(t *step, h *head, i int) error,
) (map[int]error, error) {
	refusals := map[int]error{}
	for done := 0; done < n; {
		var next int
		failed := map[int]error{}
		err := change(func(t *step, h *head) error {
			clear(failed)
			for next = done; next < n && next < done+item.WritesMax && !t.isFull(); next++ {
				if err := t.try(func() error { return do(t, h, next) }); isRefusal(err) {
					failed[next] = err
				} else if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return refusals, err
		}
		maps.Copy(refusals, failed)
		done = next
	}
	return refusals, nil
}

// try takes back what f has posted, if f fails.
func (t *step) try(f func() error) error {
	posted := len(t.posted)
	err := f()
	if err != nil {
		for _, m := range t.posted[posted:] {
			t.txn.Discard(outboxKeys + m.Key)
			t.Outgoing--
		}
		t.posted = t.posted[:posted]
	}
	return err
}

// isRefusal tells an error that is about one object, and would come again, from trouble of the store.
func isRefusal(err error) bool {
	_, conflict := errors.AsType[*UIDConflictError](err)
	return conflict || slices.ContainsFunc([]error{
		ErrNotFound, ErrDenied, ErrInvalid, ErrComponent, ErrTooLarge, ErrTooMany, ErrBooked, ErrEndless, ical.ErrSyntax,
		ical.ErrObject, ical.ErrTooManyInstances, ical.ErrTooManyAttendees, vcard.ErrSyntax,
	}, func(one error) bool { return errors.Is(err, one) })
}

// ForgetHistory deletes all earlier versions for good, which frees their room. Sync tokens hold.
func (c *Collection) ForgetHistory(ctx context.Context) error {
	if c.Right != Own {
		return ErrDenied
	}
	return sweep(ctx, c.home.s, c.Owner, c.head.key(versions, ""), func(t *step, number string, e *entry, _ []byte) error {
		t.dropBlob(c.head, e.Whole)
		t.set(c.head.key(versions, number), nil)
		return nil
	})
}
