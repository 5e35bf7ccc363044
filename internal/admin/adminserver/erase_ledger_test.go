package adminserver

import (
	"errors"
	"testing"

	"grange/internal/admin"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/id"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

func TestErasureForgetsTheNamesOfHerMigratedFiles(t *testing.T) {
	parts, ctx := storetest.New(t), t.Context()
	b := parts.Bucket(t, "photos")
	records, err := db.SystemPartition(ctx, parts.Store, admin.ImportLedger, "buckets")
	if err != nil {
		t.Fatal(err)
	}
	objects, names := records, db.Table[int]{}
	objects.Key = "objects/" + admin.LedgerKeyOfBucket("7f", b.Created)
	err = errors.Join(migratedBuckets.Set(ctx, records, "7f", &migratedBucket{b.Name, b.Created}),
		names.Set(ctx, objects, "divorce.pdf", new(1)))
	for _, account := range []id.Account{{1}, b.Account} {
		owner := userdata.Owner{Account: account, Catalog: parts.Catalog.View()}
		err = errors.Join(err, Kinds(parts.Store).Erase(ctx, people.Actor{}, owner))
		_, missing := names.Get(ctx, objects, "divorce.pdf")
		if gone := errors.Is(missing, db.ErrNotFound); err != nil || gone != (account == b.Account) {
			t.Errorf("after erasing %s, the name is gone: %v, %v", account, gone, err)
		}
	}
}
