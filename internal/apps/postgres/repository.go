package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
)

const (
	// maxBackupInfoBytes is enough for ten years of daily backups.
	maxBackupInfoBytes = 8 << 20
	// maxListPages bounds the listing of one directory of the WAL archive.
	maxListPages = 16
	// walSegmentBytes is initdb's default, which the generated configuration keeps.
	walSegmentBytes = 16 << 20
)

// BaseBackup is a finished backup in pgBackRest's repository.
type BaseBackup struct {
	Label string    `json:"label"`
	Type  string    `json:"type"` // "full", "diff" or "incr"
	Ended time.Time `json:"ended"`
	// Bytes is the size of the database that it restores.
	Bytes int64 `json:"bytes"`
}

// ArchivedWAL is a WAL segment in the archive.
type ArchivedWAL struct {
	Name     string    `json:"name"`
	Archived time.Time `json:"archived"`
}

// segmentNumber is the segment's position in the WAL, whatever its timeline.
func (w *ArchivedWAL) segmentNumber() int64 {
	high, _ := strconv.ParseInt(w.Name[8:16], 16, 64) // segmentFile has matched the name
	low, _ := strconv.ParseInt(w.Name[16:], 16, 64)
	return high*(1<<32/walSegmentBytes) + low
}

// repositoryState is what a cluster's bucket holds of backups.
type repositoryState struct {
	backups []BaseBackup // the oldest first
	lastWAL *ArchivedWAL
	archive string // the prefix of the WAL archive
}

// restorableFrom is the end of the oldest backup. There must be one.
func (r repositoryState) restorableFrom() time.Time { return r.backups[0].Ended }

// readRepository reads pgBackRest's files: backup/STANZA/backup.info, and the names of the segments in
// archive/STANZA/VERSION-ID/TIMELINE+LOG/.
func (s *Service) readRepository(ctx context.Context, b *catalog.Bucket, stanza string) (repositoryState, error) {
	info, err := s.readObject(ctx, b, "backup/"+stanza+"/backup.info")
	if errors.Is(err, store.ErrNoObject) {
		return repositoryState{}, nil
	}
	if err != nil {
		return repositoryState{}, fmt.Errorf("read backup.info: %w", err)
	}
	backups, archiveID, err := parseBackupInfo(info)
	if err != nil {
		return repositoryState{}, fmt.Errorf("parse backup.info: %w", err)
	}
	archive := "archive/" + stanza + "/" + archiveID + "/"
	lastWAL, err := s.lastArchived(ctx, b, archive)
	if err != nil {
		return repositoryState{}, fmt.Errorf("list the WAL archive: %w", err)
	}
	return repositoryState{backups: backups, lastWAL: lastWAL, archive: archive}, nil
}

func (s *Service) readObject(ctx context.Context, b *catalog.Bucket, key string) (string, error) {
	o, err := s.Store.Head(ctx, b, key, nil)
	if err != nil {
		return "", err
	}
	defer o.Close()
	if o.Size > maxBackupInfoBytes {
		return "", fmt.Errorf("it has more than %d bytes", maxBackupInfoBytes)
	}
	content, err := o.Open(ctx, 0, o.Size)
	if err != nil {
		return "", err
	}
	defer content.Close()
	data, err := io.ReadAll(content)
	return string(data), err
}

// parseBackupInfo reads pgBackRest's list of backups, an INI file whose values are JSON. It also returns the name of
// the archive's directory, such as "15-1".
func parseBackupInfo(text string) (backups []BaseBackup, archiveID string, err error) {
	var section, version, number string
	for line := range strings.Lines(text) {
		key, value, isPair := strings.Cut(strings.TrimSpace(line), "=")
		switch {
		case !isPair && key != "":
			section = key
		case section == "[db]" && key == "db-version":
			version = strings.Trim(value, `"`)
		case section == "[db]" && key == "db-id":
			number = value
		case section == "[backup:current]" && isPair:
			fields := map[string]any{}
			if err := json.Unmarshal([]byte(value), &fields); err != nil {
				return nil, "", fmt.Errorf("backup %.40q: %w", key, err)
			}
			kind, _ := fields["backup-type"].(string)
			ended, _ := fields["backup-timestamp-stop"].(float64)
			size, _ := fields["backup-info-size"].(float64)
			if ended <= 0 || ended > 1<<37 {
				return nil, "", fmt.Errorf("backup %.40q has no valid end", key)
			}
			backups = append(backups,
				BaseBackup{Label: key, Type: kind, Ended: time.Unix(int64(ended), 0).UTC(), Bytes: int64(size)})
		}
	}
	if version == "" || number == "" {
		return nil, "", errors.New("it names no database")
	}
	slices.SortStableFunc(backups, func(a, b BaseBackup) int { return a.Ended.Compare(b.Ended) })
	return backups, version + "-" + number, nil
}

// segmentFile matches a whole segment with its checksum, and neither a partial one nor a backup's label.
var segmentFile = regexp.MustCompile(`^([0-9A-F]{24})-[0-9a-f]{40}`)

var segmentName = regexp.MustCompile(`^[0-9A-F]{24}$`)

// lastArchived finds the last segment of the highest timeline that has one; nil if there is none.
func (s *Service) lastArchived(ctx context.Context, b *catalog.Bucket, prefix string) (*ArchivedWAL, error) {
	entries, err := s.listDirectory(ctx, b, prefix)
	if err != nil {
		return nil, err
	}
	directories := slices.DeleteFunc(entries, func(e object.ListEntry) bool { return !e.CommonPrefix })
	for _, directory := range slices.Backward(directories) {
		files, err := s.listDirectory(ctx, b, directory.Key)
		if err != nil {
			return nil, err
		}
		for _, file := range slices.Backward(files) {
			if match := segmentFile.FindStringSubmatch(path.Base(file.Key)); match != nil {
				return &ArchivedWAL{Name: match[1], Archived: file.Modified.UTC()}, nil
			}
		}
	}
	return nil, nil
}

func (s *Service) listDirectory(ctx context.Context, b *catalog.Bucket, prefix string) ([]object.ListEntry, error) {
	var entries []object.ListEntry
	options := store.ListOptions{Prefix: prefix, Delimiter: "/", Max: object.ListMax}
	for range maxListPages {
		page, err := s.Store.List(ctx, b, options)
		if err != nil {
			return nil, err
		}
		entries = append(entries, page.Entries...)
		if !page.Truncated {
			return entries, nil
		}
		options.After = page.Next
	}
	return nil, fmt.Errorf("%s has more than %d entries", prefix, len(entries))
}
