package db

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
)

// Catalog is the part of *catalog.Client that changes settings.
type Catalog interface {
	Read(ctx context.Context) (catalog.View, error)
	SetSetting(ctx context.Context, change catalog.SettingChange) (uint64, error)
}

// Setting describes the catalog settings of one type. A setting's name is Prefix plus its key; a single setting has
// the key "". Every node holds all settings, so nothing that grows with use belongs in one.
type Setting[T any] struct {
	Prefix string
	// Codec defaults to the JSON envelope.
	Codec Codec[T]
}

func (s Setting[T]) table() Table[T] { return Table[T]{Prefix: s.Prefix, Codec: s.Codec} }

func readSetting(v catalog.View, name string) (rawRow, error) {
	stored, err := v.Setting(name)
	if errors.Is(err, catalog.ErrNotFound) {
		return rawRow{key: name}, nil
	}
	if err != nil {
		return rawRow{}, fmt.Errorf("read setting %s: %w", name, err)
	}
	return rawSetting(stored), nil
}

func rawSetting(s catalog.Setting) rawRow {
	if s.Value == nil {
		s.Value = []byte{}
	}
	return rawRow{s.Name, s.Value, s.Revision}
}

// Get returns a setting's value, or ErrNotFound.
func (s Setting[T]) Get(v catalog.View, key string) (*T, error) {
	row, err := s.GetRow(v, key)
	return row.Value, err
}

// GetRow is Get with the revision.
func (s Setting[T]) GetRow(v catalog.View, key string) (Row[T], error) {
	if s.Codec == nil && v.CachesSetting(s.Prefix+key) {
		return s.getCachedRow(v, key)
	}
	raw, err := readSetting(v, s.Prefix+key)
	if err != nil {
		return Row[T]{}, err
	}
	return s.table().decode(raw)
}

// GetOrZero is GetRow that returns the zero value, with revision 0, if the setting is missing.
func (s Setting[T]) GetOrZero(v catalog.View, key string) (Row[T], error) {
	row, err := s.GetRow(v, key)
	if errors.Is(err, ErrNotFound) {
		return Row[T]{Key: key, Value: new(T)}, nil
	}
	return row, err
}

// Scan visits the settings whose keys begin with prefix, in key order. visit may return StopScan.
func (s Setting[T]) Scan(v catalog.View, prefix string, visit func(Row[T]) error) error {
	err := v.EachSetting(s.Prefix+prefix, func(stored catalog.Setting) error {
		row, err := s.table().decode(rawSetting(stored))
		if err != nil {
			return err
		}
		return visit(row)
	})
	if errors.Is(err, StopScan) {
		return nil
	}
	return err
}

// List returns all values, in key order.
func (s Setting[T]) List(v catalog.View) ([]*T, error) {
	var values []*T
	err := s.Scan(v, "", func(row Row[T]) error {
		values = append(values, row.Value)
		return nil
	})
	return values, err
}

// Change returns a write for a catalog batch, on the condition that the setting has the revision (0: it does not
// exist). A nil value deletes the setting.
func (s Setting[T]) Change(key string, value *T, revision uint64) catalog.SettingChange {
	change := catalog.SettingChange{Name: s.Prefix + key, Expected: &revision}
	if value != nil {
		change.Value = s.table().encode(key, value)
	}
	return change
}

// Overwrite is Change without a condition.
func (s Setting[T]) Overwrite(key string, value *T) catalog.SettingChange {
	change := s.Change(key, value, 0)
	change.Expected = nil
	return change
}

// Swap writes a setting that still has the revision, and returns the new one. A nil value deletes the setting. Another
// revision is catalog.ErrConflict.
func (s Setting[T]) Swap(ctx context.Context, c Catalog, key string, value *T, revision uint64) (uint64, error) {
	next, err := c.SetSetting(ctx, s.Change(key, value, revision))
	if err != nil {
		return 0, fmt.Errorf("write setting %s: %w", s.Prefix+key, err)
	}
	return next, nil
}

// Set writes a setting unconditionally. A nil value deletes the setting.
func (s Setting[T]) Set(ctx context.Context, c Catalog, key string, value *T) error {
	return WriteSetting(ctx, c, s.Overwrite(key, value))
}

// Create writes a new setting, or fails with ErrExists.
func (s Setting[T]) Create(ctx context.Context, c Catalog, key string, value *T) error {
	err := WriteSetting(ctx, c, s.Change(key, value, 0))
	if errors.Is(err, catalog.ErrConflict) {
		return ErrExists
	}
	return err
}

// GetOrCreate returns a setting's value, storing initial first if there is none. Of several nodes that race, all get
// the value of the first.
func (s Setting[T]) GetOrCreate(ctx context.Context, c Catalog, key string, initial *T) (*T, error) {
	return s.Upsert(ctx, c, key, func(value *T, exists bool) error {
		if exists {
			return SkipWrite
		}
		*value = *initial
		return nil
	})
}

// WriteSetting applies the result of Setting.Change or Setting.Overwrite. A failed condition is catalog.ErrConflict.
func WriteSetting(ctx context.Context, c Catalog, change catalog.SettingChange) error {
	if _, err := c.SetSetting(ctx, change); err != nil {
		return fmt.Errorf("write setting %s: %w", change.Name, err)
	}
	return nil
}

// Update changes an existing setting, with the contract of Table.Update.
func (s Setting[T]) Update(ctx context.Context, c Catalog, key string, change func(*T) error) (*T, error) {
	return s.Upsert(ctx, c, key, mustExist(change))
}

// Upsert is Update that passes the zero value if the setting is missing.
func (s Setting[T]) Upsert(
	ctx context.Context, c Catalog, key string, change func(value *T, exists bool) error,
) (value *T, err error) {
	err = retryConflicts(ctx, func() (again bool, err error) {
		v, err := c.Read(ctx)
		if err != nil {
			return false, fmt.Errorf("read the catalog: %w", err)
		}
		old, err := readSetting(v, s.Prefix+key)
		if err != nil {
			return false, err
		}
		var data []byte
		value, data, err = applyChange(codecOrDefault(s.Codec), old, change)
		if err != nil || sameData(data, old.data) {
			return false, err
		}
		err = WriteSetting(ctx, c, catalog.SettingChange{Name: old.key, Value: data, Expected: &old.revision})
		return errors.Is(err, catalog.ErrConflict), err
	})
	if err != nil {
		return nil, err
	}
	return value, nil
}

// Drain treats the settings as an outbox: it delivers each one in v and then deletes it, unless it has changed. It
// stops at the first error. After a crash, a setting may be delivered again.
func (s Setting[T]) Drain(ctx context.Context, c Catalog, v catalog.View, deliver func(Row[T]) error) error {
	return s.Scan(v, "", func(row Row[T]) error {
		if err := deliver(row); err != nil {
			return err
		}
		if err := WriteSetting(ctx, c, s.Change(row.Key, nil, row.Revision)); !errors.Is(err, catalog.ErrConflict) {
			return err
		}
		return nil
	})
}
