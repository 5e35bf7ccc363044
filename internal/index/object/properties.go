package object

import (
	"maps"

	"grange/internal/id"
	"grange/internal/index/engine"
	"grange/internal/index/indexpb"
)

// PropertiesMax is how many bytes the names and values of a version's properties can have together.
const PropertiesMax = 8 << 10

// SetProperties changes some of the user metadata and of the properties of an object, and makes no new version. An
// empty value removes one. It is QuotaExceeded beyond PropertiesMax, and Locked while Object Lock keeps the version.
type SetProperties struct {
	Bucket           id.Bucket
	Key              string
	User, Properties map[string]string
	Condition        Condition
}

// ToPB writes the command into the message that is sent.
func (c SetProperties) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetProperties{SetProperties: &indexpb.SetProperties{
		Bucket: uint64(c.Bucket), Key: []byte(c.Key), User: pairs(c.User), Properties: pairs(c.Properties),
		Condition: conditionToPB(c.Condition),
	}}
}

func (c *change) setProperties(p *indexpb.SetProperties) (*indexpb.Result, error) {
	return c.update(p.GetKey(), nil, "", func(rec *indexpb.Record) (engine.Code, error) {
		if code := (&chain{c, string(p.GetKey()), rec}).mayChange(p.GetCondition(), false); code != engine.OK {
			return code, nil
		}
		if locked(rec.GetLock(), c.tx.NotAfter(c.tx.Origin().GetTime()), false) {
			return engine.Locked, nil
		}
		bytes := 0
		err := alterMeta(rec, func(m *indexpb.Meta) {
			m.User, m.Properties = merged(m.User, p.GetUser()), merged(m.Properties, p.GetProperties())
			for _, one := range m.Properties {
				bytes += len(one.Name) + len(one.Value)
			}
		})
		if bytes > PropertiesMax {
			return engine.QuotaExceeded, err
		}
		return engine.OK, err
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
