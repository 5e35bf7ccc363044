package people

import (
	"archive/zip"
	"context"
	"errors"
	"io"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// export is what is known of a person, in the form that she gets.
type export struct {
	ID        string        `json:"id"`
	Name      string        `json:"name"`
	Title     string        `json:"title,omitempty"`
	Email     string        `json:"email,omitempty"`
	Language  string        `json:"language,omitempty"`
	Created   time.Time     `json:"created"`
	InvitedBy string        `json:"invited_by,omitempty"`
	Groups    []string      `json:"groups"`
	Sessions  []Session     `json:"sessions"`
	Journal   []audit.Entry `json:"journal"`
	// Profile is her consent to the members' directory; nil: she has given none.
	Profile          *Profile  `json:"directory,omitempty"`
	SuspensionReason string    `json:"suspension_reason,omitempty"`
	EarlierNames     []string  `json:"earlier_names,omitempty"`
	State            State     `json:"state,omitempty"`
	Since            time.Time `json:"state_since,omitzero"`
	SecondFactor     bool      `json:"second_factor,omitempty"`
}

// exportPageSize is how many entries of the audit log an export reads at a time.
const exportPageSize = 200

// Export writes every kind of a person's data as a ZIP archive. Without her private keys, the archive names her sealed
// data as missing.
func (s *People) Export(ctx context.Context, personID string, w io.Writer, keys [][]byte) error {
	p, err := s.Person(ctx, personID)
	if err != nil {
		return err
	}
	return s.AllKinds().Download(ctx, &userdata.Archive{
		Owner: p.AsOwner(s.o.Catalog.View()), Keys: keys, Now: s.o.Now(), ZIP: zip.NewWriter(w),
	})
}

// exportedGrant is an entry of grants.json.
type exportedGrant struct {
	Kind    GrantKind `json:"kind"`
	Name    string    `json:"name,omitempty"`
	Created time.Time `json:"created,omitzero"`
}

func (s *People) downloadPerson(ctx context.Context, a *userdata.Archive) error {
	p, err := loadPerson(a.Owner.Catalog, a.Owner.ID)
	if err != nil {
		return err
	}
	about, err := s.about(ctx, p)
	if err != nil {
		return err
	}
	grants, err := s.AllKinds().Grants(ctx, a.Owner)
	if err != nil {
		return err
	}
	listed := []exportedGrant{}
	for _, g := range grants {
		listed = append(listed, exportedGrant{g.Kind, g.PrivateLabel(), g.Created})
	}
	return errors.Join(a.AddJSON("person.json", about), a.AddJSON("grants.json", listed))
}

func (s *People) about(ctx context.Context, p *Person) (*export, error) {
	all := &export{
		ID: p.ID, Name: p.Name, Title: p.Title, Email: p.Email, Language: p.Language, Created: p.Created, Groups: []string{},
		Sessions: []Session{}, Journal: []audit.Entry{}, Profile: p.Profile, SuspensionReason: p.SuspensionReason,
		State: p.State, Since: p.Since, SecondFactor: p.TOTP != nil,
	}
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	err = nameSetting.Scan(v, "", func(row db.Row[owner]) error {
		if row.Value.Person == p.ID && row.Key != p.Name {
			all.EarlierNames = append(all.EarlierNames, row.Key)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if by, err := loadPerson(v, p.InvitedBy); err == nil {
		all.InvitedBy = by.Name
	}
	for _, groupID := range p.Groups {
		g, err := loadGroup(v, groupID)
		if err != nil {
			return nil, err
		}
		all.Groups = append(all.Groups, g.Name)
	}
	sessions, err := s.Sessions(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	for _, one := range sessions {
		all.Sessions = append(all.Sessions, Session{
			ID: one.ID, Agent: one.Agent, By: one.By, Began: one.Began, Seen: one.Seen,
		})
	}
	for from := ""; ; {
		page, err := s.auditLog.ReadOwn(ctx, from, p.ID, exportPageSize)
		if err != nil {
			return nil, err
		}
		all.Journal = append(all.Journal, page.Entries...)
		if from = page.Next; from == "" {
			return all, nil
		}
	}
}
