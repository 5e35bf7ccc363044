package people

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store/db"
)

// keyIssuerSetting holds the issuers of access keys, by issuerKey. It needs format 5.
var keyIssuerSetting = db.Setting[keyIssuer]{Prefix: catalog.PeopleSettings + "key-issuer/"}

// keyIssuer says who knows the secret of an access key for an account that is not her own. The key signs only while she
// manages the group of that account, or is an administrator.
type keyIssuer struct {
	Key    string `json:"key"`
	Person string `json:"person"`
	Group  string `json:"group,omitempty"`
}

// issuerKey hashes the id of a key, which may be as long as a setting's whole name.
func issuerKey(keyID string) string {
	sum := sha256.Sum256([]byte(keyID))
	return hex.EncodeToString(sum[:16])
}

// withIssuer adds the record of who is told the secret to a change of a key, or deletes the one of before. A zero
// account says that nobody is told.
func (s *People) withIssuer(
	ctx context.Context, c *catalog.Client, by Actor, keyID string, account catalog.Account,
) (*catalog.Client, error) {
	v := s.o.Catalog.View() // the caller has just read it
	if !hasFormat(v, format.Five) || s.o.Gateway {
		return c, nil
	}
	name := keyIssuerSetting.Prefix + issuerKey(keyID)
	if by.Person != "" && account.ID != (id.Account{}) {
		whose, err := s.ownerOfAccount(ctx, v, account)
		if err != nil {
			return nil, err
		}
		if whose.Person != by.Person {
			return c.With(keyIssuerSetting.Overwrite(issuerKey(keyID), &keyIssuer{keyID, by.Person, whose.Group})), nil
		}
	}
	if _, err := v.Setting(name); errors.Is(err, catalog.ErrNotFound) {
		return c, nil
	}
	return c.With(keyIssuerSetting.Overwrite(issuerKey(keyID), nil)), nil
}

// keyHasLapsed is for catalog.Client.SetKeyCheck.
func keyHasLapsed(v catalog.View, keyID string) (bool, error) {
	issuer, _, err := load(v, keyIssuerSetting, issuerKey(keyID))
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read the issuer of access key %s: %w", keyID, err)
	}
	p, err := loadPerson(v, issuer.Person)
	if err != nil {
		return true, ignoreNotFound(err)
	}
	manages, err := Snapshot{v}.Manages(p, issuer.Group)
	return !manages && !p.IsAdministrator(), err
}

// Manages tells whether a person is active and a manager of a group.
func (s Snapshot) Manages(p *Person, groupID string) (bool, error) {
	g, err := loadGroup(s.View, groupID)
	if err != nil {
		return false, ignoreNotFound(err)
	}
	return p.State == Active && slices.Contains(g.Managers, p.ID), nil
}

func ignoreNotFound(err error) error {
	if errors.Is(err, ErrNotFound) || errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	return err
}

// accessKeyGrants lists the keys of a person's account, and those that she has issued for other accounts.
func (s *People) accessKeyGrants(_ context.Context, p *Person) (all []Grant, _ error) {
	v := s.o.Catalog.View()
	add := func(k *catalog.AccessKey, lapsed bool, groups ...string) {
		all = append(all, Grant{
			Kind: GrantAccessKey, ID: k.ID, Name: keyInWords(k.ID, k.Name, k.User), Groups: groups, Created: k.Created,
			Lapsed: lapsed,
			Revoke: func(ctx context.Context, by Actor) error { return ignoreNotFound(s.DeleteAccessKey(ctx, by, k.ID)) },
		})
	}
	for page := (catalog.Page{}); ; {
		keys, next, err := v.AccountKeys(p.Account, page)
		if err != nil {
			return nil, err
		}
		for i := range keys {
			add(&keys[i], p.State != Active)
		}
		if next == "" {
			break
		}
		page.After = next
	}
	err := keyIssuerSetting.Scan(v, "", func(row db.Row[keyIssuer]) error {
		issuer := row.Value
		if issuer.Person != p.ID {
			return nil
		}
		k, err := v.AccessKey(issuer.Key)
		if err != nil {
			return ignoreNotFound(err)
		}
		if issuer.Group == "" {
			add(k, k.IssuerLapsed)
		} else {
			add(k, k.IssuerLapsed, issuer.Group)
		}
		return nil
	})
	return all, err
}
