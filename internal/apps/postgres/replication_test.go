package postgres

import (
	"testing"

	"grange/internal/store/storetest"
)

func TestOnlyTheListOfMembersRelaxesTheReplication(t *testing.T) {
	parts := storetest.New(t)
	s := serviceAt(parts, "a", "a")
	must(t, s.Create(t.Context(), CreateOptions{Name: "main"}))
	want := func(when string, strict bool) {
		t.Helper()
		_, err := s.adjustReplication(t.Context(), "main")
		must(t, err)
		config := jsonFields(putKeys(t, s, nil).values["config"])
		if config["synchronous_mode"] != true || config["synchronous_mode_strict"] != strict || config["ttl"] != 24.0 {
			t.Errorf("%s: got %v", when, config)
		}
	}
	join(t, s, nil)
	putKeys(t, s, map[string]string{
		"leader": "a", "members/a": "{}",
		"config": `{"synchronous_mode":true,"synchronous_mode_strict":true,"ttl":24}`,
	})
	want("with one member", false)
	join(t, serviceAt(parts, "b", "b"), nil)
	want("while the second one copies the database", false)
	if got := jsonFields(putKeys(t, s, nil).values["sync"]); got["leader"] != "a" {
		t.Errorf("the second member could be promoted before it is synchronous: %v", got)
	}
	putKeys(t, s, map[string]string{"sync": `{"leader":"a","sync_standby":"b"}`})
	want("with a synchronous standby", true)
	putKeys(t, s, map[string]string{"sync": `{"leader":"a","sync_standby":null}`})
	s.NodeZones = nodesNamed("a")
	join(t, s, nil)
	want("after the loss of the standby and its node", true)
	must(t, s.RemoveMember(t.Context(), "main", "b"))
	want("after its removal", false)

	join(t, serviceAt(parts, "c", "c"), nil)
	putKeys(t, s, map[string]string{
		"sync":   `{"leader":"a","sync_standby":"c"}`,
		"config": `{"synchronous_mode":true,"synchronous_mode_strict":false,"ttl":24}`,
	})
	want("by an operator's choice", false)
}
