package object

import (
	"bytes"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Rewrap replaces the envelopes of versions and uploads, for a key rotation. The content, its data key and everything
// that clients see stay the same, so no event is sent and no lock prevents it. An entry whose version or upload is
// gone, or has another envelope than Old, is skipped.
type Rewrap struct {
	Bucket    id.Bucket
	Envelopes []NewEnvelope
}

// NewEnvelope is one entry of a Rewrap.
type NewEnvelope struct {
	Key      string
	Version  id.Version
	Upload   id.Upload // if it is not zero, the entry is about this upload and not about Version
	Old, New []byte
}

// ToPB writes the command into the message that is sent.
func (c Rewrap) ToPB(m *indexpb.Command) {
	p := &indexpb.Rewrap{Bucket: uint64(c.Bucket)}
	for _, e := range c.Envelopes {
		p.Envelopes = append(p.Envelopes, &indexpb.NewEnvelope{
			Key: []byte(e.Key), VersionId: e.Version[:], Upload: engine.OrNil(e.Upload[:]), Old: e.Old, New: e.New,
		})
	}
	m.Kind = &indexpb.Command_Rewrap{Rewrap: p}
}

func (c *change) rewrap(p *indexpb.Rewrap) (*indexpb.Result, error) {
	for _, e := range p.GetEnvelopes() {
		if !soundKey(e.GetKey()) || len(e.GetOld()) == 0 || len(e.GetNew()) == 0 ||
			len(e.GetVersionId()) != len(id.Version{}) || !soundID(e.GetUpload(), uploadLen) {
			return engine.Refuse(engine.Invalid), nil
		}
	}
	for _, e := range p.GetEnvelopes() {
		replace := c.rewrapVersion
		if len(e.GetUpload()) > 0 {
			replace = c.rewrapUpload
		}
		if err := replace(e); err != nil {
			return nil, err
		}
	}
	return engine.Accept(), nil
}

// rewrapVersion looks in all chains of the key, since each may have a null version.
func (c *change) rewrapVersion(e *indexpb.NewEnvelope) error {
	_, _, err := c.findVersion(e.GetKey(), func(ch *chain) (*indexpb.Record, error) {
		rec, err := ch.byID(id.Version(e.GetVersionId()))
		if err != nil || rec == nil || rec.DeleteMarker {
			return nil, err
		}
		if err := replaceEnvelope(rec, e); err != nil {
			return nil, err
		}
		return nil, ch.rewrite(rec)
	})
	return err
}

func (c *change) rewrapUpload(e *indexpb.NewEnvelope) error {
	row := c.keys().ofUpload(tableUpload, c.bucket, string(e.GetKey()), id.Upload(e.GetUpload()))
	var upload indexpb.Upload
	if found, err := c.Read(row, &upload); err != nil || !found {
		return err
	}
	holder := &indexpb.Record{Meta: upload.GetMeta()}
	if err := replaceEnvelope(holder, e); err != nil {
		return err
	}
	upload.Meta = holder.GetMeta()
	return c.tx.Set(row, &upload)
}

func replaceEnvelope(rec *indexpb.Record, e *indexpb.NewEnvelope) error {
	return alterMeta(rec, func(m *indexpb.Meta) {
		if bytes.Equal(m.GetEnvelope(), e.GetOld()) {
			m.Envelope = e.GetNew()
		}
	})
}
