package calendar

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
)

// settingsMerge collects what becomes of a collection's properties and shares.
type settingsMerge struct {
	results []MigrationResult
	mark    collectionMark // as it will be
}

func (s *settingsMerge) note(name string, outcome MigrationOutcome, reason string) {
	s.results = append(s.results, MigrationResult{name, outcome, reason})
}

// mergeValue is a three-way merge. copied is what the last run took from the source. It reports whether here should
// become source, and moves copied on unless there is a conflict.
func mergeValue[T comparable](s *settingsMerge, name string, copied *T, here, source T) (take bool) {
	var unset T
	switch {
	case here == source:
	case source == *copied && source == unset: // an addition here is no loss
	case source == *copied:
		s.note(name, ChangedHere, "it was changed here")
	case here == *copied:
		s.note(name, Updated, "")
		take = true
	default:
		s.note(name, Conflicting, "it was set here, and the source has another value")
		return false
	}
	*copied = source
	return take
}

func (s *settingsMerge) mergeProperties(here, source *Properties) {
	copied := &s.mark.Properties
	for _, field := range []struct {
		name                 string
		copied, here, source *string
	}{
		{"display name", &copied.DisplayName, &here.DisplayName, &source.DisplayName},
		{"description", &copied.Description, &here.Description, &source.Description},
		{"colour", &copied.Color, &here.Color, &source.Color},
		{"time zone", &copied.TimeZone, &here.TimeZone, &source.TimeZone},
	} {
		if mergeValue(s, field.name, field.copied, *field.here, *field.source) {
			*field.here = *field.source
		}
	}
	if mergeValue(s, "free/busy setting", &copied.Transparent, here.Transparent, source.Transparent) {
		here.Transparent = source.Transparent
	}
}

// copySettings merges the sharing and then the properties. The mark is written last: if a failure comes between, the
// next run finds both sides equal.
func (m *collectionMigration) copySettings(ctx context.Context) ([]MigrationResult, error) {
	if m.mark == nil && m.stored != nil {
		m.mark = adoptedMark(m.stored, m.head)
	}
	merge := &settingsMerge{mark: *cmp.Or(m.mark, &collectionMark{Made: true, Properties: m.head.Properties})}
	if err := m.copySharing(ctx, merge); err != nil {
		return nil, err
	}
	if m.DryRun {
		properties := m.head.Properties
		merge.mergeProperties(&properties, &m.Collection.Properties)
		return merge.results, nil
	}
	if m.Collection.Room {
		if err := m.registerRoom(ctx, merge); err != nil {
			return nil, err
		}
	}
	var merged settingsMerge
	err := m.change(ctx, func(t *step, h *head) error {
		merged = settingsMerge{results: slices.Clone(merge.results), mark: merge.mark}
		before := frame(h, nil)
		merged.mergeProperties(&h.Properties, &m.Collection.Properties)
		if !bytes.Equal(before, frame(h, nil)) {
			t.save(h)
		}
		if !bytes.Equal(frame(m.mark, nil), frame(&merged.mark, nil)) {
			t.set(m.Collection.markKey(), frame(&merged.mark, nil))
		}
		return h.Properties.check()
	})
	return merged.results, err
}

func (m *collectionMigration) registerRoom(ctx context.Context, merge *settingsMerge) error {
	owner, collection, err := m.s.roomByName(m.head.Room)
	if err == nil && owner.ID == m.owner.ID && collection == m.head.ID {
		return nil
	}
	err = m.s.registerRoom(ctx, m.by.Actor, m.head.Room, room{m.owner.ID, m.head.ID})
	if errors.Is(err, ErrExists) || errors.Is(err, ErrTooMany) {
		merge.note("room", Conflicting, "another room has this name, or there are too many rooms")
		return nil
	}
	return err
}

// wantedRights resolves the source's shares, by the id of a person or a group.
func (m *collectionMigration) wantedRights(merge *settingsMerge) (map[string]Right, error) {
	rights := map[string]Right{}
	for _, share := range m.Collection.Shares {
		with, err := m.s.ownerByLogin(share.With)
		switch {
		case errors.Is(err, ErrNotFound) || err == nil && with.IsGroup() != share.Group:
			merge.note(share.With, NoGrantee, "")
		case err != nil:
			return nil, err
		case with.ID == m.owner.ID && !with.IsGroup():
		case share.Write:
			rights[with.ID] = Write
		default:
			rights[with.ID] = max(rights[with.ID], Read)
		}
	}
	return rights, nil
}

// mayShare is false for a collection that its owner has made or sealed herself: what she keeps in it was never shared.
func (m *collectionMigration) mayShare(mark *collectionMark) bool {
	return mark.Made && !m.head.Private || !m.owner.IsGroup() && m.owner.person.KeyInEscrow()
}

const notShared = "the collection is its owner's own by now, so only she can share it"

func (m *collectionMigration) copySharing(ctx context.Context, merge *settingsMerge) error {
	wanted, err := m.wantedRights(merge)
	if err != nil {
		return err
	}
	here, err := m.s.sharingOf(m.owner.ID, m.head.ID)
	if err != nil {
		return err
	}
	copied := map[string]Right{}
	maps.Copy(copied, merge.mark.Rights)
	merge.mark.Rights = copied
	everybody := slices.Concat(slices.Collect(maps.Keys(wanted)), slices.Collect(maps.Keys(copied)))
	slices.Sort(everybody)
	for _, with := range slices.Compact(everybody) {
		grantee, err := m.s.owner(with)
		if errors.Is(err, ErrNotFound) { // erased since
			delete(copied, with)
			continue
		}
		if err != nil {
			return err
		}
		if err := m.copyShare(ctx, merge, grantee, here.Grants[with].Right, wanted[with]); err != nil {
			return err
		}
	}
	public := m.Collection.Public
	if public && !here.Public && !merge.mark.Public && !m.mayShare(&merge.mark) {
		merge.note("publication", Conflicting, notShared)
		return nil
	}
	if !mergeValue(merge, "publication", &merge.mark.Public, here.Public, public) || m.DryRun {
		return nil
	}
	did := map[bool]audit.Action{true: audit.CalendarPublished, false: audit.CalendarUnpublished}[public]
	return m.amendSharing(ctx, m.auditEntry(did, ""), public, func(s *sharing, _ int64) { s.Public = public })
}

func (m *collectionMigration) copyShare(
	ctx context.Context, merge *settingsMerge, with Owner, here, wanted Right,
) error {
	name, copied := "share with "+with.Name, merge.mark.Rights[with.ID]
	if wanted > here && here == copied && !m.mayShare(&merge.mark) {
		merge.note(name, Conflicting, notShared)
		return nil
	}
	if mergeValue(merge, name, &copied, here, wanted) && !m.DryRun {
		did := map[Right]audit.Action{
			None: audit.CollectionUnshared, Read: audit.CollectionReadable, Write: audit.CollectionWritable,
		}[wanted]
		err := m.amendSharing(ctx, m.auditEntry(did, " → "+with.Name), wanted > here, func(s *sharing, since int64) {
			if before, ok := s.Grants[with.ID]; ok {
				since = before.Since
			}
			s.Grants[with.ID] = grant{Right: wanted, Since: since}
			if wanted == None {
				delete(s.Grants, with.ID)
			}
		})
		if errors.Is(err, ErrTooMany) {
			merge.results[len(merge.results)-1] = MigrationResult{name, Refused, "the collection has too many shares"}
			return nil
		}
		if err != nil {
			return err
		}
	}
	merge.mark.Rights[with.ID] = copied
	if copied == None {
		delete(merge.mark.Rights, with.ID)
	}
	return nil
}

// amendSharing changes the sharing in the operator's name. If that widens it, the cluster gets the collection's key
// first, and edit gets the number of its last change.
func (m *collectionMigration) amendSharing(
	ctx context.Context, entry audit.Entry, widens bool, edit func(s *sharing, since int64),
) error {
	var since int64
	if widens {
		err := m.change(ctx, func(t *step, h *head) (err error) {
			since, err = t.unlock(h)
			return err
		})
		if err != nil {
			return err
		}
	}
	return m.s.o.People.Amend(ctx, m.by.Actor, func(a *people.Amendment) error {
		a.Note(entry)
		return editSharing(a, m.owner.ID+"/"+m.head.ID, func(s *sharing) error {
			edit(s, since)
			return nil
		})
	})
}
