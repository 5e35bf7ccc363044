package buckets

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"maps"
	"slices"

	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// facts are the properties of one thing as texts by name, such as "quota" or "alias photos". An absent fact is empty.
type facts map[string]string

// yes is the value of a fact that only holds or not.
const yes = "yes"

func yesIf(holds bool) string {
	if holds {
		return yes
	}
	return ""
}

// isSameValue compares two values of a fact. Stores spell the same XML document differently.
func isSameValue(want, have string) bool {
	if want == have || want == noDocument && have == "" {
		return true
	}
	var wanted, had xmlElement
	return xml.Unmarshal([]byte(want), &wanted) == nil && xml.Unmarshal([]byte(have), &had) == nil &&
		wanted.canonical() == had.canonical()
}

type xmlElement struct {
	XMLName  xml.Name
	Text     string       `xml:",chardata"`
	Children []xmlElement `xml:",any"`
}

// canonical leaves out namespaces and empty elements. Only elements of the same name, such as rules, keep their order.
func (e xmlElement) canonical() string {
	content := e.Text
	if len(e.Children) > 0 {
		content = ""
		byName := func(a, b xmlElement) int { return cmp.Compare(a.XMLName.Local, b.XMLName.Local) }
		for _, child := range slices.SortedStableFunc(slices.Values(e.Children), byName) {
			content += child.canonical()
		}
	}
	if content == "" {
		return ""
	}
	return fmt.Sprintf("%s(%d:%s)", e.XMLName.Local, len(content), content)
}

// factMerge brings the facts of one account, user, key or bucket up to date.
type factMerge struct {
	item      string // for the report
	table, id string // of the record
	record    *ledgerRecord
	want      facts
	have      facts
	// skips names the facts that this merge leaves alone. It may be nil.
	skips func(name string) bool
	// rank orders the writes before their names do. It may be nil.
	rank  func(name, value string) int
	read  func(*adminclient.Client) (facts, error)
	write func(c *adminclient.Client, name, value string) error
	// check is why a write would be refused, for a preview. It may be nil.
	check func(name, value string) error

	// failed are the facts whose write was refused.
	failed []string
}

// mergeFacts compares the source, the cluster and the record fact by fact, and writes what only the source changed. It
// reports whether there was any such fact.
func (s *syncer) mergeFacts(ctx context.Context, m *factMerge) (changed bool, err error) {
	before := maps.Clone(m.record.Facts)
	due := s.dueFacts(m)
	switch {
	case s.run.Mode == migrate.Preview:
		return len(due) > 0, s.checkFacts(m, due)
	case s.run.Mode == migrate.Verify:
		return false, nil
	case len(due) > 0:
		if err := s.writeFacts(ctx, m, due); err != nil {
			return false, err
		}
	case maps.Equal(before, m.record.Facts) && !m.record.Pending && m.record.Source == s.source.name:
		return false, nil
	}
	m.record.Pending = false
	return len(due) > len(m.failed), s.saveRecord(ctx, m.table, m.id, m.record)
}

// dueFacts returns the names of the facts to write, in order. It names those that cannot be written, and notes in the
// record those that are equal.
func (s *syncer) dueFacts(m *factMerge) (due []string) {
	if m.record.Facts == nil {
		m.record.Facts = map[string]factState{}
	}
	if m.record.Pending { // these are the defaults of a new thing
		for name, value := range m.have {
			if _, known := m.record.Facts[name]; !known {
				m.record.Facts[name] = factState{Source: digest(""), Target: digest(value)}
			}
		}
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(m.want)), maps.Keys(m.record.Facts))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		now := factState{Source: digest(m.want[name]), Target: digest(m.have[name])}
		last, known := m.record.Facts[name]
		switch {
		case m.skips != nil && m.skips(name), known && last == now:
		case isSameValue(m.want[name], m.have[name]):
			m.record.Facts[name] = now
		case s.run.Mode == migrate.Verify:
			s.run.Differ(m.item+": "+name, "it is not as at the source")
		case !known && m.have[name] == "", known && (last.Target == now.Target || last.Target == ""):
			due = append(due, name)
		case known && last.Source == now.Source:
			s.keepLocalChange(m.item+": "+name, "changed")
		default:
			s.run.Conflict(m.item+": "+name, "it was set here, and the source has something else")
		}
	}
	if m.rank != nil {
		slices.SortStableFunc(due, func(a, b string) int { return cmp.Compare(m.rank(a, m.want[a]), m.rank(b, m.want[b])) })
	}
	return due
}

func (s *syncer) checkFacts(m *factMerge, due []string) error {
	for _, name := range due {
		if m.check == nil {
			break
		}
		if err := s.reportFailure(m.item+": "+name, m.check(name, m.want[name])); err != nil {
			return err
		}
	}
	return nil
}

// writeFacts announces the writes in the ledger, makes them, and notes in the record what the cluster made of them.
func (s *syncer) writeFacts(ctx context.Context, m *factMerge, due []string) error {
	for _, name := range due {
		m.record.Facts[name] = factState{Source: m.record.Facts[name].Source}
	}
	if err := s.saveRecord(ctx, m.table, m.id, m.record); err != nil {
		return err
	}
	for _, name := range due {
		err := s.run.Target.Do(ctx, func(c *adminclient.Client) error { return m.write(c, name, m.want[name]) })
		if err != nil {
			m.failed = append(m.failed, name)
		}
		if err := s.reportFailure(m.item+": "+name, err); err != nil {
			return err
		}
	}
	have, err := migrate.Call(ctx, s.run.Target, m.read)
	if err != nil {
		return err
	}
	m.have = have
	for _, name := range due {
		state := factState{Source: digest(m.want[name]), Target: digest(have[name])}
		if slices.Contains(m.failed, name) {
			state.Source = "" // so the next run tries again
		}
		m.record.Facts[name] = state
	}
	return nil
}
