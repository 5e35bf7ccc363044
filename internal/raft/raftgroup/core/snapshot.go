package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/grouppb"
)

const (
	snapshotVersion = 1
	// ChunkBytesMax bounds one chunk of a snapshot: one key and its value may be larger than the usual chunk.
	ChunkBytesMax = 32 << 20
	checksumSize  = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// SnapshotHeader says what a transfer of a snapshot brings.
type SnapshotHeader struct {
	Group    id.Group
	From, To id.Replica
	Stream   uint64 // names the content: one state of one sender
	Ask      bool   // only asks what the receiver holds of the stream
	Index    uint64 // place of the state in the log
	Term     uint64 // the leader's
	Bytes    uint64 // about how much room the content takes; 0 when that is not known

	message *raftpb.Message
}

// Encode makes the form that is sent.
func (h SnapshotHeader) Encode() ([]byte, error) {
	raw, err := proto.Marshal(h.message)
	if err == nil {
		raw, err = proto.Marshal(&grouppb.SnapshotHeader{
			Version: snapshotVersion, Group: uint32(h.Group), From: uint64(h.From), To: uint64(h.To),
			Stream: h.Stream, Ask: h.Ask, Message: raw, Bytes: h.Bytes,
		})
	}
	if err != nil {
		return nil, fmt.Errorf("encode snapshot header: %w", err)
	}
	return raw, nil
}

// DecodeSnapshotHeader reads what Encode made. It fails with ErrBadMessage.
func DecodeSnapshotHeader(raw []byte) (SnapshotHeader, error) {
	var rec grouppb.SnapshotHeader
	m := new(raftpb.Message)
	if err := proto.Unmarshal(raw, &rec); err != nil {
		return SnapshotHeader{}, fmt.Errorf("%w: snapshot header: %w", ErrBadMessage, err)
	}
	if rec.GetVersion() != snapshotVersion {
		return SnapshotHeader{}, fmt.Errorf("%w: snapshot of version %d, this program speaks %d",
			ErrBadMessage, rec.GetVersion(), snapshotVersion)
	}
	if err := proto.Unmarshal(rec.GetMessage(), m); err != nil {
		return SnapshotHeader{}, fmt.Errorf("%w: snapshot header: %w", ErrBadMessage, err)
	}
	meta := m.GetSnapshot().GetMetadata()
	if m.GetType() != raftpb.MsgSnap || m.GetTerm() == 0 || meta.GetIndex() == 0 || meta.GetTerm() > m.GetTerm() ||
		m.GetFrom() != rec.GetFrom() || m.GetTo() != rec.GetTo() || m.GetFrom() == m.GetTo() {
		return SnapshotHeader{}, fmt.Errorf("%w: a snapshot header that does not fit together", ErrBadMessage)
	}
	return SnapshotHeader{
		Group: id.Group(rec.GetGroup()), From: id.Replica(rec.GetFrom()), To: id.Replica(rec.GetTo()),
		Stream: rec.GetStream(), Ask: rec.GetAsk(), Index: meta.GetIndex(), Term: m.GetTerm(), Bytes: rec.GetBytes(),
		message: m,
	}, nil
}

// SnapshotSource cuts the state of a group into chunks.
type SnapshotSource struct {
	header   SnapshotHeader
	r        kv.Reader
	space    kv.Space
	bytesMax int
	seq      uint64
	resume   []byte // the next key comes after this one; nil begins anew
	tables   []byte // still to be sent, the first one in part
	it       kv.Iterator
	done     bool
}

// NewSnapshotSource reads the state that r holds, which must not change, such as that of a kv.Snapshot. What is sent
// may be newer than what the request describes: the header says what it is. chunkBytes is about the size of a chunk,
// stream is random. The source must be closed before r is.
func NewSnapshotSource(
	r kv.Reader, g id.Group, from id.Replica, req SnapshotRequest, stream uint64, chunkBytes int,
) (*SnapshotSource, error) {
	k := keysOf(g)
	p, err := readPlace(r, k)
	if err != nil {
		return nil, fmt.Errorf("snapshot of group %s: %w", g, err)
	}
	if wanted := req.Message.GetSnapshot().GetMetadata().GetIndex(); p.index < wanted {
		return nil, fmt.Errorf("snapshot of group %s: %w: state at %d, wanted %d", g, ErrCorrupt, p.index, wanted)
	}
	m := proto.CloneOf(req.Message)
	m.Snapshot = &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		Index: new(p.index), Term: new(p.term), ConfState: p.conf,
	}}
	return &SnapshotSource{
		header: SnapshotHeader{
			Group: g, From: from, To: req.To, Stream: stream, Index: p.index, Term: m.GetTerm(), Bytes: req.Bytes,
			message: m,
		},
		r: r, space: k.space, bytesMax: chunkBytes, tables: snapshotTables,
	}, nil
}

// Header describes the content.
func (s *SnapshotSource) Header() SnapshotHeader { return s.header }

// Resume goes on after the chunks that the receiver holds, as it answered.
func (s *SnapshotSource) Resume(held Held) error {
	err := s.closeTable()
	s.seq, s.resume, s.tables, s.done = held.Seq, held.Key, snapshotTables, false
	for held.Seq > 0 && len(s.tables) > 0 && len(held.Key) > 0 && s.tables[0] != held.Key[0] {
		s.tables = s.tables[1:]
	}
	return err
}

// Next returns the next chunk, or io.EOF after the last one.
func (s *SnapshotSource) Next() ([]byte, error) {
	if s.done {
		return nil, io.EOF
	}
	chunk := &grouppb.SnapshotChunk{Seq: s.seq}
	if err := s.fill(chunk); err != nil {
		return nil, fmt.Errorf("snapshot of group %s: %w", s.header.Group, err)
	}
	chunk.Last = len(s.tables) == 0
	s.done = chunk.GetLast()
	s.seq++
	return encodeChunk(chunk)
}

// fill adds keys until the chunk is full or there are no more.
func (s *SnapshotSource) fill(chunk *grouppb.SnapshotChunk) error {
	for size := 0; len(s.tables) > 0; {
		if err := s.openTable(); err != nil {
			return err
		}
		for ; s.it.Valid() && size < s.bytesMax; s.it.Next() {
			key, value := s.it.Key()[len(s.space):], s.it.Value()
			chunk.Pairs = append(chunk.Pairs, &grouppb.SnapshotPair{
				Key: append([]byte(nil), key...), Value: append([]byte(nil), value...),
			})
			size += len(key) + len(value)
		}
		if s.it.Valid() {
			return nil
		}
		if err := s.closeTable(); err != nil {
			return err
		}
		s.tables = s.tables[1:]
	}
	return nil
}

// openTable stands on the next key of the first table that is left.
func (s *SnapshotSource) openTable() (err error) {
	if s.it != nil {
		return nil
	}
	if s.it, err = s.r.NewIter(s.space.Sub(s.tables[0]).Bounds()); err != nil {
		return err
	}
	if s.resume == nil {
		s.it.First()
		return nil
	}
	s.it.SeekGE(append(s.space.Key(s.resume), 0))
	s.resume = nil
	return nil
}

func (s *SnapshotSource) closeTable() error {
	if s.it == nil {
		return nil
	}
	it := s.it
	s.it = nil
	return errors.Join(it.Error(), it.Close())
}

// Close ends the reading.
func (s *SnapshotSource) Close() error { return s.closeTable() }

func encodeChunk(c *grouppb.SnapshotChunk) ([]byte, error) {
	raw := make([]byte, checksumSize, checksumSize+proto.Size(c))
	raw, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(raw, c)
	if err != nil {
		return nil, fmt.Errorf("encode chunk %d: %w", c.GetSeq(), err)
	}
	binary.BigEndian.PutUint32(raw, crc32.Checksum(raw[checksumSize:], castagnoli))
	return raw, nil
}

// ErrBrokenStream reports a snapshot with a chunk missing or damaged. The sender will start again.
var ErrBrokenStream = errors.New("raftgroup: broken snapshot stream")

func decodeChunk(raw []byte) (*grouppb.SnapshotChunk, error) {
	if len(raw) < checksumSize || binary.BigEndian.Uint32(raw) != crc32.Checksum(raw[checksumSize:], castagnoli) {
		return nil, fmt.Errorf("%w: checksum", ErrBrokenStream)
	}
	c := new(grouppb.SnapshotChunk)
	if err := proto.Unmarshal(raw[checksumSize:], c); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBrokenStream, err)
	}
	return c, nil
}
