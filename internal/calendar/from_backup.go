package calendar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
)

// One step of a restore writes at most about so many items and bytes.
const (
	restoreStepItems = 200
	restoreStepBytes = 1 << 20
)

// Backup is the collections of one owner in a store, such as one into which a backup was restored. It is read without
// any private key.
type Backup struct{ source *account }

// OpenBackup reads the list of collections from such a store.
func OpenBackup(ctx context.Context, from *store.Store, b *catalog.Bucket) (*Backup, error) {
	s := New(Options{Store: from})
	source, err := s.load(ctx, from, Owner{account: b.Account}, nil, &parseShare{service: s})
	if err != nil {
		return nil, fmt.Errorf("list the calendars and address books: %w", err)
	}
	return &Backup{source}, nil
}

// IsEmpty reports whether no collection has ever held anything, and no invitation waits.
func (b *Backup) IsEmpty() bool {
	return b.source.Waiting == 0 &&
		!slices.ContainsFunc(b.source.heads, func(h *head) bool { return b.source.Counts[h.ID] != counts{} })
}

// Verify reads every event and contact, and calls failed for each that is damaged and for each collection that lacks
// some. Those of shared collections are decrypted and parsed, and count as opened; private ones count as sealed.
func (b *Backup) Verify(ctx context.Context, failed func(error)) (opened, sealed int64, err error) {
	for _, h := range b.source.heads {
		if !h.live() {
			continue
		}
		found := 0
		err := each(ctx, b.source, h.key(objects, ""), "", func(name string, e *entry, body []byte) error {
			found++
			if h.Private {
				sealed++
			} else if err := b.openObject(ctx, h, name, e, body); err != nil {
				failed(fmt.Errorf("object %q of collection %s: %w", name, h.ID, err))
			} else {
				opened++
			}
			return nil
		})
		if err != nil {
			return opened, sealed, fmt.Errorf("read collection %s: %w", h.ID, err)
		}
		if want := b.source.Counts[h.ID].Objects; found != want {
			failed(fmt.Errorf("collection %s has %d of its %d objects", h.ID, found, want))
		}
	}
	return opened, sealed, nil
}

func (b *Backup) openObject(ctx context.Context, h *head, name string, e *entry, body []byte) error {
	k, err := b.source.sealer(h)
	if err != nil {
		return err
	}
	data, err := k.open(body, name)
	if err == nil && e.Whole != nil {
		data, err = b.source.wholeCard(ctx, h, e.Whole)
	}
	if err == nil {
		_, err = newDraft(h, name, data)
	}
	return err
}

// Restore copies each calendar and address book of a backup of the same owner that has content, as a new collection
// with the suffix in its name. It returns how many it has made; one whose copy is there already is skipped.
//
// Objects stay sealed as they are. A copy is shared with nobody, does not make its owner busy, and its meetings send
// no invitations.
func (s *Service) Restore(ctx context.Context, ownerID string, from *Backup, suffix string) (made int64, err error) {
	owner, err := s.owner(ownerID)
	if err != nil {
		return 0, err
	}
	for _, h := range from.source.heads {
		if !h.live() || h.Kind == Inbox || h.Feed != nil || from.source.Counts[h.ID].Objects == 0 {
			continue
		}
		r := &collectionRestore{s: s, owner: owner, source: from.source, original: h, pending: map[string][]byte{}}
		if err := r.describeRestored(suffix); err != nil {
			return made, err
		}
		switch err := r.run(ctx); {
		case errors.Is(err, ErrExists):
		case err != nil:
			return made, fmt.Errorf("collection %s: %w", h.Name, err)
		default:
			made++
		}
	}
	return made, nil
}

// collectionRestore copies one collection. The copy counts as deleted until it is complete, so that no client syncs a
// part of it, and Tend removes what an interruption leaves.
type collectionRestore struct {
	s        *Service
	owner    Owner
	source   *account
	original *head
	copy     head
	objects  int
	// onlyShared leaves out the events that only the owner sees in full, unless the new owner wrote them.
	// skipped has the keys of their index rows.
	onlyShared bool
	skipped    map[string]bool

	pending      map[string][]byte // writes for the next step
	pendingBytes int
}

func (r *collectionRestore) run(ctx context.Context) error {
	if err := r.begin(ctx); err != nil {
		return err
	}
	err := r.copyItems(ctx)
	if err == nil {
		err = r.finish(ctx)
	}
	if err != nil {
		err = errors.Join(err, r.s.change(ctx, r.owner, nil, func(t *step) error {
			if h := t.byID(r.copy.ID); h != nil && !h.live() {
				t.purge(h)
			}
			return nil
		}))
	}
	return err
}

// describeRestored makes the head of a copy from a backup.
func (r *collectionRestore) describeRestored(suffix string) (err error) {
	old := r.original
	r.copy = head{
		ID: NewID()[:16], Kind: old.Kind, Name: old.Name + "-" + suffix, Properties: old.Properties,
		Key: old.Key, Private: old.Private,
	}
	if checkName(r.copy.Name) != nil {
		r.copy.Name = old.ID + "-" + suffix
	}
	r.copy.Properties.DisplayName = cmp.Or(old.Properties.DisplayName, old.Name) + " (" + suffix + ")"
	r.copy.Properties.Transparent = old.Kind == Calendar
	if !old.Private && !r.owner.IsGroup() {
		r.copy.Private = true
		r.copy.Key, err = r.owner.person.SealTo(old.Key, keyPlace)
	}
	return err
}

func (r *collectionRestore) begin(ctx context.Context) error {
	return r.s.change(ctx, r.owner, nil, func(t *step) error {
		if t.byName(r.copy.Kind, r.copy.Name) != nil {
			return ErrExists
		}
		r.copy.Created, r.copy.Deleted = t.now, t.now
		t.save(&r.copy)
		return t.roomForCollection()
	})
}

func (r *collectionRestore) copyItems(ctx context.Context) error {
	r.skipped = map[string]bool{}
	err := each(ctx, r.source, r.original.key(objects, ""), "", func(name string, e *entry, sealed []byte) error {
		if r.onlyShared && e.Class != public && e.Author != r.owner.ID {
			r.skipped[r.original.key(uids, e.UID)] = true
			r.skipped[r.original.key(timings, name)] = true
			return nil
		}
		e.Stray, e.Organizer = true, ""
		if r.owner.IsGroup() || r.source.owner.ID != "" { // the latter: a hand-over
			e.ScheduleTag = "" // else a member who deletes the copy of her meeting would call it off
		}
		for _, attachment := range e.Attachments {
			if err := r.copyAttachment(ctx, attachment, name); err != nil {
				return fmt.Errorf("attachment of %q: %w", name, err)
			}
		}
		if e.Whole != nil {
			chunks := e.Whole.ID + "/"
			if err := r.copyBelow(ctx, r.original.key(blobs, chunks), r.copy.key(blobs, chunks)); err != nil {
				return fmt.Errorf("photo of %q: %w", name, err)
			}
		}
		r.objects++
		return r.write(ctx, r.copy.key(objects, name), frame(e, sealed))
	})
	for _, table := range []string{uids, timings} {
		if err == nil {
			err = r.copyBelow(ctx, r.original.key(table, ""), r.copy.key(table, ""))
		}
	}
	if err != nil {
		return err
	}
	return r.flush(ctx)
}

// copyBelow copies the items whose keys have one prefix to the same keys with another.
func (r *collectionRestore) copyBelow(ctx context.Context, from, to string) error {
	return rawRows.Scan(ctx, r.source.rows, from, func(key string, value *[]byte) error {
		if r.skipped[key] {
			return nil
		}
		return r.write(ctx, to+strings.TrimPrefix(key, from), *value)
	})
}

// copyAttachment writes an attachment again. Its content never changes, so one that is still there stays the same.
func (r *collectionRestore) copyAttachment(ctx context.Context, attachment, holder string) error {
	f, body, err := read[file](ctx, r.source, fileKeys+attachment)
	if f == nil { // it is another account's
		return err
	}
	r.pending[holderKey(attachment, &r.copy, holder)] = frame(&struct{}{}, nil)
	r.pending[fileKeys+attachment] = frame(&file{Size: f.Size}, body)
	return r.copyBelow(ctx, chunkKeys+attachment+"/", chunkKeys+attachment+"/")
}

func (r *collectionRestore) write(ctx context.Context, key string, value []byte) error {
	r.pending[key] = value
	r.pendingBytes += len(value)
	if len(r.pending) < restoreStepItems && r.pendingBytes < restoreStepBytes {
		return nil
	}
	return r.flush(ctx)
}

func (r *collectionRestore) flush(ctx context.Context) error {
	err := r.s.change(ctx, r.owner, nil, func(t *step) error {
		if h := t.byID(r.copy.ID); h == nil || h.Purged {
			return ErrNotFound
		}
		t.grows = true
		for key, value := range r.pending {
			t.set(key, value)
		}
		return nil
	})
	clear(r.pending)
	r.pendingBytes = 0
	return err
}

func (r *collectionRestore) finish(ctx context.Context) error {
	return r.s.change(ctx, r.owner, nil, func(t *step) error {
		h := t.byID(r.copy.ID)
		if h == nil || h.Purged {
			return ErrNotFound
		}
		// The copy counts as one change that is already forgotten, so every sync begins with all objects.
		t.Counts[h.ID] = counts{Objects: r.objects, Sequence: 1, Forgotten: 1}
		h.Deleted = time.Time{}
		t.save(h)
		return nil
	})
}
