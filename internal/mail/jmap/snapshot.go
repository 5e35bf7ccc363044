package jmap

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strings"

	"grange/internal/mail/mailbox"
)

// snapshot is an account at one moment. The calls of a request share it until one changes something.
type snapshot struct {
	*mailbox.View
	box     *mailbox.Mailbox
	entries []filed // see all
	lookups int     // calls of email before entries was built
}

// filed is an entry with its folder.
type filed struct {
	*mailbox.Entry
	folder *mailbox.Folder
}

// email is the entries of one message; none: there is no such Email.
type email []filed

func (b *batch) snapshot(ctx context.Context, box *mailbox.Mailbox) (*snapshot, error) {
	if b.snapshots[box] == nil {
		view, err := box.View(ctx)
		if err != nil {
			return nil, err
		}
		b.snapshots[box] = &snapshot{View: view, box: box}
	}
	return b.snapshots[box], nil
}

// begin reads the arguments of a call, and gives its account.
func (c *call) begin(ctx context.Context, args ...any) (*snapshot, error) {
	if err := c.read(args...); err != nil {
		return nil, err
	}
	return c.snapshot(ctx, c.box)
}

// stepped notes the outcome of a change that uses one modification sequence.
func (c *call) stepped(err error) error {
	if delete(c.snapshots, c.box); err == nil {
		c.steps++
	}
	return err
}

// visible is false for what IMAP has marked as deleted (RFC 8621, 4.1.1).
func visible(e *mailbox.Entry) bool { return e.Flags&mailbox.Deleted == 0 }

// all are the visible entries in the order of their messages.
func (s *snapshot) all() []filed {
	if s.entries == nil {
		for _, f := range s.Folders {
			s.entries = slices.Grow(s.entries, f.Len())
			for _, e := range f.All() {
				if visible(e) {
					s.entries = append(s.entries, filed{e, f})
				}
			}
		}
		slices.SortFunc(s.entries, func(a, b filed) int { return cmp.Compare(a.Message, b.Message) })
	}
	return s.entries
}

// messages are one entry of each.
func (s *snapshot) messages() []*mailbox.Entry {
	entries := make([]*mailbox.Entry, 0, len(s.all()))
	for i, e := range s.all() {
		if i == 0 || s.entries[i-1].Message != e.Message {
			entries = append(entries, e.Entry)
		}
	}
	return entries
}

// maxSingleLookups is how many messages are looked up one by one, before it pays to sort all entries.
const maxSingleLookups = 256

func (s *snapshot) email(id mailbox.MessageID) (found email) {
	if s.entries == nil && s.lookups < maxSingleLookups {
		s.lookups++
		for e := range mailbox.OfMessage(s.Folders, id) {
			if visible(e.Entry) {
				found = append(found, filed{e.Entry, e.In})
			}
		}
		return found
	}
	all := s.all()
	first := sort.Search(len(all), func(i int) bool { return all[i].Message >= id })
	end := first
	for end < len(all) && all[end].Message == id {
		end++
	}
	return all[first:end]
}

func (s *snapshot) emailByID(id string) email {
	return s.email(parseID[mailbox.MessageID](emailKind, id))
}

func (s *snapshot) folderByID(id string) *mailbox.Folder {
	return s.ByID(parseID[mailbox.FolderID](folderKind, id))
}

var systemKeywords = map[string]mailbox.Flags{
	"$seen": mailbox.Seen, "$flagged": mailbox.Flagged, "$answered": mailbox.Answered, "$draft": mailbox.Draft,
}

// keywords are those that any of its entries has.
func (s *snapshot) keywords(m email) map[string]bool {
	keywords := map[string]bool{}
	for _, e := range m {
		for _, flag := range s.FlagsOf(e.Entry) {
			keywords[strings.ToLower(strings.Replace(flag, `\`, "$", 1))] = true
		}
	}
	return keywords
}

// having is the condition that the message of an entry has a keyword.
func (s *snapshot) having(keyword string) func(*mailbox.Entry) bool {
	flag := systemKeywords[strings.ToLower(keyword)]
	return func(e *mailbox.Entry) bool {
		return slices.ContainsFunc(s.email(e.Message), func(e filed) bool {
			return e.Flags&flag != 0 || s.HasKeyword(e.Entry, keyword)
		})
	}
}

// metadata are the properties of RFC 8621, 4.1.1.
func (s *snapshot) metadata(m email) object {
	folders := map[string]bool{}
	for _, e := range m {
		folders[formatID(folderKind, e.folder.ID)] = true
	}
	o := identify(m[0].Entry)
	o["mailboxIds"], o["keywords"], o["receivedAt"] = folders, s.keywords(m), utcDate(m[0].Received())
	return o
}

// identify gives the properties that the server sets.
func identify(e *mailbox.Entry) object {
	return object{
		"id": formatID(emailKind, e.Message), "blobId": formatID(blobKind, e.Message),
		"threadId": formatID(threadKind, e.Thread), "size": e.Size,
	}
}

// getThreads is Thread/get (RFC 8621, 3.1).
func (c *call) getThreads(ctx context.Context) (any, error) {
	var a getArgs
	s, err := c.begin(ctx, &a)
	if err != nil {
		return nil, err
	}
	wanted := map[uint64]bool{}
	for _, id := range a.IDs {
		wanted[parseID[uint64](threadKind, id)] = true
	}
	entries := slices.DeleteFunc(s.messages(), func(e *mailbox.Entry) bool { return a.IDs != nil && !wanted[e.Thread] })
	slices.SortStableFunc(entries, func(a, b *mailbox.Entry) int { return a.Received().Compare(b.Received()) })
	threads := map[string]object{}
	for _, e := range entries {
		id := formatID(threadKind, e.Thread)
		earlier, _ := threads[id]["emailIds"].([]string)
		if threads[id] = (object{"emailIds": append(earlier, formatID(emailKind, e.Message))}); len(threads) > maxGet {
			return nil, errTooMany
		}
	}
	return c.get(s.state().String(), threads, "emailIds")
}
