package mailboxes

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/panics"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/migrate"
)

// maxBatchBytes ends a batch. A larger message is a batch by itself.
const maxBatchBytes = 4 << 20

// needsFinish tells that a folder lacks the UIDVALIDITY or the UIDNEXT of its source.
func (d *folderDiff) needsFinish() bool {
	return !d.link.Complete || d.link.Adopts && d.link.UIDNext < d.source.UIDNext
}

func (d *folderDiff) isSettled() bool {
	return len(d.missing)+len(d.reflagged)+len(d.gone) == 0 && !d.needsFinish() &&
		d.link.Unsubscribed == d.source.Unsubscribed
}

// apply copies before it deletes, so that a message that was moved at the source is in some folder here at all times.
func (m *mailboxSync) apply(ctx context.Context) error {
	before := m.state
	if len(m.vanished) > 0 || slices.ContainsFunc(m.folders, func(d *folderDiff) bool { return !d.isSettled() }) {
		if err := m.readState(ctx, false); err != nil {
			return fmt.Errorf("create the folders: %w", err)
		}
	}
	for _, d := range m.folders {
		at := slices.Index(m.listing.folders, d.source)
		records := d.link.Records // as they were listed: the cluster refuses a batch if another run has added any since
		d.link = m.state.Folders[at]
		d.link.Records = records
		m.tellFolder(d, before.Folders[at].ID == 0)
		if before.Folders[at].Adopts && !d.link.Adopts {
			m.run.Notice(m.report.item(d.source.Name), whyRenumbered(d.source))
		}
		if d.link.Unsubscribed != d.source.Unsubscribed {
			m.report.omit(d.source.Name, sealedSubscription)
		}
		if err := m.applyFolder(ctx, d); err != nil {
			return fmt.Errorf("%s: %w", d.source.Name, err)
		}
	}
	for _, d := range slices.Concat(m.folders, m.vanished) {
		if err := m.expungeGone(ctx, d); err != nil {
			return fmt.Errorf("%s: %w", d.name(), err)
		}
	}
	return nil
}

const (
	sealedSubscription = "the subscription cannot be changed, because the member has logged in and hers are sealed"
	lostKeywords       = "some keywords are left out: a message has at most 64, and a mailbox 1000"
)

func (m *mailboxSync) applyFolder(ctx context.Context, d *folderDiff) error {
	if len(d.missing) > 0 {
		if err := m.copyMissing(ctx, d); err != nil {
			return err
		}
	}
	if d.needsFinish() {
		if _, err := m.update(ctx, mailbox.ImportUpdate{Link: d.link.ID, Finish: max(1, d.source.UIDNext)}); err != nil {
			return fmt.Errorf("set the UIDVALIDITY: %w", err)
		}
	}
	for changes := range slices.Chunk(d.reflagged, mailbox.MaxImportChanges) {
		result, err := m.update(ctx, mailbox.ImportUpdate{Link: d.link.ID, Changes: changes})
		if err != nil {
			return fmt.Errorf("change flags: %w", err)
		}
		m.report.name(m.run.Omit, d.name(), result.LostKeywords, lostKeywords)
		m.report.count(kindMessages, migrate.Updated, len(changes), 0)
	}
	m.report.count(kindMessages, migrate.Unchanged, d.same, 0)
	return nil
}

func (m *mailboxSync) update(ctx context.Context, u mailbox.ImportUpdate) (mailbox.UpdateResult, error) {
	return migrate.Call(ctx, m.run.Target, func(c *adminclient.Client) (mailbox.UpdateResult, error) {
		return c.UpdateImportedMail(ctx, admin.MailImportUpdate{Owner: m.account.owner, ImportUpdate: u})
	})
}

func (m *mailboxSync) expungeGone(ctx context.Context, d *folderDiff) error {
	var changes []mailbox.RecordChange
	var doubtful []uint64
	for _, r := range d.gone {
		switch {
		case r.moved:
		case m.mayDelete(d):
			changes = append(changes, mailbox.RecordChange{Number: r.Number, Key: r.Key, Expunged: true})
		default:
			doubtful = append(doubtful, r.Key)
		}
	}
	if m.deletions != deleteNone && !m.listing.partial && !m.report.again {
		m.report.name(m.run.Conflict, d.name(), doubtful, doubtfulDeletion)
	}
	for some := range slices.Chunk(changes, mailbox.MaxImportChanges) {
		result, err := m.update(ctx, mailbox.ImportUpdate{Link: d.link.ID, Changes: some})
		if err != nil {
			return fmt.Errorf("expunge: %w", err)
		}
		m.report.name(m.run.Conflict, d.name(), result.Kept, "deleted at the source, but kept: the member has changed it")
		m.report.count(kindMessages, migrate.Removed, len(some)-len(result.Kept), 0)
	}
	if d.source != nil || len(doubtful) > 0 || m.listing.partial {
		return nil
	}
	if _, err := m.update(ctx, mailbox.ImportUpdate{Link: d.link.ID, Unlink: true}); err != nil {
		return fmt.Errorf("remove the folder: %w", err)
	}
	m.report.count(kindFolders, migrate.Removed, 1, 0)
	return nil
}

const doubtfulDeletion = "not deleted here, because no UIDVALIDITY shows that the source is the same mailbox as " +
	"before: set deletions to \"all\" or \"none\""

// messageBatch is messages that are fetched, and not yet uploaded.
type messageBatch struct {
	messages []mailbox.ImportMessage
	frees    []func()
	bytes    int64
}

func (b *messageBatch) free() {
	for _, free := range b.frees {
		free()
	}
}

// folderCopy uploads the batches of one folder.
type folderCopy struct {
	*mailboxSync
	folder     *folderDiff
	renumbered []uint64
}

// copyMissing fetches the next batch while the last one is uploaded.
func (m *mailboxSync) copyMissing(ctx context.Context, d *folderDiff) error {
	c := &folderCopy{mailboxSync: m, folder: d}
	batches := make(chan *messageBatch)
	together, ctx := errgroup.WithContext(ctx)
	together.Go(func() (err error) {
		defer panics.Recover("mail migration", &err)
		defer close(batches)
		return c.fetchBatches(ctx, batches)
	})
	together.Go(func() (err error) {
		defer panics.Recover("mail migration", &err)
		for b := range batches {
			if err := c.upload(ctx, b); err != nil {
				return fmt.Errorf("store messages: %w", err)
			}
		}
		return nil
	})
	err := together.Wait()
	why := "new UIDs, because mail has arrived here meanwhile and UIDs must ascend: mail clients fetch these again"
	if d.link.UIDValidity == 0 {
		why = "stored in INBOX, because the member has deleted the folder here"
	}
	m.report.name(m.run.Notice, d.name(), c.renumbered, why)
	return err
}

func (c *folderCopy) fetchBatches(ctx context.Context, to chan<- *messageBatch) error {
	batch := new(messageBatch)
	defer func() { batch.free() }()
	send := func() error {
		if len(batch.messages) == 0 {
			return nil
		}
		select {
		case to <- batch:
			batch = new(messageBatch)
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := c.store.fetch(ctx, c.folder.source, c.folder.missing, func(f fetchedMessage) error {
		if f.failure != nil {
			c.report.omit(f.describe(c.folder.source), f.failure.Error())
			return nil //nolint:nilerr // the message is named, and the folder goes on
		}
		size := f.content.Size()
		var err error
		if len(batch.messages) == mailbox.MaxImportMessages || batch.bytes+size > maxBatchBytes {
			err = send()
		}
		batch.frees = append(batch.frees, f.free)
		if err != nil {
			return err
		}
		one := mailbox.ImportMessage{Key: f.key, Size: size, Received: f.received, Flags: f.flags.names, Content: f.content}
		one.Replaces, err = c.findMoved(f.content)
		batch.messages = append(batch.messages, one)
		batch.bytes += size
		return err
	})
	if err != nil {
		return err
	}
	return send()
}

func digestOf(c message.Content) (uint64, error) {
	sum := sha256.New()
	_, err := io.CopyBuffer(sum, message.Reader(c), make([]byte, min(c.Size()+1, 32<<10)))
	return mailbox.DigestOf(sum), err
}

// findMoved gives the record of a message with the same content that has left its folder at the source; nil: none has.
func (m *mailboxSync) findMoved(c message.Content) (*mailbox.RecordRef, error) {
	if len(m.gone) == 0 {
		return nil, nil
	}
	digest, err := digestOf(c)
	same := m.gone[digest]
	if err != nil || len(same) == 0 || int64(same[0].size) != c.Size() {
		return nil, err
	}
	m.gone[digest] = same[1:]
	same[0].moved = true
	return &same[0].RecordRef, nil
}

func (c *folderCopy) upload(ctx context.Context, b *messageBatch) error {
	defer b.free()
	link := &c.folder.link
	in := admin.MailImportBatch{
		Owner: c.account.owner, ImportBatch: mailbox.ImportBatch{Link: link.ID, At: link.Records, Messages: b.messages},
	}
	result, err := migrate.Call(ctx, c.run.Target, func(api *adminclient.Client) (mailbox.ImportResult, error) {
		return api.ImportMailMessages(ctx, in)
	})
	if err != nil {
		return err
	}
	link.Records += uint32(len(b.messages))
	moved := 0
	for i, uid := range result.UIDs {
		one := &b.messages[i]
		if one.Replaces != nil {
			moved++
		}
		expected := link.Adopts && one.Key < mailbox.UnnumberedKey
		if uid != 0 && (expected && uint64(uid) != one.Key || link.UIDValidity == 0) {
			c.renumbered = append(c.renumbered, one.Key)
		}
	}
	c.report.name(c.run.Omit, c.folder.name(), result.LostKeywords, lostKeywords)
	c.report.count(kindMessages, migrate.Created, len(b.messages)-moved, b.bytes)
	c.report.count(kindMessages, migrate.Updated, moved, 0)
	return nil
}
