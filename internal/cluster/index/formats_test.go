package index

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/reflect/protoreflect"

	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/format"
)

func TestEveryCommandHasTheFormatThatItNeeds(t *testing.T) {
	var commands []protoreflect.Name
	fields := new(indexpb.Command).ProtoReflect().Descriptor().Oneofs().ByName("kind").Fields()
	for i := range fields.Len() {
		commands = append(commands, fields.Get(i).Name())
	}
	slices.Sort(commands)
	if diff := cmp.Diff(commands, slices.Sorted(maps.Keys(since))); diff != "" {
		t.Errorf("commands of the protocol, and those in the table of formats:\n%s", diff)
	}
	for name, needs := range since {
		if needs < format.One || needs > format.Current {
			t.Errorf("%s needs format %d, which does not exist", name, needs)
		}
	}
}
