package console

import (
	"context"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/apps/postgres"
	"grange/internal/cluster/catalog"
	"grange/internal/store"
)

func TestApplicationsPageShowsADatabaseThatIsDown(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("ada")
	b.want("empty", b.get("/applications"), 200, "/applications", "grange postgres create main")
	b.want("no machine", b.get("/applications"), 200, "/applications", "sudo grange app enable")

	_, err := w.commandLine().CreatePostgres(t.Context(), postgres.CreateOptions{Name: "main"})
	w.must(err)
	lyon := postgres.Service{
		Store: w.parts.Store, Catalog: w.parts.Catalog, ReloadRoutes: func(context.Context) {},
		NodeZones: func(catalog.View) (map[string]string, error) {
			return map[string]string{"": "lyon", "b": "lille"}, nil
		},
		LocalSite: func(context.Context) (postgres.LocalSite, error) { return postgres.LocalSite{Zone: "lyon"}, nil },
	}
	_, err = lyon.Join(t.Context(), "main", postgres.JoinOptions{Version: 15})
	w.must(err)
	b.want("new", b.get("/applications"), 200, "/applications", "Not started")

	bucket, err := w.parts.AnyBucket(t.Context(), "pg-main")
	w.must(err)
	const backups = "[backup:current]\nF={\"backup-timestamp-stop\":1704067200}\n[db]\ndb-id=1\ndb-version=\"15\"\n"
	_, err = w.parts.PutObject(t.Context(), bucket,
		store.PutOptions{Key: "backup/main/backup.info", Body: strings.NewReader(backups), Size: -1})
	w.must(err)
	_, err = w.commandLine().AddTCPRoute(t.Context(), admin.NewTCPRoute{Name: "git", TCPRouteChange: admin.TCPRouteChange{
		Listen: new("2222"), Lease: new("forge"), Upstreams: []admin.NewTCPUpstream{{Address: "127.0.0.1:22"}},
	}})
	w.must(err)
	page := b.get("/applications")
	for _, text := range []string{
		"Accepts no writes", "has no primary", "Does not answer", "127.0.0.1:5440", "days ago", "Follows the program forge",
	} {
		b.want("down", page, 200, "/applications", text)
	}
	b.wantNot("down", page, "lamp healthy")
	b.wantNot("the database's own routes", page, "pg-main-1-api")
}
