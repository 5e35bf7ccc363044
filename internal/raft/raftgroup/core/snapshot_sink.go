package core

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/grouppb"
)

// Held is how much of a stream its receiver has: the chunks below Seq, which end with Key (without the group's
// prefix). The zero value is nothing.
type Held struct {
	Seq uint64
	Key []byte
}

// SnapshotAnswer is what a receiver says at the end of a transfer, or when it is asked.
type SnapshotAnswer struct {
	// Installed says that the content was put in place; if not, the receiver did not need it any more.
	Installed bool
	Held      Held
}

// Encode makes the form that is sent.
func (a SnapshotAnswer) Encode() ([]byte, error) {
	return proto.Marshal(&grouppb.SnapshotAnswer{
		Version: snapshotVersion, Installed: a.Installed, Seq: a.Held.Seq, Key: a.Held.Key,
	})
}

// DecodeSnapshotAnswer reads what Encode made. It fails with ErrBadMessage.
func DecodeSnapshotAnswer(raw []byte) (SnapshotAnswer, error) {
	var rec grouppb.SnapshotAnswer
	if err := proto.Unmarshal(raw, &rec); err != nil {
		return SnapshotAnswer{}, fmt.Errorf("%w: answer to a snapshot: %w", ErrBadMessage, err)
	}
	if rec.GetVersion() != snapshotVersion {
		return SnapshotAnswer{}, fmt.Errorf("%w: answer of version %d, this program speaks %d",
			ErrBadMessage, rec.GetVersion(), snapshotVersion)
	}
	return SnapshotAnswer{Installed: rec.GetInstalled(), Held: Held{rec.GetSeq(), rec.GetKey()}}, nil
}

// SnapshotSink checks the chunks of one stream and stages their keys.
type SnapshotSink struct {
	header SnapshotHeader
	into   kv.Ingest
	space  kv.Space
	place  place
	held   Held
}

// NewSnapshotSink stages what arrives into an ingest of the group's space. The ingest stays the caller's to close,
// until the image is handed on.
func NewSnapshotSink(h SnapshotHeader, into kv.Ingest) *SnapshotSink {
	return &SnapshotSink{header: h, into: into, space: kv.GroupSpace(h.Group)}
}

// Held is how much has been taken.
func (s *SnapshotSink) Held() Held { return s.held }

// Bytes is the size of what has been taken.
func (s *SnapshotSink) Bytes() int64 { return s.into.Bytes() }

// Add takes the next chunk. It returns the image with the last one. After ErrBrokenStream the same chunk can be sent
// again; after any other error the sink cannot be used.
func (s *SnapshotSink) Add(raw []byte) (*Image, error) {
	c, err := decodeChunk(raw)
	if err != nil {
		return nil, err
	}
	if c.GetSeq() != s.held.Seq {
		return nil, fmt.Errorf("%w: chunk %d, expected %d", ErrBrokenStream, c.GetSeq(), s.held.Seq)
	}
	for _, p := range c.GetPairs() {
		if err := s.add(p); err != nil {
			return nil, err
		}
	}
	s.held.Seq++
	if !c.GetLast() {
		return nil, nil
	}
	if err := s.checkWhole(); err != nil {
		return nil, err
	}
	return &Image{message: s.header.message, place: s.place, content: s.into}, nil
}

// add stages one key. Only keys of the replicated state are let through.
func (s *SnapshotSink) add(p *grouppb.SnapshotPair) error {
	key := p.GetKey()
	if len(key) == 0 {
		return fmt.Errorf("%w: empty key", ErrBadMessage)
	}
	switch key[0] {
	case tableApplied:
		var rec grouppb.Applied
		err := decodeRecord(p.GetValue(), &rec)
		if err == nil {
			s.place, err = decodePlace(&rec)
		}
		if err != nil {
			return fmt.Errorf("%w: place of a snapshot: %w", ErrBadMessage, err)
		}
	case tableSession, tableResult, tableState:
	default:
		return fmt.Errorf("%w: key %x in a snapshot", ErrBadMessage, key)
	}
	err := s.into.Set(s.space.Key(key), p.GetValue())
	if errors.Is(err, kv.ErrIngestOrder) {
		return fmt.Errorf("%w: snapshot: %w", ErrBadMessage, err)
	}
	if err != nil {
		return fmt.Errorf("stage a snapshot: %w", err)
	}
	s.held.Key = key
	return nil
}

// checkWhole compares what arrived with what was announced.
func (s *SnapshotSink) checkWhole() error {
	meta := s.header.message.GetSnapshot().GetMetadata()
	if s.place.index == 0 || s.place.index != meta.GetIndex() || s.place.term != meta.GetTerm() {
		return fmt.Errorf("%w: a snapshot of %d/%d that was announced as %d/%d",
			ErrBadMessage, s.place.index, s.place.term, meta.GetIndex(), meta.GetTerm())
	}
	if err := s.place.conf.Equivalent(meta.GetConfState()); err != nil {
		return fmt.Errorf("%w: a snapshot's membership: %w", ErrBadMessage, err)
	}
	return nil
}

// Image is a snapshot that arrived whole, was verified, and is staged.
type Image struct {
	message *raftpb.Message
	place   place
	content kv.Ingest
}

// Index is the place of the state that the snapshot holds.
func (img *Image) Index() uint64 { return img.place.index }

// Bytes is the size of the content.
func (img *Image) Bytes() int64 { return img.content.Bytes() }

// Image is the snapshot that the append puts in place, nil for most appends.
func (a *Append) Image() *Image { return a.image }

// Install puts the image of the append in place of the group's state and log, in one durable step. r reads the
// store as it is with all earlier appends of the group committed. Write comes after it, in a later batch.
func (a *Append) Install(r kv.Reader) error {
	in := a.image.content
	hard := a.hard
	if hard == nil {
		hard = new(grouppb.HardState)
		if err := getRecord(r, a.keys.hardState(), hard); err != nil {
			return fmt.Errorf("install a snapshot: %w", err)
		}
	}
	// Entries that come with the snapshot are written after it: until then the log ends with the snapshot.
	first := proto.CloneOf(hard)
	first.Commit = a.snapshot.index
	if err := errors.Join(
		setRecord(in, a.keys.hardState(), first),
		writeMark(in, a.keys, a.self, a.snapshot),
		a.keep(r, a.keys.tombstone(), new(grouppb.Tombstone)),
		a.keep(r, a.keys.past(), new(grouppb.Past)),
	); err != nil {
		return fmt.Errorf("install a snapshot: %w", err)
	}
	if err := in.Commit(); err != nil {
		return fmt.Errorf("install a snapshot: %w", err)
	}
	return nil
}

// keep carries over a record of this replica's own: which numbers must not come back, and its past.
func (a *Append) keep(r kv.Reader, key []byte, into versioned) error {
	err := getRecord(r, key, into)
	if errors.Is(err, kv.ErrNotFound) {
		return nil
	}
	return errors.Join(err, setRecord(a.image.content, key, into))
}

// StepSnapshot takes a whole snapshot that another replica sent. It becomes part of an append, or of Effects.Dropped
// when the group has no use for it.
func (g *Group) StepSnapshot(from id.Node, image *Image) error {
	g.images = append(g.images, image)
	m := image.message
	if g.removed || id.Replica(m.GetTo()) != g.self || !g.listensTo(id.Replica(m.GetFrom()), from) {
		return nil
	}
	g.learnPeer(id.Replica(m.GetFrom()), from)
	g.heardLeader(m)
	g.gate.stable = max(g.gate.stable, image.place.index) // nobody applies what is not stable
	if err := ignoreUnknownPeer(g.rn.Step(m)); err != nil {
		return err
	}
	g.collect() // now it shows whether raft takes it: what is still being applied may end before the next Ready
	return nil
}

// SnapshotKnown takes the header of a snapshot that is not newer than what is committed here: its content is not
// wanted, but the leader must hear how far this replica is. It would offer the same state for ever, if its log begins
// after it.
func (g *Group) SnapshotKnown(from id.Node, h SnapshotHeader) error {
	g.refresh()
	if g.removed || h.To != g.self || h.Index > g.commit || !g.listensTo(h.From, from) {
		return nil
	}
	g.learnPeer(h.From, from)
	g.heardLeader(h.message)
	return ignoreUnknownPeer(g.rn.Step(h.message))
}

// takeImage finds the image that raft restores.
func (g *Group) takeImage(at entryID) *Image {
	for i, image := range g.images {
		if image.place.index == at.index && image.place.term == at.term {
			g.images = append(g.images[:i:i], g.images[i+1:]...)
			return image
		}
	}
	return nil
}
