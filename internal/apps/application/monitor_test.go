package application

import (
	"testing"
	"time"

	"grange/internal/store/storetest"
)

func TestARollbackSnapshotExpiresOnlyByConfirmedTime(t *testing.T) {
	node := storetest.NewCluster(t, 1).Nodes[0]
	upgraded := time.Date(2027, 3, 14, 0, 0, 0, 0, time.UTC)
	var confirmed time.Time
	s := &Service{
		Store: node.Store, Catalog: node.Catalog,
		Now:          func() time.Time { return upgraded.AddDate(10, 0, 0) },
		ConfirmedNow: func() time.Time { return confirmed },
	}
	record := &Record{Name: "blog", Previous: &Previous{Snapshot: "change-1-abcdef", Time: upgraded}}
	if _, err := records.Swap(t.Context(), s.Catalog, record.Name, record, 0); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		confirmed time.Time
		isKept    bool
	}{
		{time.Time{}, true},
		{upgraded.AddDate(0, 0, 13), true},
		{upgraded.AddDate(0, 0, 15), false},
	} {
		confirmed = step.confirmed
		if err := s.Monitor(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, r, err := s.find(t.Context(), record.Name)
		if err != nil || (r.Previous.Snapshot != "") != step.isKept {
			t.Fatalf("at %v: got %+v, %v; want the snapshot kept: %v", confirmed, r, err, step.isKept)
		}
	}
}
