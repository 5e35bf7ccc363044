package ical

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"grange/internal/calendar/contentline"
)

// BenchmarkParsedSize reports the heap that a parsed file keeps, as a part of what contentline.ParsedSize charges.
// It has to stay below 1.
func BenchmarkParsedSize(b *testing.B) {
	var names strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&names, "X%d:c ", i)
	}
	for name, lines := range map[string]string{
		"parameters": strings.Repeat("X;A=b:c ", 20_000), "properties": strings.Repeat("X:c ", 20_000),
		"names": names.String(), "components": strings.Repeat("BEGIN:X Y:c END:X ", 10_000),
		"values": strings.Repeat("X;A="+strings.Repeat("b,", 150)+":c ", 1000),
	} {
		b.Run(name, func(b *testing.B) {
			data := file(event(lines))
			var before, after runtime.MemStats
			for b.Loop() {
				runtime.GC()
				runtime.ReadMemStats(&before)
				tree := must(Parse(data))
				runtime.GC()
				runtime.ReadMemStats(&after)
				runtime.KeepAlive(tree)
			}
			b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/float64(contentline.ParsedSize(data)), "kept/charged")
		})
	}
}
