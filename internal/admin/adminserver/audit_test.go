package adminserver

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/identity/people"
)

func TestAMemberSeesInTheJournalWhatOperatorsDidToHerKeysAndBuckets(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	account, err := w.parts.Catalog.CreateAccount(ctx, "old", "")
	must(t, err)
	ada, _, err := w.server.o.People.Create(ctx, people.Actor{}, people.NewPerson{Name: "ada", Account: account.ID})
	must(t, err)
	const (
		key    = `{"id":"PHONE","secret":"0123456789abcdef","account":"old","scope":[{"bucket":"box","rights":["read"]}]}`
		policy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]}`
	)
	want := []string{"person created: "}
	for _, step := range []struct{ method, path, body, entry string }{
		{"POST", "buckets", `{"name":"box","account":"old"}`, ""},
		{"POST", "keys/import", key, "access key created: PHONE scope=[box:read]"},
		{"POST", "keys/import", key, ""},            // changes nothing
		{"POST", "keys", `{"name":"stranger"}`, ""}, // is not hers
		{"PATCH", "keys/PHONE", `{"disabled":true}`, "access key changed: PHONE disabled=true"},
		{"PATCH", "keys/PHONE", `{"rotate_secret":true}`, "access key has a new secret: PHONE"},
		{"POST", "buckets/box/grants/PHONE", `{"rights":["write"]}`, "rights on bucket granted: PHONE box:write"},
		{"POST", "buckets/box/grants/NOBODY", `{"rights":["write"]}`, ""}, // is refused
		{"DELETE", "buckets/box/grants/PHONE?rights=read", "", "rights on bucket revoked: PHONE box:read"},
		{"DELETE", "keys/PHONE", "", "access key deleted: PHONE"},
		{"POST", "accounts/old/users", `{"name":"robot"}`, "user created: robot"},
		{"PUT", "accounts/old/users/robot/policies/all", policy, "policy of user set: robot/all"},
		{"DELETE", "accounts/old/users/robot/policies/all", "", "policy of user deleted: robot/all"},
		{"DELETE", "accounts/old/users/robot", "", "user deleted: robot"},
	} {
		r := httptest.NewRequestWithContext(ctx, step.method, "/v1/"+step.path, strings.NewReader(step.body))
		r.Header.Set("Authorization", "Bearer "+testToken)
		answer := httptest.NewRecorder()
		w.server.ServeHTTP(answer, r)
		if (answer.Code >= 300) != strings.HasSuffix(step.path, "NOBODY") {
			t.Errorf("%s %s: %d %s", step.method, step.path, answer.Code, answer.Body)
		}
		if step.entry != "" {
			want = append(want, step.entry)
		}
	}
	page, err := w.server.o.People.AuditLog().Read(ctx, "", ada.ID, 100)
	must(t, err)
	var got []string
	for _, e := range slices.Backward(page.Entries) {
		got = append(got, string(e.Action)+": "+e.Detail)
	}
	if diff := cmp.Diff(want, got); diff != "" || page.Entries[0].By.Name != "an operator" {
		t.Errorf("by %+v\n%s", page.Entries[0].By, diff)
	}
}

func TestTheAccountOfAPersonOrAGroupIsNotDeletedByItself(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	_, _, err := w.server.o.People.Create(ctx, people.Actor{}, people.NewPerson{Name: "ada"})
	must(t, err)
	_, err = w.server.o.People.CreateGroup(ctx, people.Actor{}, people.NewGroup{Name: "choir", Account: true})
	must(t, err)
	_, err = w.parts.Catalog.CreateAccount(ctx, "robots", "")
	must(t, err)
	for account, advice := range map[string]string{
		"ada": "person close ada", "choir": "group delete choir", "robots": "",
	} {
		r := httptest.NewRequestWithContext(ctx, "DELETE", "/v1/accounts/"+account, nil)
		r.Header.Set("Authorization", "Bearer "+testToken)
		answer := httptest.NewRecorder()
		w.server.ServeHTTP(answer, r)
		if (answer.Code < 300) != (advice == "") || !strings.Contains(answer.Body.String(), advice) {
			t.Errorf("%s: got %d %s, want the advice %q", account, answer.Code, answer.Body, advice)
		}
	}
}
