package console

import (
	"context"
	"slices"
	"strings"

	"grange/internal/identity/people"
)

// Devices says where people's phones and computers find their files, calendars and contacts.
type Devices struct {
	// DAV is a URL without a slash at its end; "": it is off.
	DAV string
	// SFTPHost and SFTPPort are empty if that is off. HostKey gives the fingerprint by which clients know it.
	SFTPHost, SFTPPort string
	HostKey            func(context.Context) (string, error)
}

// GNOME is the address of the files as GNOME writes it.
func (d Devices) GNOME() string { return "dav" + strings.TrimPrefix(d.DAV, "http") + "/files/" }

func showDevices(c *call) (err error) {
	p := struct {
		Devices
		Fingerprint string
		Keys        []people.AppPassword
	}{Devices: c.server.o.Devices}
	p.Keys = slices.DeleteFunc(slices.Clone(c.person().AppPasswords), func(a people.AppPassword) bool {
		return a.For != people.ForSSH
	})
	if p.SFTPHost != "" {
		if p.Fingerprint, err = p.HostKey(c.ctx); err != nil {
			return err
		}
	}
	return c.show("devices", p)
}

func showNewSSHKey(c *call) error { return c.show("ssh-key", nil) }

func addSSHKey(c *call) error {
	c.wrong = "key"
	if err := c.server.o.People.AddSSHKey(c.ctx, c.actor(), c.person().ID, c.field("key")); err != nil {
		return err
	}
	return c.done("saved", "/devices")
}

func deleteSSHKey(c *call) error {
	if err := c.server.o.People.DeleteAppPassword(c.ctx, c.actor(), c.person().ID, c.field("key")); err != nil {
		return err
	}
	return c.done("program-deleted", "/devices")
}
