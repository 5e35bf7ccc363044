package catalog

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/format"
)

// Secrets seals what nobody may read who has nothing but the disks; see seal.Ring. The same secret in the same place
// gives the same bytes.
type Secrets interface {
	SealSecret(plain []byte, place string) []byte
	OpenSecret(sealed []byte, place string) ([]byte, error)
	// IsNewest tells whether it was sealed with the key that is in use now.
	IsNewest(sealed []byte) bool
}

// ErrSealed reports a secret that this node cannot open.
var ErrSealed = errors.New("catalog: this node does not have the key of a secret: all nodes need the same " +
	"encryption_key_file")

const (
	// sealedMark begins a sealed secret, which is text (base64 as in RFC 4648, 5) wherever a plain one would be.
	sealedMark = "sealed:"
	// sealedMax is the longest text of a sealed secret of an access key, in bytes.
	sealedMax = 512
)

// KeySettings begins the names of settings that hold keys for content. They decide about requests, so that a change of
// one is announced like any that narrows, and they are never stored in the clear.
const KeySettings = "secret/kms/"

// PeopleSettings begins the names of settings that say who people are and what they may do. A change of one is
// announced like any that narrows.
const PeopleSettings = "secret/people/"

// RouteSettings begins the names of settings that say which hosts lead to other programs, and who may use these. A
// change of one is announced like any that narrows.
const RouteSettings = "route/"

// AlertSettings begins the names of settings that say where alerts go, and what was told.
const AlertSettings = "secret/alert/"

// PostgresSettings begins the names of settings that describe PostgreSQL clusters, with their passwords.
const PostgresSettings = "secret/postgres/"

// ApplicationSettings begins the names of settings that describe applications, with their secrets.
const ApplicationSettings = "secret/application/"

// secretSettings begin the names of settings whose values are sealed. Every release reads the catalog and backups by
// this rule, so it is part of the stored format and never grows: a new secret goes below "secret/".
var secretSettings = []string{"session-key", "webhook/", "backup/schedule", "secret/"}

// IsSecretSetting reports whether a setting is stored sealed.
func IsSecretSetting(name string) bool {
	for _, s := range secretSettings {
		if strings.HasPrefix(name, s) {
			return true
		}
	}
	return false
}

func keyPlace(keyID string) string    { return "access key " + keyID }
func settingPlace(name string) string { return "setting " + name }

// SetSecrets says with what secrets are sealed from now on, before the client is used. Without it they stand in the
// clear.
func (c *Client) SetSecrets(s Secrets) { c.view.secrets = s }

// mustSeal refuses a secret that may not be stored in the clear where that is what would become of it.
func (c *Client) mustSeal(ctx context.Context) error {
	if c.view.secrets == nil {
		return refuse(
			ErrInvalid,
			"keys by name need a key of the cluster that seals them: set encryption_key_file on all nodes, and start them again",
		)
	}
	return c.Allow(ctx, format.Two)
}

// conceal seals the secrets of a command, unless an older program could meet them, which would take them as they are.
func (c *Client) conceal(cmd *catalogpb.Command) {
	if c.view.secrets == nil {
		return
	}
	if f, err := c.view.Format(); err != nil || f < format.Two {
		return // they are sealed later
	}
	hide := func(plain, place string) string {
		if plain == "" || strings.HasPrefix(plain, sealedMark) {
			return plain
		}
		return sealedMark + base64.RawURLEncoding.EncodeToString(c.view.secrets.SealSecret([]byte(plain), place))
	}
	hideKey := func(k *catalogpb.CreateKey) {
		if k.GetImport() { // the very same key again is no error, however it was stored
			if old, err := c.view.accessKey(k.GetId()); err == nil {
				if plain, err := c.view.open(old.Secret, keyPlace(old.ID)); err == nil && plain == k.GetSecret() {
					k.Secret = old.Secret
				}
			}
		}
		k.Secret = hide(k.GetSecret(), keyPlace(k.GetId()))
	}
	switch m := cmd.GetChange().(type) {
	case *catalogpb.Command_CreateKey:
		hideKey(m.CreateKey)
	case *catalogpb.Command_Ensure:
		hideKey(m.Ensure.GetKey())
	case *catalogpb.Command_UpdateKey:
		if m.UpdateKey.Secret != nil {
			m.UpdateKey.Secret = new(hide(m.UpdateKey.GetSecret(), keyPlace(m.UpdateKey.GetId())))
		}
	case *catalogpb.Command_Batch:
		for _, change := range m.Batch.GetChanges() {
			c.conceal(change)
		}
	case *catalogpb.Command_SetSetting:
		if s := m.SetSetting; s.Value != nil && IsSecretSetting(s.GetName()) {
			s.Value = []byte(hide(string(s.GetValue()), settingPlace(s.GetName())))
		}
	}
}

// open gives a secret in the clear.
func (v View) open(stored, place string) (string, error) {
	text, sealed := strings.CutPrefix(stored, sealedMark)
	switch {
	case !sealed:
		return stored, nil
	case v.secrets == nil:
		return "", fmt.Errorf("%w (%s)", ErrSealed, place)
	}
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return "", fmt.Errorf("%w: %s: %w", ErrCorrupt, place, err)
	}
	plain, err := v.secrets.OpenSecret(raw, place)
	if err != nil {
		return "", fmt.Errorf("%w (%s: %w)", ErrSealed, place, err)
	}
	return string(plain), nil
}

// revealed is a key with its secret in the clear.
func (v View) revealed(k AccessKey, err error) (AccessKey, error) {
	if err != nil {
		return k, err
	}
	k.Secret, err = v.open(k.Secret, keyPlace(k.ID))
	return k, err
}

// isNewest tells whether nothing is to be done about a stored secret.
func (v View) isNewest(stored string) bool {
	text, sealed := strings.CutPrefix(stored, sealedMark)
	raw, err := base64.RawURLEncoding.DecodeString(text)
	return sealed && err == nil && v.secrets.IsNewest(raw)
}

// Reseal seals the secrets that stand in the clear, or under an older key, and tells how many there were. What was
// written over stays on the disks until their databases have been compacted.
func (c *Client) Reseal(ctx context.Context) (sealed int, err error) {
	if c.view.secrets == nil {
		return 0, nil
	}
	if f, err := c.view.Format(); err != nil || f < format.Two {
		return 0, err
	}
	for page := (Page{}); ; {
		keys, next, err := c.view.storedKeys(page)
		if err != nil {
			return sealed, err
		}
		for _, k := range keys {
			if c.view.isNewest(k.Secret) {
				continue
			}
			plain, err := c.view.open(k.Secret, keyPlace(k.ID))
			if err != nil {
				return sealed, err
			}
			_, err = c.updateKey(ctx, &catalogpb.UpdateKey{Id: k.ID, Secret: &plain, ExpectedSecret: &k.Secret})
			if errors.Is(err, ErrConflict) || errors.Is(err, ErrNotFound) {
				continue // it got another one, or is gone
			}
			if err != nil {
				return sealed, err
			}
			sealed++
		}
		if page.After = next; next == "" {
			break
		}
	}
	for _, prefix := range secretSettings {
		more, err := c.resealSettings(ctx, Page{Prefix: prefix})
		if sealed += more; err != nil {
			return sealed, err
		}
	}
	return sealed, nil
}

func (c *Client) resealSettings(ctx context.Context, page Page) (sealed int, err error) {
	for {
		settings, next, err := c.view.storedSettings(page)
		if err != nil {
			return sealed, err
		}
		for _, s := range settings {
			if c.view.isNewest(string(s.Value)) {
				continue
			}
			plain, err := c.view.open(string(s.Value), settingPlace(s.Name))
			if err != nil {
				return sealed, err
			}
			_, err = c.SetSetting(ctx, SettingChange{Name: s.Name, Value: []byte(plain), Expected: &s.Revision})
			if errors.Is(err, ErrConflict) {
				continue
			}
			if err != nil {
				return sealed, err
			}
			sealed++
		}
		if page.After = next; next == "" {
			return sealed, nil
		}
	}
}
