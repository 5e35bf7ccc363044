package mta

import (
	"context"
	"slices"

	"grange/internal/identity/userdata"
	"grange/internal/mail/mailbox"
)

func (m *MTA) carriedLimits() userdata.CarriedSettings {
	read := func(_ context.Context, t *userdata.Transfer) (*Limits, error) {
		l, _, err := findSetting(t.Owner.Catalog, limitsSettings, t.Owner.ID)
		if l != nil {
			l.Person = ""
		}
		return l, err
	}
	write := func(ctx context.Context, t *userdata.Transfer, l *Limits) error {
		return m.ChangeLimits(ctx, t.By, t.Owner.ID, LimitsChange{&l.PerHour, &l.PerDay, &l.Stopped})
	}
	return userdata.CarriedSettings{
		userdata.CarryIfUnset("mail-limits", userdata.OfAssociation|userdata.OfPeople, read, write),
	}
}

// allowListTransfer exports and imports the operators' allow list, and those of mailboxes.
type allowListTransfer struct {
	mta       *MTA
	mailboxes *mailbox.Service
}

func (a allowListTransfer) settings() userdata.CarriedSettings {
	return userdata.CarriedSettings{
		userdata.Carry("allow-list", userdata.OfAssociation|userdata.OfPeople|userdata.OfGroups, a.read, a.addMissing),
	}
}

func transferredMailbox(t *userdata.Transfer) (o mailbox.Owner) {
	o.Person, o.Group = t.Owner.IDs()
	return o
}

func (a allowListTransfer) read(ctx context.Context, t *userdata.Transfer) ([]AllowEntry, error) {
	if t.Owner.ID == "" {
		return a.mta.AllowList(ctx)
	}
	if exists, err := a.mailboxes.Exists(ctx, transferredMailbox(t)); !exists {
		return nil, err
	}
	settings, err := a.mailboxes.Settings(ctx, transferredMailbox(t))
	if err != nil {
		return nil, err
	}
	l, err := readOwnAllowList(ctx, settings)
	if err != nil {
		return nil, err
	}
	return l.Entries, nil
}

func (a allowListTransfer) addMissing(ctx context.Context, t *userdata.Transfer, entries []AllowEntry) (bool, error) {
	present, err := a.read(ctx, t)
	entries = slices.DeleteFunc(entries, func(e AllowEntry) bool { return slices.Contains(present, e) })
	for i := 0; i < len(entries) && err == nil && !t.DryRun; i++ {
		err = a.add(ctx, t, entries[i])
	}
	return len(entries) > 0, err
}

func (a allowListTransfer) add(ctx context.Context, t *userdata.Transfer, entry AllowEntry) error {
	if t.Owner.ID == "" {
		return a.mta.SetAllowed(ctx, t.By, entry, true)
	}
	settings, err := a.mailboxes.Settings(ctx, transferredMailbox(t))
	if err != nil {
		return err
	}
	return a.mta.setOwnAllowed(ctx, settings, entry, true)
}
