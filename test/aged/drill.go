//go:build linux

package aged

import (
	"encoding/json"
	"slices"

	"grange/internal/identity/userdata"
	"grange/internal/ops/backup"
)

// machineKinds describe the nodes of one cluster, so a backup need not have them.
var machineKinds = []string{"key-rotation", "cluster-state"}

// CheckDrill makes a backup. Its drill must pass, meet no record without a kind, and find one of each kind that has
// settings or rows of its own.
func (a *Association) CheckDrill(kinds userdata.Kinds) {
	var job struct{ Drilled backup.DrillReport }
	a.Must(json.Unmarshal([]byte(a.Run("backup drill --json", a.Backup())), &job))
	report := job.Drilled
	if len(report.Undeclared) > 0 {
		a.Errorf("no kind declares %v", report.Undeclared)
	}
	for _, kind := range kinds {
		hasRecords := len(kind.Settings)+len(kind.Rows) > 0
		if hasRecords && report.Kinds[kind.Name] == 0 && !slices.Contains(machineKinds, kind.Name) && !isLeftOut(kind.Name) {
			a.Errorf("the backup has no record of the kind %s", kind.Name)
		}
	}
}
