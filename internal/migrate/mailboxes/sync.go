package mailboxes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/mail/mailbox"
	"grange/internal/migrate"
)

// minMassDeletion is how many messages a source must have lost, besides more than half of all, to be doubted.
const minMassDeletion = 10

const (
	kindMessages = "messages"
	kindFolders  = "folders"
)

// mailboxSync compares one account with its mailbox here.
type mailboxSync struct {
	run       *migrate.Run
	account   account
	deletions string
	report    *mailboxReport
	store     mailStore

	listing *listing
	state   mailbox.ImportState
	folders []*folderDiff
	// vanished are the folders that the source no longer has.
	vanished []*folderDiff
	// gone finds, by their digests, the records whose messages have left their folders at the source.
	gone map[uint64][]*goneRecord
	// unopenedMessages counts those whose stored content a verification could not read.
	unopenedMessages int
}

// folderDiff is what separates a folder of the source from its ledger.
type folderDiff struct {
	source *sourceFolder // nil: it has vanished
	link   mailbox.FolderLink

	missing   []*sourceMessage
	reflagged []mailbox.RecordChange
	gone      []*goneRecord
	same      int
}

type goneRecord struct {
	mailbox.RecordRef
	size uint32
	// here tells that the message is still in the folder here. moved, that it was found in another folder of the source.
	here, moved bool
}

func (d *folderDiff) name() string {
	if d.source == nil {
		return "a folder that the source no longer has"
	}
	return d.source.Name
}

func (m *mailboxSync) sync(ctx context.Context) error {
	m.listing = newListing(m.report)
	if err := m.store.list(ctx, m.listing); err != nil {
		return err
	}
	if err := m.readState(ctx, true); err != nil {
		return fmt.Errorf("read the state of the mailbox: %w", err)
	}
	if err := m.guardDeletions(); err != nil {
		return err
	}
	if err := m.compare(ctx); err != nil {
		return err
	}
	switch m.run.Mode {
	case migrate.Preview:
		m.preview()
	case migrate.Verify:
		m.verifyStructure()
	case migrate.Apply:
		return m.apply(ctx)
	}
	return nil
}

// readState reads the links of the folders. Without dryRun it makes those that are missing.
func (m *mailboxSync) readState(ctx context.Context, dryRun bool) (err error) {
	in := admin.MailImportFolders{Owner: m.account.owner, DryRun: dryRun}
	in.Account = strings.ToLower(m.account.login)
	for _, f := range m.listing.folders {
		if m.account.owner.Group != "" { // each member has her own subscriptions
			f.Unsubscribed = false
		}
		in.Folders = append(in.Folders, f.SourceFolder)
	}
	if m.account.future {
		m.state.Folders = make([]mailbox.FolderLink, len(in.Folders))
		return nil
	}
	m.state, err = migrate.Call(ctx, m.run.Target, func(c *adminclient.Client) (mailbox.ImportState, error) {
		return c.ImportMailFolders(ctx, in)
	})
	return err
}

// inbox gives the source's inbox with its link.
func (m *mailboxSync) inbox() (*sourceFolder, mailbox.FolderLink) {
	at := slices.IndexFunc(m.listing.folders, func(f *sourceFolder) bool { return f.Name == mailbox.InboxName })
	if at < 0 {
		return new(sourceFolder), mailbox.FolderLink{}
	}
	return m.listing.folders[at], m.state.Folders[at]
}

// guardDeletions keeps a source that was emptied, or a wrong path, from emptying the mailbox here.
func (m *mailboxSync) guardDeletions() error {
	imported := 0
	for _, l := range slices.Concat(m.state.Folders, m.state.Vanished) {
		imported += int(l.Live)
	}
	lost := imported - m.listing.messages
	if m.deletions == deleteAll || lost < minMassDeletion || lost <= imported/2 {
		return nil
	}
	text := fmt.Sprintf("the source has only %d messages, and had %d", m.listing.messages, imported)
	if _, link := m.inbox(); link.ID == 0 {
		return errors.New(text + " in an inbox of another UIDVALIDITY: check the plan, or set deletions = \"all\"")
	}
	if m.deletions == deleteGuarded && !m.report.again {
		m.run.Conflict(m.account.login, text+": nothing is deleted here; set deletions to \"all\" or \"none\"")
	}
	m.deletions = deleteNone
	return nil
}

// mayDelete tells whether the messages that have left a folder at the source are to be deleted here. A folder that has
// vanished counts as deleted only if the account is provably the same as before, and was listed in full.
func (m *mailboxSync) mayDelete(d *folderDiff) bool {
	if d.source != nil || m.deletions == deleteNone {
		return m.deletions != deleteNone
	}
	inbox, _ := m.inbox()
	sameAccount := inbox.UIDValidity != 0 && inbox.UIDValidity == d.link.InboxValidity
	return !m.listing.partial && (sameAccount || m.deletions == deleteAll)
}

func (m *mailboxSync) compare(ctx context.Context) error {
	m.gone = make(map[uint64][]*goneRecord)
	for i, f := range m.listing.folders {
		if refusal := m.state.Folders[i].Refusal; refusal != "" {
			m.run.Conflict(m.report.item(f.Name), refusal)
			continue
		}
		m.folders = append(m.folders, &folderDiff{source: f, link: m.state.Folders[i]})
	}
	for _, l := range m.state.Vanished {
		m.vanished = append(m.vanished, &folderDiff{link: l})
	}
	for _, d := range slices.Concat(m.folders, m.vanished) {
		if err := m.compareFolder(ctx, d); err != nil {
			return fmt.Errorf("%s: %w", d.name(), err)
		}
	}
	return nil
}

// compareFolder reads a ledger page by page. A verification compares the contents on the way.
func (m *mailboxSync) compareFolder(ctx context.Context, d *folderDiff) error {
	unmatched := make(map[uint64]*sourceMessage)
	var check *contentCheck
	if d.source != nil {
		for i := range d.source.messages {
			unmatched[d.source.messages[i].key] = &d.source.messages[i]
		}
		if m.run.Mode == migrate.Verify {
			check = &contentCheck{mailboxSync: m, folder: d}
		}
	}
	for from, more := uint32(0), d.link.Live > 0; more; {
		page, err := migrate.Call(ctx, m.run.Target, func(c *adminclient.Client) (mailbox.ImportRecords, error) {
			return c.ImportedMail(ctx, strconv.FormatUint(uint64(d.link.ID), 10), m.account.owner.Person,
				m.account.owner.Group, strconv.FormatUint(uint64(from), 10), strconv.FormatBool(check != nil))
		})
		if err != nil {
			return fmt.Errorf("list the imported messages: %w", err)
		}
		if check != nil {
			if err := check.comparePage(ctx, page.Records, unmatched); err != nil {
				return err
			}
		}
		for _, r := range page.Records {
			m.compareRecord(d, r, unmatched[r.Key])
			delete(unmatched, r.Key)
		}
		from, more = page.Next, page.Next != 0
	}
	if d.source == nil {
		return nil
	}
	for i := range d.source.messages {
		one := &d.source.messages[i]
		switch {
		case unmatched[one.key] != one:
		case one.size > admin.MaxMailBatchBytes:
			m.report.omit(one.describe(d.source), errMessageTooLarge.Error())
		default:
			d.missing = append(d.missing, one)
		}
	}
	if check != nil {
		check.tell()
	}
	return nil
}

var errMessageTooLarge = fmt.Errorf("the message is larger than %d MiB", admin.MaxMailBatchBytes>>20)

func (m *mailboxSync) compareRecord(d *folderDiff, r mailbox.ImportRecord, at *sourceMessage) {
	switch {
	case at == nil:
		ref := mailbox.RecordRef{Link: d.link.ID, Number: r.Number, Key: r.Key}
		gone := &goneRecord{RecordRef: ref, size: r.Size, here: r.UID != 0}
		d.gone = append(d.gone, gone)
		if d.source != nil || !m.listing.partial {
			m.gone[r.Digest] = append(m.gone[r.Digest], gone)
		}
	case at.flags.sum != r.FlagSum:
		d.reflagged = append(d.reflagged, mailbox.RecordChange{Number: r.Number, Key: r.Key, Flags: at.flags.names})
	default:
		d.same++
	}
}

func (m *mailboxSync) preview() {
	for _, d := range m.folders {
		m.tellFolder(d, d.link.ID == 0)
		var bytes int64
		for _, one := range d.missing {
			bytes += one.size
		}
		m.report.count(kindMessages, migrate.Created, len(d.missing), bytes)
		m.report.count(kindMessages, migrate.Updated, len(d.reflagged), 0)
		m.report.count(kindMessages, migrate.Unchanged, d.same, 0)
	}
	for _, d := range slices.Concat(m.folders, m.vanished) {
		if m.mayDelete(d) {
			m.report.count(kindMessages, migrate.Removed, len(d.gone), 0)
		}
	}
}

// tellFolder counts a folder, and names what its first import does not keep.
func (m *mailboxSync) tellFolder(d *folderDiff, isNew bool) {
	if !isNew {
		m.report.count(kindFolders, migrate.Unchanged, 1, 0)
		return
	}
	m.report.count(kindFolders, migrate.Created, 1, 0)
	item := m.report.item(d.source.Name)
	if d.link.Displaced > 0 {
		m.run.Notice(item, fmt.Sprintf("%d messages that were here before get new UIDs, above those of the source",
			d.link.Displaced))
	}
	if !d.link.Adopts && !m.account.future && len(d.source.messages) > 0 {
		m.run.Notice(item, whyRenumbered(d.source))
	}
}

func whyRenumbered(f *sourceFolder) string {
	if f.UIDValidity == 0 {
		return "the source has no UIDs, so mail clients fetch the folder again"
	}
	return "the source's UIDs may name other messages here, so the folder has new ones: mail clients fetch it again"
}
