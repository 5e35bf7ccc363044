package object

import (
	"maps"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// PropertiesMax is how many bytes the names and values of a version's properties can have together.
const PropertiesMax = 8 << 10

// SetProperties changes some of the user metadata and of the properties of an object, and makes no new version. An
// empty value removes one. It is QuotaExceeded beyond PropertiesMax or Limits, and Locked while Object Lock keeps the
// version.
type SetProperties struct {
	Bucket           id.Bucket
	Key              string
	User, Properties map[string]string
	Condition        Condition
	// Charge has the version's properties count in the bucket's bytes, within Limits. It needs format 5.
	Charge bool
	Limits engine.Limits
}

// NeedsFormat is the format that the cluster needs for what stands in the command.
func (c SetProperties) NeedsFormat() uint32 {
	if c.Charge {
		return format.Five
	}
	return format.Four
}

// PropertyBytes is what properties count towards a quota.
func PropertyBytes(properties map[string]string) (n int64) {
	for name, value := range properties {
		n += int64(len(name) + len(value))
	}
	return n
}

// chargedBytes is what a version counts in the bytes of its bucket. rec may be nil.
func chargedBytes(rec *indexpb.Record) int64 { return rec.GetSize() + rec.GetPropertyBytes() }

// ToPB writes the command into the message that is sent.
func (c SetProperties) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetProperties{SetProperties: &indexpb.SetProperties{
		Bucket: uint64(c.Bucket), Key: []byte(c.Key), User: pairs(c.User), Properties: pairs(c.Properties),
		Condition: conditionToPB(c.Condition), Charge: c.Charge, Limits: engine.LimitsToPB(c.Limits),
	}}
}

func (c *change) setProperties(p *indexpb.SetProperties) (*indexpb.Result, error) {
	result, err := c.updateProperties(p)
	if err != nil || engine.Code(result.GetCode()) != engine.OK {
		return result, err
	}
	return result, c.touchFoldersAbove(string(p.GetKey())) // sync clients must learn of a new modification time
}

func (c *change) updateProperties(p *indexpb.SetProperties) (*indexpb.Result, error) {
	return c.update(p.GetKey(), nil, "", func(rec *indexpb.Record) (engine.Code, error) {
		ch := &chain{change: c, key: string(p.GetKey()), head: rec}
		if code := ch.mayChange(p.GetCondition(), false); code != engine.OK {
			return code, nil
		}
		if locked(rec.GetLock(), c.tx.NotAfter(c.tx.Origin().GetTime()), false) {
			return engine.Locked, nil
		}
		bytes, before := 0, int64(0)
		err := alterMeta(rec, func(m *indexpb.Meta) {
			before = PropertyBytes(fromPairs(m.Properties))
			m.User, m.Properties = merged(m.User, p.GetUser()), merged(m.Properties, p.GetProperties())
			for _, one := range m.Properties {
				bytes += len(one.Name) + len(one.Value)
			}
		})
		if bytes > PropertiesMax {
			return engine.QuotaExceeded, err
		}
		if err != nil || !p.GetCharge() {
			return engine.OK, err
		}
		more := int64(bytes) - rec.GetPropertyBytes()
		if int64(bytes) > before && c.overQuota(p.GetLimits(), growth{bytes: more}) {
			return engine.QuotaExceeded, nil
		}
		c.state.Bytes += more
		rec.PropertyBytes = int64(bytes)
		return engine.OK, nil
	})
}

func merged(old, changes []*indexpb.Pair) []*indexpb.Pair {
	all := map[string]string{}
	maps.Copy(all, fromPairs(old))
	for _, c := range changes {
		if all[string(c.GetName())] = string(c.GetValue()); len(c.GetValue()) == 0 {
			delete(all, string(c.GetName()))
		}
	}
	return pairs(all)
}
