package catalog_test

import (
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
)

func TestTwoGenerationsFromOneStateShareNeitherNonceNorNewBucketIDs(t *testing.T) {
	var made []*catalog.Bucket
	for range 2 {
		c, one, _ := aliasWorld(t, format.Six)
		old, err := c.View().Bucket(one)
		wantError(t, err, nil)
		_, err = c.RaiseGeneration(t.Context(), catalog.EarlierHistory{Generation: 4, LastBucket: 1 << 40})
		wantError(t, err, nil)
		_, err = c.ImportBucket(t.Context(), old, "taken", one)
		wantError(t, err, catalog.ErrExists)
		_, err = c.ImportBucket(t.Context(), old, "restored", 7)
		wantError(t, err, nil)
		wantResolved(t, c, "restored", "", 7)
		_, err = c.ImportBucket(t.Context(), old, "new", 0)
		wantError(t, err, nil)
		b, err := c.View().BucketByName("new")
		wantError(t, err, nil)
		if b.ID <= 1<<40 || b.Generation.Number != 5 {
			t.Errorf("a new bucket has id %d in generation %d", b.ID, b.Generation.Number)
		}
		made = append(made, b)
	}
	if made[0].ID == made[1].ID || made[0].Generation == made[1].Generation {
		t.Errorf("the same in both histories: %+v", made[0])
	}
}
