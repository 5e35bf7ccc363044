package people

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store/db"
)

// OldIdentity is how the programs that used an earlier directory know a person or a group. Each field may be empty.
type OldIdentity struct {
	// Name is the uid of a person or the cn of a group, as it was written. Nobody else has it, in any letter case.
	Name string `json:"name,omitempty"`
	UUID string `json:"uuid,omitempty"` // entryUUID, in lower case
	DN   string `json:"dn,omitempty"`
	// The rest is for people only. GID is the number of the primary group.
	GID       uint32 `json:"gid,omitempty"`
	Home      string `json:"home,omitempty"`
	Shell     string `json:"shell,omitempty"`
	GivenName string `json:"given_name,omitempty"`
	Surname   string `json:"surname,omitempty"`
}

// ImportRecord is what the last import said of a person or a group. The next import compares with it, to tell a change
// in the source from one that was made here. Needs format 5.
type ImportRecord struct {
	Identity    OldIdentity `json:"identity"`
	Title       string      `json:"title,omitempty"`
	Description string      `json:"description,omitempty"`
	Email       string      `json:"email,omitempty"`
	Language    string      `json:"language,omitempty"`
	Groups      []string    `json:"groups,omitempty"` // ids
	Locked      bool        `json:"locked,omitempty"`
	// LinkSent is when the link for a first password was mailed.
	LinkSent time.Time `json:"link_sent,omitzero"`
}

// identity may be called on nil.
func (r *ImportRecord) identity() OldIdentity {
	if r == nil {
		return OldIdentity{}
	}
	return r.Identity
}

// OldIdentity is zero for somebody who was not imported.
func (p *Person) OldIdentity() OldIdentity { return p.Import.identity() }

// OldIdentity is zero for a group that was not imported.
func (g *Group) OldIdentity() OldIdentity { return g.Import.identity() }

// ExternalName is the login name that LDAP and OIDC clients are told.
func (p *Person) ExternalName() string { return cmp.Or(p.OldIdentity().Name, p.Name) }

// ExternalName is the name that LDAP and OIDC clients are told.
func (g *Group) ExternalName() string { return cmp.Or(g.OldIdentity().Name, g.Name) }

// UUID is the person's entryUUID.
func (p *Person) UUID() string { return cmp.Or(p.OldIdentity().UUID, DerivedUUID(p.ID)) }

// UUID is the group's entryUUID.
func (g *Group) UUID() string { return cmp.Or(g.OldIdentity().UUID, DerivedUUID(g.ID)) }

// ExternalIdentity is all that LDAP clients know a person by. The DN is empty unless she was imported with one.
func (p *Person) ExternalIdentity() OldIdentity {
	identity := p.OldIdentity()
	identity.Name = p.ExternalName()
	identity.UUID = p.UUID()
	identity.GID = cmp.Or(identity.GID, p.Number)
	identity.Home = cmp.Or(identity.Home, "/home/"+p.Name)
	identity.Shell = cmp.Or(identity.Shell, "/bin/bash")
	if p.Import != nil && p.Import.Title != p.Title { // she goes by another name now
		identity.GivenName = ""
		identity.Surname = ""
	}
	return identity
}

// DerivedUUID makes a UUID out of an id (RFC 9562, version 8). Programs keep it for as long as they know somebody, so
// this may never change.
func DerivedUUID(id string) string {
	h := sha256.Sum256([]byte(id))
	h[6] = h[6]&0x0f | 0x80
	h[8] = h[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", h[:4], h[4:6], h[6:8], h[8:10], h[10:16])
}

// oldNameSetting has the imported names that checkName refuses, by hashKey of their lower case. Needs format 5.
var oldNameSetting = db.Setting[owner]{Prefix: catalog.PeopleSettings + "old-name/"}

// hashKey makes the key of a setting out of any text.
func hashKey(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

// nameKey finds where the owner of a name is stored, for a name of any form.
func nameKey(name string) (db.Setting[owner], string) {
	name = normalName(name)
	if checkName(name) == nil {
		return nameSetting, name
	}
	return oldNameSetting, hashKey(name)
}

// claimOldName makes an imported name lead to its owner. It reports false if the name is or was somebody else's.
func (e *edit) claimOldName(name string, o owner) (bool, error) {
	setting, key := nameKey(name)
	claim := setting.Change(key, &o, 0)
	if pending, ok := e.settings[claim.Name]; ok {
		return string(pending.Value) == string(claim.Value), nil
	}
	there, _, err := load(e.View, setting, key)
	if err == nil {
		return *there == o, nil
	}
	if !errors.Is(err, ErrNotFound) {
		return false, err
	}
	if hasRights(key) {
		return false, nil
	}
	e.write(claim)
	return true, nil
}
