package people

import (
	"context"
	"fmt"
	"slices"

	"grange/internal/identity/audit"
)

// ExportedPerson is a person in the form that an import takes, with what that form cannot hold.
type ExportedPerson struct {
	ImportedPerson
	ID         string `json:"id"`
	IsImported bool   `json:"is_imported,omitempty"`
	// OtherCredentials names her ways to log in besides the password, such as "passkeys".
	OtherCredentials []string `json:"other_credentials,omitempty"`
}

// exportPageLength is how many people ExportPeople returns at a time.
const exportPageLength = 500

// ExportPeople lists people by name, without those who were erased. next is the after of the next page, or empty.
// Whoever has a hash can guess at the password, so a call withHashes is in the audit log.
func (s *People) ExportPeople(
	ctx context.Context, by Actor, after string, withHashes bool,
) (page []ExportedPerson, next string, err error) {
	if withHashes {
		err := s.change(ctx, by, func(e *edit) error {
			e.note(audit.Entry{Action: audit.PasswordHashesExported})
			return nil
		})
		if err != nil {
			return nil, "", fmt.Errorf("record the export of password hashes: %w", err)
		}
	}
	all, next, err := s.Page(ctx, "", after, exportPageLength)
	if err != nil {
		return nil, "", fmt.Errorf("list people: %w", err)
	}
	for _, p := range all {
		if p.State == Erased {
			continue
		}
		exported := p.exported()
		if withHashes {
			exported.PasswordHash = p.exportedHash()
		}
		for _, groupID := range p.Groups {
			g, err := loadGroup(s.o.Catalog.View(), groupID)
			if err != nil {
				return nil, "", fmt.Errorf("read a group of %s: %w", p.Name, err)
			}
			exported.Groups = append(exported.Groups, g.Name)
			if slices.Contains(g.Managers, p.ID) {
				exported.Manages = append(exported.Manages, g.Name)
			}
		}
		page = append(page, exported)
	}
	return page, next, nil
}

func (p *Person) exported() ExportedPerson {
	out := ExportedPerson{ID: p.ID, IsImported: p.Import != nil, ImportedPerson: ImportedPerson{
		Name: p.Name, Identity: p.ExternalIdentity(), Number: p.Number, Title: p.Title, Language: p.Language,
		Locked: p.State != Active, BindToOldDirectory: p.Password != nil && p.Password.Params == oldDirectoryParams,
	}}
	if p.EmailIsHers() { // an import vouches for the address
		out.Email = p.Email
	}
	if p.Reset != nil {
		out.OtherCredentials = append(out.OtherCredentials, "the address for password resets")
	}
	if len(p.Passkeys) > 0 {
		out.OtherCredentials = append(out.OtherCredentials, "passkeys")
	}
	if len(p.AppPasswords) > 0 {
		out.OtherCredentials = append(out.OtherCredentials, "app passwords and SSH keys")
	}
	return out
}

// Exported is the group in the form that an import takes.
func (g *Group) Exported() ImportedGroup {
	return ImportedGroup{
		Name: g.Name, Identity: OldIdentity{Name: g.ExternalName(), UUID: g.UUID(), DN: g.OldIdentity().DN},
		Number: g.Number, Title: g.Title, Description: g.Description,
	}
}
