package object

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
)

// This file moves the versions of a file from one chain to another. Their payloads stay where they are.

// fileMove is a move that has been decided but for the checks in run.
type fileMove struct {
	from, to *chain            // the same if a file is restored in place
	versions []*indexpb.Record // that move, the newest first
	markers  []*indexpb.Record // of the file, which are dropped
	stamp    *indexpb.Stamp
	origin   contentOrigin
	// continues is the file at the destination whose next version arrives; 0: the file that moves stays itself.
	continues                  uint64
	oldMediaType, newMediaType []byte
}

func (c *change) moveFile(p *indexpb.Move) (*indexpb.Result, error) {
	from, err := c.chain(p.GetFrom())
	if err != nil {
		return nil, err
	}
	to, err := c.chain(p.GetTo())
	if err != nil {
		return nil, err
	}
	switch {
	case from.head == nil:
		return engine.Refuse(engine.NotFound), nil
	case to.isBlocked(p.GetSource(), to.head == nil):
		return engine.Refuse(engine.FileLocked), nil
	case to.head != nil && !p.GetReplace(), check(p.GetTarget(), to.head) != engine.OK:
		return engine.Refuse(engine.PreconditionFailed), nil
	}
	if code := from.mayChange(p.GetSource(), true); code != engine.OK {
		return engine.Refuse(code), nil
	}
	m := &fileMove{
		from: from, to: to, stamp: p.GetStamp(), origin: newContent, oldMediaType: p.GetOldMediaType(),
		newMediaType: p.GetNewMediaType(),
	}
	if m.continues, err = to.continuedFile(m.stamp.Time); err != nil {
		return nil, err
	}
	if m.continues != 0 {
		m.versions = []*indexpb.Record{from.head}
		return m.run()
	}
	n, err := c.node(c.bucket, from.head.File)
	if err != nil {
		return nil, err
	}
	if ok, err := m.collect(from.head.File, n, from.head.Seq); err != nil || !ok {
		return engine.Refuse(engine.NotAtomic), err
	}
	return m.run()
}

func (c *change) undeleteFile(p *indexpb.Undelete, at address, file uint64, n *indexpb.Node) (*indexpb.Result, error) {
	to, err := c.chain(p.GetTo())
	switch {
	case err != nil:
		return nil, err
	case to.isBlocked(&indexpb.Condition{LockTokens: p.GetLockTokens()}, true):
		return engine.Refuse(engine.FileLocked), nil
	case to.head != nil:
		return engine.Refuse(engine.PreconditionFailed), nil
	}
	m := &fileMove{from: to, to: to, stamp: p.GetStamp(), origin: newContent}
	if at.folder == to.at.folder {
		m.origin = formerContent
	}
	if !to.holds(n) {
		if m.from, err = c.chainAt(at); err != nil {
			return nil, err
		}
	}
	if ok, err := m.collect(file, n, n.Deletion); err != nil || !ok {
		return engine.Refuse(engine.NotAtomic), err
	}
	return m.run()
}

// collect finds the versions and markers of a file from a seq down. ok is false if they are too many.
func (m *fileMove) collect(file uint64, n *indexpb.Node, newest uint64) (ok bool, err error) {
	seen := 0
	_, err = m.from.eachVersion([]address{m.from.at}, newest+1, func(_ address, rec *indexpb.Record) (bool, error) {
		seen++
		switch {
		case rec.File != file || rec.Virtual:
		case rec.DeleteMarker:
			m.markers = append(m.markers, rec)
		default:
			m.versions = append(m.versions, rec)
		}
		return int64(len(m.versions)) < n.GetVersions() && seen <= MaxMovedVersions, nil
	})
	return len(m.versions) > 0 && int64(len(m.versions)) == n.GetVersions(), err
}

func (m *fileMove) run() (*indexpb.Result, error) {
	from, to := m.from, m.to
	top, err := to.newest([]address{to.at})
	if err != nil {
		return nil, err
	}
	null, err := m.clashingNull()
	if err != nil {
		return nil, err
	}
	// A chain is ordered by seq and has one null version at most. Versions get new ids only where that needs it.
	isBuried := top != nil && (from != to || top.File != m.versions[0].File)
	renumber := isBuried && top.Seq > m.versions[len(m.versions)-1].Seq ||
		null != nil && to.state.Versioning == engine.Enabled
	now := to.tx.NotAfter(m.stamp.Now)
	isLocked := func(rec *indexpb.Record) bool { return locked(rec.GetLock(), now, false) }
	if (renumber || from.key != to.key) && slices.ContainsFunc(m.versions, isLocked) {
		return engine.Refuse(engine.Locked), nil
	}

	wasCurrent := from.isHead(m.versions[0])
	source, replaced := from.head, to.head
	if !wasCurrent {
		source = nil
	}
	file := cmp.Or(m.continues, m.versions[0].File)
	for _, rec := range slices.Concat(m.markers, m.versions) {
		if err := from.unlink(rec); err != nil {
			return nil, err
		}
	}
	if null != nil && to.state.Versioning != engine.Enabled {
		if err := to.remove(null); err != nil {
			return nil, err
		}
	}
	for _, old := range slices.Backward(m.versions) {
		rec := proto.CloneOf(old)
		rec.File = file
		if isBuried {
			rec.MovedAt = m.stamp.Time // so that lifecycle rules do not take the versions below for long outdated
		}
		if renumber {
			m.renumber(rec)
		}
		if err := errors.Join(m.renameMediaType(rec), to.push(rec)); err != nil {
			return nil, err
		}
	}
	if err := m.settle(); err != nil {
		return nil, err
	}
	if err := m.journal(source, replaced); err != nil {
		return nil, err
	}
	if wasCurrent {
		if err := from.tellAt(EventDelete, from.key, m.versions[0], from.tx.NextSeq); err != nil {
			return nil, err
		}
	}
	return to.wrote(to.head, true), to.tellAt(EventCopy, to.key, to.head, to.tx.NextSeq)
}

// clashingNull is the null version at the destination, if one arrives; else nil.
func (m *fileMove) clashingNull() (*indexpb.Record, error) {
	if m.from == m.to || !slices.ContainsFunc(m.versions, (*indexpb.Record).GetNull) {
		return nil, nil
	}
	return m.to.null()
}

func (m *fileMove) renameMediaType(rec *indexpb.Record) error {
	if bytes.Equal(m.oldMediaType, m.newMediaType) {
		return nil
	}
	return alterMeta(rec, func(meta *indexpb.Meta) {
		for _, header := range meta.Headers {
			if string(header.Name) == "content-type" && bytes.Equal(header.Value, m.oldMediaType) {
				header.Value = m.newMediaType
			}
		}
	})
}

func (m *fileMove) renumber(rec *indexpb.Record) {
	rec.ContentSeq = cmp.Or(rec.ContentSeq, rec.Seq)
	rec.Seq = m.to.tx.NextSeq()
	if rec.Null && m.to.state.Versioning == engine.Enabled {
		rec.Null = false
		rec.Random = m.stamp.Random
	}
}

// settle keeps what stays behind deleted, and then counts the arrival before the departure.
func (m *fileMove) settle() error {
	from := m.from
	if from.head == nil {
		top, err := from.firstOther(from.at)
		if err == nil && top != nil && !top.DeleteMarker {
			marker := from.newMarker(m.stamp)
			marker.File = top.File
			err = from.push(marker)
		}
		if err != nil {
			return err
		}
	}
	if err := m.to.settle(m.origin); err != nil {
		return err
	}
	return from.settle(formerContent)
}
