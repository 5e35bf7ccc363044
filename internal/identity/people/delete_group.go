package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

// deletedGroup is a group whose data is still being erased. It needs format 6.
type deletedGroup struct {
	Name    string     `json:"name"`
	Account id.Account `json:"account,omitzero"`
}

var deletedGroups = db.Setting[deletedGroup]{Prefix: catalog.PeopleSettings + "deleted-group/"} // by id

func (d *deletedGroup) asOwner(v catalog.View, groupID string) userdata.Owner {
	return (&Group{ID: groupID, Name: d.Name, Account: d.Account}).AsOwner(v)
}

func (g *Group) checkDeletable() error {
	switch {
	case g.ID == Administrators:
		return refuse(LastAdministrator, "the group %s administers the cluster, and stays", g.Name)
	case g.Members > 0:
		return refuse(GroupNotEmpty, "the group %s has %d members: take them out first", g.Name, g.Members)
	}
	return nil
}

// DeleteGroup removes a group that has neither members nor holdings. Its name is given to nobody else.
func (s *People) DeleteGroup(ctx context.Context, by Actor, groupID string) error {
	g, err := s.Group(ctx, groupID)
	if err != nil {
		return err
	}
	if err := g.checkDeletable(); err != nil {
		return err
	}
	o := g.AsOwner(s.o.Catalog.View())
	held, err := s.Holdings(ctx, o)
	if err != nil {
		return err
	}
	if len(held) > 0 {
		return phrase.NewError(phrase.InUse, "hand-over.group-has-data", fmt.Sprintf(
			`the group %s still has data, such as the %s %q: see "grange group hand-over %[1]s", or add --erase`,
			g.Name, held[0].Type, held[0].Name))
	}
	return s.EraseGroup(ctx, by, o)
}

// EraseGroup removes a group without members, and deletes all that it has. From format 6 on, Tidy finishes an erasure
// that was interrupted. It may be repeated.
func (s *People) EraseGroup(ctx context.Context, by Actor, o userdata.Owner) error {
	if !o.IsGroup {
		return ErrNotFound
	}
	ctx = barrier.Unshared(ctx)
	err := s.change(ctx, by, func(e *edit) error {
		if err := e.checkDeparted(o); err != nil {
			return err
		}
		if g, err := e.group(o.ID); err == nil {
			e.write(groupSetting.Change(g.ID, nil, g.revision))
		}
		if hasFormat(e.View, format.Six) {
			e.write(deletedGroups.Overwrite(o.ID, &deletedGroup{o.Name, o.Account}))
		}
		e.note(audit.Entry{Action: audit.GroupDeleted, Group: o.ID, Name: o.Name})
		return nil
	})
	if err != nil {
		return err
	}
	return s.finishGroupErasure(ctx, by, o)
}

func (s *People) finishGroupErasure(ctx context.Context, by Actor, o userdata.Owner) error {
	if complete, err := s.eraseData(ctx, by, o); !complete {
		return err
	}
	return deletedGroups.Set(ctx, s.o.Catalog, o.ID, nil)
}

func (s *People) resumeGroupErasures(ctx context.Context) (failed error) {
	v := s.o.Catalog.View()
	err := deletedGroups.Scan(v, "", func(row db.Row[deletedGroup]) error {
		failed = errors.Join(failed, s.finishGroupErasure(ctx, theCluster, row.Value.asOwner(v, row.Key)))
		return nil
	})
	return errors.Join(err, failed)
}

// remainsOfGroup describes a deleted group, or is ErrNotFound if nothing of it is left. Releases before format 6 kept
// a deleted group's data, but not which account was its own. An account of the group's name counts as its own if nobody
// else has it and it has a service bucket, which only people and groups get.
func (s *People) remainsOfGroup(ctx context.Context, v catalog.View, groupID, name string) (userdata.Owner, error) {
	if pending, err := deletedGroups.Get(v, groupID); err == nil {
		return pending.asOwner(v, groupID), nil
	}
	account, err := v.AccountByName(name)
	if ignoreNotFound(err) != nil {
		return userdata.Owner{}, fmt.Errorf("read the account %s: %w", name, err)
	}
	o := (&deletedGroup{name, account.ID}).asOwner(v, groupID)
	holder, errHolder := s.ownerOfAccount(ctx, v, account)
	buckets, errBuckets := o.Buckets()
	if err := cmp.Or(errHolder, errBuckets); err != nil {
		return userdata.Owner{}, err
	}
	isService := func(b *catalog.Bucket) bool { return store.IsServiceBucket(b.Name) }
	if holder == (owner{}) && slices.ContainsFunc(buckets, isService) {
		return o, nil
	}
	o.Account = id.Account{}
	if held, err := s.Holdings(ctx, o); len(held) == 0 {
		return userdata.Owner{}, cmp.Or(err, ErrNotFound)
	}
	return o, nil
}
