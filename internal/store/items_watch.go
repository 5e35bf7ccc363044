package store

import (
	"context"
	"errors"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/lib/watch"
)

// ChangedItems reads what changed since a revision, deleted items included, in the order of the changes.
func (s *Store) ChangedItems(
	ctx context.Context, b *catalog.Bucket, q item.Changes, by ItemReader,
) (*ItemPage, error) {
	return s.look(ctx, b, &ItemWatch{Changes: q, By: by})
}

// ItemWatch waits for items to change. [Store.WatchItems] begins it, and then it must be closed.
//
// The waiting is no request: each look at the items is one of its own. Thousands may wait, so little is kept for each.
type ItemWatch struct {
	// Changes is what is waited for. Since moves on with each look that found nothing.
	item.Changes
	// Key, if it is set, is the one item that is meant: then Since is the revision that was read of it, whatever became
	// of others in the partition. ErrNoItem reports that it was deleted and forgotten.
	Key *string
	By  ItemReader
	// Permitted is asked before anything is read that came while the caller waited, with the store for that: what was
	// taken away meanwhile is not shown any more.
	Permitted func(*Store) error

	groups *replica.Groups
	bucket id.Bucket
	group  id.Group
	ahead  *replica.Ahead // nil: nobody answers without being asked
	watch  *watch.Watch   // nil: it is closed
	timer  *time.Timer    // nil: nobody has waited yet
}

// lookAnew is how long a watch is trusted that tells of nothing: a replica that stopped to hear of changes, or left,
// tells nobody.
const lookAnew = time.Minute

// WatchItems looks for items that changed since a revision, and begins to watch for more. Where the page has no items,
// the caller calls [ItemWatch.Wait] and then [Store.LookAgain], as often as it likes.
func (s *Store) WatchItems(ctx context.Context, b *catalog.Bucket, w *ItemWatch) (*ItemPage, error) {
	if err := s.openWatch(ctx, b, w); err != nil {
		return nil, err
	}
	page, err := s.look(ctx, b, w)
	if err != nil || len(page.Items) > 0 || !page.More {
		return page, err
	}
	return s.lookOn(ctx, b, w, false)
}

func (s *Store) openWatch(ctx context.Context, b *catalog.Bucket, w *ItemWatch) (err error) {
	w.Close()
	w.groups, w.bucket, w.group = s.replicas.Groups, b.ID, b.Group(w.Partition)
	w.watch, err = s.replicas.Watch(ctx, w.group, item.Topic(w.bucket, w.Partition))
	return err
}

// Close ends the watch.
func (w *ItemWatch) Close() {
	w.ahead.Stop()
	if w.timer != nil {
		w.timer.Stop()
	}
	if w.watch != nil {
		w.watch.Close()
		w.watch = nil
	}
}

// Wait has wake called when it is time to look again: something may have changed, or nothing was heard for long, or it
// is as late as the caller says. It returns before that. wake may be called twice, and returns at once; see
// [watch.Watch.Tell].
func (w *ItemWatch) Wait(until time.Time, wake func()) {
	w.ahead.Stop()
	w.ahead = w.groups.Ahead(w.group, item.Topic(w.bucket, w.Partition), w.question(w.bucket), wake)
	w.timer = time.AfterFunc(min(lookAnew, time.Until(until)), wake)
	w.watch.Tell(wake)
}

// LookAgain reads what changed while the caller waited, deleted items included.
func (s *Store) LookAgain(ctx context.Context, b *catalog.Bucket, w *ItemWatch) (*ItemPage, error) {
	w.timer.Stop()
	told := w.watch.Changed()
	if a, ok := w.ahead.Answer(told); ok {
		if page := s.lookAhead(ctx, b, w, a); page != nil {
			return page, nil
		}
		if !told { // the news of it is on its way
			return &ItemPage{Revision: w.Since, Began: w.Began}, nil
		}
	}
	if !told {
		if err := s.openWatch(ctx, b, w); err != nil {
			return nil, err
		}
	}
	return s.lookOn(ctx, b, w, told)
}

// lookOn looks until there is nothing more to look at.
func (s *Store) lookOn(ctx context.Context, b *catalog.Bucket, w *ItemWatch, told bool) (*ItemPage, error) {
	for {
		page, err := s.lookAgain(ctx, b, w, told)
		if err != nil || len(page.Items) > 0 || !page.More {
			return page, err
		}
		told = false
	}
}

// look reads what changed.
func (s *Store) look(ctx context.Context, b *catalog.Bucket, w *ItemWatch) (*ItemPage, error) {
	v, err := s.replicas.Read(ctx, b.Group(w.Partition))
	if err != nil {
		return nil, err
	}
	return s.changedItems(ctx, v, b, w, false)
}

// lookAgain is one look, told by the watch or not. If one that was told fails, the replica that told may be old, and
// the group is asked.
func (s *Store) lookAgain(ctx context.Context, b *catalog.Bucket, w *ItemWatch, told bool) (*ItemPage, error) {
	r := s.Begin(ctx, RequestOptions{})
	defer r.End()
	page, err := Attempt(r, func() (*ItemPage, error) {
		err := w.Permitted(r)
		if err != nil {
			return nil, err
		}
		var v replica.View
		if told {
			v, err = r.replicas.ReadWoken(b.Group(w.Partition))
		} else {
			v, err = r.replicas.Read(ctx, b.Group(w.Partition))
		}
		if err != nil {
			return nil, err
		}
		return r.changedItems(ctx, v, b, w, told)
	}, func(err error) bool { return told || errors.Is(err, ctx.Err()) })
	if err != nil && told && !errors.Is(err, ctx.Err()) {
		return s.lookAgain(ctx, b, w, false)
	}
	return page, err
}

// lookAhead takes an answer that came without being asked for. nil: it does not say what is to be shown, and the caller
// asks. Content in blocks is left to that: nobody has kept them for this answer.
func (s *Store) lookAhead(ctx context.Context, b *catalog.Bucket, w *ItemWatch, answer index.Answer) *ItemPage {
	r := s.Begin(ctx, RequestOptions{})
	defer r.End()
	a, err := itemsIn(answer)
	if err != nil || a.TooOld {
		return nil
	}
	for i := range a.Items {
		for _, v := range a.Items[i].Values {
			if len(v.Extents) > 0 {
				return nil
			}
		}
	}
	page, err := Attempt(r, func() (*ItemPage, error) {
		if err := w.Permitted(r); err != nil {
			return nil, err
		}
		return r.changedPage(ctx, b, w, a, true)
	}, func(error) bool { return true })
	if err != nil || len(page.Items) == 0 {
		return nil
	}
	return page
}

// question is what is asked for with each look.
func (w *ItemWatch) question(b id.Bucket) index.ModelQuery {
	body := w.Encode()
	if w.Key != nil {
		body = item.Read{Partition: w.Partition, Key: *w.Key}.Encode()
	}
	return index.ModelQuery{Model: item.Number, Bucket: b, Body: body}
}

func (s *Store) changedItems(
	ctx context.Context, v replica.View, b *catalog.Bucket, w *ItemWatch, told bool,
) (*ItemPage, error) {
	defer v.Close()
	a, err := askItems(ctx, v, b, w.question(b.ID).Body)
	if err != nil {
		return nil, err
	}
	return s.changedPage(ctx, b, w, a, told)
}

// changedPage makes of an answer what the caller waits for.
func (s *Store) changedPage(
	ctx context.Context, b *catalog.Bucket, w *ItemWatch, a item.Answer, told bool,
) (*ItemPage, error) {
	if told && a.Revision < w.Since { // a replica that is behind the one which was asked before
		return &ItemPage{Revision: w.Since, Began: w.Began}, nil
	}
	if w.Key != nil {
		switch {
		case len(a.Items) == 0:
			return nil, ErrNoItem
		case a.Items[0].Revision == w.Since:
			return &ItemPage{Revision: w.Since}, nil
		}
	}
	page, err := s.openItems(ctx, b, a, w.By)
	if err == nil && len(page.Items) == 0 {
		w.Since, w.Began = page.Revision, page.Began
	}
	return &page, err
}
