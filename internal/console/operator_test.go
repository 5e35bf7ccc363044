package console

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/admin/adminserver"
	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/apps/postgres"
	"grange/internal/apps/recipe"
	"grange/internal/cluster/catalog"
	"grange/internal/console/operator"
	"grange/internal/console/shell"
	"grange/internal/dns/dnszone"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mta"
	"grange/internal/netx/route"
	"grange/internal/ops/takedown"
	"grange/internal/s3"
	"grange/internal/store/access"
	"grange/internal/store/storetest"
)

// newAdminAPI has buckets and routes, and no machines: those are real ones in test/console.
func newAdminAPI(parts *storetest.Parts, members *people.People, reports *takedown.Service) http.Handler {
	zones := dnszone.New(dnszone.Options{
		Catalog: parts.Catalog, People: members, Now: time.Now, AtProvider: func(string) bool { return false },
		Profile: dnszone.Profile{WebHosts: []string{"example.org"}},
		Addresses: func() dnszone.Addresses {
			north := []netip.Addr{netip.MustParseAddr("192.0.2.1")}
			return dnszone.Addresses{Web: north, Servers: map[string][]netip.Addr{"north": north}}
		},
	})
	return adminserver.New(adminserver.Options{
		Zones: zones, Takedown: reports,
		Applications: &application.Service{Catalog: parts.Catalog, Node: loneNode{}},
		Leases:       lease.New(lease.Options{Store: parts.Store, Catalog: parts.Catalog}),
		Postgres: &postgres.Service{
			Store: parts.Store, Catalog: parts.Catalog,
			NodeZones: func(catalog.View) (map[string]string, error) {
				return map[string]string{"": "lyon", "b": "lille"}, nil
			},
			FailingUpstreams: func(context.Context, []*route.TCP) []postgres.RouteUpstream { return nil },
		},
		Catalog: parts.Catalog, Store: parts.Store, People: members, Token: "never sent",
		Mail: mta.New(mta.Options{
			Mailboxes: mailbox.New(mailbox.Options{Store: parts.Store, People: members}),
			Store:     parts.Store, Catalog: parts.Catalog, People: members, Now: time.Now, MessageBytes: 1 << 20,
		}),
		Alerts: newAlerts(parts), Status: func(context.Context) admin.Status { return admin.Status{} },
		Certificates: func(context.Context) ([]admin.Certificate, error) {
			return []admin.Certificate{
				{Name: "old.localhost", Ends: time.Date(2020, 3, 1, 0, 0, 0, 0, time.UTC), Error: "it leads elsewhere"},
				{Name: "good.localhost", Ends: time.Now().AddDate(1, 0, 0), Renew: time.Now()},
			}, nil
		},
		BucketSettings: s3.Settings{
			Server:  s3.New(s3.Options{Begin: s3.On(parts.Store)}),
			Refused: func(reason string) error { return &admin.Error{Code: admin.Invalid, Message: reason} },
		},
	})
}

// loneNode is a node whose machine runs no applications. test/cluster has the pages of real ones.
type loneNode struct{ application.Node }

func (loneNode) Self() application.Peer    { return application.Peer{} }
func (loneNode) Peers() []application.Peer { return nil }

// operatorTexts are the keys that the pages for operators put together.
func operatorTexts(t *testing.T, texts map[string]string) (keys []string) {
	of := func(typeName string) []string { return constants(t, "../ops/health", typeName) }
	var settings []string // those that a bucket's page shows
	for _, name := range admin.Settings {
		settings = append(settings, string(name))
	}
	spans := constants(t, "../ops/timeseries", "Span")
	for prefix, values := range map[string][]string{
		"state": of("State"), "content": of("Content"), "service": of("Service"),
		"program": of("ProgramState"),
		"setting": settings, "about": settings, "span": spans, "ago": spans,
		"part": of("ServiceName"), "part-state": append(of("State"), string(admin.Off)),
		"step": constants(t, "operator", "procedureStep"), "disk": constants(t, "../cluster/block/disk", "State")[1:],
		"postgres.state": of("State"), "postgres.member": constants(t, "../apps/postgres", "MemberState"),
		"app.state": constants(t, "../apps/application", "State"), "app.phase": constants(t, "../apps/application", "Phase"),
		"app.recipe": recipe.Names(), "app.site": {"holder", "standby"},
		"postgres.phase": {"incomplete", "new", "unknown", "removed"},
		"public.port":    constants(t, "../cluster/reach", "PortState"),
		"public.node":    constants(t, "../cluster/reach", "NodeState")[1:],
	} {
		for _, value := range values {
			keys = append(keys, "ops."+prefix+"."+value)
		}
	}
	optional := regexp.MustCompile(`^ops\.(fact|worker)\.`) // see sayOr
	for key := range texts {
		if optional.MatchString(key) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (w *world) operatorRoutes() []*shell.Route {
	return operator.New(operator.Options{Admin: w.api}).Application().Routes
}

var operatorPaths = strings.NewReplacer(
	"{node}", "0123", "{bucket}", "letters", "{setting}", "policy", "{host}", "chat.localhost", "{channel}", "mail",
	"{zone}", "example.org", "{recipe}", "synapse", "{app}", "chat",
)

func TestAMemberGetsNoPageForOperators(t *testing.T) {
	w := newWorld(t)
	ada, bob := w.browser().logIn("ada"), w.browser().logIn("bob")
	ada.want("a bucket of his", ada.post("/buckets", "name", "letters", "account", "bob"), 200, "/buckets/letters", "bob")
	for _, r := range w.operatorRoutes() {
		if got := bob.ask(r.Method, operatorPaths.Replace(r.Path)+"?do="+r.Form, ""); got.status != http.StatusForbidden {
			t.Errorf("%s: status %d, want 403", r.Name(), got.status)
		}
	}
	for b, want := range map[*browser]bool{ada: true, bob: false} {
		if got := strings.Contains(b.get("/people").text, `href="/cluster"`); got != want {
			t.Errorf("the menu leads to the cluster: %v, want %v", got, want)
		}
	}
}

func TestHandingOutPowerTakesAFreshLogin(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("ada")
	w.pass(shell.FreshLoginAge + time.Minute)
	for _, r := range w.operatorRoutes() {
		if r.Method == http.MethodPost && (slices.Contains([]string{"invite", "accept", "apply", "block"}, r.Form) ||
			strings.HasSuffix(r.Path, "{setting}") || strings.HasPrefix(r.Path, "/routes") ||
			strings.HasPrefix(r.Path, "/dns")) {
			if got := b.post(operatorPaths.Replace(r.Path) + "?do=" + r.Form); !strings.HasPrefix(got.path, "/login?again") {
				t.Errorf("%s: led to %s, want the login", r.Name(), got.path)
			}
		}
	}
}

func (w *world) commandLine() *adminclient.Client {
	return adminclient.As(w.api, access.Administrator, testActor)
}

func TestARouteWithAPathHasAPageOfItsOwn(t *testing.T) {
	b := newWorld(t).browser().logIn("ada")
	const at = "/routes/example.org%2F_matrix"
	b.want("add", b.post("/routes/new", "host", "example.org/_matrix", "backends", "http://192.0.2.7"), 200, "/routes",
		`href="`+at+`"`)
	if page := b.get(at); !strings.Contains(page.text, `action="`+at+`?do=delete"`) {
		t.Errorf("got %s", page.text)
	}
	b.want("remove", b.post(at+"?do=delete", "confirm", "example.org/_matrix"), 200, "/routes", "Deleted.")
}

func TestABucketIsMadeLimitedAndDeletedInHerName(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("ada")
	const at = "/buckets/letters"
	b.want("a bad name", b.post("/buckets", "name", "A"), 422, "/buckets", "That was refused")
	b.want("her own", b.post("/buckets", "name", "letters"), 200, at, `href="/files/letters"`)
	if got := b.post("/buckets", "name", "films", "account", "bob"); strings.Contains(got.text, "/files/films") {
		t.Error("the page leads to the files of somebody else")
	}
	b.want("search", b.get("/buckets?from=letters"), 200, "/buckets?from=letters", at)
	b.want("quota", b.post(at+"?do=quota", "bytes", "1.5"), 200, at, "/ 1.5\u00a0GB")
	for _, number := range []string{"-1", "NaN", "1e30", "1e-12"} {
		b.want(number, b.post(at+"?do=quota", "bytes", number), 422, at+"?do=quota", "not possible")
	}
	b.want("another name", b.post(at+"?do=delete", "confirm", "films"), 422, at+"?do=delete", "does not match")
	b.want("its name", b.post(at+"?do=delete", "confirm", "letters"), 200, "/buckets", "Deleted.")
	b.want("afterwards", b.get(at), 404, at, "")
	journal, err := w.people.AuditLog().Read(t.Context(), "", "", 2)
	w.must(err)
	for i, action := range []audit.Action{audit.BucketDeleted, audit.BucketLimited} {
		if e := journal.Entries[i]; e.Action != action || e.Name != "letters" || e.By.Person != w.ada.ID {
			t.Errorf("got %+v, want %q of letters by ada", e, action)
		}
	}
}

// set sends a form of a setting of the bucket "letters", from a page that was just loaded.
func (b *browser) set(setting, do string, fields ...string) seen {
	at := "/buckets/letters/" + setting
	revision := regexp.MustCompile(`name="revision" value="(\w+)"`).FindStringSubmatch(b.get(at).text)[1]
	return b.post(at+"?do="+do, append(fields, "revision", revision)...)
}

func TestSettingsOfABucketAreCheckedAsS3ChecksThem(t *testing.T) {
	b := newWorld(t).browser().logIn("ada")
	b.post("/buckets", "name", "letters")
	const public = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::`
	for _, step := range []struct {
		setting, do, fields string
		status              int
		says                string
	}{
		{"policy", "", "grant public", 422, "Public access is blocked"},
		{"policy", "text", "document " + public + `letters/*"}}`, 422, "BlockPublicPolicy"},
		{"publicAccessBlock", "", "switch off", 200, "Switch on"},
		{"policy", "text", "document " + public + `films/*"}}`, 422, "MalformedPolicy"},
		{"policy", "", "grant public prefix open/", 200, "<dd>letters/open/*"},
		{"policy", "", "grant write account nobody", 422, "nobody"},
		{"policy", "", "grant write account bob prefix in/", 200, "StringLike s3:prefix in/*"},
		{"policy", "remove", "rule 3", 400, ""},
		{"policy", "remove", "rule 0", 200, "<dd>bob</dd>"},
		{"policy", "text", "", 200, "Nothing is set."},
		{"object-lock", "", "confirm letters", 422, "InvalidBucketState"},
		{"versioning", "", "switch on", 200, "Switch off"},
		{"object-lock", "", "mode COMPLIANCE days 7", 422, "does not match"},
		{"object-lock", "", "mode COMPLIANCE days 7 confirm letters", 200, "<Days>7</Days>"},
		{"versioning", "", "switch off", 422, "Object Lock"},
		{"lifecycle", "", "files 30", 422, "does not match"},
		{"lifecycle", "text", "document <x/>", 422, "does not match"},
		{"lifecycle", "", "files 0 confirm letters", 422, "positive"},
		{"lifecycle", "", "versions 30 uploads 7 confirm letters", 200, "<NoncurrentDays>30<"},
		{"cors", "", "origins https://*.*.localhost", 422, "wildcard"},
		{"cors", "", "origins https://a.localhost/,https://b.localhost", 200, "https://a.localhost, https://b.localhost"},
		{"cors", "remove", "rule 0", 200, "Nothing is set."},
		{"notification", "", "webhook arn:aws:sqs:::none event s3:ObjectCreated:*", 422, "InvalidArgument"},
	} {
		got := b.set(step.setting, step.do, strings.Fields(step.fields)...)
		b.want(step.setting+" "+step.fields, got, step.status, got.path, step.says)
	}
}

func TestAFormKeepsTheRulesThatItDoesNotKnow(t *testing.T) {
	w := newWorld(t)
	b, cli := w.browser().logIn("ada"), w.commandLine()
	b.post("/buckets", "name", "letters")
	w.must(cli.SetBucketSetting(t.Context(), "letters", admin.LifecycleSetting, admin.BucketSetting{
		Document: `<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><Filter><And><Prefix> a&amp;b </Prefix>
			<Tag><Key>k</Key><Value></Value></Tag></And></Filter><Expiration><Days>1</Days></Expiration></Rule>
			</LifecycleConfiguration>`,
	}))
	before, err := cli.BucketSetting(t.Context(), "letters", admin.LifecycleSetting)
	w.must(err)
	const at = "/buckets/letters/lifecycle"
	b.want("one more", b.set("lifecycle", "", "uploads", "7", "confirm", "letters"), 200, at, "Filter.And.Tag.Key")
	b.want("an old page", b.post(at+"?do=remove", "rule", "0", "revision", before.Revision), 422, at+"?do=remove",
		"Somebody changed this")
	err = cli.SetBucketSetting(t.Context(), "letters", admin.LifecycleSetting, before)
	if !errors.Is(err, &admin.Error{Code: admin.InUse}) {
		t.Errorf("an old revision at the API: %v", err)
	}
	b.set("lifecycle", "remove", "rule", "1")
	if after, _ := cli.BucketSetting(t.Context(), "letters", admin.LifecycleSetting); after != before {
		t.Errorf("got %v, want %v", after, before)
	}
}

func TestBucketsOfTheClusterItselfHaveNoSettings(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("ada") // her session is in one
	b.want("the list", b.get("/buckets"), 200, "/buckets", "No buckets")
	err := w.commandLine().SetBucketSetting(t.Context(), people.Bucket, admin.PublicBlockSetting, admin.BucketSetting{})
	if !errors.Is(err, &admin.Error{Code: admin.Invalid}) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestAnExpiredCertificateIsNotGreen(t *testing.T) {
	b := newWorld(t).browser().logIn("ada")
	for _, text := range []string{`critical">old.localhost`, "Expired on 1 March 2020", `healthy">good.localhost`} {
		b.want("certificates", b.get("/routes"), 200, "/routes", text)
	}
}
