package adminserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/storetest"
)

const testToken = "right-token"

// fakeWorkers is one worker that remembers what it was told.
type fakeWorkers struct{ w admin.Worker }

func (f *fakeWorkers) Workers() []admin.Worker { return []admin.Worker{f.w} }

func (f *fakeWorkers) TellWorker(name string, a admin.WorkerAction) (admin.Worker, error) {
	if name != f.w.Name {
		return admin.Worker{}, &admin.Error{Code: admin.NotFound, Message: "there is no worker " + name}
	}
	f.w.State = string(a)
	return f.w, nil
}

func (f *fakeWorkers) ChangeWorker(name string, ch admin.WorkerChange) (admin.Worker, error) {
	f.w.Tranquility = *ch.Tranquility
	return f.TellWorker(name, "changed")
}

type world struct {
	parts  *storetest.Parts
	server *Server
	url    string
	client *adminclient.Client
	down   error // answer of Ready
	full   error // the same, for writes only
}

// newWorld serves the API over a store in memory, and holds every answer against the type that its route declares.
func newWorld(t *testing.T, change ...func(*Options)) *world {
	t.Helper()
	w := &world{parts: storetest.New(t)}
	members := newFakeCluster()
	members.catalog = w.parts.Catalog
	o := Options{
		Catalog: w.parts.Catalog, Store: w.parts.Store, Workers: &fakeWorkers{admin.Worker{Name: "scrub"}},
		Cluster: members,
		Status:  func(context.Context) admin.Status { return admin.Status{Version: "1", Problems: []string{}} },
		Ready:   func() (error, error) { return w.down, w.full }, Token: testToken,
		Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "up 1\n") }),
	}
	o.People = people.New(people.Options{
		Store: w.parts.Store, Catalog: w.parts.Catalog, Passwords: password.NewInsecureHasher(), Now: time.Now,
	})
	o.LoginClients = o.People.(*people.People)
	for _, f := range change {
		f(&o)
	}
	w.server = New(o)
	ts := httptest.NewServer(w.checked(t))
	t.Cleanup(ts.Close)
	w.url, w.client = ts.URL, adminclient.New(ts.URL, testToken)
	return w
}

// checked compares answers with what the table of routes says of them.
func (w *world) checked(t *testing.T) http.Handler {
	var mu sync.Mutex
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		rec := httptest.NewRecorder()
		_, pattern := w.server.mux.Handler(r)
		w.server.ServeHTTP(rec, r)
		mu.Lock()
		defer mu.Unlock()
		for _, rt := range w.server.routes() {
			if rt.Pattern() == pattern && rec.Code < 300 {
				checkAnswer(t, rt, rec)
			}
		}
		maps.Copy(rw.Header(), rec.Header())
		rw.WriteHeader(rec.Code)
		_, _ = rw.Write(rec.Body.Bytes())
	})
}

func checkAnswer(t *testing.T, rt route, rec *httptest.ResponseRecorder) {
	switch {
	case rt.raw != nil:
	case rt.Response == nil:
		if rec.Code != http.StatusNoContent || rec.Body.Len() > 0 {
			t.Errorf("%s: got %d with a body of %d bytes, want 204", rt.Pattern(), rec.Code, rec.Body.Len())
		}
	default:
		d := json.NewDecoder(bytes.NewReader(rec.Body.Bytes()))
		d.DisallowUnknownFields()
		if err := d.Decode(reflect.New(rt.Response).Interface()); err != nil {
			t.Errorf("%s: the answer is not the declared type: %v", rt.Pattern(), err)
		}
	}
}

func (w *world) send(t *testing.T, method, path, token, body string) (int, admin.Error) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, w.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var e admin.Error
	raw, _ := io.ReadAll(resp.Body)
	_ = json.Unmarshal(raw, &e)
	if resp.StatusCode >= 400 && (e.Code == "" || e.RequestID == "" || e.RequestID != resp.Header.Get("X-Request-Id")) {
		t.Errorf("%s %s: the error has no code, or another request id than the header: %s", method, path, raw)
	}
	return resp.StatusCode, e
}

// concrete replaces the names in a path by something.
func concrete(path string) string {
	return strings.NewReplacer("{account}", "a", "{key}", "k", "{bucket}", "b", "{worker}", "w", "{node}", "n", "{user}",
		"u", "{policy}", "p", "{webhook}", "h").Replace(path)
}

func TestEveryRouteButHealthAsksForTheToken(t *testing.T) {
	w := newWorld(t)
	for _, rt := range w.server.routes() {
		for _, token := range []string{
			"", "Bearer wrong", "Bearer ", "Basic " + testToken, testToken,
			"Bearer " + testToken +
				"x",
		} {
			status, e := w.send(t, rt.Method, concrete(rt.Path), token, "{}")
			open := strings.HasPrefix(rt.Path, "/health")
			if open != (status == http.StatusOK) || !open &&
				(status != http.StatusUnauthorized || e.Code != admin.Unauthorized) {
				t.Errorf("%s with %q: got %d %s", rt.Pattern(), token, status, e.Code)
			}
		}
		if rt.Path == "/debug/pprof/" {
			continue
		}
		if status, _ := w.send(t, rt.Method, concrete(rt.Path), "Bearer "+testToken,
			"{}"); status == http.StatusUnauthorized {
			t.Errorf("%s refuses the right token", rt.Pattern())
		}
	}
}

func TestWhatIsNoRouteTellsNothingWithoutTheToken(t *testing.T) {
	w := newWorld(t)
	cases := map[string]struct {
		method, path, token string
		want                int
	}{
		"unknown path, no token":   {"GET", "/v1/nothing", "", 401},
		"unknown path":             {"GET", "/v1/nothing", "Bearer " + testToken, 404},
		"wrong method, no token":   {"PUT", "/v1/status", "", 401},
		"wrong method":             {"PUT", "/v1/status", "Bearer " + testToken, 405},
		"wrong method on health":   {"POST", "/health", "", 401},
		"path that climbs up":      {"GET", "/v1/../health/..%2fv1/status", "", 401},
		"profile behind the token": {"GET", "/debug/pprof/heap", "", 401},
		"profile":                  {"GET", "/debug/pprof/heap?debug=1", "Bearer " + testToken, 200},
		"token in another case":    {"GET", "/v1/status", "bearer " + testToken, 200},
		"root":                     {"GET", "/", "Bearer " + testToken, 404},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got, _ := w.send(t, tc.method, tc.path, tc.token, ""); got != tc.want {
				t.Errorf("got %d, want %d", got, tc.want)
			}
		})
	}
}

func TestHealthAnswersWithoutTokenAndTellsWhenItIsNot(t *testing.T) {
	w := newWorld(t)
	if got, _ := w.send(t, "GET", "/health", "", ""); got != http.StatusOK {
		t.Errorf("got %d, want 200", got)
	}
	w.full = errors.New("the disks are full")
	for path, want := range map[string]int{"/health": 200, "/health?write=true": 503, "/health/live": 200} {
		if got, _ := w.send(t, "GET", path, "", ""); got != want {
			t.Errorf("GET %s while writes are refused: got %d, want %d", path, got, want)
		}
	}
	w.down = errors.New("the node is stopping")
	if got, _ := w.send(t, "GET", "/health/live", "", ""); got != http.StatusOK {
		t.Errorf("the process lives, and /health/live answers %d", got)
	}
	if got, e := w.send(t, "GET", "/health", "", ""); got != http.StatusServiceUnavailable ||
		e.Message != "the node is stopping" {
		t.Errorf("got %d %s, want 503", got, e.Message)
	}
}

func TestOpenMetricsNeedNoToken(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.MetricsOpen = true })
	if got, _ := w.send(t, "GET", "/metrics", "", ""); got != http.StatusOK {
		t.Errorf("got %d, want 200", got)
	}
	if got, _ := w.send(t, "GET", "/v1/status", "", ""); got != http.StatusUnauthorized {
		t.Errorf("status: got %d, want 401", got)
	}
}

func TestAccountsFromBeginningToEnd(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	ada, err := w.client.CreateAccount(ctx, admin.NewAccount{Name: "ada/lovelace", Description: "first"})
	if err != nil {
		t.Fatal(err)
	}
	for _, by := range []string{"ada/lovelace", ada.ID} {
		if got, err := w.client.Account(ctx, by); err != nil || got.ID != ada.ID {
			t.Errorf("by %s: got %+v, %v", by, got, err)
		}
	}
	if _, err := w.client.CreateAccount(ctx, admin.NewAccount{Name: "ada/lovelace"}); !errors.Is(err,
		&admin.Error{Code: admin.Exists}) {
		t.Errorf("second of the name: got %v", err)
	}
	renamed, err := w.client.ChangeAccount(ctx, ada.ID, admin.AccountChange{Name: new("ada")})
	if err != nil || renamed.Name != "ada" || renamed.Description != "first" {
		t.Errorf("rename: got %+v, %v", renamed, err)
	}
	for _, said := range []string{"open", "closed", ""} {
		told, err := w.client.ChangeAccount(ctx, ada.ID, admin.AccountChange{NewBuckets: &said})
		if err != nil || told.NewBuckets != said || told.Name != "ada" {
			t.Errorf("new buckets %q: got %+v, %v", said, told, err)
		}
		name := "made-" + said + "-so"
		if _, err := w.client.CreateBucket(ctx, admin.NewBucket{Name: name, Account: "ada"}); err != nil {
			t.Fatal(err)
		}
		b, err := w.parts.Store.Bucket(ctx, name)
		if err != nil || access.NewRules(nil, b).ListsCount() != (said == "open") ||
			access.NewRules(nil, b).Block.BlockPublicPolicy != (said != "open") {
			t.Errorf("new buckets %q: got %s, %v", said, b.Config, err)
		}
		if err := w.client.DeleteBucket(ctx, name); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := w.client.ChangeAccount(ctx, ada.ID, admin.AccountChange{NewBuckets: new("ajar")}); !errors.Is(err,
		&admin.Error{Code: admin.Invalid}) {
		t.Errorf("new buckets that are ajar: got %v", err)
	}
	accounts, err := w.client.Accounts(ctx)
	if err != nil || len(accounts) != 2 || accounts[0].Name != "ada" {
		t.Errorf("list: got %v, %v", accounts, err)
	}
	if err := w.client.DeleteAccount(ctx, "tester"); !errors.Is(err, &admin.Error{Code: admin.InUse}) {
		t.Errorf("delete with a key: got %v", err)
	}
	if err := w.client.DeleteAccount(ctx, "ada"); err != nil {
		t.Error(err)
	}
	if _, err := w.client.Account(ctx, "ada"); !errors.Is(err, &admin.Error{Code: admin.NotFound}) {
		t.Errorf("after delete: got %v", err)
	}
}

func TestKeysFromBeginningToEnd(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	w.parts.Bucket(t, "photos")
	expires := time.Now().Add(time.Hour).UTC().Truncate(time.Millisecond)
	made, err := w.client.CreateKey(ctx, admin.NewKey{
		Name: "phone", Account: "tester", Expires: &expires,
		Scope: []admin.Grant{{Bucket: "photos", Rights: []admin.Right{admin.ReadRight, admin.WriteRight}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if made.Secret == "" || !made.Narrowed || made.Account != "tester" || !made.Expires.Equal(expires) {
		t.Errorf("got %+v", made)
	}
	shown, err := w.client.Key(ctx, made.ID, false)
	if err != nil || shown.Secret != "" {
		t.Errorf("shown without asking for the secret: %+v, %v", shown, err)
	}
	if diff := cmp.Diff(made, shown, cmpopts.IgnoreFields(admin.Key{}, "Secret")); diff != "" {
		t.Errorf("(-made +shown)\n%s", diff)
	}
	if again, err := w.client.Key(ctx, made.ID, true); err != nil || again.Secret != made.Secret {
		t.Errorf("secret: got %q, %v", again.Secret, err)
	}
	changed, err := w.client.ChangeKey(ctx, made.ID, admin.KeyChange{
		Disabled: new(true), Expires: &time.Time{}, Scope: &[]admin.Grant{}, RotateSecret: true,
	})
	if err != nil || !changed.Disabled || changed.Expires != nil || len(changed.Scope) != 0 || !changed.Narrowed ||
		changed.Secret == made.Secret || changed.Secret == "" {
		t.Errorf("changed: got %+v, %v", changed, err)
	}
	if wide, err := w.client.ChangeKey(ctx, made.ID, admin.KeyChange{Narrowed: new(false)}); err != nil ||
		wide.Narrowed ||
		wide.Secret != "" {
		t.Errorf("widened: got %+v, %v", wide, err)
	}
	if all, err := w.client.Keys(ctx, ""); err != nil || len(all) != 2 || all[0].Secret+all[1].Secret != "" {
		t.Errorf("list: got %v, %v", all, err)
	}
	if err := w.client.DeleteKey(ctx, made.ID); err != nil {
		t.Error(err)
	}
	if left, err := w.client.Keys(ctx, "tester"); err != nil || len(left) != 1 {
		t.Errorf("after delete: got %v, %v", left, err)
	}
}

func TestUsersFromBeginningToEnd(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	made, err := w.client.CreateUser(ctx, "tester", admin.NewUser{Name: "camera"})
	if err != nil || !strings.HasSuffix(made.ARN, ":user/camera") || made.Account != "tester" || made.ID == "" {
		t.Fatalf("got %+v, %v", made, err)
	}
	if _, err := w.client.CreateUser(ctx, "tester", admin.NewUser{Name: "camera"}); !errors.Is(err,
		&admin.Error{Code: admin.Exists}) {
		t.Errorf("second of the name: got %v", err)
	}
	const document = `{"Statement":[{"Effect":"Allow","Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/*"}]}`
	for _, wrong := range []string{
		`{}`, `"a text"`, strings.Replace(document, "Put", "Fetch", 1),
		strings.Replace(document, `"Effect"`, `"Principal":"*","Effect"`, 1),
	} {
		if _, err := w.client.PutUserPolicy(ctx, "tester", "camera", "writes", json.RawMessage(wrong)); !errors.Is(err,
			&admin.Error{Code: admin.Invalid}) {
			t.Errorf("policy %s: got %v", wrong, err)
		}
	}
	if u, err := w.client.PutUserPolicy(ctx, "tester", "camera", "writes", json.RawMessage(document)); err != nil ||
		len(u.Policies) != 1 {
		t.Errorf("policy: got %+v, %v", u, err)
	}
	var stored bytes.Buffer
	if raw, err := w.client.UserPolicy(ctx, "tester", "camera", "writes"); err != nil ||
		json.Compact(&stored, raw) != nil || stored.String() != document {
		t.Errorf("stored: got %s, %v", raw, err)
	}
	key, err := w.client.CreateKey(ctx, admin.NewKey{Account: "tester", User: "camera"})
	if err != nil || key.User != "camera" || key.Secret == "" {
		t.Errorf("key: got %+v, %v", key, err)
	}
	if _, err := w.client.CreateKey(ctx, admin.NewKey{
		Account: "tester", User: "camera", CreateBuckets: true,
	}); !errors.Is(err,
		&admin.Error{Code: admin.Invalid}) {
		t.Errorf("a key with rights of its own: got %v", err)
	}
	if u, err := w.client.User(ctx, "tester", "camera"); err != nil || len(u.Keys) != 1 || u.Keys[0] != key.ID {
		t.Errorf("look up: got %+v, %v", u, err)
	}
	if all, err := w.client.Users(ctx, "tester"); err != nil || len(all) != 1 {
		t.Errorf("list: got %+v, %v", all, err)
	}
	if err := w.client.DeleteUser(ctx, "tester", "camera"); !errors.Is(err, &admin.Error{Code: admin.InUse}) {
		t.Errorf("delete with a key: got %v", err)
	}
	if err := errors.Join(w.client.DeleteUserPolicy(ctx, "tester", "camera", "writes"), w.client.DeleteKey(ctx, key.ID),
		w.client.DeleteUser(ctx, "tester", "camera")); err != nil {
		t.Error(err)
	}
	if _, err := w.client.UserPolicy(ctx, "tester", "camera", "writes"); !errors.Is(err,
		&admin.Error{Code: admin.NotFound}) {
		t.Errorf("after delete: got %v", err)
	}
}

func TestAKeyIsImportedOnce(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	n := admin.NewKey{ID: "GK-made-elsewhere", Secret: "its secret", CreateBuckets: true}
	for range 2 {
		if k, err := w.client.ImportKey(ctx, n); err != nil || k.Secret != "" || k.Account != n.ID {
			t.Fatalf("got %+v, %v", k, err)
		}
	}
	n.Secret = "another"
	if _, err := w.client.ImportKey(ctx, n); !errors.Is(err, &admin.Error{Code: admin.Exists}) {
		t.Errorf("with another secret: got %v", err)
	}
	if _, err := w.client.CreateKey(ctx, n); !errors.Is(err, &admin.Error{Code: admin.Invalid}) {
		t.Errorf("create with a secret: got %v", err)
	}
	if _, err := w.client.CreateKey(ctx, admin.NewKey{
		Scope: []admin.Grant{{Bucket: "nowhere", Rights: []admin.Right{admin.ReadRight}}},
	}); !errors.Is(err,
		&admin.Error{Code: admin.NotFound}) {
		t.Errorf("scope of no bucket: got %v", err)
	}
}

func TestBucketsFromBeginningToEnd(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	if _, err := w.client.CreateBucket(ctx, admin.NewBucket{Name: "photos", Account: "tester"}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.client.CreateBucket(ctx, admin.NewBucket{Name: "photos", Account: "tester"}); !errors.Is(err,
		&admin.Error{Code: admin.Exists}) {
		t.Errorf("second of the name: got %v", err)
	}
	other, err := w.client.CreateKey(ctx, admin.NewKey{Name: "other"})
	if err != nil {
		t.Fatal(err)
	}
	b, err := w.client.Grant(ctx, "photos", other.ID, []admin.Right{admin.ReadRight, admin.OwnerRight})
	if diff := cmp.Diff([]admin.KeyGrant{{Key: other.ID, Rights: []admin.Right{admin.ReadRight, admin.OwnerRight}}},
		b.Grants); diff != "" || err != nil {
		t.Errorf("%v %s", err, diff)
	}
	if b, err = w.client.Revoke(ctx, "photos", other.ID, []admin.Right{admin.OwnerRight}); err != nil ||
		len(b.Grants) != 1 {
		t.Errorf("revoked one: got %v, %v", b.Grants, err)
	}
	if b, err = w.client.Revoke(ctx, "photos", other.ID, nil); err != nil || len(b.Grants) != 0 {
		t.Errorf("revoked all: got %v, %v", b.Grants, err)
	}
	if _, err = w.client.Grant(ctx, "photos", other.ID, []admin.Right{"everything"}); !errors.Is(err,
		&admin.Error{Code: admin.Invalid}) {
		t.Errorf("unknown right: got %v", err)
	}
	if b, err = w.client.SetQuota(ctx, "photos", admin.Quota{Bytes: 10, Objects: 1}); err != nil ||
		b.Quota != (admin.Quota{Bytes: 10, Objects: 1}) {
		t.Errorf("quota: got %v, %v", b.Quota, err)
	}
	if b.Copies != (admin.Copies{Number: 0, Wanted: 1}) { // no node of this cluster stores content
		t.Errorf("copies of a new bucket: got %+v", b.Copies)
	}
	if b, err = w.client.ChooseCopies(ctx, "photos", 2); err != nil ||
		b.Copies != (admin.Copies{Number: 1, Wanted: 2, Chosen: true}) {
		t.Errorf("two copies, where there is one zone: got %+v, %v", b.Copies, err)
	}
	for _, n := range []int{1, -1, 17} {
		if _, err = w.client.ChooseCopies(ctx, "photos", n); !errors.Is(err, &admin.Error{Code: admin.Invalid}) {
			t.Errorf("%d copies: got %v", n, err)
		}
	}
	if b, err = w.client.ChooseCopies(ctx, "photos", 0); err != nil || b.Copies != (admin.Copies{Number: 1, Wanted: 1}) {
		t.Errorf("as many as the cluster: got %+v, %v", b.Copies, err)
	}
	bucket, err := w.parts.Store.Bucket(ctx, "photos")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.parts.PutObject(ctx, bucket, store.PutOptions{
		Key: "cat", Body: strings.NewReader("meow"),
		Size: 4,
	}); err != nil {
		t.Fatal(err)
	}
	if b, err = w.client.Bucket(ctx, "photos"); err != nil || b.Objects != 1 || b.Bytes != 4 {
		t.Errorf("counts: got %+v, %v", b, err)
	}
	if err := w.client.DeleteBucket(ctx, "photos"); !errors.Is(err, &admin.Error{Code: admin.InUse}) {
		t.Errorf("delete of a full one: got %v", err)
	}
	if _, err := w.parts.DeleteObject(ctx, bucket, store.DeleteOptions{Key: "cat"}); err != nil {
		t.Fatal(err)
	}
	if err := w.client.DeleteBucket(ctx, "photos"); err != nil {
		t.Error(err)
	}
	if all, err := w.client.Buckets(ctx, "tester"); err != nil || len(all) != 0 {
		t.Errorf("after delete: got %v, %v", all, err)
	}
}

func TestWebhooksFromBeginningToEnd(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	made, err := w.client.SetWebhook(ctx, "thumbs", admin.NewWebhook{
		URL: "http://10.0.0.1:8080/x", Secret: "new",
		Accounts: []string{"tester"},
	})
	if err != nil || made.ARN != "arn:aws:sqs:::thumbs" || !strings.HasPrefix(made.Secret, "whsec_") {
		t.Errorf("got %+v, %v", made, err)
	}
	for _, accounts := range [][]string{nil, {"*"}, nil} { // all by default; the last time they stay
		if _, err := w.client.SetWebhook(ctx, "archive",
			admin.NewWebhook{URL: "https://example.org", Accounts: accounts}); err != nil {
			t.Error(err)
		}
	}
	for name, n := range map[string]admin.NewWebhook{
		"a:b": {URL: "http://x"}, "x": {URL: "ftp://x"},
		"y": {URL: "http://x", Secret: "short"},
	} {
		if _, err := w.client.SetWebhook(ctx, name, n); !errors.Is(err, &admin.Error{Code: admin.Invalid}) {
			t.Errorf("%s %+v: got %v", name, n, err)
		}
	}
	want := []admin.Webhook{
		{Name: "archive", URL: "https://example.org", ARN: "arn:aws:sqs:::archive", Accounts: []string{"*"}},
		{
			Name: "thumbs", URL: "http://10.0.0.1:8080/x", ARN: "arn:aws:sqs:::thumbs", Sign: true,
			Accounts: []string{"tester"},
		},
	}
	all, err := w.client.Webhooks(ctx)
	if diff := cmp.Diff(want, all); diff != "" || err != nil {
		t.Errorf("%v %s", err, diff)
	}
	if err := w.client.DeleteWebhook(ctx, "thumbs"); err != nil {
		t.Error(err)
	}
	if err := w.client.DeleteWebhook(ctx, "thumbs"); !errors.Is(err, &admin.Error{Code: admin.NotFound}) {
		t.Errorf("deleted twice: got %v", err)
	}
}

func TestListsComeInPages(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"aaa", "bbb", "ccc"} {
		w.parts.Bucket(t, name)
	}
	var seen []string
	for after := ""; ; {
		l, err := w.client.BucketPage(t.Context(), catalog.Page{After: after, Max: 2})
		must(t, err)
		for _, b := range l.Buckets {
			seen = append(seen, b.Name)
		}
		if after = l.Next; after == "" {
			break
		}
	}
	if diff := cmp.Diff([]string{"aaa", "bbb", "ccc"}, seen); diff != "" {
		t.Error(diff)
	}
	if got, _ := w.send(t, "GET", "/v1/buckets?max=-1", "Bearer "+testToken, ""); got != http.StatusBadRequest {
		t.Errorf("max=-1: got %d, want 400", got)
	}
}

func TestWorkersAreSteered(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	if x, err := w.client.TellWorker(ctx, "scrub", admin.PauseWorker); err != nil || x.State != "pause" {
		t.Errorf("pause: got %+v, %v", x, err)
	}
	if x, err := w.client.ChangeWorker(ctx, "scrub", admin.WorkerChange{Tranquility: new(2.5)}); err != nil ||
		x.Tranquility != 2.5 {
		t.Errorf("set: got %+v, %v", x, err)
	}
	if _, err := w.client.TellWorker(ctx, "nobody", admin.RunWorker); !errors.Is(err,
		&admin.Error{Code: admin.NotFound}) {
		t.Errorf("unknown: got %v", err)
	}
	if l, err := w.client.Workers(ctx); err != nil || len(l) != 1 {
		t.Errorf("list: got %v, %v", l, err)
	}
}

func TestBodiesAreReadStrictly(t *testing.T) {
	w := newWorld(t)
	for name, body := range map[string]string{
		"not JSON":       "name=x",
		"unknown field":  `{"name": "x", "quota": 1}`,
		"wrong type":     `{"name": 1}`,
		"two values":     `{"name": "x"} {"name": "y"}`,
		"empty":          "",
		"larger than we": `{"name": "` + strings.Repeat("x", bodyMax) + `"}`,
	} {
		if status, e := w.send(t, "POST", "/v1/accounts", "Bearer "+testToken, body); status != http.StatusBadRequest ||
			e.Code != admin.Invalid {
			t.Errorf("%s: got %d %s, want 400 invalid", name, status, e.Code)
		}
	}
}

func TestEveryFailureBelowHasItsAnswer(t *testing.T) {
	cases := map[error]admin.Code{
		catalog.ErrInvalid: admin.Invalid, catalog.ErrNotFound: admin.NotFound, catalog.ErrExists: admin.Exists,
		catalog.ErrInUse:  admin.InUse,
		store.ErrNoBucket: admin.NotFound, store.ErrBucketExists: admin.Exists, store.ErrBucketOwned: admin.Exists,
		store.ErrNotEmpty:    admin.InUse,
		store.ErrUnavailable: admin.Unavailable, errors.New("secret detail"): admin.Internal,
	}
	for err, want := range cases {
		got := fromDomain(err)
		if got.Code != want || (got.Code.HTTPStatus() == http.StatusInternalServerError) != (want == admin.Internal) {
			t.Errorf("%v: got %s, want %s", err, got.Code, want)
		}
		if want == admin.Internal && strings.Contains(got.Message, "secret") {
			t.Errorf("an internal error is told to the client: %s", got.Message)
		}
	}
}

func TestAPanicIsAnInternalErrorAndTheServerGoesOn(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.Status = func(context.Context) admin.Status { panic("bug") } })
	if status, e := w.send(t, "GET", "/v1/status", "Bearer "+testToken, ""); status != 500 || e.Code != admin.Internal {
		t.Errorf("got %d %s", status, e.Code)
	}
	if status, _ := w.send(t, "GET", "/health", "", ""); status != 200 {
		t.Errorf("health afterwards: got %d", status)
	}
}

func TestTheDescriptionNamesEveryRoute(t *testing.T) {
	w := newWorld(t)
	var doc struct {
		OpenAPI    string
		Paths      map[string]map[string]struct{ Responses map[string]any }
		Components struct{ Schemas map[string]any }
	}
	raw, err := w.client.OpenAPI(t.Context())
	must(t, err)
	text, _ := json.Marshal(raw)
	if err := json.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	operations := 0
	for _, rt := range w.server.routes() {
		if doc.Paths[rt.Path][strings.ToLower(rt.Method)].Responses == nil {
			t.Errorf("%s is not described", rt.Pattern())
		}
	}
	for _, methods := range doc.Paths {
		operations += len(methods)
	}
	if operations != len(w.server.routes()) {
		t.Errorf("%d operations are described, there are %d routes", operations, len(w.server.routes()))
	}
	for _, part := range strings.Split(string(text), `"$ref":"#/components/schemas/`)[1:] {
		if name, _, _ := strings.Cut(part, `"`); doc.Components.Schemas[name] == nil {
			t.Errorf("schema %s is named and not there", name)
		}
	}
}

func TestAnEmptyTokenLetsNobodyIn(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a server without a token was made")
		}
	}()
	New(Options{})
}
