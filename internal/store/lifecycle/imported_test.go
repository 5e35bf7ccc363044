package lifecycle_test

import (
	"testing"
	"time"

	"grange/internal/store/lifecycle"
)

func TestVersionIsNoncurrentFromTheImportOfItsSuccessor(t *testing.T) {
	rules := &lifecycle.Configuration{
		Rules: []lifecycle.Rule{{Enabled: true, Noncurrent: &lifecycle.Noncurrent{Days: 30}}},
	}
	imported := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for days, want := range map[int]int{1: 0, 40: 1} {
		judge := lifecycle.NewJudge(rules, lifecycle.Calendar{}, imported.AddDate(0, 0, days))
		judge.See(&lifecycle.Version{Key: "k", Seq: 2, Modified: imported.AddDate(-2, 0, 0), ImportedAt: imported})
		judge.See(&lifecycle.Version{Key: "k", Seq: 1, Modified: imported.AddDate(-3, 0, 0)})
		judge.End()
		if got := judge.Take(); len(got) != want {
			t.Errorf("%d days after the import: got %v, want %d removals", days, got, want)
		}
	}
}
