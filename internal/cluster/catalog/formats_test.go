package catalog_test

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/reflect/protoreflect"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
)

func TestEveryCommandHasTheFormatThatItNeeds(t *testing.T) {
	var commands []protoreflect.Name
	fields := new(catalogpb.Command).ProtoReflect().Descriptor().Oneofs().ByName("change").Fields()
	for i := range fields.Len() {
		commands = append(commands, fields.Get(i).Name())
	}
	slices.Sort(commands)
	if diff := cmp.Diff(commands, slices.Sorted(maps.Keys(catalog.Since))); diff != "" {
		t.Errorf("commands of the protocol, and those in the table of formats:\n%s", diff)
	}
	for name, needs := range catalog.Since {
		if needs < format.One || needs > format.Current {
			t.Errorf("%s needs format %d, which does not exist", name, needs)
		}
	}
}

// TestNewCommandWaitsUntilAllNodesKnowIt plays that making accounts is new: while the cluster has the first format the
// client does not propose it, and the machine refuses one that arrives all the same.
func TestNewCommandWaitsUntilAllNodesKnowIt(t *testing.T) {
	ctx := t.Context()
	c, group := newClient(t)
	first := catalog.Node{ID: id.Node{1}, Zone: "home", Format: format.Two}
	if _, err := c.Init(ctx, catalog.InitOptions{First: first, Format: format.One}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.CreateAccount(ctx, "before", ""); err != nil {
		t.Fatal(err)
	}
	command := group.log[len(group.log)-1]
	catalog.Since["create_account"] = format.Two
	defer func() { catalog.Since["create_account"] = format.One }()

	proposed := len(group.log)
	if _, err := c.CreateAccount(ctx, "early", ""); !errors.Is(err, format.ErrNotYet) || len(group.log) != proposed {
		t.Errorf("client: %v, and %d commands were proposed", err, len(group.log)-proposed)
	}
	b := group.db.NewBatch()
	result, err := group.machine.Apply(b, raftgroup.Entry{Index: 100, Command: command})
	if err != nil || !errors.Is(catalog.ResultError(result), format.ErrNotYet) {
		t.Errorf("machine: %v, and the result %v", err, catalog.ResultError(result))
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}

	if err := c.RaiseFormat(ctx, format.Two); err != nil {
		t.Fatal(err)
	}
	if _, err := c.CreateAccount(ctx, "late", ""); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
}
