package object

import (
	"encoding/binary"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// chain is the versions of one key, while a command changes them.
//
// Invariants between commands: the head is the newest version and no delete marker; without a head the newest of the
// others is a delete marker, or there are none; at most one version is null, and when it is not the head, tableNull
// tells its place.
type chain struct {
	*change
	key  string
	at   address
	head *indexpb.Record // nil when there is none

	// What settle has yet to count in a tree.
	settledHead    *indexpb.Record
	added, removed []*indexpb.Record
}

// chain opens the versions of a key that new ones are added to.
func (c *change) chain(key []byte) (*chain, error) {
	at, err := c.currentAddress(c.bucket, c.state.Tree, string(key))
	if err != nil {
		return nil, err
	}
	return c.chainAt(at)
}

func (c *change) chainAt(at address) (*chain, error) {
	if err := c.readFileLocks(); err != nil {
		return nil, err
	}
	head, err := c.head(at)
	return &chain{change: c, key: at.key, at: at, head: head, settledHead: head}, err
}

// findVersion looks for a version in the current chain of a key, and then in deleted folders. Without one it returns
// the current chain and nil.
func (c *change) findVersion(
	key []byte, find func(*chain) (*indexpb.Record, error),
) (*chain, *indexpb.Record, error) {
	current, err := c.chain(key)
	if err != nil {
		return nil, nil, err
	}
	if rec, err := find(current); rec != nil || err != nil || !current.at.inTree {
		return current, rec, err
	}
	all, err := c.addresses(c.bucket, c.state.Tree, current.key)
	if err != nil {
		return nil, nil, err
	}
	for _, at := range all[1:] {
		ch, err := c.chainAt(at)
		if err != nil {
			return nil, nil, err
		}
		if rec, err := find(ch); rec != nil || err != nil {
			return ch, rec, err
		}
	}
	return current, nil, nil
}

func withID(v id.Version) func(*chain) (*indexpb.Record, error) {
	return func(ch *chain) (*indexpb.Record, error) { return ch.byID(v) }
}

func withSeq(seq uint64) func(*chain) (*indexpb.Record, error) {
	return func(ch *chain) (*indexpb.Record, error) { return ch.bySeq(seq) }
}

// hasOthers tells whether the key can have versions besides its head. In a bucket without versioning none has, and that
// is known without looking.
func (ch *chain) hasOthers() bool { return ch.state.Versions > ch.state.Objects }

// null is the null version, nil when there is none.
func (ch *chain) null() (*indexpb.Record, error) {
	if ch.head != nil && ch.head.Null {
		return ch.head, nil
	}
	if !ch.hasOthers() {
		return nil, nil
	}
	seq, err := ch.nullSeq(ch.at)
	if err != nil || seq == 0 {
		return nil, err
	}
	return ch.record(ch.keys().otherRow(ch.at, seq))
}

// replaced is the version that a write of a new one removes, nil when there is none. It is never a locked one: those
// are in buckets with Object Lock, whose versioning stays Enabled.
func (ch *chain) replaced() (*indexpb.Record, error) {
	if ch.state.Versioning == engine.Enabled {
		return nil, nil
	}
	return ch.null()
}

// name gives a new version its place and its id, and in a tree its file.
func (ch *chain) name(rec *indexpb.Record, random uint64) error {
	rec.Seq = ch.tx.NextSeq()
	rec.Null = ch.state.Versioning != engine.Enabled
	rec.Random = random
	if rec.Null {
		rec.Random = 0
	}
	ch.salt = random
	return ch.assignFile(rec)
}

// push writes the newest version of the key.
func (ch *chain) push(rec *indexpb.Record) error {
	if err := ch.sink(); err != nil {
		return err
	}
	if err := ch.count(rec); err != nil {
		return err
	}
	if rec.DeleteMarker {
		return ch.writeOther(rec)
	}
	return ch.writeHead(rec)
}

// count counts a version that is about to be written, and makes its folder.
func (ch *chain) count(rec *indexpb.Record) (err error) {
	ch.state.Versions++
	ch.state.Bytes += chargedBytes(rec)
	if !ch.at.inTree {
		return nil
	}
	ch.added = append(ch.added, rec)
	if ch.at.folder == noFolder {
		path, _ := splitKey(ch.key)
		ch.at.folder, err = ch.makeFolder(path)
	}
	return err
}

// sink moves the head to the other versions.
func (ch *chain) sink() error {
	old := ch.head
	if old == nil {
		return nil
	}
	if err := ch.dropHead(); err != nil {
		return err
	}
	return ch.writeOther(old)
}

// remove drops a version that the key has, with its content, and makes the next one the head if the head is gone.
func (ch *chain) remove(rec *indexpb.Record) error {
	if err := ch.unlink(rec); err != nil {
		return err
	}
	if err := ch.dropContent(ch.key, rec); err != nil {
		return err
	}
	return ch.promote()
}

// unlink takes a version out of the chain, and leaves its content.
func (ch *chain) unlink(rec *indexpb.Record) error {
	ch.state.Versions--
	ch.state.Bytes -= chargedBytes(rec)
	if ch.at.inTree {
		ch.removed = append(ch.removed, rec)
	}
	if ch.isHead(rec) {
		return ch.dropHead()
	}
	return ch.dropOther(rec)
}

// promote makes the newest of the others the head, unless there is a head or the newest is a delete marker.
func (ch *chain) promote() error {
	if ch.head != nil || !ch.hasOthers() {
		return nil
	}
	next, err := ch.firstOther(ch.at)
	if err != nil || next == nil || next.DeleteMarker {
		return err
	}
	if err := ch.dropOther(next); err != nil {
		return err
	}
	return ch.writeHead(next)
}

func (ch *chain) writeHead(rec *indexpb.Record) error {
	ch.head = rec
	if ch.at.deletion == nil {
		ch.state.Objects++
	}
	return ch.tx.Set(ch.keys().headRow(ch.at), rec)
}

func (ch *chain) dropHead() error {
	ch.head = nil
	if ch.at.deletion == nil {
		ch.state.Objects--
	}
	return ch.tx.Delete(ch.keys().headRow(ch.at))
}

func (ch *chain) writeOther(rec *indexpb.Record) error {
	if rec.Null {
		row := binary.BigEndian.AppendUint64([]byte{engine.Format}, rec.Seq)
		if err := ch.tx.SetRaw(ch.keys().nullRow(ch.at), row); err != nil {
			return err
		}
	}
	return ch.tx.Set(ch.keys().otherRow(ch.at, rec.Seq), rec)
}

func (ch *chain) dropOther(rec *indexpb.Record) error {
	if rec.Null {
		if err := ch.tx.Delete(ch.keys().nullRow(ch.at)); err != nil {
			return err
		}
	}
	return ch.tx.Delete(ch.keys().otherRow(ch.at, rec.Seq))
}

// dropContent drops the content of a version: at once when it is small, else by way of the release queue.
func (c *change) dropContent(key string, rec *indexpb.Record) error {
	if rec.DeleteMarker {
		return nil
	}
	key, seq := contentOf(key, rec)
	row := c.keys().payload(c.bucket, key, seq)
	if rec.Parts > 0 {
		if err := c.tx.Delete(row); err != nil {
			return err
		}
		return c.tx.Queue(&indexpb.Release{
			Kind: indexpb.Release_UPLOAD, Bucket: uint64(c.bucket), Key: []byte(key), Upload: rec.Upload,
		})
	}
	return c.tx.ReleaseRow(row, rec.Extents, &indexpb.Release{
		Kind: indexpb.Release_VERSION, Bucket: uint64(c.bucket), Key: []byte(key), Seq: seq,
	})
}
