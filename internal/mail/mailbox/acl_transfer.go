package mailbox

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
)

// folderACLs are the ACLs of a group's folders, by folder name. In an export a person is named by her entryUUID.
type folderACLs map[string]map[string]Rights

func (s *Service) carriedACLs() userdata.CarriedSettings {
	return userdata.CarriedSettings{userdata.Carry("mail-acls", userdata.OfGroups, s.exportACLs, s.importACLs)}
}

// storedIndex is openStored with the present index. The handle is nil if there is no mailbox, or an error.
func (s *Service) storedIndex(ctx context.Context, o Owner) (*handle, *index, error) {
	h, _, err := s.openStored(ctx, o)
	if h == nil || err != nil {
		return nil, nil, err
	}
	x, err := h.current(ctx)
	if err != nil {
		return nil, nil, err
	}
	return h, x, nil
}

func (s *Service) exportACLs(ctx context.Context, t *userdata.Transfer) (folderACLs, error) {
	o := Owner{Group: t.Owner.ID}
	h, x, err := s.storedIndex(ctx, o)
	if h == nil {
		return nil, err
	}
	reader, _, err := s.operatorKeys(ctx, t.By, o, nil)
	if err != nil {
		return nil, err
	}
	all := folderACLs{}
	for _, f := range (&Backup{index: x}).folders() {
		acl := map[string]Rights{}
		for who, rights := range f.ACL {
			p, err := people.Snapshot{View: t.Owner.Catalog}.Person(who)
			switch {
			case who == Members:
				acl[who] = rights
			case err == nil && p.State != people.Erased:
				acl[p.UUID()] = rights
			case err != nil && !errors.Is(err, people.ErrNotFound):
				return nil, err
			}
		}
		if len(acl) > 0 {
			all[reader.nameOf(f)] = acl
		}
	}
	return all, nil
}

// importACLs sets the ACL of each folder that has none. A folder that fails does not leave the others open.
func (s *Service) importACLs(ctx context.Context, t *userdata.Transfer, all folderACLs) (changed bool, failed error) {
	for name, exported := range all {
		set, err := s.importACL(ctx, t, name, exported)
		changed = changed || set
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("folder %q: %w", name, err))
		}
	}
	return changed, failed
}

func (s *Service) importACL(
	ctx context.Context, transfer *userdata.Transfer, name string, exported map[string]Rights,
) (changed bool, _ error) {
	acl := map[string]Rights{}
	for who, rights := range exported {
		if len(exported) > aclMax || len(rights) > len(AllRights) || !AllRights.Has(rights) {
			return false, userdata.ErrBadSetting
		}
		if who == Members {
			acl[who] = rights
		} else if p, err := s.o.People.OwnerByUUID(ctx, who); err == nil {
			acl[p.ID] = rights
		} else if !errors.Is(err, people.ErrNotFound) { // else she was not imported, and has no access
			return false, err
		}
	}
	h, x, err := s.storedIndex(ctx, Owner{Group: transfer.Owner.ID})
	if err != nil {
		return false, err
	}
	if h == nil || x.byHash(h.folderHash(name)) == nil {
		return false, ErrNoFolder
	}
	switch present := x.byHash(h.folderHash(name)).ACL; {
	case maps.Equal(present, acl):
		return false, nil
	case len(present) > 0:
		return false, userdata.ErrKept
	case transfer.DryRun:
		return true, nil
	}
	return true, h.do(ctx, func(t *tx) error {
		f := t.byName(name)
		if f == nil || len(f.ACL) > 0 {
			return userdata.ErrKept
		}
		t.touch(f.ID)
		t.editFolder(f.ID).ACL = acl
		return nil
	})
}
