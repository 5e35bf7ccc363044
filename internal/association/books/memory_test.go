//go:build !race

package books

import (
	"runtime"
	"strings"
	"testing"

	"grange/internal/lib/table"
)

// All that an import allocates bounds what it can add to the node's memory, however late the collector comes.
func TestALineOfAFileAllocatesLittle(t *testing.T) {
	const lines, bytesMax = 5000, 3000
	file := []byte(strings.Repeat("2022-01-01,A small gift,0.10,754\n", lines))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := readStatement(file, table.Choices{})
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / lines; err != nil || each > bytesMax {
		t.Errorf("%d bytes for each line, %v", each, err)
	}
}
