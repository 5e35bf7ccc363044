package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/apps/recipe"
)

// appNode is a node whose machine's part the test plays through the admin API. test/cluster has real machines.
type appNode struct {
	*namedNode
	api *adminclient.Client
}

func newAppNode(t *testing.T) *appNode {
	n := &appNode{namedNode: newNamedNode(t)}
	var err error
	n.api, err = (&app{environ: n.env, uid: 1000}).client()
	n.must(err)
	return n
}

func (n *appNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// report says the same of each release that the machine should have.
func (n *appNode) report(readiness application.Readiness) {
	n.t.Helper()
	orders, err := n.api.SyncAppAgent(n.t.Context(), application.AgentReport{})
	n.must(err)
	report := application.AgentReport{Releases: map[string]application.Readiness{}}
	for _, r := range orders.Applications {
		for _, release := range r.Needed() {
			report.Releases[r.Attempt(release)] = readiness
		}
	}
	_, err = n.api.SyncAppAgent(n.t.Context(), report)
	n.must(err)
}

func (n *appNode) record(name string) *application.Record {
	n.t.Helper()
	a, err := n.api.AppAssignment(n.t.Context(), name, "true")
	n.must(err)
	return a.Record
}

// useLease leaves what a "grange run" that has ended leaves.
func (n *appNode) useLease(name string) {
	n.t.Helper()
	_, err := n.api.AcquireLease(n.t.Context(), name, lease.AcquireRequest{Runner: "earlier", TTLMillis: 25_000})
	n.must(err)
	n.must(n.api.ReleaseLease(n.t.Context(), name, lease.ReleaseRequest{Runner: "earlier"}))
}

func (n *appNode) install(o application.InstallOptions) {
	n.t.Helper()
	n.report(application.Readiness{})
	_, err := n.api.InstallApp(n.t.Context(), o)
	n.must(err)
	n.must(n.api.AdvanceApp(n.t.Context(), o.Name, application.Progress{ReleaseID: n.record(o.Name).Current.ID}))
}

// await reports until a condition holds, which the node's monitor brings about.
func (n *appNode) await(readiness application.Readiness, what string, holds func() bool) {
	n.t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			n.t.Fatal("waited in vain until " + what)
		}
		n.report(readiness)
	}
}

func (n *appNode) advance(name string, phase application.Phase, failure *application.Failure) {
	n.t.Helper()
	n.await(application.Readiness{Ready: true}, "the phase is "+string(phase),
		func() bool { return n.record(name).InPhase(phase) })
	n.must(n.api.AdvanceApp(n.t.Context(), name,
		application.Progress{ChangeID: n.record(name).Change.ID, Phase: phase, Failure: failure}))
}

var blog = application.InstallOptions{
	Name: "blog", Host: "blog.old.example", Source: application.Source{Recipe: "writefreely"},
}

func TestAnInstallationThatCannotWorkChangesNothing(t *testing.T) {
	n := newAppNode(t)
	n.want("app install synapse --host chat.old.example", "sudo grange app enable", "exit code")
	n.report(application.Readiness{})
	n.want("route add taken.old.example --to http://127.0.0.1:9")
	n.useLease("earlier")
	for line, cause := range map[string]string{
		"mastodon --host a.old.example":                              "choose one of cryptpad, forgejo",
		"synapse --host *.old.example":                               "not a host name",
		"forgejo --host dav.old.example":                             "a name of this cluster itself",
		"forgejo --host taken.old.example":                           "there is a route for taken.old.example",
		"forgejo --host a.old.example --name earlier":                "adopt",
		"forgejo --host a.old.example --name ../x":                   "lower-case letters",
		"forgejo --host a.old.example --image oci-archive:/root/x":   "not the full name of an image",
		"jitsi --host a.old.example --image localhost/web:1":         "CONTAINER=IMAGE",
		"synapse --host a.old.example --database postgres":           "cannot be the name of a database",
		"synapse --host a.old.example --postgres other":              "no PostgreSQL cluster",
		"forgejo --host a.old.example --secret other=" + secretIn(t): "the recipe has no secret",
		withPort(t, n.web) + " --host a.old.example":                 "which Grange has for web",
	} {
		n.want("app install "+line, `\Agrange: .*`+cause+`.*\n`, "exit code")
	}
	n.want("app list", `\ARECIPE`, `synapse +Synapse +1024 MiB +the published image`)
	out := n.want("login list") + n.want("postgres status")
	if strings.Contains(out, "Forgejo") || strings.Contains(out, "5440") {
		t.Errorf("something is left:\n%s", out)
	}
}

// withPort writes a recipe that wants the port of an address.
func withPort(t *testing.T, address string) string {
	text, _ := recipe.Shipped("forgejo")
	path := filepath.Join(t.TempDir(), "forge.toml")
	text = strings.Replace(text, "number = 2223", "number = "+address[strings.LastIndex(address, ":")+1:], 1)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func secretIn(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte("kept\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// WriteFreely ties its accounts to the ID of its OIDC client.
func TestAdoptionAndRemovalKeepTheLoginAndTheSecrets(t *testing.T) {
	n := newAppNode(t)
	base := "http://blog.old.example" + n.web[strings.LastIndex(n.web, ":"):]
	n.want("group create choir")
	n.useLease("blog")
	n.want("route add blog.old.example --to http://127.0.0.1:8090 --lease blog --login choir")
	earlier, err := n.api.CreateLoginClient(t.Context(), admin.NewLoginClient{
		Name: "Blog", RedirectURIs: []string{base + "/oauth/callback/generic"}, Groups: []string{"choir"},
	})
	n.must(err)
	adopted := blog
	adopted.Adopt = true
	adopted.Secrets = map[string]string{"hash_seed": "kept"}
	n.install(adopted)
	n.want("route show blog.old.example", "127.0.0.1:21000", "choir")
	n.want("route show blog.old.example/auth/signup", "admins")

	n.want("route add blog.old.example/admin --to http://127.0.0.1:21000 --lease blog --login choir")
	n.want("route remove blog.old.example", "the application blog needs this route", "exit code")

	n.want("app remove blog", "data is kept")
	n.want("lease remove blog", "grange app remove", "exit code")
	n.want("route show blog.old.example", "no route", "exit code")
	n.install(blog)
	n.want("route show blog.old.example", "choir")
	n.want("route show blog.old.example/admin", "choir")
	r := n.record("blog")
	if r.Credentials.ClientID != earlier.ID || r.Secrets["hash_seed"] != "kept" || !r.HasData {
		t.Errorf("got %+v, want the client %s and the adopted secret", r, earlier.ID)
	}
	out := n.want("app status blog --json") + n.want("app list --json")
	if strings.Contains(out, r.Credentials.ClientSecret) {
		t.Errorf("the status has a secret:\n%s", out)
	}

	n.want("app remove blog --delete-data --confirm blog")
	n.await(application.Readiness{}, "the application is gone", func() bool {
		_, err := n.api.App(t.Context(), "blog")
		return err != nil
	})
	out = n.want("login list") + n.want("bucket list") + n.want("lease list")
	if strings.Contains(out, "blog") {
		t.Errorf("something is left:\n%s", out)
	}
}

func TestAChangeEndsOnceWhicheverMachineReports(t *testing.T) {
	n := newAppNode(t)
	n.install(blog)
	first := n.record("blog").Current.ID
	upgrade := func(image string) {
		t.Helper()
		_, err := n.api.UpgradeApp(t.Context(), "blog", application.Source{Images: map[string]string{"": image}})
		n.must(err)
	}

	upgrade("localhost/missing:1")
	n.want("app upgrade blog --image localhost/other:1", "still under way", "exit code")
	n.await(application.Readiness{Step: "image", Error: "not found"}, "the upgrade has failed",
		func() bool { return n.record("blog").Change == nil })
	n.want("app status blog", "failed +image: .*not found", "writefreely:v0")

	upgrade("localhost/broken:1")
	n.advance("blog", application.PhaseSnapshot, nil)
	onTrial := application.Progress{ChangeID: n.record("blog").Change.ID, Phase: application.PhaseTrial}
	n.want("app remove blog", "still under way", "exit code")
	n.advance("blog", application.PhaseTrial, &application.Failure{Step: "start", Error: "exit status 3"})
	n.must(n.api.AdvanceApp(t.Context(), "blog", onTrial)) // a former holder is late
	n.advance("blog", application.PhaseRevert, nil)
	n.want("app list", "the last change failed at the step start")
	if r := n.record("blog"); r.Current.ID != first || r.Previous != nil || r.Failure.Node == "" || r.Change != nil {
		t.Fatalf("after a failed upgrade: %+v", r)
	}

	upgrade("localhost/newer:1")
	digest := "sha256:" + strings.Repeat("a", 64)
	n.must(n.api.PutAppImage(t.Context(), "blog", digest, strings.NewReader("archive"), 7))
	for _, found := range []string{digest, "sha256:" + strings.Repeat("b", 64)} {
		n.must(n.api.PinAppImage(t.Context(), "blog",
			application.Pin{ReleaseID: n.record("blog").Change.Target.ID, Container: "writefreely", Digest: found}))
	}
	n.advance("blog", application.PhaseSnapshot, nil)
	n.advance("blog", application.PhaseTrial, nil)
	n.want("app status blog", "localhost/newer:1 .*"+digest, "rollback +to before")
	var archive bytes.Buffer
	n.must(n.api.GetAppImage(t.Context(), "blog", digest, &archive))
	r := n.record("blog")
	if archive.String() != "archive" || r.Previous.Release.ID != first || r.IsObsoleteSnapshot(r.Previous.Snapshot) ||
		!r.IsObsoleteSnapshot(onTrial.ChangeID) || r.IsObsoleteSnapshot("before-1-import") {
		t.Errorf("after an upgrade: %+v, and the archive %q", r, &archive)
	}
	// No machine has taken the directory's snapshot, which is as if an operator had deleted it.
	n.want("app status blog", "only with --keep-data")
	n.want("app rollback blog --confirm blog", "expired or was deleted", "exit code")
	n.want("app upgrade blog", "not the recipe's image", "exit code")
	n.want("app upgrade blog --recipe vaultwarden --image localhost/a:1", "cannot gain or lose", "exit code")
}

func TestAnInstallationOnKeptDataStartsTheVersionThatLastRan(t *testing.T) {
	n := newAppNode(t)
	text, _ := recipe.Shipped("writefreely")
	own := blog
	own.Source = application.Source{RecipeText: "# mine\n" + text, Images: map[string]string{"": "localhost/mine:2"}}
	n.install(own)
	n.want("app install synapse --host blog.old.example", "the application blog has the host", "exit code")
	n.want("app remove blog")
	n.want("app recipe blog", `\A# mine\n`)
	n.want("app install writefreely --name blog --host blog.old.example", "is from localhost/mine:2", "exit code")

	for _, source := range []application.Source{{Recipe: "blog"}, {RecipeText: own.RecipeText}} {
		n.install(application.InstallOptions{Name: "blog", Host: own.Host, Source: source})
		if r := n.record("blog").Current; r.Recipe != own.RecipeText || r.Images["writefreely"].Name != "localhost/mine:2" {
			t.Errorf("installed from %+v: got %+v", source, r)
		}
		n.want("app remove blog")
	}
}

func TestTheRoutesOfAStoppedApplicationRaiseNoAlert(t *testing.T) {
	n := newAppNode(t)
	n.install(blog)
	n.useLease("blog")
	isReported := func() bool { return strings.Contains(n.want("status"), "no program behind blog.old.example") }
	n.await(application.Readiness{}, "the route is reported", isReported)
	n.want("lease stop blog")
	n.await(application.Readiness{}, "the report has ended", func() bool { return !isReported() })
}
