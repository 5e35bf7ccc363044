package memlimit

import (
	"slices"
	"testing"
)

func TestMemoryIsReturnedOnceAfterWorkOfAnySpeed(t *testing.T) {
	const workLooks = 30
	for name, c := range map[string]struct {
		cyclesPerLook uint64
		isBusy        bool
	}{
		"a fast machine": {collectOften, true},
		"a slow machine": {1, false},
	} {
		var pacer collectorPacer
		var cycles, allocated uint64
		var releases []int
		for look := 1; look <= 100; look++ {
			allocated += 100 << 10
			if look <= workLooks {
				cycles += c.cyclesPerLook
				allocated += c.cyclesPerLook * 40 << 20
			}
			if pacer.observe(cycles, allocated) {
				releases = append(releases, look)
			}
			if look == workLooks && pacer.isBusy != c.isBusy {
				t.Errorf("%s: busy is %v at the end of the work", name, pacer.isBusy)
			}
		}
		if want := []int{workLooks + collectRest}; !slices.Equal(releases, want) || pacer.isBusy {
			t.Errorf("%s: memory was returned at the looks %v, want %v; busy: %v", name, releases, want, pacer.isBusy)
		}
	}
}
