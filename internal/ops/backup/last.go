package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/ops/backup/repo"
	"grange/internal/store/db"
)

// LastSetting is the name of the setting in which the cluster remembers its last complete backup.
const LastSetting = "backup/last"

// Last is the last complete backup of a cluster.
type Last struct {
	Format int       `json:"format"`
	Target string    `json:"target"` // without secrets
	Name   string    `json:"name"`
	Ended  time.Time `json:"ended"`
	Unread int64     `json:"unread,omitempty"` // as in Made
}

// lastFormat is the version of the setting.
const lastFormat = 1

// remember lets all nodes tell when the last backup was.
func (j *Job) remember(ctx context.Context, m Made) error {
	raw, err := json.Marshal(Last{
		lastFormat, j.repo.Target(), string(m.Name), m.Ended.UTC().Truncate(time.Second),
		m.Unread,
	})
	if err == nil {
		err = db.RawSetting(LastSetting).Set(ctx, j.o.Catalog, "", &raw)
	}
	if err != nil {
		return fmt.Errorf("the backup is complete, but the cluster could not be told: %w", err)
	}
	return nil
}

// LastOf is the last complete backup; nil when there never was one.
func LastOf(v catalog.View) (*Last, error) {
	s, err := v.Setting(LastSetting)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	l := new(Last)
	if err := json.Unmarshal(s.Value, l); err != nil {
		return nil, fmt.Errorf("read the setting %s: %w", LastSetting, err)
	}
	if l.Format != lastFormat {
		return nil, fmt.Errorf("%w: the setting %s has format %d", repo.ErrNewer, LastSetting, l.Format)
	}
	return l, nil
}
