package pgsite

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// pg_rewind copies the segment that the primary is writing, and unused ones. After a crash Patroni deletes the marks of
// what was archived, so the member later offers these leftovers to the archive. pgBackRest refuses a second version of
// a segment, and PostgreSQL would try that one for ever. The leftover may also get there first.

const (
	// conflictsDir, in the state directory, keeps the last versions of segments that have lost a conflict.
	conflictsDir     = "wal-conflicts"
	maxKeptConflicts = 8
	// fullBackupFile, in the state directory, makes a full backup due.
	fullBackupFile = "full-backup-due"
	// duplicateError is pgBackRest's exit code for a segment that is archived with another checksum.
	duplicateError = 45
)

var segmentName = regexp.MustCompile(`^[0-9A-F]{8}([0-9A-F]{8})([0-9A-F]{8})(\.partial)?$`)

// holdsWAL reports whether a file is a segment that begins with the WAL that its name promises. One that is recycled
// or preallocated does not.
func holdsWAL(file string) (bool, error) {
	match := segmentName.FindStringSubmatch(filepath.Base(file))
	if match == nil {
		return false, nil
	}
	info, err := os.Stat(file)
	if err != nil {
		return false, err
	}
	header, err := readStart(file, 16) // XLogPageHeaderData, which has the page's address at 8
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	high, _ := strconv.ParseUint(match[1], 16, 32) // the pattern has matched
	low, _ := strconv.ParseUint(match[2], 16, 32)
	return binary.NativeEndian.Uint64(header[8:]) == high<<32+low*uint64(info.Size()), nil
}

// RepairArchive archives a WAL segment that pgBackRest has refused, or finds that it need not be. It returns what it
// has done. Of two versions the archive keeps the complete one, and the primary's if both are.
func (m *Member) RepairArchive(ctx context.Context, file string) (string, error) {
	file, err := filepath.Abs(file)
	if err != nil {
		return "", err
	}
	name := filepath.Base(file)
	if !segmentName.MatchString(name) {
		return "", fmt.Errorf("%.80q is no WAL segment", name)
	}
	isWAL, err := holdsWAL(file)
	if err != nil {
		return "", fmt.Errorf("read the segment: %w", err)
	}
	if !isWAL {
		return name + " holds no WAL, and is not archived", nil
	}
	_, err = m.backrest(ctx, "archive-push", file)
	if err == nil {
		return name + " is archived", nil
	}
	if !hasExitCode(err, duplicateError) {
		return "", err
	}
	if strings.HasSuffix(name, ".partial") {
		return name + " is archived in another version, and no restore reads either", nil
	}
	return m.resolveConflict(ctx, file)
}

func hasExitCode(err error, code int) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	return ok && exit.ExitCode() == code
}

func (m *Member) resolveConflict(ctx context.Context, file string) (string, error) {
	name := filepath.Base(file)
	kept, err := m.newConflictDir(ctx, name)
	if err != nil {
		return "", fmt.Errorf("make a directory for the conflict: %w", err)
	}
	// pg_waldump needs a segment's own name.
	offered, archived := filepath.Join(kept, "offered", name), filepath.Join(kept, "archived", name)
	if _, err := m.output(ctx, "", "cp", file, offered); err != nil {
		return "", err
	}
	// It fails with the same code if the archive has several versions already, of which none can be restored.
	if _, err := m.backrest(ctx, "archive-get", name, archived); err != nil && !hasExitCode(err, duplicateError) {
		return "", fmt.Errorf("fetch the archived version: %w", err)
	}
	isOwn, err := m.isOwnTimeline(ctx, name)
	if err != nil {
		return "", err
	}
	isArchivedComplete := m.isComplete(ctx, archived)
	if isArchivedComplete && !isOwn {
		return name + " is a leftover of an earlier timeline; the archive keeps its complete version", nil
	}
	// Older backups may not get past this segment, or standbys may have been given another version.
	if _, err := m.output(ctx, "", "touch", filepath.Join(m.Layout.StateDir, fullBackupFile)); err != nil {
		return "", err
	}
	if !isOwn && !m.isComplete(ctx, offered) {
		return name + " is incomplete both here and in the archive; a full backup is due", nil
	}
	if err := m.removeArchived(ctx, name, kept); err != nil {
		return "", fmt.Errorf("take the other version out of the archive: %w", err)
	}
	if _, err := m.backrest(ctx, "archive-push", file); err != nil {
		return "", err
	}
	return name + " has replaced another version in the archive, which is kept in " + kept, nil
}

// isOwnTimeline reports whether this member is the primary, and has written a segment itself.
func (m *Member) isOwnTimeline(ctx context.Context, name string) (bool, error) {
	timeline, err := m.primaryTimeline(ctx)
	if errors.Is(err, ErrNotPrimary) {
		// Patroni archives for a server that is stopped. The archiver of one that runs must wait until Patroni is sure.
		if _, err := m.output(ctx, "", m.Layout.program("pg_ctl"), "status",
			"--pgdata="+filepath.Join(m.Layout.StateDir, dataDir)); err != nil {
			return false, nil //nolint:nilerr // the status says that the server is stopped
		}
	}
	if err == nil && timeline == 0 {
		err = errors.New("it does not know its timeline")
	}
	if err != nil {
		return false, fmt.Errorf("find out whether this is the primary: %w", err)
	}
	return strings.HasPrefix(name, fmt.Sprintf("%08X", timeline)), nil
}

// isComplete reports whether a segment has valid records up to its end, or up to a switch to the next one.
func (m *Member) isComplete(ctx context.Context, file string) bool {
	_, err := m.output(ctx, "", m.Layout.program("pg_waldump"), "--quiet", file)
	return err == nil
}

// removeArchived deletes all versions of a segment from the archive, after copying them into a directory.
func (m *Member) removeArchived(ctx context.Context, name, kept string) error {
	root := "archive/" + m.Settings.Cluster
	list, err := m.backrest(ctx, "repo-ls", "--recurse", "--filter="+regexp.QuoteMeta(name)+"-[0-9a-f]{40}", root)
	if err != nil {
		return err
	}
	for version := range strings.FieldsSeq(string(list)) {
		content, err := m.backrest(ctx, "repo-get", root+"/"+version)
		if err != nil {
			return err
		}
		_, err = m.output(ctx, string(content), "dd", "conv=fsync", "of="+filepath.Join(kept, path.Base(version)))
		if err != nil {
			return err
		}
		if _, err := m.backrest(ctx, "repo-rm", root+"/"+version); err != nil {
			return err
		}
	}
	return nil
}

// newConflictDir makes the directory for the versions of a segment, and deletes those of the oldest conflicts.
func (m *Member) newConflictDir(ctx context.Context, name string) (string, error) {
	parent := filepath.Join(m.Layout.StateDir, conflictsDir)
	earlier, _ := os.ReadDir(parent) // there may be none
	for _, entry := range earlier[:max(0, len(earlier)-maxKeptConflicts+1)] {
		if _, err := m.output(ctx, "", "rm", "-r", filepath.Join(parent, entry.Name())); err != nil {
			return "", err
		}
	}
	dir := filepath.Join(parent, name)
	if _, err := m.output(ctx, "", "rm", "-rf", dir+"/archived"); err != nil { // of an earlier attempt
		return "", err
	}
	_, err := m.output(ctx, "", "mkdir", "-p", dir+"/offered", dir+"/archived")
	return dir, err
}

// fillArchiveGap archives the complete segments of earlier timelines that this primary still has, from the one named
// after on. A primary that was lost may have sent them to its standbys only.
func (m *Member) fillArchiveGap(ctx context.Context, after string, timeline int64) {
	dir := filepath.Join(m.Layout.StateDir, dataDir, "pg_wal")
	entries, _ := os.ReadDir(dir) // the backup that follows reports it
	for _, entry := range entries {
		name, file := entry.Name(), filepath.Join(dir, entry.Name())
		if name <= after || name >= fmt.Sprintf("%08X", timeline) || strings.HasSuffix(name, ".partial") {
			continue
		}
		if isWAL, _ := holdsWAL(file); isWAL && m.isComplete(ctx, file) {
			_, _ = m.backrest(ctx, "archive-push", file) // the archive may have another version, and the backup needs none
		}
	}
}
