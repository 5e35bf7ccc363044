package catalog_test

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

func TestOnlyCommandsThatAreListedComeFromNodesThatOnlyServe(t *testing.T) {
	for name := range catalog.Served {
		if _, known := catalog.Since[name]; !known {
			t.Errorf("%s is no command", name)
		}
	}
	own, other := id.Node{1}, id.Node{2}
	for what, c := range map[string]struct {
		cmd  *catalogpb.Command
		want error
	}{
		"a key": {
			&catalogpb.Command{Change: &catalogpb.Command_CreateKey{CreateKey: &catalogpb.CreateKey{}}},
			nil,
		},
		"a layout": {
			&catalogpb.Command{Change: &catalogpb.Command_SetLayout{SetLayout: &catalogpb.SetLayout{}}},
			catalog.ErrNotHere,
		},
		"copies of a bucket": {&catalogpb.Command{
			Change: &catalogpb.Command_ChooseCopies{ChooseCopies: &catalogpb.ChooseCopies{}},
		}, catalog.ErrNotHere},
		"where it is itself":   {updateNode(own, &catalogpb.UpdateNode{Address: new("here:1")}), nil},
		"where another one is": {updateNode(other, &catalogpb.UpdateNode{Address: new("here:1")}), catalog.ErrNotHere},
		"its own place":        {updateNode(own, &catalogpb.UpdateNode{Witness: new(true)}), catalog.ErrNotHere},
		"a setting":            {setSetting("webhook/x"), nil},
		"an invitation":        {setSetting("invitation/x"), catalog.ErrNotHere},
		"a way into a home":    {setSetting("route/chat.example.org"), catalog.ErrNotHere},
		"nothing known":        {&catalogpb.Command{}, catalog.ErrNotHere},
	} {
		raw, err := proto.Marshal(c.cmd)
		if err != nil {
			t.Fatal(err)
		}
		if err := catalog.OnlyServes(own, raw); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", what, err, c.want)
		}
	}
}

func updateNode(n id.Node, u *catalogpb.UpdateNode) *catalogpb.Command {
	u.Id = n[:]
	return &catalogpb.Command{Change: &catalogpb.Command_UpdateNode{UpdateNode: u}}
}

func setSetting(name string) *catalogpb.Command {
	return &catalogpb.Command{Change: &catalogpb.Command_SetSetting{SetSetting: &catalogpb.SetSetting{Name: name}}}
}
