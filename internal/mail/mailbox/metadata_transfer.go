package mailbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// exportedMetadata are an owner's entries by mailbox and folder name. The mailbox is "" for the owner's, or the
// entryUUID of a group on whose folders a person has private entries. The folder "" stands for ServerMetadata.
type exportedMetadata map[string]map[string]Metadata

func (s *Service) carriedMetadata() userdata.CarriedSettings {
	return userdata.CarriedSettings{
		userdata.Carry("imap-metadata", userdata.OfPeople|userdata.OfGroups, s.exportMetadata, s.importMetadata),
	}
}

func transferOwner(t *userdata.Transfer) (o Owner) {
	o.Person, o.Group = t.Owner.IDs()
	return o
}

// metadataKeyIn is the item in a mailbox that has an owner's entries.
func metadataKeyIn(in, of Owner) string {
	if in == of {
		return documentPrefix + "metadata"
	}
	return documentPrefix + "metadata/" + of.Person
}

func (s *Service) exportMetadata(ctx context.Context, t *userdata.Transfer) (exportedMetadata, error) {
	mailboxes := map[string]Owner{"": transferOwner(t)}
	if !t.Owner.IsGroup {
		everyone := people.Snapshot{View: t.Owner.Catalog}
		p, err := everyone.Person(t.Owner.ID)
		if err != nil {
			return nil, err
		}
		for _, groupID := range p.Groups {
			g, err := everyone.Group(groupID)
			if err != nil {
				return nil, err
			}
			mailboxes[g.UUID()] = Owner{Group: g.ID}
		}
	}
	all := exportedMetadata{}
	for uuid, in := range mailboxes {
		folders, err := s.exportMetadataIn(ctx, t, in)
		if err != nil {
			return nil, err
		}
		if len(folders) > 0 {
			all[uuid] = folders
		}
	}
	return all, nil
}

func (s *Service) exportMetadataIn(ctx context.Context, t *userdata.Transfer, in Owner) (map[string]Metadata, error) {
	h, _, err := s.openStored(ctx, in)
	if h == nil || err != nil {
		return nil, err
	}
	key := metadataKeyIn(in, transferOwner(t))
	if _, err := rawRows.Get(ctx, h.items(), key); errors.Is(err, db.ErrNotFound) {
		return nil, nil // and her key stays closed
	}
	reader, program, err := s.operatorKeys(ctx, t.By, transferOwner(t), t.RecoveryKey)
	if err != nil || program == nil && !t.Owner.IsGroup {
		return nil, cmp.Or(err, people.ErrKeyClosed)
	}
	x, err := h.current(ctx)
	if err != nil {
		return nil, err
	}
	d, err := reader.readMetadata(ctx, h.items(), key, x)
	if err != nil {
		return nil, err
	}
	folders := map[string]Metadata{}
	for id, entries := range d.Folders {
		name := ""
		if id != ServerMetadata {
			name = reader.nameOf(x.folders[id])
		}
		folders[name] = entries
	}
	return folders, nil
}

func (s *Service) importMetadata(
	ctx context.Context, t *userdata.Transfer, all exportedMetadata,
) (changed bool, failed error) {
	for uuid, folders := range all {
		in := transferOwner(t)
		if uuid != "" {
			g, err := s.o.People.OwnerByUUID(ctx, uuid)
			if err != nil {
				failed = errors.Join(failed, err)
				continue
			}
			in = Owner{Group: g.ID}
		}
		created, err := s.importMetadataIn(ctx, t, in, folders)
		changed = changed || created
		failed = errors.Join(failed, err)
	}
	return changed, failed
}

// importMetadataIn writes the owner's entries, unless she has or had some there: those are sealed, and cannot be
// compared.
func (s *Service) importMetadataIn(
	ctx context.Context, t *userdata.Transfer, in Owner, folders map[string]Metadata,
) (created bool, _ error) {
	h, x, err := s.storedIndex(ctx, in)
	if h == nil {
		return false, cmp.Or(err, ErrNoFolder)
	}
	key := metadataKeyIn(in, transferOwner(t))
	if _, err := rawRows.Get(ctx, h.items(), key); !errors.Is(err, db.ErrNotFound) {
		return false, err
	}
	d := &metadataDocument{Version: 1, Folders: map[FolderID]Metadata{}, Inbox: x.byRole(Inbox).ID}
	var plain []byte
	for name, entries := range folders {
		id := ServerMetadata
		if f := x.byHash(h.folderHash(name)); f != nil {
			id = f.ID
		} else if name != "" {
			return false, fmt.Errorf("folder %q: %w", name, ErrNoFolder)
		}
		if _, _, err := new(Mailbox).splitMetadata(entries); err != nil {
			return false, err
		}
		if plain, err = d.encodeWith(id, entries); err != nil {
			return false, err
		}
	}
	if t.DryRun {
		return true, nil
	}
	sealer, err := s.openUnless(ctx, transferOwner(t), people.Erased)
	if err != nil {
		return false, err
	}
	k, err := sealer.dataKey()
	if err != nil {
		return false, fmt.Errorf("seal metadata: %w", err)
	}
	return true, rawRows.Create(ctx, h.items(), key, new(k.box(plain, key)))
}
