package userdata

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"grange/internal/identity/audit"
)

// CarriedSettings answers the export for data that no open format has a place for. It goes into settings.jsonl.
type CarriedSettings []CarriedSetting

func (CarriedSettings) answersExport() {}

// CarriedSetting is one JSON value for each owner. Make it with [Carry] or [CarryIfUnset].
type CarriedSetting struct {
	// Name is in exports, and never changes.
	Name string
	Of   OwnerTypes
	// Export returns nil if there is nothing to carry.
	Export func(context.Context, *Transfer) (json.RawMessage, error)
	// Import reports whether it has changed something, or in a dry run would. It may be repeated.
	Import func(context.Context, *Transfer, json.RawMessage) (changed bool, _ error)
}

// OwnerTypes says who can have a setting.
type OwnerTypes int

// The types of owners.
const (
	OfAssociation OwnerTypes = 1 << iota
	OfPeople
	OfGroups
)

// Transfer is the export or import of one owner's settings.
type Transfer struct {
	By audit.Actor
	// Owner has no ID for the association.
	Owner Owner
	// RecoveryKey is the association's, or nil.
	RecoveryKey []byte
	DryRun      bool
}

var (
	// ErrKept reports that the cluster has another value, which an import does not replace.
	ErrKept = errors.New("the cluster has another value, which stays")
	// ErrBadSetting reports a value that cannot be imported.
	ErrBadSetting = errors.New("the value cannot be imported")
)

// Carry declares a setting. read returns an empty value if there is none; merge honours Transfer.DryRun.
func Carry[T any](
	name string, of OwnerTypes, read func(context.Context, *Transfer) (T, error),
	merge func(context.Context, *Transfer, T) (changed bool, _ error),
) CarriedSetting {
	return CarriedSetting{
		Name: name, Of: of,
		Export: func(ctx context.Context, t *Transfer) (json.RawMessage, error) {
			value, err := read(ctx, t)
			if err != nil {
				return nil, err
			}
			return encodeUnlessEmpty(value)
		},
		Import: func(ctx context.Context, t *Transfer, raw json.RawMessage) (bool, error) {
			var value T
			decoder := json.NewDecoder(bytes.NewReader(raw))
			decoder.DisallowUnknownFields()
			if err := decoder.Decode(&value); err != nil {
				return false, fmt.Errorf("%w: %w", ErrBadSetting, err)
			}
			if encoded, err := encodeUnlessEmpty(value); encoded == nil {
				return false, err
			}
			return merge(ctx, t, value)
		},
	}
}

// CarryIfUnset declares a setting that an import writes only where read finds none.
func CarryIfUnset[T any](
	name string, of OwnerTypes, read func(context.Context, *Transfer) (T, error),
	write func(context.Context, *Transfer, T) error,
) CarriedSetting {
	return Carry(name, of, read, func(ctx context.Context, t *Transfer, value T) (bool, error) {
		present, err := read(ctx, t)
		here, errHere := encodeUnlessEmpty(present)
		there, errThere := encodeUnlessEmpty(value)
		switch err := errors.Join(err, errHere, errThere); {
		case err != nil || bytes.Equal(here, there):
			return false, err
		case here != nil:
			return false, ErrKept
		case t.DryRun:
			return true, nil
		}
		err = write(ctx, t, value)
		return err == nil, err
	})
}

func encodeUnlessEmpty(value any) (json.RawMessage, error) {
	raw, err := json.Marshal(value)
	switch string(raw) {
	case "null", `""`, "{}", "[]":
		return nil, nil
	}
	return raw, err
}

// SettingsOf lists the settings that an owner can have.
func (all Kinds) SettingsOf(o Owner) (found []CarriedSetting) {
	ownerType := OfPeople
	if o.ID == "" {
		ownerType = OfAssociation
	} else if o.IsGroup {
		ownerType = OfGroups
	}
	for i := range all {
		settings, _ := all[i].Export.(CarriedSettings)
		for _, s := range settings {
			if s.Of&ownerType != 0 {
				found = append(found, s)
			}
		}
	}
	return found
}
