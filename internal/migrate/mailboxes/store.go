package mailboxes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/migrate"
)

// mailStore is one account at a source, open for reading.
type mailStore interface {
	// list adds all folders, with their messages in the order in which they are to be stored.
	list(ctx context.Context, to *listing) error
	// fetch visits some messages of a folder in their order. It leaves out those that are gone by now.
	fetch(ctx context.Context, f *sourceFolder, messages []*sourceMessage, visit func(fetchedMessage) error) error
	close()
}

type sourceFolder struct {
	mailbox.SourceFolder
	// location is the folder's name at an IMAP server, or its directory in a Maildir.
	location string
	// levels are those of its name at the source.
	levels   []string
	messages []sourceMessage
}

type sourceMessage struct {
	key      uint64 // its UID, or see mailbox.UnnumberedKey
	size     int64  // may be a little off, or that of a compressed file
	received time.Time
	flags    *flagList
	file     string // in a Maildir, below the folder's directory
}

// fetchedMessage has the content of a message, which the visitor frees, or else the reason why it cannot be read.
type fetchedMessage struct {
	*sourceMessage
	content message.Content
	free    func()
	failure error
}

// flagList is a set of flags, which all messages with these flags share.
type flagList struct {
	names []string
	sum   uint64
}

var errTooManyMessages = fmt.Errorf("a mailbox has at most %d messages", mailbox.EntriesMax)

// listing is all that an account has but the contents.
type listing struct {
	report  *mailboxReport
	folders []*sourceFolder
	// partial tells that some folder could not be listed, so that a missing one need not have been deleted.
	partial bool

	messages  int
	flagLists map[string]*flagList
	refused   map[string]bool // flags that were named
}

func newListing(report *mailboxReport) *listing {
	return &listing{report: report, flagLists: map[string]*flagList{}, refused: map[string]bool{}}
}

// addMessage drops the flags that belong to a session, and names those that cannot be stored.
func (l *listing) addMessage(f *sourceFolder, m sourceMessage, flags []string) error {
	if l.messages == mailbox.EntriesMax {
		return errTooManyMessages
	}
	l.messages++
	key := strings.Join(flags, " ")
	if l.flagLists[key] == nil {
		list := new(flagList)
		for _, name := range flags {
			switch {
			case strings.EqualFold(name, `\Recent`), containsFold(list.names, name):
			case mailbox.ParseFlag(name) != 0, mailbox.IsKeyword(name):
				list.names = append(list.names, name)
			case !l.refused[name]:
				l.refused[name] = true
				l.report.omit(f.Name, fmt.Sprintf("%q is no valid IMAP keyword; the messages are moved without it", name))
			}
		}
		list.sum = mailbox.FlagSum(list.names)
		l.flagLists[key] = list
	}
	m.flags = l.flagLists[key]
	if m.received.Year() < 1000 || m.received.Year() > 9999 {
		m.received = time.Unix(0, 0).UTC()
	}
	f.messages = append(f.messages, m)
	return nil
}

// addFolder gives a folder the name here that comes nearest to the levels of its name at the source.
func (l *listing) addFolder(f *sourceFolder, levels []string) error {
	if len(l.folders) == mailbox.FoldersMax {
		return fmt.Errorf("a mailbox has at most %d folders", mailbox.FoldersMax)
	}
	original := strings.Join(levels, mailbox.Separator)
	f.levels = levels
	levels = slices.Clone(levels)
	for i, level := range levels {
		levels[i] = strings.Map(func(r rune) rune {
			if r == '/' || r < ' ' || r >= 0x7f && r < 0xa0 {
				return '_'
			}
			return r
		}, strings.ToValidUTF8(level, "_"))
		if levels[i] == "" {
			levels[i] = "_"
		}
	}
	if levels[0] == mailbox.SharedName { // under which a person sees the mailboxes of her groups
		levels[0] += "_"
	}
	wanted := strings.Join(levels, mailbox.Separator)
	name, err := mailbox.CleanName(wanted)
	for err == nil && slices.ContainsFunc(l.folders, func(other *sourceFolder) bool { return other.Name == name }) {
		wanted += "_"
		name, err = mailbox.CleanName(wanted)
	}
	if err != nil {
		l.skipFolder(original, errors.New("the name is too long, or has too many levels"))
		return errFolderSkipped
	}
	if wanted != original {
		l.report.notice(original, fmt.Sprintf("the folder is called %q here", name))
	}
	f.Name = name
	l.folders = append(l.folders, f)
	return nil
}

// errFolderSkipped is what addFolder returns for a folder that it has named as left out.
var errFolderSkipped = errors.New("the folder is left out")

func (l *listing) skipFolder(name string, why error) {
	l.partial = true
	l.report.omit(name, why.Error())
}

// dropLast takes back the last folder, whose messages cannot be listed.
func (l *listing) dropLast(why error) {
	last := l.folders[len(l.folders)-1]
	l.folders = l.folders[:len(l.folders)-1]
	l.messages -= len(last.messages)
	l.skipFolder(last.Name, why)
}

// mailboxReport names the findings of one account.
type mailboxReport struct {
	run   *migrate.Run
	login string
	// again is set in the second pass of a run, which does not repeat what the first has said.
	again bool
}

func (r *mailboxReport) item(folder string) string {
	if folder == "" {
		return r.login
	}
	return r.login + ": " + folder
}

func (r *mailboxReport) omit(folder, reason string) {
	if !r.again {
		r.run.Omit(r.item(folder), reason)
	}
}

func (r *mailboxReport) notice(folder, text string) {
	if !r.again {
		r.run.Notice(r.item(folder), text)
	}
}

func (r *mailboxReport) count(kind string, outcome migrate.Outcome, items int, bytes int64) {
	if items > 0 && (!r.again || outcome != migrate.Unchanged) {
		r.run.Count(kind, outcome, int64(items), bytes)
	}
}

// name gives a finding for some messages of a folder, if there are any. Long lists take several findings.
func (r *mailboxReport) name(finding func(item, text string), folder string, keys []uint64, text string) {
	const rangesPerFinding = 100
	var uids []uint32
	for _, key := range keys {
		if key < mailbox.UnnumberedKey {
			uids = append(uids, uint32(key))
		}
	}
	slices.Sort(uids)
	for some := range slices.Chunk(imapwire.SetOf(uids), rangesPerFinding) {
		finding(r.item(folder)+": UID "+some.String(), text)
	}
	if n := len(keys) - len(uids); n > 0 {
		finding(fmt.Sprintf("%s: %d of the messages without a UID", r.item(folder), n), text)
	}
}

// describe names one message.
func (m *sourceMessage) describe(f *sourceFolder) string {
	if m.file != "" {
		return f.Name + ": " + m.file
	}
	return fmt.Sprintf("%s: UID %d", f.Name, m.key)
}
