package pgsite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	fullBackupInterval = 7 * 24 * time.Hour
	backupInterval     = 24 * time.Hour
	apiTimeout         = 10 * time.Second
	// unreadableStanza is the status in "pgbackrest info" of a repository that cannot be reached.
	unreadableStanza = 99
)

// ErrNotPrimary reports that a backup was asked of a standby.
var ErrNotPrimary = errors.New("this machine is not the primary: \"grange postgres status\" says which zone is")

// BackupOptions say whether to take a backup, and of which type.
type BackupOptions struct {
	// IfDue takes none if the last backup is recent and of the present timeline.
	IfDue bool
	// Full takes a full backup where a differential one would do.
	Full bool
}

// storedBackup is a backup in the output of "pgbackrest info", which lists the oldest first.
type storedBackup struct {
	Label     string
	Type      string
	Timestamp struct{ Stop int64 }
	Archive   struct{ Stop string } // the last WAL segment that it needs
}

// Backup takes a base backup, and lets pgBackRest expire those beyond the retention. It returns the backup's type,
// "full" or "diff", or "" if none was due.
func (m *Member) Backup(ctx context.Context, o BackupOptions) (string, error) {
	timeline, err := m.primaryTimeline(ctx)
	if err != nil {
		return "", err
	}
	stored, err := m.listBackups(ctx)
	if err != nil {
		return "", err
	}
	kind, due := nextBackup(stored, timeline, time.Now())
	marker := filepath.Join(m.Layout.StateDir, fullBackupFile)
	_, err = os.Stat(marker)
	isMarked := err == nil
	if o.IfDue && !due && !isMarked {
		return "", nil
	}
	if o.Full || isMarked {
		kind = "full"
	}
	if len(stored) == 0 {
		if _, err := m.backrest(ctx, "stanza-create"); err != nil {
			return "", fmt.Errorf("create the repository: %w", err)
		}
	}
	if len(stored) > 0 {
		m.fillArchiveGap(ctx, stored[len(stored)-1].Archive.Stop, timeline)
	}
	if _, err := m.backrest(ctx, "backup", "--type="+kind); err != nil {
		return "", fmt.Errorf("take the backup: %w", err)
	}
	if isMarked {
		if err := os.Remove(marker); err != nil {
			return "", fmt.Errorf("note the full backup: %w", err)
		}
	}
	return kind, nil
}

func (m *Member) backrest(ctx context.Context, args ...string) ([]byte, error) {
	return m.output(ctx, "", m.Layout.Backrest, args...)
}

func (m *Member) listBackups(ctx context.Context) ([]storedBackup, error) {
	out, err := m.backrest(ctx, "info", "--output=json")
	if err != nil {
		return nil, fmt.Errorf("list the backups: %w", err)
	}
	var stanzas []struct {
		Backup []storedBackup
		Status struct{ Code int }
	}
	err = json.Unmarshal(out, &stanzas)
	if err != nil || len(stanzas) != 1 || stanzas[0].Status.Code == unreadableStanza {
		return nil, fmt.Errorf("list the backups: pgBackRest says %.400q", out)
	}
	return stanzas[0].Backup, nil
}

// nextBackup returns the type of the next backup, and whether it is due. One is due after each failover, because the
// lost primary may not have archived its last WAL, and a restore cannot cross that gap.
func nextBackup(stored []storedBackup, timeline int64, now time.Time) (kind string, due bool) {
	// A backup from the future was stamped by a wrong clock, and must not put off the next ones.
	isRecent := func(b storedBackup, interval time.Duration) bool {
		return now.Sub(time.Unix(b.Timestamp.Stop, 0)).Abs() < interval
	}
	var lastFull storedBackup
	for _, b := range stored {
		if b.Type == "full" {
			lastFull = b
		}
	}
	if lastFull.Type == "" || !isRecent(lastFull, fullBackupInterval) {
		return "full", true
	}
	last := stored[len(stored)-1]
	return "diff", !isRecent(last, backupInterval) || !strings.HasPrefix(last.Archive.Stop, fmt.Sprintf("%08X", timeline))
}

// primaryTimeline asks the local Patroni for its timeline, or returns ErrNotPrimary.
func (m *Member) primaryTimeline(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	url := fmt.Sprintf("http://127.0.0.1:%d/primary", m.Settings.APIPort)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, fmt.Errorf("ask Patroni on this machine: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, ErrNotPrimary
	}
	var status struct{ Timeline int64 }
	if err := json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&status); err != nil {
		return 0, fmt.Errorf("read Patroni's answer: %w", err)
	}
	return status.Timeline, nil
}
