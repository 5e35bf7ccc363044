package garageapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/ops/health"
	"grange/internal/store/access"
)

func TestNoPathOfGrangesOwnAPIIsTaken(t *testing.T) {
	for _, e := range admin.Endpoints() {
		if Handles(e.Path) {
			t.Errorf("%s belongs to Garage's admin API <- please choose another path for %s", e.Path, e.Name)
		}
	}
	for _, e := range new(API).endpoints() {
		if _, path, _ := strings.Cut(e.pattern, " "); !Handles(path) {
			t.Errorf("%s is never reached", e.pattern)
		}
	}
}

// readerGate lets its caller read keys and buckets, without the secrets.
type readerGate struct{ Gate }

func (readerGate) Allows(_ *http.Request, permission access.Action) bool {
	return permission == access.AdminReadKeys || permission == access.AdminReadBuckets
}

// The API has no parts here, so a request that passed the guard would panic.
func TestChangesAndSecretsNeedTheirPermissions(t *testing.T) {
	api := New(Options{}, readerGate{})
	refused := []string{
		"GET /v2/GetKeyInfo?id=GK1&showSecretKey=true", "GET /v1/key?id=GK1&showSecretKey=true", "GET /v0/key?id=GK1",
		"GET /v2/Unknown",
	}
	for _, e := range api.endpoints() {
		if !strings.HasPrefix(e.pattern, "GET ") {
			refused = append(refused, e.pattern)
		}
	}
	for _, request := range refused {
		method, target, _ := strings.Cut(request, " ")
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, target, strings.NewReader("{}")))
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), `"AccessDenied"`) {
			t.Errorf("%s: got %d %s", request, w.Code, w.Body)
		}
	}
}

func TestHealthFollowsNodesAndQuorums(t *testing.T) {
	c := &health.ClusterStatus{
		Nodes:  []health.NodeInfo{{ID: "a", Up: true}, {ID: "b", Up: true}, {ID: "gateway"}},
		Groups: []health.GroupStatus{{Leader: "a", Members: []health.GroupMember{{Node: "a"}, {Node: "b"}}}},
	}
	c.Nodes[0].Capacity, c.Nodes[1].Capacity = 1, 1
	check := func(isReady bool, want clusterHealth) {
		t.Helper()
		if got := healthOf(c, isReady); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	check(true, clusterHealth{"healthy", 3, 2, 2, 2, 1, 1, 1})
	check(false, clusterHealth{"unavailable", 3, 2, 2, 2, 1, 1, 1})
	c.Nodes[1].Up = false
	check(true, clusterHealth{"degraded", 3, 1, 2, 1, 1, 1, 0})
	c.Groups[0].Leader = ""
	check(true, clusterHealth{"unavailable", 3, 1, 2, 1, 1, 0, 0})
}
