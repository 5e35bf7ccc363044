package node

import (
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/migrate"
	"grange/internal/migrate/buckets"
)

var publicRead = admin.ACLGrant{Group: "http://acs.amazonaws.com/groups/global/AllUsers", Permission: "READ"}

// addReader makes a person, and returns a grant to her account.
func (m *member) addReader(t *testing.T, name string) admin.ACLGrant {
	t.Helper()
	must(t, second(m.api.CreatePerson(t.Context(), admin.NewPerson{Name: name})))
	account, err := m.api.Account(t.Context(), name)
	must(t, err)
	return admin.ACLGrant{Account: account.ID, Permission: "READ"}
}

// importBuckets returns the findings about the bucket "shared".
func (m *member) importBuckets(t *testing.T, dir string, mode migrate.Mode) (findings []string) {
	t.Helper()
	source, err := buckets.New(buckets.Config{Directory: "buckets"}, migrate.Base(dir))
	must(t, err)
	run := &migrate.Run{Mode: mode, Target: migrate.NewTarget(m.api), Report: migrate.NewReport(func(f migrate.Finding) {
		if strings.HasPrefix(f.Item, "bucket shared") {
			findings = append(findings, f.Reason)
		}
	})}
	must(t, run.SyncAll(t.Context(), []migrate.Source{source}))
	return findings
}

func (m *member) wantsAnonymous(t *testing.T, want int, paths ...string) {
	t.Helper()
	for _, path := range paths {
		if got, text := m.send(t, http.MethodGet, m.S3+path, nil, -1); got != want {
			t.Errorf("GET %s: got %d, want %d: %s", path, got, want, text)
		}
	}
}

// exportWithACLs exports ada's public bucket. Bob and eve appear only in the ACL of one object.
func exportWithACLs(t *testing.T) (dir string) {
	t.Helper()
	ctx := t.Context()
	from := startMember(t, t.TempDir(), "a")
	ada, bob, eve := from.addReader(t, "ada"), from.addReader(t, "bob"), from.addReader(t, "eve")
	must(t, second(from.api.CreateBucket(ctx, admin.NewBucket{Name: "shared", Account: "ada"})))
	must(t, from.api.SetBucketSetting(ctx, "shared", admin.PublicBlockSetting, admin.BucketSetting{}))
	must(t, from.api.ImportBucketACL(ctx, "shared",
		admin.BucketACL{Ownership: "ObjectWriter", Grants: []admin.ACLGrant{ada, publicRead}}))
	for key, list := range map[string]*admin.ObjectACL{
		"private": nil, "public": {Owner: bob.Account, Grants: []admin.ACLGrant{bob, eve, publicRead}},
	} {
		info := admin.ObjectInfo{ObjectEntry: admin.ObjectEntry{Key: key, Size: 1, Modified: time.Now()}, ACL: list}
		must(t, from.api.ImportObject(ctx, "shared", info, strings.NewReader("x")))
	}
	dir = t.TempDir()
	report := migrate.NewReport(func(f migrate.Finding) { t.Errorf("the export reports %+v", f) })
	must(t, second(buckets.Export(ctx, &migrate.Run{Target: migrate.NewTarget(from.api), Report: report}, dir)))
	return dir
}

func editExport(t *testing.T, dir, file, pattern, replacement string) {
	t.Helper()
	name := filepath.Join(dir, "buckets", file)
	text, err := os.ReadFile(name)
	must(t, err)
	must(t, os.WriteFile(name, regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement)), 0o600))
}

func TestAnExportCarriesACLs(t *testing.T) {
	t.Parallel()
	dir := exportWithACLs(t)
	to := startMember(t, t.TempDir(), "a")
	ada, bob := to.addReader(t, "ada"), to.addReader(t, "bob")
	for _, mode := range []migrate.Mode{migrate.Apply, migrate.Verify} {
		if got := to.importBuckets(t, dir, mode); len(got) != 1 || !strings.Contains(got[0], "READ is dropped") {
			t.Errorf("%v: got %q, want only eve's grant", mode, got)
		}
	}
	to.wantsAnonymous(t, http.StatusOK, "/shared", "/shared/public")
	to.wantsAnonymous(t, http.StatusForbidden, "/shared/private")
	bucket, err := to.api.BucketDetails(t.Context(), "shared")
	must(t, err)
	object, err := to.api.DigestObject(t.Context(), "shared", "public")
	must(t, err)
	if !reflect.DeepEqual(bucket.ACL.Grants, []admin.ACLGrant{ada, publicRead}) ||
		!reflect.DeepEqual(object.ACL, &admin.ObjectACL{Owner: bob.Account, Grants: []admin.ACLGrant{bob, publicRead}}) {
		t.Errorf("the bucket has %+v, and the object %+v", bucket.ACL, object.ACL)
	}
}

func TestAnExportWithoutACLsImportsAsPrivate(t *testing.T) {
	t.Parallel()
	dir := exportWithACLs(t)
	editExport(t, dir, "_manifest.json", `"acl"`, `"unknown"`)
	editExport(t, dir, "shared/objects.jsonl", `"acl"`, `"unknown"`)
	to := startMember(t, t.TempDir(), "a")
	to.addReader(t, "ada")
	if got := to.importBuckets(t, dir, migrate.Apply); len(got) != 1 || !strings.Contains(got[0], "does not move") {
		t.Errorf("got %q, want the object's ACL", got)
	}
	must(t, second(to.api.DigestObject(t.Context(), "shared", "public")))
	to.wantsAnonymous(t, http.StatusForbidden, "/shared", "/shared/public")
}

func TestACLsAreNotImportedWithoutThePolicy(t *testing.T) {
	t.Parallel()
	dir := exportWithACLs(t)
	editExport(t, dir, "_manifest.json", `"settings": \{`, `"settings": {"policy": "damaged",`)
	to := startMember(t, t.TempDir(), "a")
	to.addReader(t, "ada")
	if got := to.importBuckets(t, dir, migrate.Apply); len(got) != 3 {
		t.Errorf("got %q, want the policy and both ACLs", got)
	}
	to.wantsAnonymous(t, http.StatusForbidden, "/shared", "/shared/public")
}
