package pgsite

import (
	"encoding/binary"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"grange/internal/apps/postgres"
)

// writeData makes a data directory with a segment that is in use, and a later one that is recycled.
func writeData(t *testing.T, m *Member) {
	t.Helper()
	segment := func(address uint64) []byte {
		content := make([]byte, 1<<20)
		binary.NativeEndian.PutUint64(content[8:], address)
		return content
	}
	for name, content := range map[string][]byte{
		"global/pg_control":               binary.NativeEndian.AppendUint64(nil, 7300000000000000000),
		"pg_wal/000000020000000100000003": segment(1<<32 + 3<<20),
		"pg_wal/000000020000000100000004": segment(1<<32 + 1<<20),
		"pg_wal/00000003.history":         nil,
	} {
		path := filepath.Join(m.Layout.StateDir, dataDir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, content, 0o600))
	}
}

func TestDataFromBeforeAResetIsSetAsideOnlyOnceItsServerHasStopped(t *testing.T) {
	m := testMember(t)
	m.Settings.AccessKeyID = "OLD"
	_, err := m.Install(false)
	must(t, err)
	writeData(t, m)
	want := postgres.DataDirectory{
		AccessKeyID: "OLD", SystemID: "7300000000000000000", LastSegment: "000000020000000100000003",
	}
	if got, err := m.Layout.describeData(); err != nil || *got != want {
		t.Fatalf("got %+v, %v", got, err)
	}

	server, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	settings := m.Settings
	settings.AccessKeyID = "NEW"
	settings.Data = postgres.SetDataAside
	settings.ServerPort = server.Addr().(*net.TCPAddr).Port
	settings.APIPort = settings.ServerPort
	if _, err := Configure(t.Context(), settings, m.Layout, false); err == nil || !strings.Contains(err.Error(), "stop") {
		t.Errorf("while the server runs: %v", err)
	}
	if installed, err := Open("main", m.Layout.ConfigDir); err != nil || installed.Settings.AccessKeyID != "OLD" {
		t.Errorf("the running server was given the new key (%v)", err)
	}
	must(t, server.Close())

	done, err := Configure(t.Context(), settings, m.Layout, false)
	must(t, err)
	if _, err := os.Stat(filepath.Join(done.SetAside, "global", "pg_control")); err != nil {
		t.Errorf("the former data is gone: %v", err)
	}
	if got, err := m.Layout.describeData(); got != nil || err != nil {
		t.Errorf("Patroni would find %+v, %v", got, err)
	}
	writeData(t, m)
	if got, err := m.Layout.describeData(); err != nil || got.AccessKeyID != "NEW" {
		t.Errorf("the new data directory is %+v, %v", got, err)
	}
}

func TestRecycledSegmentDoesNotHoldUpTheArchive(t *testing.T) {
	m := testMember(t)
	writeData(t, m)
	outcome, err := m.RepairArchive(t.Context(), m.Layout.StateDir+"/data/pg_wal/000000020000000100000004")
	if err != nil || !strings.Contains(outcome, "no WAL") {
		t.Errorf("got %q, %v", outcome, err)
	}
	// There is no pgBackRest here, and a failure must not pass for success.
	for _, name := range []string{"000000020000000100000003", "000000020000000100000009", "00000003.history"} {
		if outcome, err := m.RepairArchive(t.Context(), m.Layout.StateDir+"/data/pg_wal/"+name); err == nil {
			t.Errorf("%s: got %q", name, outcome)
		}
	}
}

func TestRestoreUsesOnlyBackupsThatHadEnded(t *testing.T) {
	stored := make([]storedBackup, 2)
	stored[0].Timestamp.Stop = 100
	stored[1].Timestamp.Stop = 200
	for at, want := range map[int64]int{99: 0, 100: 1, 199: 1, 200: 2} {
		got, err := backupsBefore(stored, time.Unix(at, 5))
		if len(got) != want || want == 0 && !strings.Contains(err.Error(), "do not reach back") {
			t.Errorf("at %d: got %v, %v", at, got, err)
		}
	}
}
