package people

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/store/record"
)

// The audit log is ordered by the catalog's revision at which an entry was written. Two things break that order: a
// restored cluster counts its revisions from the start again, and writing a waiting entry again gives it a new one.
// The first is met by an offset that is added to revisions, the second by pinning an entry's key into the entry. Both
// need format.Five.

// BackupRestored is the action of a restore in the audit log.
const BackupRestored Action = "backup restored"

const (
	journalOffsetSetting = catalog.PeopleSettings + "journal-offset"
	// revisionsPerRestore is more than any catalog counts between two restores.
	revisionsPerRestore = 1 << 40
)

type journalOffset struct {
	Revisions uint64 `json:"revisions"`
}

func readJournalOffset(v catalog.View) (uint64, error) {
	offset, _, err := record.Setting[journalOffset](v, journalOffsetSetting)
	if errors.Is(err, record.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return offset.Revisions, nil
}

// waitingKey is the key of an entry that waits in the catalog at a revision.
func (e *Entry) waitingKey(offset, revision uint64) string {
	if e.Key != "" {
		return e.Key
	}
	return journalKey(offset+revision, e.ID)
}

// PinJournal makes the waiting entries keep their order when their settings are written again.
func (s *People) PinJournal(ctx context.Context) error {
	v := s.o.Catalog.View()
	if f, err := v.Format(); err != nil || f < format.Five {
		return err
	}
	entries, settings, err := waiting(v)
	if err != nil {
		return err
	}
	for key, one := range entries {
		if one.Key != "" {
			continue
		}
		one.Key = key
		setting := settings[key]
		change := catalog.SettingChange{Name: setting.Name, Value: record.Encode(one), Expected: &setting.Revision}
		if _, err := s.o.Catalog.SetSetting(ctx, change); err != nil && !errors.Is(err, catalog.ErrConflict) {
			return fmt.Errorf("pin entry %s: %w", one.ID, err)
		}
	}
	return nil
}

// JournalRestore adapts the settings of a backup, so that its audit log keeps its order and later entries follow it.
// Pass all settings to Scan, then write Offset, then write what Adapt returns for each.
type JournalRestore struct{ offset uint64 }

// Scan finds the offset of the cluster that was backed up.
func (j *JournalRestore) Scan(s *catalog.Setting) error {
	if s.Name != journalOffsetSetting {
		return nil
	}
	offset, err := record.Decode[journalOffset](s.Value, s.Name)
	if err == nil {
		j.offset = offset.Revisions
	}
	return err
}

// Offset is the setting that places the restored cluster's entries behind those of the backup.
func (j *JournalRestore) Offset() catalog.SettingChange {
	offset := journalOffset{Revisions: j.offset + revisionsPerRestore}
	return catalog.SettingChange{Name: journalOffsetSetting, Value: record.Encode(&offset)}
}

// Adapt returns the value to restore for a setting of the backup.
func (j *JournalRestore) Adapt(s *catalog.Setting) ([]byte, error) {
	if s.Name == journalOffsetSetting {
		return j.Offset().Value, nil
	}
	if !strings.HasPrefix(s.Name, journalSetting) {
		return s.Value, nil
	}
	one, err := record.Decode[Entry](s.Value, s.Name)
	if err != nil {
		return nil, err
	}
	one.Key = one.waitingKey(j.offset, s.Revision)
	return record.Encode(one), nil
}

// SettingPrefixes begin the names of all settings that are about people, their services and the audit log.
var SettingPrefixes = []string{catalog.PeopleSettings, journalSetting}

// IsPersonSetting reports whether a setting is the record of a person.
func IsPersonSetting(name string) bool { return strings.HasPrefix(name, personSetting) }
