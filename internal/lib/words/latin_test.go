package words

import (
	"testing"

	uax29 "github.com/clipperhouse/uax29/v2/words"
)

// Split relies on this when it takes a Latin run as one segment. Stored indexes would differ otherwise.
func TestUnicodePutsNoWordBoundaryIntoALatinRun(t *testing.T) {
	latin := 0
	for r := rune(0x80); r < 0x400; r++ {
		run := string([]rune{r, 'a', r, r, '7', r})
		if !isLatin(run) {
			continue
		}
		latin++
		if segments := uax29.FromString(run); !segments.Next() || segments.Value() != run {
			t.Errorf("%q has a word boundary", run)
		}
	}
	if latin == 0 {
		t.Error("no run is Latin")
	}
}
