package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/netx/route"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// serviceAt returns the service of a node in a zone.
func serviceAt(parts *storetest.Parts, node, zone string) *Service {
	return &Service{
		Store: parts.Store, Catalog: parts.Catalog, ReloadRoutes: func(context.Context) {},
		LocalSite:        func(context.Context) (LocalSite, error) { return LocalSite{Node: node, Zone: zone}, nil },
		FailingUpstreams: func(context.Context, []*route.TCP) []RouteUpstream { return nil },
		NodeZones:        nodesNamed("node", "other", "Lyon", "lyon!", "Saint-Étienne", "brest", "a", "b", "c"),
	}
}

func nodesNamed(names ...string) func(catalog.View) (map[string]string, error) {
	zones := map[string]string{}
	for _, name := range names {
		zones[name] = name
	}
	return func(catalog.View) (map[string]string, error) { return zones, nil }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a refusal with %q", err, text)
	}
}

func putObject(t *testing.T, s *Service, bucket, key, content string) {
	t.Helper()
	b, err := s.Store.AnyBucket(t.Context(), bucket)
	must(t, err)
	_, err = s.Store.PutObject(t.Context(), b,
		store.PutOptions{Key: key, Body: strings.NewReader(content), Size: int64(len(content))})
	must(t, err)
}

// backupInfo has the shape in which pgBackRest 2.45 writes it, with fewer fields.
const backupInfo = `[backrest]
backrest-format=5

[backup:current]
20240101-000000F={"backup-info-size":23000000,"backup-timestamp-stop":1704067200,"backup-type":"full"}
20240101-000000F_20240102-000000D={"backup-info-size":24000000,"backup-timestamp-stop":1704153600,"backup-type":"diff"}

[db]
db-id=1
db-version="15"

[db:history]
1={"db-system-id":7300000000000000000,"db-version":"15"}
`

func putBackups(t *testing.T, s *Service, cluster string) {
	t.Helper()
	putObject(t, s, "pg-"+cluster, "backup/"+cluster+"/backup.info", backupInfo)
	checksum := "-" + strings.Repeat("a", 40) + ".zst"
	for _, name := range []string{
		"0000000100000000/0000000100000000000000FF" + checksum, "00000002.history",
		"0000000200000001/000000020000000100000002" + checksum,
		"0000000200000001/000000020000000100000003.00000028.backup",
		"0000000200000002/000000020000000200000000.partial" + checksum,
	} {
		putObject(t, s, "pg-"+cluster, "archive/"+cluster+"/15-1/"+name, "")
	}
}

func TestMembersThatJoinAtOnceAllGetRoutes(t *testing.T) {
	parts := storetest.New(t)
	ctx := t.Context()
	s := serviceAt(parts, "other", "Lyon")
	must(t, s.Create(ctx, CreateOptions{Name: "main"}))
	settings := make([]SiteSettings, 3)
	var joins sync.WaitGroup
	for i, zone := range []string{"Lyon", "lyon!", "Saint-Étienne"} {
		joins.Go(func() {
			var err error
			if settings[i], err = serviceAt(parts, zone, zone).Join(ctx, "main", JoinOptions{Version: 15}); err != nil {
				t.Error(err)
			}
		})
	}
	joins.Wait()
	routes, err := readRoutes(parts.Catalog.View())
	must(t, err)
	if len(routes) != 7 || routes[0].Name != "pg-main" || len(routes[0].Upstreams) != 3 {
		t.Fatalf("got the routes %+v", routes)
	}
	for _, member := range settings {
		i := slices.IndexFunc(routes, func(r storedRoute) bool { return r.Listen == loopback(member.ServerRoutePort) })
		if i < 0 || routes[i].Upstreams[0].Zone != member.Site.Zone {
			t.Errorf("the port of %s does not lead to its zone", member.Member)
		}
	}
	if settings[0].Member == settings[1].Member || settings[2].Member != "saint_etienne" {
		t.Errorf("the members are %s, %s and %s", settings[0].Member, settings[1].Member, settings[2].Member)
	}
	again, err := serviceAt(parts, "Lyon", "Lyon").Join(ctx, "main", JoinOptions{Version: 15})
	if err != nil || again != settings[0] {
		t.Errorf("joining again gave other settings (%v)", err)
	}
	_, err = s.Join(ctx, "main", JoinOptions{Version: 15})
	wantRefusal(t, err, "another machine")
	_, err = serviceAt(parts, "brest", "brest").Join(ctx, "main", JoinOptions{Version: 17})
	wantRefusal(t, err, "install postgresql-15")

	must(t, s.RemoveMember(ctx, "main", "Lyon"))
	if routes, _ := readRoutes(parts.Catalog.View()); len(routes) != 5 || len(routes[0].Upstreams) != 2 {
		t.Errorf("after a member's removal the routes are %+v", routes)
	}
	_, err = s.Join(ctx, "main", JoinOptions{Version: 15})
	must(t, err)
}

func TestCreateRefusesWhatCannotWork(t *testing.T) {
	parts := storetest.New(t)
	s := serviceAt(parts, "node", "zone")
	parts.Bucket(t, "pg-taken")
	must(t, s.Create(t.Context(), CreateOptions{Name: "main"}))
	must(t, s.Create(t.Context(), CreateOptions{Name: "empty"}))
	putBackups(t, s, "main")
	for want, options := range map[string]CreateOptions{
		"lower-case":            {Name: "a-1"},
		"cluster main already":  {Name: "main"},
		"bucket pg-taken":       {Name: "taken"},
		"the cluster empty has": {Name: "b", Port: 5479},
		"port must be":          {Name: "b", Port: 40000},
		"retention":             {Name: "b", RetentionDays: -1},
		"needs a cluster":       {Name: "b", Time: new(time.Now())},
		"no PostgreSQL cluster": {Name: "b", From: "none"},
		"has no backups":        {Name: "b", From: "empty"},
		"reach from 2024-01-01": {Name: "b", From: "main", Time: new(time.Unix(1704067200, 0))},
		"give no time":          {Name: "b", From: "main", Time: new(time.Now().Add(time.Hour))},
	} {
		wantRefusal(t, s.Create(t.Context(), options), want)
	}
	if reports, err := s.Reports(t.Context()); err != nil || len(reports) != 2 {
		t.Errorf("the refusals left %+v, %v", reports, err)
	}
}

func TestCreateWaitsForTheUpgrade(t *testing.T) {
	s := serviceAt(storetest.NewAtFormat(t, format.Four), "node", "zone")
	if err := s.Create(t.Context(), CreateOptions{Name: "main"}); !errors.Is(err, format.ErrNotYet) {
		t.Errorf("got %v, want ErrNotYet", err)
	}
}

func TestInterruptedCreateIsFinishedByTheNextOne(t *testing.T) {
	parts := storetest.New(t)
	s := serviceAt(parts, "node", "zone")
	ctx := t.Context()
	must(t, s.Create(ctx, CreateOptions{Name: "main"}))
	_, err := clusters.Update(ctx, s.Catalog, "main", func(c *clusterRecord) error {
		c.Bucket = 0 // as before the last step
		return nil
	})
	must(t, err)
	_, err = s.Join(ctx, "main", JoinOptions{Version: 15})
	wantRefusal(t, err, "interrupted")
	wantRefusal(t, s.Create(ctx, CreateOptions{Name: "main", Port: 6000}), "other options")
	must(t, s.Create(ctx, CreateOptions{Name: "main"}))
	_, err = s.Join(ctx, "main", JoinOptions{Version: 15})
	must(t, err)
}

func TestRemovalKeepsTheBackupsUntilItIsToldOtherwise(t *testing.T) {
	parts := storetest.New(t)
	s := serviceAt(parts, "node", "zone")
	ctx := t.Context()
	must(t, s.Create(ctx, CreateOptions{Name: "main"}))
	settings, err := s.Join(ctx, "main", JoinOptions{Version: 15})
	must(t, err)
	putBackups(t, s, "main")

	must(t, s.Remove(ctx, "main", false))
	r, err := s.Report(ctx, "main")
	must(t, err)
	got := fmt.Sprint(r.Phase, " ", r.LastBackup.Type, " ", r.RestorableFrom.Unix(), " ", r.LastWAL.Name)
	if want := "removed diff 1704067200 000000020000000100000002"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	routes, _ := readRoutes(parts.Catalog.View())
	_, err = parts.Catalog.View().AccessKey(settings.AccessKeyID)
	if !errors.Is(err, catalog.ErrNotFound) || routes != nil {
		t.Errorf("the key (%v) or the routes (%v) are left", err, routes)
	}
	_, err = s.Join(ctx, "main", JoinOptions{Version: 15})
	wantRefusal(t, err, "removed")
	wantRefusal(t, s.Create(ctx, CreateOptions{Name: "main"}), "backups of a removed cluster")

	must(t, s.Create(ctx, CreateOptions{Name: "rescue", From: "main", Port: settings.PrimaryPort}))
	wantRefusal(t, s.Remove(ctx, "main", true), "none of its own")
	putBackups(t, s, "rescue")
	must(t, s.Remove(ctx, "main", true))
	if _, err := s.Store.AnyBucket(ctx, "pg-main"); !errors.Is(err, store.ErrNoBucket) {
		t.Errorf("the bucket is still there (%v)", err)
	}
	must(t, s.Create(ctx, CreateOptions{Name: "main"}))
}

func TestDamagedBackupListIsReportedAndHidesNothingElse(t *testing.T) {
	s := serviceAt(storetest.New(t), "node", "zone")
	must(t, s.Create(t.Context(), CreateOptions{Name: "main"}))
	putObject(t, s, "pg-main", "backup/main/backup.info", backupInfo[:100])
	r, err := s.Report(t.Context(), "main")
	if err != nil || r.Phase != PhaseNew || !strings.Contains(r.BackupError, "backup.info") || r.LastBackup != nil {
		t.Errorf("got %+v, %v", r, err)
	}
}

func FuzzParseBackupInfo(f *testing.F) {
	f.Add(backupInfo)
	f.Fuzz(func(t *testing.T, text string) {
		backups, _, _ := parseBackupInfo(text)
		for _, b := range backups {
			if _, err := b.Ended.MarshalJSON(); err != nil {
				t.Error(err)
			}
		}
	})
}
