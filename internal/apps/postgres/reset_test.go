package postgres

import (
	"errors"
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/store/storetest"
)

const testSystemID = "7300000000000000000"

// runningCluster has the members a and b, with the keys that Patroni would have written.
func runningCluster(t *testing.T) (*storetest.Parts, SiteSettings) {
	parts := storetest.New(t)
	s := serviceAt(parts, "a", "a")
	must(t, s.Create(t.Context(), CreateOptions{Name: "main"}))
	settings := join(t, s, nil)
	join(t, serviceAt(parts, "b", "b"), nil)
	putKeys(t, s, map[string]string{
		"initialize": testSystemID, "leader": "a", "sync": `{"leader":"a","sync_standby":"b"}`, "members/a": "{}",
		"members/b": "{}", "config": `{"pause":true,"synchronous_mode":true,"synchronous_mode_strict":true,"ttl":60}`,
	})
	return parts, settings
}

func join(t *testing.T, s *Service, data *DataDirectory) SiteSettings {
	t.Helper()
	settings, err := s.Join(t.Context(), "main", JoinOptions{Version: 15, Data: data})
	must(t, err)
	return settings
}

func putKeys(t *testing.T, s *Service, values map[string]string) (before *clusterKeys) {
	t.Helper()
	_, c, err := s.find(t.Context(), "main")
	must(t, err)
	must(t, s.editKeys(t.Context(), c, func(k *clusterKeys) {
		before = k
		for name, value := range values {
			k.put(name, value)
		}
	}))
	return before
}

func restore(t *testing.T, parts *storetest.Parts) {
	t.Helper()
	notes, err := resetAfterRestore(t.Context(), parts.Store, parts.Catalog)
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "grange postgres configure main") {
		t.Fatalf("got %q, %v", notes, err)
	}
}

func TestClusterThatHasLostAllMembersStartsFromItsBackups(t *testing.T) {
	for name, lose := range map[string]func(*testing.T, *storetest.Parts, *Service){
		"a full restore":      func(t *testing.T, parts *storetest.Parts, _ *Service) { restore(t, parts) },
		"the nodes have left": func(_ *testing.T, _ *storetest.Parts, s *Service) { s.NodeZones = nodesNamed("c") },
		"they were removed": func(t *testing.T, _ *storetest.Parts, s *Service) {
			s.NodeZones = nodesNamed("c")
			must(t, s.RemoveMember(t.Context(), "main", "a"))
			must(t, s.RemoveMember(t.Context(), "main", "b"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			parts, former := runningCluster(t)
			s := serviceAt(parts, "c", "a")
			putBackups(t, s, "main")
			lose(t, parts, s)
			settings := join(t, s, nil)
			if settings.Source == nil || settings.Source.Bucket != "pg-main" {
				t.Errorf("the member would not restore the backups: %+v", settings.Source)
			}
			if _, err := parts.Catalog.View().AccessKey(former.AccessKeyID); !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("the former members can still log in (%v)", err)
			}
			keys := putKeys(t, s, map[string]string{"initialize": testSystemID, "leader": "a"})
			if config := jsonFields(keys.values["config"]); len(keys.values) != 2 || config["ttl"] != 60.0 ||
				config["pause"] != nil {
				t.Errorf("the keys after the reset: %q", keys.values)
			}
			if again := join(t, s, nil); again.AccessKeyID != settings.AccessKeyID || putKeys(t, s, nil).get("leader") != "a" {
				t.Error("joining again has reset the running cluster")
			}
		})
	}
}

func TestDepartedMemberMakesWayWithoutAReset(t *testing.T) {
	parts, former := runningCluster(t)
	s := serviceAt(parts, "c", "b")
	s.NodeZones = nodesNamed("a", "c")
	if got := join(t, s, nil); got.AccessKeyID != former.AccessKeyID || putKeys(t, s, nil).get("leader") != "a" {
		t.Error("the cluster was reset, though a member runs")
	}
}

func TestFirstSurvivorThatIsNewerThanTheArchiveKeepsItsData(t *testing.T) {
	parts, former := runningCluster(t)
	a, b := serviceAt(parts, "a", "a"), serviceAt(parts, "b", "b")
	putBackups(t, a, "main")
	restore(t, parts)
	older := &DataDirectory{former.AccessKeyID, testSystemID, "000000020000000100000002"}
	newer := &DataDirectory{"", testSystemID, "000000020000000100000003"}
	for i, step := range []struct {
		s    *Service
		data *DataDirectory
		want DataVerdict
	}{{b, older, SetDataAside}, {a, newer, KeepData}, {a, newer, KeepData}, {b, newer, SetDataAside}} {
		if got := join(t, step.s, step.data).Data; got != step.want {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
	}
	if !putKeys(t, a, nil).isInitialized() {
		t.Error("an empty member could restore the backups, and have the survivor rewound")
	}
	r, err := a.Report(t.Context(), "main")
	if err != nil || !r.Members[0].HasDataSetAside || r.Members[1].HasDataSetAside {
		t.Errorf("got %+v, %v", r.Members, err)
	}
	newer.AccessKeyID = join(t, b, nil).AccessKeyID
	if got := join(t, b, newer).Data; got != "" {
		t.Errorf("a directory from after the reset: %q", got)
	}

	restore(t, parts)
	putKeys(t, a, map[string]string{"initialize": testSystemID})
	if got := join(t, a, newer).Data; got != SetDataAside {
		t.Errorf("after another member has restored the backups: %q", got)
	}
}

func TestDatabaseWithoutABackupNeverComesBackEmpty(t *testing.T) {
	parts, _ := runningCluster(t)
	restore(t, parts)
	empty := serviceAt(parts, "c", "c")
	_, err := empty.Join(t.Context(), "main", JoinOptions{Version: 15})
	wantRefusal(t, err, "no base backup")
	if got := join(t, serviceAt(parts, "a", "a"), &DataDirectory{SystemID: testSystemID}).Data; got != KeepData {
		t.Errorf("the only copy: %q", got)
	}
	join(t, empty, nil)
	if !putKeys(t, empty, nil).isInitialized() {
		t.Error("the empty member could run initdb")
	}
}
