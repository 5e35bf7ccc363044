package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/ops/health"
)

func TestPeopleCallNodesByTheirNames(t *testing.T) {
	dir := t.TempDir()
	a := startMember(t, dir, "a", "GRANGE_NAME=ada")
	b := startMember(t, dir, "b", a.invite(t), "GRANGE_NAME=ada") // the name is taken
	names := func() string {
		nodes, err := a.api.Nodes(t.Context())
		must(t, err)
		var all []string
		for _, n := range nodes {
			all = append(all, n.Name)
		}
		return fmt.Sprint(all)
	}
	eventually(t, "not all have a name", func() string {
		if got := names(); got != "[ada ada-2]" {
			return got
		}
		return ""
	})
	short := func(m *member) string {
		s, err := m.api.Status(t.Context())
		must(t, err)
		return health.ShortID(s.Node)
	}
	if n, err := a.api.Rename(t.Context(), "ada-2", "bob"); err != nil || n.Name != "bob" {
		t.Fatalf("got %+v, %v", n, err)
	}
	if _, err := b.api.Rename(t.Context(), short(b), "ada"); !errors.Is(err,
		&admin.Error{Code: admin.Exists}) || !strings.Contains(err.Error(), "node ada has it") {
		t.Errorf("a name that another node has: got %v", err)
	}
	for _, called := range []string{"bob", "Bob", short(b), "bob/" + short(b)} {
		if n, err := b.api.Assign(t.Context(),
			admin.AssignOptions{Node: called, Zone: new("attic")}); err != nil || n.Name != "bob" {
			t.Errorf("%s: got %+v, %v", called, n, err)
		}
	}
	// Somebody copies a name out of an old log.
	if _, err := a.api.Assign(t.Context(), admin.AssignOptions{
		Node: "ada-2/" + short(b),
		Zone: new("attic"),
	}); err == nil {
		t.Error("a name that the node does not have any more was taken")
	}
	who := "node=bob/" + short(b)
	must(t, b.stop())
	eventually(t, "it does not count as down", func() string {
		nodes, err := a.api.Nodes(t.Context())
		must(t, err)
		if nodes[1].Up {
			return "it is up"
		}
		return ""
	})
	must(t, a.stop())
	if !strings.Contains(a.log.String(), who) {
		t.Errorf("the log does not name %s:\n%s", who, a.log)
	}
}
