//go:build linux

package aged

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/node"
)

func TestEachDeclaredKindHasOneSample(t *testing.T) {
	var declared, sampled []string
	for _, kind := range node.Kinds() {
		declared = append(declared, kind.Name)
	}
	for _, s := range samples {
		sampled = append(sampled, s.kind)
	}
	slices.Sort(declared)
	slices.Sort(sampled)
	if diff := cmp.Diff(declared, sampled); diff != "" {
		t.Errorf("kinds without a sample (-), and samples without a kind (+); see docs/develop/testing.md:\n%s", diff)
	}
}
