package object

import (
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// update changes the metadata of a version, which keeps its place, its content and its time. Without an id it is the
// object's.
//
// event is what is told of it, "" for nothing.
func (c *change) update(
	key, version []byte, event string, alter func(*indexpb.Record) (engine.Code, error),
) (*indexpb.Result, error) {
	if !soundKey(key) || version != nil && len(version) != len(id.Version{}) {
		return engine.Refuse(engine.Invalid), nil
	}
	ch, rec, err := c.findVersion(key, func(ch *chain) (*indexpb.Record, error) {
		if version != nil {
			return ch.byID(id.Version(version))
		}
		if ch.at.deletion != nil {
			return nil, nil
		}
		return ch.head, nil
	})
	switch {
	case err != nil:
		return nil, err
	case rec == nil:
		return engine.Refuse(engine.NotFound), nil
	case rec.DeleteMarker:
		return engine.Refuse(engine.IsDeleteMarker), nil
	}
	if code, err := alter(rec); err != nil || code != engine.OK {
		return engine.Refuse(code), err
	}
	result := c.wrote(rec, ch.isHead(rec) && ch.at.deletion == nil)
	if err := ch.rewrite(rec); err != nil || event == "" {
		return result, err
	}
	return result, c.tell(event, ch.key, rec)
}

func (ch *chain) isHead(rec *indexpb.Record) bool { return ch.head != nil && ch.head.Seq == rec.Seq }

// rewrite writes a version in the place where it stands.
func (ch *chain) rewrite(rec *indexpb.Record) error {
	if ch.isHead(rec) {
		return ch.tx.Set(ch.keys().headRow(ch.at), rec)
	}
	return ch.tx.Set(ch.keys().otherRow(ch.at, rec.Seq), rec)
}

func (c *change) setTags(p *indexpb.SetTags) (*indexpb.Result, error) {
	event := EventTagged
	if len(p.GetTags()) == 0 {
		event = EventUntagged
	}
	return c.update(p.GetKey(), p.VersionId, event, func(rec *indexpb.Record) (engine.Code, error) {
		return engine.OK, alterMeta(rec, func(m *indexpb.Meta) { m.Tags = p.GetTags() })
	})
}

func (c *change) setACL(p *indexpb.SetACL) (*indexpb.Result, error) {
	if len(p.GetAcl()) > ACLMax {
		return engine.Refuse(engine.Invalid), nil
	}
	return c.update(p.GetKey(), p.VersionId, EventACL, func(rec *indexpb.Record) (engine.Code, error) {
		return engine.OK, alterMeta(rec, func(m *indexpb.Meta) { m.Acl = p.GetAcl() })
	})
}

// alterMeta changes the nested part of a record.
func alterMeta(rec *indexpb.Record, alter func(*indexpb.Meta)) error {
	var meta indexpb.Meta
	if len(rec.Meta) > 0 {
		if err := engine.Decode(rec.Meta, &meta); err != nil {
			return err
		}
	}
	alter(&meta)
	rec.Meta = metaRow(&meta)
	return nil
}

// setVersioning changes how the bucket treats writes from now on. Versions keep their ids. A bucket that was versioned
// once never is without versioning again, and one with Object Lock cannot be suspended, since that replaces null
// versions (S3: "Using versioning in S3 buckets", "Object Lock considerations").
func (c *change) setVersioning(p *indexpb.SetVersioning) (*indexpb.Result, error) {
	mode := p.GetMode()
	switch {
	case mode != uint32(engine.Enabled) && mode != uint32(engine.Suspended):
		return engine.Refuse(engine.Invalid), nil
	case mode == uint32(engine.Suspended) && c.state.Lock.Enabled:
		return engine.Refuse(engine.StateConflict), nil
	}
	c.state.Versioning = engine.Versioning(mode)
	return engine.Accept(), nil
}
