package mailboxes

import (
	"context"
	"fmt"
	"slices"

	"grange/internal/mail/mailbox"
	"grange/internal/migrate"
)

// contentCheck compares the messages of one folder with the source's.
type contentCheck struct {
	*mailboxSync
	folder *folderDiff

	// The keys of the messages with each kind of finding.
	otherContent, otherDate, renumbered []uint64
	unopened, changedHere, goneHere     int
}

func (c *contentCheck) comparePage(
	ctx context.Context, page []mailbox.ImportRecord, atSource map[uint64]*sourceMessage,
) error {
	records := make(map[uint64]*mailbox.ImportRecord)
	var messages []*sourceMessage
	for i := range page {
		r := &page[i]
		switch {
		case atSource[r.Key] == nil:
		case r.UID == 0:
			c.goneHere++
		default:
			records[r.Key] = r
			messages = append(messages, atSource[r.Key])
		}
	}
	if len(messages) == 0 {
		return nil
	}
	return c.store.fetch(ctx, c.folder.source, messages, func(f fetchedMessage) error {
		if f.failure != nil {
			c.report.omit(f.describe(c.folder.source), "cannot be compared: "+f.failure.Error())
			return nil
		}
		defer f.free()
		return c.compareMessage(records[f.key], f)
	})
}

func (c *contentCheck) compareMessage(r *mailbox.ImportRecord, f fetchedMessage) error {
	digest, err := digestOf(f.content)
	if err != nil {
		return fmt.Errorf("read %s: %w", f.describe(c.folder.source), err)
	}
	switch {
	case digest != r.Digest || f.content.Size() != int64(r.Size):
		c.otherContent = append(c.otherContent, r.Key)
	case f.received.Unix() != r.Received:
		c.otherDate = append(c.otherDate, r.Key)
	case f.flags.sum == r.FlagSum:
		c.report.count(kindMessages, migrate.Unchanged, 1, f.content.Size())
	}
	if c.folder.link.Adopts && r.Key < mailbox.UnnumberedKey && uint64(r.UID) != r.Key {
		c.renumbered = append(c.renumbered, r.Key)
	}
	if !r.Opened {
		c.unopened++
	}
	if r.Changed {
		c.changedHere++
	}
	return nil
}

func (c *contentCheck) tell() {
	name := c.folder.name()
	c.report.name(c.run.Differ, name, c.otherContent, "the content differs")
	c.report.name(c.run.Differ, name, c.otherDate, "the date differs")
	c.report.name(c.run.Notice, name, c.renumbered, "equal, but under new UIDs here")
	if c.changedHere+c.goneHere > 0 {
		c.report.notice(name, fmt.Sprintf("the member has changed the flags of %d messages here, and moved or deleted %d",
			c.changedHere, c.goneHere))
	}
	c.unopenedMessages += c.unopened
}

// verifyStructure names all differences but those of contents and dates.
func (m *mailboxSync) verifyStructure() {
	for _, d := range m.folders {
		m.verifyFolder(d)
		var missing, reflagged []uint64
		for _, one := range d.missing {
			if one.key >= mailbox.UnnumberedKey {
				m.run.Differ(m.report.item(one.describe(d.source)), "missing here")
			} else {
				missing = append(missing, one.key)
			}
		}
		for _, change := range d.reflagged {
			reflagged = append(reflagged, change.Key)
		}
		m.report.name(m.run.Differ, d.name(), missing, "missing here")
		m.report.name(m.run.Differ, d.name(), reflagged, "the flags differ")
	}
	for _, d := range slices.Concat(m.folders, m.vanished) {
		var left []uint64
		for _, r := range d.gone {
			if r.here && m.deletions != deleteNone && (d.source != nil || !m.listing.partial) {
				left = append(left, r.Key)
			}
		}
		m.report.name(m.run.Differ, d.name(), left, "gone from the source, and still here")
	}
	if m.unopenedMessages > 0 {
		m.report.notice("", fmt.Sprintf("%d messages are sealed to the member and cannot be opened: they were compared by "+
			"the checksums taken when they were stored", m.unopenedMessages))
	}
}

func (m *mailboxSync) verifyFolder(d *folderDiff) {
	f, link := d.source, d.link
	item := m.report.item(f.Name)
	switch {
	case link.ID == 0:
		m.run.Differ(item, "the folder was never imported")
		return
	case link.UIDValidity == 0:
		m.run.Notice(item, "the member has deleted the folder here")
		return
	case !link.Complete:
		m.run.Differ(item, "the first copy has not ended, so the folder lacks the source's UIDVALIDITY")
	case link.Unsubscribed != f.Unsubscribed:
		m.run.Differ(item, "the subscription differs")
	case !link.Adopts || link.UIDValidity != f.UIDValidity:
		if len(f.messages) > 0 {
			m.run.Notice(item, whyRenumbered(f))
		}
		m.report.count(kindFolders, migrate.Unchanged, 1, 0)
	case link.UIDNext < f.UIDNext:
		m.run.Differ(item, fmt.Sprintf("UIDNEXT is %d here, and %d at the source", link.UIDNext, f.UIDNext))
	default:
		m.report.count(kindFolders, migrate.Unchanged, 1, 0)
	}
	if f.Role != "" && f.Role != link.Role {
		m.run.Notice(item, fmt.Sprintf("it is the folder for %q at the source, but not here", f.Role))
	}
}
