package postgres

import (
	"strings"
	"testing"
)

// manifest has the shape in which pgBackRest 2.45 writes it, with fewer fields.
const manifest = `[backup]
backup-archive-start="0000000100000000000000FF"
backup-archive-stop="000000010000000100000000"

[backup:option]
option-compress-type="zst"

[target:file]
pg_data/PG_VERSION={"bni":1,"bno":62070,"reference":"20240101-000000F","size":3}
pg_data/backup_label={"size":258}
pg_data/base/1/13000={"size":0}

[target:file:default]
mode="0600"
`

func TestDrillFindsWhatARestoreWouldLack(t *testing.T) {
	const diff, archive = "backup/main/20240101-000000F_20240102-000000D/", "archive/main/15-1/"
	checksum := "-" + strings.Repeat("a", 40) + ".zst"
	objects := map[string]string{ // with the error if it is missing
		"backup/main/backup.info":                                        "no base backup",
		diff + "backup.manifest":                                         "read the manifest",
		diff + "pg_data/backup_label.zst":                                "backup_label",
		"backup/main/20240101-000000F/bundle/1":                          "bundle/1",
		"archive/main/archive.info":                                      "archive.info",
		archive + "0000000100000000/0000000100000000000000FF" + checksum: "segment at 0/FF000000",
		archive + "0000000100000001/000000010000000100000000" + checksum: "segment at 1/0",
		archive + "0000000200000001/000000020000000100000001" + checksum: "segment at 1/1000000",
		archive + "0000000200000001/000000020000000100000002" + checksum: "",
	}
	for missing, want := range objects {
		parts, _ := runningCluster(t)
		s := serviceAt(parts, "a", "a")
		for key := range objects {
			content := manifest
			if strings.HasSuffix(key, "backup.info") {
				content = backupInfo
			}
			if key != missing {
				putObject(t, s, "pg-main", key, content)
			}
		}
		b, err := s.Store.AnyBucket(t.Context(), "pg-main")
		must(t, err)
		count, err := drillRepository(t.Context(), s.Store, s.Catalog.View(), b)
		if want != "" {
			wantRefusal(t, err, want)
		} else if err != nil || count != 6 {
			t.Errorf("a complete repository: got %d, %v", count, err)
		}
	}
}
