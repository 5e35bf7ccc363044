package replicated

import (
	"slices"
	"strings"

	"grange/internal/lib/trace"
)

// tell says in which zones the block was stored when the put ended, of how many; copies that were still on their way,
// or could not be begun, come later.
func (p *put) tell(span trace.Span) {
	if !span.Recording() {
		return
	}
	var stored []string
	all := map[string]bool{}
	copies := int64(0)
	for _, h := range p.holders {
		all[h.Zone] = true
		if p.tries[h.Node].stored {
			copies++
			stored = append(stored, h.Zone)
		}
	}
	slices.Sort(stored)
	span.Number("grange.bytes", int64(p.size))
	span.Text("grange.zones_stored", strings.Join(slices.Compact(stored), " "))
	span.Number("grange.zones", int64(len(all)))
	span.Number("grange.copies_stored", copies)
	span.Number("grange.copies_later", int64(len(p.holders))-copies)
	span.Flag("grange.likely_held", p.likely)
}
