package node

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/identity/audit"
	"grange/internal/node/datadir"
)

func TestAMemberSeesEachAccessWithTheAdminToken(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := start(t, settings(t, dir))
	token, err := os.ReadFile(filepath.Join(dir, "admin-token"))
	must(t, err)
	call := func(method, path, body string) []byte {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), method, r.Admin+path, strings.NewReader(body))
		must(t, err)
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
		response, err := http.DefaultClient.Do(request)
		must(t, err)
		defer response.Body.Close()
		var answer bytes.Buffer
		if _, err := answer.ReadFrom(response.Body); err != nil || response.StatusCode >= 300 {
			t.Fatalf("%s %s: %s %s, %v", method, path, response.Status, &answer, err)
		}
		return answer.Bytes()
	}
	call("POST", "/v1/people", `{"name":"ada"}`)
	call("POST", "/v1/buckets", `{"name":"letters","account":"ada"}`)
	call("POST", "/v1/keys/import", `{"id":"PHONE","secret":"0123456789abcdef","account":"ada"}`)
	for _, step := range []struct {
		method, path, body string
		want               audit.Action
	}{
		{"GET", "/v1/people/ada/export", "", audit.PersonExported},
		{"GET", "/v2/GetKeyInfo?id=PHONE&showSecretKey=true", "", audit.SecretKeyRead},
		{"GET", "/v1/import/buckets/letters/objects", "", audit.BucketRead},
		{"GET", "/v0/key?id=PHONE", "", audit.SecretKeyRead},
		{"PUT", "/v1/buckets/letters/settings/publicAccessBlock", `{}`, audit.BucketConfigured},
		{"PATCH", "/v1/accounts/ada", `{"description":"x"}`, audit.Administered},
		{"POST", "/v1/sites", `{"name":"letters","account":"ada"}`, audit.Administered},
		{"DELETE", "/v1/sites/letters?confirm=letters", "", audit.Administered},
	} {
		before := call("GET", "/v1/journal?person=ada", "")
		call(step.method, step.path, step.body)
		after := call("GET", "/v1/journal?person=ada", "")
		var log struct{ Entries []audit.Entry }
		must(t, json.Unmarshal(after, &log))
		if bytes.Equal(before, after) || log.Entries[0].Action != step.want {
			t.Errorf("%s %s: her last entry is %+v, want a new %q", step.method, step.path, log.Entries[0], step.want)
		}
	}
}

func TestAnErasedPersonLeavesTheMetadataFiles(t *testing.T) {
	t.Parallel()
	const private = "QZXJVKWPYG" // without repetition, so that compression leaves it as it is
	ctx, dir := t.Context(), t.TempDir()
	l := settings(t, dir)
	c := start(t, l).client(t, l)
	holders := func() (names []string) {
		files, _ := filepath.Glob(filepath.Join(dir, datadir.MetaName, "*"))
		for _, name := range files {
			if content, _ := os.ReadFile(name); bytes.Contains(content, []byte(private)) {
				names = append(names, filepath.Base(name))
			}
		}
		return names
	}
	_, err := c.CreatePerson(ctx, admin.NewPerson{Name: "ada", Title: private})
	must(t, err)
	for _, change := range []admin.PersonChange{{State: new("suspended"), Reason: new(private)}, {State: new("leaving")}} {
		_, err = c.ChangePerson(ctx, "ada", change)
		must(t, err)
	}
	must(t, c.ErasePerson(ctx, "ada"))
	if len(holders()) == 0 {
		t.Fatal("her records are not found even before the purge")
	}
	for began := time.Now(); len(holders()) > 0; time.Sleep(100 * time.Millisecond) {
		worker, err := c.TellWorker(ctx, "purge", admin.RunWorker)
		must(t, err)
		if time.Since(began) > time.Minute {
			t.Fatalf("her records are still in %v: %+v", holders(), worker)
		}
	}
}

func TestListingTheMailQueueIsAudited(t *testing.T) {
	t.Parallel()
	a := startMember(t, t.TempDir(), "a")
	a.adminGet(t, "/v1/mail/queue")
	if entries := a.adminGet(t, "/v1/journal"); !strings.Contains(entries, string(audit.MailTraced)) {
		t.Errorf("no entry in %s", entries)
	}
}
