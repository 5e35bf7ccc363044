package catalog

import (
	"context"
	"slices"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// Batch are changes that are made together or not at all: see Client.Change. No two may be about the same thing.
type Batch struct{ changes []*catalogpb.Command }

// Set sets, or deletes, a setting.
func (b *Batch) Set(s SettingChange) { b.changes = append(b.changes, s.command()) }

// CreateAccount makes an account, and gives the id that it will have.
func (b *Batch) CreateAccount(name, description string, bytesMax int64) id.Account {
	a := newAccountID()
	b.changes = append(b.changes, &catalogpb.Command{Change: &catalogpb.Command_CreateAccount{
		CreateAccount: &catalogpb.CreateAccount{Id: a[:], Name: name, Description: description, LimitBytes: bytesMax},
	}})
	return a
}

// UpdateAccount changes an account that was there before.
func (b *Batch) UpdateAccount(a id.Account, u AccountUpdate) {
	b.changes = append(b.changes, u.command(a))
}

// Change makes the changes of a batch, all or none, and gives the revision that settings have by it. The errors are
// those of the single changes.
func (c *Client) Change(ctx context.Context, b *Batch) (revision uint64, err error) {
	if err := c.Allow(ctx, format.Three); err != nil {
		return 0, err
	}
	r, err := c.propose(ctx, &catalogpb.Command{Change: &catalogpb.Command_Batch{
		Batch: &catalogpb.Batch{Changes: b.changes},
	}})
	return r.GetNumber(), err
}

// With returns a client for one change of keys, grants or users, which is made together with that of a setting, or not
// at all. Calls add up. It needs format 3.
func (c *Client) With(s SettingChange) *Client {
	both := *c
	both.with = append(slices.Clip(c.with), s)
	return &both
}
