package calendar

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/record"
)

// account is the partition of an owner, as one request reads it or one step changes it.
type account struct {
	s      *Service
	owner  Owner
	items  record.Partition
	keys   [][]byte // the private ones of who asks
	memory *parseShare

	root
	revision uint64  // of the root; 0: nothing was ever written
	heads    []*head // the oldest first
	sealers  map[string]*sealer
	written  map[string][]byte // by the step, and not yet stored; nil deletes
}

// load reads the root and the collections. It makes the bucket if there is none.
func (s *Service) load(
	ctx context.Context, from *store.Store, o Owner, keys [][]byte, memory *parseShare,
) (*account, error) {
	if o.account == (id.Account{}) {
		return nil, ErrNotFound
	}
	b, err := s.o.Store.ServiceBucket(ctx, bucketName(o.account), o.account)
	if err != nil {
		return nil, err
	}
	a := &account{
		s: s, owner: o, keys: keys, items: record.Partition{Store: from, Bucket: b, Key: partition},
		root: root{Owner: o.ID, Counts: map[string]counts{}}, sealers: map[string]*sealer{}, memory: memory,
	}
	err = a.scan(ctx, item.Range{Span: item.WithPrefix(rootKey)}, func(i *store.Item) error {
		if i.Key != rootKey {
			h, _, err := unframe[head](i.Values[0].Data)
			a.heads = append(a.heads, h)
			return err
		}
		r, _, err := unframe[root](i.Values[0].Data)
		if err == nil {
			a.root, a.revision = *r, i.Revision
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(a.heads, func(x, y *head) int { return x.Created.Compare(y.Created) })
	return a, nil
}

// errEnough ends a scan without an error.
var errEnough = errors.New("calendar: enough")

// scan visits what is stored; it does not see what the step has written.
func (a *account) scan(ctx context.Context, q item.Range, visit func(*store.Item) error) error {
	q.Partition, q.Limit = partition, cmp.Or(q.Limit, 500)
	for {
		page, err := a.items.Store.Items(ctx, a.items.Bucket, q, store.ItemReader{})
		for i := 0; err == nil && i < len(page.Items); i++ {
			err = cmp.Or(visit(&page.Items[i]), ctx.Err())
		}
		switch {
		case errors.Is(err, errEnough):
			return nil
		case err != nil || !page.More:
			return err
		case q.Reverse:
			q.Span.To = page.Next + "\x00"
		default:
			q.Span.From = page.Next
		}
	}
}

// each visits the records below a prefix, behind the one whose key goes on with after.
func each[T any](
	ctx context.Context, a *account, prefix, after string, visit func(rest string, meta *T, body []byte) error,
) error {
	span := item.WithPrefix(prefix)
	span.From += after + "\x00"
	return a.scan(ctx, item.Range{Span: span}, func(i *store.Item) error {
		meta, body, err := unframe[T](i.Values[0].Data)
		if err != nil {
			return err
		}
		return visit(strings.TrimPrefix(i.Key, prefix), meta, body)
	})
}

// read gives nil if there is no such record.
func read[T any](ctx context.Context, a *account, key string) (meta *T, body []byte, err error) {
	value, ok := a.written[key]
	if !ok && len(key) <= item.KeyMax {
		i, err := a.items.Store.Item(ctx, a.items.Bucket, partition, key, store.ItemReader{})
		if err == nil {
			value = i.Values[0].Data
		} else if !errors.Is(err, store.ErrNoItem) {
			return nil, nil, err
		}
	}
	if len(value) == 0 {
		return nil, nil, nil
	}
	return unframe[T](value)
}

func (a *account) find(is func(*head) bool) *head {
	if i := slices.IndexFunc(a.heads, is); i >= 0 {
		return a.heads[i]
	}
	return nil
}

func (a *account) byID(collection string) *head {
	return a.find(func(h *head) bool { return h.ID == collection })
}

func (a *account) byName(kind Kind, name string) *head {
	return a.find(func(h *head) bool { return h.live() && h.Kind == kind && h.Name == name })
}

// unseal opens what is sealed to who asks, else it is ErrLocked.
func (a *account) unseal(sealed []byte, place string) ([]byte, error) {
	for _, private := range a.keys {
		if plain, err := people.OpenSealed(private, sealed, place); err == nil {
			return plain, nil
		}
	}
	return nil, ErrLocked
}

func (a *account) sealer(h *head) (k *sealer, err error) {
	if k := a.sealers[h.ID]; k != nil {
		return k, nil
	}
	secret := h.Key
	if h.Private {
		if secret, err = a.unseal(h.Key, keyPlace); err != nil {
			return nil, err
		}
	}
	if k, err = newSealer(secret); err == nil {
		a.sealers[h.ID] = k
	}
	return k, err
}

func (a *account) opens(h *head) bool {
	_, err := a.sealer(h)
	return err == nil
}

// entryAt reads an object, or an earlier version of it; nil: there is none.
func (a *account) entryAt(ctx context.Context, h *head, key, name string) (*entry, error) {
	k, err := a.sealer(h)
	if err != nil {
		return nil, err
	}
	e, sealed, err := read[entry](ctx, a, key)
	if e == nil {
		return nil, err
	}
	e.name = name
	if e.data, err = k.open(sealed, name); err != nil {
		return e, err
	}
	return e, a.memory.cover(ctx, e.data)
}

func (a *account) entry(ctx context.Context, h *head, name string) (*entry, error) {
	return a.entryAt(ctx, h, h.key(objects, name), name)
}

// entries visits the objects behind a name that may have an instance in a range.
func (a *account) entries(ctx context.Context, h *head, after string, r Range, visit func(*entry) error) error {
	k, err := a.sealer(h)
	if err != nil {
		return err
	}
	return each(ctx, a, h.key(objects, ""), after, func(name string, e *entry, sealed []byte) (err error) {
		if h.Kind != AddressBook && !e.touches(r) {
			return nil
		}
		e.name = name
		if e.data, err = k.open(sealed, name); err != nil {
			return err
		}
		if err := a.memory.cover(ctx, e.data); err != nil {
			return err
		}
		return visit(e)
	})
}

// nameOf finds an object by its hashed UID; "": there is none. It needs no key.
func (a *account) nameOf(ctx context.Context, h *head, uid string) (string, error) {
	_, name, err := read[struct{}](ctx, a, h.key(uids, uid))
	return string(name), err
}

// step is a change of an account that is stored as a whole or not at all.
type step struct {
	*account
	now   time.Time
	by    string // the id of a person, or the address of somebody outside; "": the service
	grows bool   // so the quota counts
	bytes int
	// touched are the collections of which Options.Changed is told, and posted the keys that came into the outbox.
	touched map[string]bool
	posted  []string

	// These are found out when they are first needed.
	who      *parties
	contacts map[string]bool
}

func (t *step) set(key string, value []byte) {
	t.written[key] = value
	t.bytes += len(value)
}

// isFull tells that one more object might not fit into the step.
func (t *step) isFull() bool { return len(t.written) > item.WritesMax-200 || t.bytes > 3<<20 }

func (t *step) save(h *head) {
	t.set(headKeys+h.ID, frame(h, nil))
	t.touched[h.ID] = true
}

// stamp is greater than all that the account has given before.
func (t *step) stamp() int64 {
	t.Clock = max(t.Clock+1, t.now.UnixMicro())
	return t.Clock
}

// change carries out a step, and then delivers what it has posted. f is called again when another node came first.
func (s *Service) change(ctx context.Context, o Owner, keys [][]byte, f func(*step) error) error {
	var t *step
	err := s.turns.Do(ctx, o.account, func() error {
		return record.Retry(ctx, func() (again bool, err error) {
			t, err = s.attempt(ctx, o, keys, f)
			return errors.Is(err, store.ErrPrecondition), err
		})
	})
	if err != nil {
		return err
	}
	for collection := range t.touched {
		if s.o.Changed != nil {
			s.o.Changed(o.ID, collection)
		}
	}
	s.flush(ctx, t)
	return nil
}

func (s *Service) attempt(ctx context.Context, o Owner, keys [][]byte, f func(*step) error) (*step, error) {
	request := s.o.Store.Begin(ctx, store.RequestOptions{})
	defer request.End()
	a, err := s.load(ctx, request, o, keys, &parseShare{service: s})
	if err != nil {
		return nil, err
	}
	defer func() { a.memory.release() }() // f may put that of its request there
	a.written = map[string][]byte{}
	t := &step{account: a, now: s.o.Now().UTC(), touched: map[string]bool{}}
	if err := f(t); err != nil || len(t.written) == 0 {
		return t, err
	}
	writes := []store.ItemWrite{{Key: rootKey, Data: frame(&t.root, nil), Condition: record.AsRead(t.revision)}}
	delete(t.written, rootKey)
	for _, key := range slices.Sorted(maps.Keys(t.written)) {
		writes = append(writes, store.ItemWrite{Key: key, Data: t.written[key], Deleted: t.written[key] == nil})
	}
	if !t.grows { // who is over her quota must still be able to delete
		unlimited := *t.items.Bucket
		unlimited.Limits, unlimited.AccountBytesMax = catalog.Limits{}, 0
		t.items.Bucket = &unlimited
	}
	if err = t.items.Change(ctx, writes...); errors.Is(err, store.ErrTooLarge) {
		err = ErrTooLarge
	}
	return t, err
}

// saveRoot has the step stored though it changes nothing else.
func (t *step) saveRoot() { t.set(rootKey, nil) }
