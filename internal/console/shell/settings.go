package shell

import (
	"strings"

	"grange/internal/identity/people"
)

// Purposes are those that the association has programs for, in their order.
func (c *Request) Purposes() (all []people.Purpose) {
	for _, p := range people.Purposes {
		if len(c.server.o.Programs[p]) > 0 {
			all = append(all, p)
		}
	}
	return all
}

// ClientSettings are what who asks enters in a program.
func (c *Request) ClientSettings(purpose people.Purpose) (all []ClientSetting) {
	for _, s := range c.server.o.Programs[purpose] {
		all = append(all, ClientSetting{s.Field, strings.ReplaceAll(s.Value, "{name}", c.Person().Name)})
	}
	return all
}

// ClientSetting is a line that somebody enters in a program.
type ClientSetting struct {
	Field SettingField
	Value string // "{name}" stands for what the person logs in with
}

// SettingField is what programs call a setting.
type SettingField string

// The fields.
const (
	FieldAddress  SettingField = "address"  // a URL
	FieldFiles    SettingField = "files"    // a URL for a file manager
	FieldIncoming SettingField = "incoming" // a server for mail, with its port
	FieldOutgoing SettingField = "outgoing"
	FieldUser     SettingField = "user"
	FieldBase     SettingField = "base" // of names in LDAP
)
