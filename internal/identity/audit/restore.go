package audit

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/store/db"
)

// The audit log is ordered by the catalog's revision at which an entry was written. Two things break that order: a
// restored cluster counts its revisions from the start again, and writing a pending entry again gives it a new one.
// The first is met by an offset that is added to revisions, the second by pinning an entry's key into the entry. Both
// need format.Five.

// revisionsPerRestore is more than any catalog counts between two restores.
const revisionsPerRestore = 1 << 40

var offsetSetting = db.Setting[journalOffset]{Prefix: catalog.PeopleSettings + "journal-offset"}

type journalOffset struct {
	Revisions uint64 `json:"revisions"`
}

func readOffset(v catalog.View) (uint64, error) {
	offset, err := offsetSetting.Get(v, "")
	if errors.Is(err, db.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read the offset of the audit log: %w", err)
	}
	return offset.Revisions, nil
}

// Pin makes the pending entries keep their order when their settings are written again.
func (l *Log) Pin(ctx context.Context) error {
	v := l.o.Catalog.View()
	if f, err := v.Format(); err != nil || f < format.Five {
		return err
	}
	pending, err := pendingEntries(v)
	if err != nil {
		return err
	}
	for key, row := range pending {
		if row.Value.Key != "" {
			continue
		}
		row.Value.Key = key
		change := pendingSetting.Change(row.Key, row.Value, row.Revision)
		if err := db.WriteSetting(ctx, l.o.Catalog, change); err != nil && !db.IsConflict(err) {
			return fmt.Errorf("pin entry %s: %w", row.Key, err)
		}
	}
	return nil
}

// Restore adapts the settings of a backup, so that its audit log keeps its order and later entries follow it.
// Pass all settings to Scan, then write Offset, then write what Adapt returns for each.
type Restore struct{ offset uint64 }

// Scan finds the offset of the cluster that was backed up.
func (r *Restore) Scan(s *catalog.Setting) error {
	if s.Name != offsetSetting.Prefix {
		return nil
	}
	offset, err := db.Decode[journalOffset](s.Value, s.Name)
	if err == nil {
		r.offset = offset.Revisions
	}
	return err
}

// Offset is the setting that places the restored cluster's entries behind those of the backup.
func (r *Restore) Offset() catalog.SettingChange {
	offset := journalOffset{Revisions: r.offset + revisionsPerRestore}
	return offsetSetting.Overwrite("", &offset)
}

// Adapt returns the value to restore for a setting of the backup.
func (r *Restore) Adapt(s *catalog.Setting) ([]byte, error) {
	if s.Name == offsetSetting.Prefix {
		return r.Offset().Value, nil
	}
	if !strings.HasPrefix(s.Name, SettingPrefix) {
		return s.Value, nil
	}
	one, err := db.Decode[Entry](s.Value, s.Name)
	if err != nil {
		return nil, err
	}
	one.Key = one.orderKey(r.offset, s.Revision)
	return db.Encode(one), nil
}
