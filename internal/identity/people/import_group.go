package people

import (
	"context"
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/lib/id"
)

// ImportedGroup is a group as another directory has it. Its members come with ImportPeople.
type ImportedGroup struct {
	Name        string      `json:"name"` // here
	Identity    OldIdentity `json:"identity"`
	Number      uint32      `json:"number,omitempty"` // gidNumber; 0: none
	Title       string      `json:"title,omitempty"`
	Description string      `json:"description,omitempty"`
	// Merge lets it be the group that has the name here, even one with rights such as the administrators.
	Merge bool `json:"merge,omitempty"`
}

// ImportGroups makes the groups that are missing, and brings those of an earlier import up to date. It may be repeated.
func (s *People) ImportGroups(
	ctx context.Context, by Actor, o ImportOptions, groups []ImportedGroup,
) ([]ImportResult, error) {
	return s.importItems(ctx, by, o, len(groups), func(b *importBatch, i int, r *ImportResult) error {
		return b.importGroup(&groups[i], r)
	})
}

func (b *importBatch) importGroup(in *ImportedGroup, r *ImportResult) error {
	if err := errors.Join(checkIdentity(in.Identity), checkTexts(in.Title, in.Description)); err != nil {
		return err
	}
	found, err := b.findImported(in.Identity, in.Name, func(o owner) bool {
		g, err := b.group(o.Group)
		return err == nil && (g.Import.mayBeSame(in.Identity) || in.Merge && g.Import == nil && g.Name == in.Name)
	})
	if err != nil {
		return err
	}
	if found.Person != "" || b.touched[found.Group] {
		return refuse(NameTaken, "another entry has the same entryUUID or name")
	}
	var g *Group
	if found.Group == "" {
		g, err = b.createImportedGroup(in, r)
	} else {
		g, err = b.group(found.Group)
	}
	if err != nil {
		return err
	}
	b.touched[g.ID] = true
	r.Name = g.Name
	if g.Import == nil && !r.Created && !in.Merge {
		return nil // an export of this cluster itself
	}
	isFirst := g.Import == nil
	if isFirst {
		g.Import = new(ImportRecord)
		b.note(audit.Entry{Action: audit.GroupImported, Group: g.ID, Name: g.Name})
	}
	before := *g.Import
	if err := b.mergeIdentity(g.Import, in.Identity, owner{Group: g.ID}, g.Name, isFirst, r); err != nil {
		return err
	}
	if isFirst && !r.Created { // what was entered here stays
		g.Import.Title = in.Title
		g.Import.Description = in.Description
	}
	r.mergeText("title", &g.Title, &g.Import.Title, in.Title)
	r.mergeText("description", &g.Description, &g.Import.Description, in.Description)
	if in.Merge { // it has had its own from the start
		r.ChangedHere = nil
	}
	if in.Number != g.Number && freeNumber(in.Number, "gidNumber", g.Name, b.gids, r) != 0 {
		g.Number = in.Number
		r.Changed = append(r.Changed, "gidNumber")
	}
	if isFirst || len(r.Changed) > 0 || before.Title != g.Import.Title || before.Description != g.Import.Description {
		b.saveGroup(g)
	}
	return nil
}

func (b *importBatch) createImportedGroup(in *ImportedGroup, r *ImportResult) (*Group, error) {
	if hasRights(in.Name) && !in.Merge {
		return nil, refuse(NameTaken, "the members of %s have rights over others here", in.Name)
	}
	if err := b.checkNewName(in.Name); err != nil {
		return nil, err
	}
	groupID := newID()
	if in.Name == Administrators {
		groupID = Administrators
	}
	n := NewGroup{Name: in.Name, Title: in.Title, Description: in.Description}
	if _, taken := b.gids[in.Number]; !taken {
		n.number = in.Number
	}
	_, err := b.AccountByName(in.Name)
	n.Account = errors.Is(err, catalog.ErrNotFound) && !hasRights(in.Name) // for its mail, calendars and files
	g, err := b.createGroup(groupID, n)
	if err != nil {
		return nil, err
	}
	if g.Account != (id.Account{}) {
		b.accounts++
	}
	b.gids[g.Number] = g.Name
	r.Created = true
	return g, nil
}
