package node

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/identity/audit"
	"grange/internal/node/datadir"
)

func (m *member) adminGet(t *testing.T, path string) string {
	t.Helper()
	token, err := datadir.ReadToken(m.settings)
	must(t, err)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, m.Admin+path, http.NoBody)
	must(t, err)
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Errorf("GET %s: %s %s, %v", path, response.Status, answer, err)
	}
	return string(answer)
}

func TestAGatewayShowsMembersDataAndLogsTheAccess(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	a := startMember(t, dir, "a")
	must(t, second(a.api.CreatePerson(ctx, admin.NewPerson{Name: "ada"})))
	must(t, second(a.api.CreateBucket(ctx, admin.NewBucket{Name: "letters", Account: "ada"})))
	key, err := a.api.CreateKey(ctx, admin.NewKey{Account: "ada"})
	must(t, err)
	a.adminGet(t, "/v1/people/ada/export") // makes the system buckets that it reads
	l := settings(t, dir+"/b", "GRANGE_ZONE=b", "GRANGE_GATEWAY=true", a.invite(t))
	gateway := &member{running: start(t, l), settings: l}
	reads := map[audit.Action]string{
		audit.PersonExported: "/v1/people/ada/export",
		audit.BucketRead:     "/v1/import/buckets/letters/objects",
		audit.SecretKeyRead:  "/v2/GetKeyInfo?showSecretKey=true&id=" + key.ID,
	}
	for _, path := range reads {
		gateway.adminGet(t, path)
	}
	must(t, gateway.stop())
	for action := range reads {
		if !strings.Contains(gateway.log.String(), string(action)) {
			t.Errorf("the gateway's log lacks %q:\n%s", action, gateway.log)
		}
	}
}
