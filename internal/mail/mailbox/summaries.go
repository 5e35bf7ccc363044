package mailbox

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/lib/quorum"
	"grange/internal/mail/message"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Summaries are stored loose when they come. Those of packMessages ids are put into one item when the last has come, so
// that a search reads few items. Neither needs a private key. A login that finds many data keys in a pack seals it
// anew, with one.
const (
	packMessages = 64
	packKeysMax  = 4
	// packsAtATime are read together, for summariesAtATime entries.
	packsAtATime     = 8
	summariesAtATime = 512
	packTimeout      = time.Minute
)

type sealedSummary struct {
	message MessageID
	wrapped []byte // its data key
	sealed  []byte
}

// packNumber tells a pack.
type packNumber uint32

func (id MessageID) pack() packNumber { return packNumber(id / packMessages) }

func (id MessageID) place() []byte { return binary.BigEndian.AppendUint32(nil, uint32(id)) }

func (n packNumber) key() string { return fmt.Sprintf("%s%07x", packPrefix, uint32(n)) }

func (n packNumber) loosePrefix() string { return fmt.Sprintf("%s%07x/", loosePrefix, uint32(n)) }

// upTo is the span of the packs from this one to another.
func (n packNumber) upTo(last packNumber) item.Span {
	return item.Span{From: n.key(), To: (last + 1).key(), Bounded: true}
}

func (k *dataKey) sealSummary(id MessageID, plain []byte) sealedSummary {
	return sealedSummary{id, k.wrapped, k.small.Seal(nil, nil, plain, id.place())}
}

func (r *keyring) openSummary(s *sealedSummary) ([]byte, error) {
	k, err := r.unwrap(s.wrapped)
	if err != nil {
		return nil, err
	}
	return k.small.Open(nil, nil, s.sealed, s.message.place())
}

// encodePack leaves out a data key that is the one before.
func encodePack(all []sealedSummary) []byte {
	raw := []byte{binaryFormat}
	for i, s := range all {
		if i > 0 && bytes.Equal(s.wrapped, all[i-1].wrapped) {
			s.wrapped = nil
		}
		raw = appendBytes(appendBytes(binary.AppendUvarint(raw, uint64(s.message)), s.wrapped), s.sealed)
	}
	return raw
}

func decodePack(raw []byte) (all []sealedSummary, keys int, err error) {
	d := newDecoder(raw)
	for d.more() {
		s := sealedSummary{MessageID(d.number()), d.bytes(), d.bytes()}
		if len(s.wrapped) == 0 && len(all) > 0 {
			s.wrapped = all[len(all)-1].wrapped
		} else {
			keys++
		}
		all = append(all, s)
	}
	return all, keys, d.err
}

// putLoose stores new summaries, which are ascending.
func putLoose(rows *db.Txn, all []sealedSummary) {
	for len(all) > 0 {
		first, n := all[0].message, 1
		for n < len(all) && all[n].message.pack() == first.pack() {
			n++
		}
		key := fmt.Sprintf("%s%02x", first.pack().loosePrefix(), uint32(first%packMessages))
		rows.Put(key, encodePack(all[:n]))
		all = all[n:]
	}
}

// packFull makes the packs whose last summaries have just been stored, in the background. One that is not made is
// slower to read.
func (h *handle) packFull(stored []sealedSummary) {
	for _, s := range stored {
		n := s.message.pack()
		if n == (s.message + 1).pack() {
			continue
		}
		h.s.background(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(quorum.Begin(ctx, quorum.Write), packTimeout)
			defer cancel()
			if err := h.repack(ctx, n, func(*sealedSummary) bool { return true }); err != nil {
				h.s.o.Logger.LogAttrs(ctx, slog.LevelDebug, "summaries of mail stay loose", slog.Any("error", err))
			}
		})
	}
}

// repack puts what is loose into its pack, in one transaction. keep sees each summary, and may change it.
func (h *handle) repack(ctx context.Context, n packNumber, keep func(*sealedSummary) bool) error {
	return db.Transact(ctx, h.items(), func(rows *db.Txn) error {
		var kept []sealedSummary
		take := func(key string, raw *[]byte) error {
			rawRows.Delete(rows, key)
			all, _, err := decodePack(*raw)
			for _, s := range all {
				if keep(&s) {
					kept = append(kept, s)
				}
			}
			return err
		}
		pack, err := rawRows.Get(ctx, rows, n.key())
		if err == nil {
			err = take(n.key(), pack)
		}
		if err != nil && !errors.Is(err, db.ErrNotFound) {
			return fmt.Errorf("read a pack of summaries: %w", err)
		}
		if err := rawRows.Scan(ctx, rows, n.loosePrefix(), take); err != nil {
			return fmt.Errorf("read loose summaries: %w", err)
		}
		if len(kept) > 0 {
			rows.Put(n.key(), encodePack(kept))
		}
		return nil
	})
}

// Summaries visits entries that a view of this mailbox has shown, in the given order, each with the summary of its
// message, which visit may keep. It is quickest in the order of a folder. A message that is forgotten meanwhile has an
// empty summary.
func (m *Mailbox) Summaries(ctx context.Context, entries []*Entry, visit func(*Entry, message.Summary) error) error {
	reader, err := m.Reader(ctx)
	if err != nil {
		return err
	}
	defer reader.Close()
	r := summaryReader{Reader: reader, plain: make(map[MessageID][]byte), slow: make(map[packNumber]bool)}
	defer r.reseal(ctx)
	for some := range slices.Chunk(entries, summariesAtATime) {
		if err := r.read(ctx, some); err != nil {
			return err
		}
		for _, e := range some {
			s, err := r.summaryOf(ctx, e)
			if err == nil {
				err = visit(e, s)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

type summaryReader struct {
	*Reader
	plain map[MessageID][]byte // those that are wanted; nil: not found yet; empty: locked
	slow  map[packNumber]bool  // packs with many data keys
}

// read finds the summaries of some entries.
func (r *summaryReader) read(ctx context.Context, entries []*Entry) error {
	clear(r.plain)
	for _, e := range entries {
		r.plain[e.Message] = nil
	}
	for packs := r.missing(); len(packs) > 0; {
		n := 1
		for n < min(len(packs), packsAtATime) && packs[n] == packs[n-1]+1 {
			n++
		}
		if err := r.h.eachItem(ctx, r.store, packs[0].upTo(packs[n-1]), r.take); err != nil {
			return err
		}
		packs = packs[n:]
	}
	for _, n := range r.missing() {
		if err := r.h.eachItem(ctx, r.store, item.WithPrefix(n.loosePrefix()), r.take); err != nil {
			return err
		}
	}
	return nil
}

// missing are the packs of the summaries that were not found yet, ascending.
func (r *summaryReader) missing() (packs []packNumber) {
	for id, plain := range r.plain {
		if plain == nil {
			packs = append(packs, id.pack())
		}
	}
	slices.Sort(packs)
	return slices.Compact(packs)
}

func (r *summaryReader) take(i *store.Item) error {
	all, keys, err := decodePack(valueOf(i))
	for n := 0; err == nil && n < len(all); n++ {
		id := all[n].message
		if _, wanted := r.plain[id]; !wanted {
			continue
		}
		if r.plain[id], err = r.m.login.keys.openSummary(&all[n]); errors.Is(err, errClosed) {
			r.plain[id], keys, err = []byte{}, 0, nil
		}
	}
	if err == nil && keys > packKeysMax {
		r.slow[all[0].message.pack()] = true
	}
	return err
}

func (r *summaryReader) summaryOf(ctx context.Context, e *Entry) (message.Summary, error) {
	if plain := r.plain[e.Message]; len(plain) > 0 {
		return message.DecodeSummary(plain)
	} else if plain != nil {
		return message.Summarize(bytes.NewReader([]byte(lockedNote)))
	}
	// It was packed between the two looks, or forgotten.
	c, err := r.Open(ctx, e)
	if errors.Is(err, ErrNoMessage) {
		return message.Summary{}, nil
	}
	if err != nil {
		return message.Summary{}, err
	}
	defer c.Close()
	return message.Summarize(c)
}

// reseal gives each of the slow packs one data key, in the background. What fails is left to the next reader.
func (r *summaryReader) reseal(ctx context.Context) {
	h, keys := r.h, &r.m.login.keys
	if len(r.slow) == 0 || quorum.IsStale(ctx) || !h.resealing.CompareAndSwap(false, true) {
		return
	}
	packs := slices.Sorted(maps.Keys(r.slow))
	h.s.background(func(ctx context.Context) {
		defer h.resealing.Store(false)
		k, err := h.dataKey()
		for i := 0; err == nil && i < len(packs); i++ {
			err = h.repack(ctx, packs[i], func(s *sealedSummary) bool {
				if plain, err := keys.openSummary(s); err == nil {
					*s = k.sealSummary(s.message, plain)
				}
				return true
			})
		}
	})
}
