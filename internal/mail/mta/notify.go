package mta

import (
	"bytes"
	"cmp"
	"context"
	"net/mail"
	"slices"

	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
)

// ErrNoOwnDomain reports that the association has none to write from.
var ErrNoOwnDomain = dsn.New(550, "5.3.5 the association has no mail domain")

// Notify is Send for a letter to one recipient, from the postmaster of the association under a name.
func (m *MTA) Notify(ctx context.Context, name string, letter message.Draft, once string) error {
	domains, err := m.Domains(ctx)
	i := slices.IndexFunc(domains, func(d *Domain) bool { return d.Owner == Owner{} })
	if i < 0 {
		return cmp.Or(err, error(ErrNoOwnDomain))
	}
	letter.From = &mail.Address{Name: name, Address: "postmaster@" + domains[i].Name}
	letter.Date, letter.Fields = m.o.Now(), map[string]string{"Auto-Submitted": "auto-generated"}
	var out bytes.Buffer
	if err := letter.Write(&out); err != nil {
		return err
	}
	return m.Send(ctx, []string{letter.To[0].Address}, bytes.NewReader(out.Bytes()), once)
}
