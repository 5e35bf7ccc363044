package repair_test

import (
	"slices"
	"testing"

	"grange/internal/cluster/repair"
	"grange/internal/lib/id"
	"grange/internal/store/storetest"
)

func TestTheCatalogIsTheDirectory(t *testing.T) {
	p := storetest.New(t)
	d := repair.CatalogDirectory{Catalog: p.Catalog}
	groups, err := d.Groups(t.Context())
	if want := []id.Group{id.FirstIndexGroup, id.FirstIndexGroup + 1}; err != nil || !slices.Equal(groups, want) {
		t.Errorf("got groups %v, error %v, want the index groups %v", groups, err, want)
	}
	b := p.Bucket(t, "photos")
	if got, err := d.GroupsOf(b.ID); err != nil || !slices.Equal(got, []id.Group{b.Ranges[0].Group}) {
		t.Errorf("got groups %v of the bucket, error %v, want %v", got, err, b.Ranges)
	}
	if got, err := d.GroupsOf(b.ID + 1000); err != nil || len(got) != 0 {
		t.Errorf("got groups %v of a bucket that is not there, error %v", got, err)
	}
}
