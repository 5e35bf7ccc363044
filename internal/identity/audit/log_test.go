package audit_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/store/storetest"
)

func TestPagesSpanPendingAndFlushedEntries(t *testing.T) {
	ctx, parts := t.Context(), storetest.New(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	log := audit.NewLog(audit.Options{
		Store: parts.Store, Catalog: parts.Catalog, Bucket: catalog.SystemBucket + "people", Now: time.Now,
	})
	for i := range 9 {
		entry := audit.Entry{Action: audit.RouteSet, Person: []string{"ada", "bob"}[i%2], Detail: strconv.Itoa(i)}
		must(log.Record(ctx, audit.Actor{}, entry))
		if i == 4 || i == 6 {
			must(log.Flush(ctx, 3)) // the second one finds too few
		}
	}
	pending, _, err := parts.Catalog.View().Settings(catalog.Page{Prefix: audit.SettingPrefix})
	must(err)
	if len(pending) != 4 {
		t.Errorf("%d entries are pending, want 4", len(pending))
	}
	for person, want := range map[string][]string{
		"":    {"8", "7", "6", "5", "4", "3", "2", "1", "0"},
		"bob": {"7", "5", "3", "1"},
	} {
		for limit := 1; limit <= 10; limit++ {
			var got []string
			for from, more := "", true; more; more = from != "" {
				page, err := log.Read(ctx, from, person, limit)
				must(err)
				for _, e := range page.Entries {
					got = append(got, e.Detail)
				}
				from = page.Next
			}
			if !slices.Equal(got, want) {
				t.Errorf("person %q in pages of %d: got %v, want %v", person, limit, got, want)
			}
		}
	}
}

func TestAMemberSeesNeitherWhereOthersWereNorTheirFolders(t *testing.T) {
	ctx, parts := t.Context(), storetest.New(t)
	log := audit.NewLog(audit.Options{
		Store: parts.Store, Catalog: parts.Catalog, Bucket: catalog.SystemBucket + "people", Now: time.Now,
	})
	ada, bob := audit.Actor{Person: "ada", Address: "192.0.2.1"}, audit.Actor{Person: "bob", Address: "192.0.2.2"}
	for _, e := range []audit.Entry{
		{By: ada, Action: audit.FilesShared, Person: "bob", Detail: "divorce: read"},
		{By: bob, Action: audit.ShareLeft, Person: "bob", Detail: "divorce"},
		{By: audit.Actor{Address: "192.0.2.3"}, Action: audit.GroupJoined, Person: "bob", Detail: "choir"},
	} {
		if err := log.Record(ctx, e.By, e); err != nil {
			t.Fatal(err)
		}
	}
	for person, want := range map[string][]string{
		"ada": {"192.0.2.1|divorce: read"},
		"bob": {"|choir", "192.0.2.2|", "|read"},
	} {
		page, err := log.ReadOwn(ctx, "", person, 10)
		var got []string
		for _, e := range page.Entries {
			got = append(got, e.By.Address+"|"+e.Detail)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", person, got, err, want)
		}
	}
}
