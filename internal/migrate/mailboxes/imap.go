package mailboxes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/spool"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// uidsPerFetch keeps the command short enough for any server (RFC 7162, 4).
const uidsPerFetch = 500

// imapStore reads an account with EXAMINE and BODY.PEEK, which change no flag.
type imapStore struct {
	*imapClient
	user     string
	examined *sourceFolder
	lost     bool // the connection
}

func openIMAP(ctx context.Context, s *server, user string, sp *spool.Spool) (mailStore, error) {
	c, err := dialIMAP(ctx, s, user, sp)
	if err != nil {
		return nil, err
	}
	return &imapStore{imapClient: c, user: user}, nil
}

func (s *imapStore) close() {
	_ = s.writeLine("g LOGOUT") // out of politeness
	s.connection.close()
}

// listedFolder is a LIST or LSUB response.
type listedFolder struct {
	name, separator string
	attributes      []string // in lower case, without the backslash
}

func (f *listedFolder) has(attributes ...string) bool {
	return slices.ContainsFunc(f.attributes, func(a string) bool { return slices.Contains(attributes, a) })
}

func parseListed(p *imapwire.Parser) (f listedFolder, _ error) {
	for range p.List() {
		f.attributes = append(f.attributes, strings.ToLower(strings.TrimPrefix(p.Flag(), `\`)))
	}
	if !p.Space().Take("NIL") {
		f.separator = p.AString()
	}
	f.name = p.Space().Pattern()
	if strings.EqualFold(f.name, mailbox.InboxName) {
		f.name = mailbox.InboxName
	}
	return f, p.Err()
}

// listFolders sends LIST or LSUB, and leaves out the levels that are no folders.
func (s *imapStore) listFolders(command string) (all []listedFolder, _ error) {
	err := s.do(command+` "" "*"`, func(p *imapwire.Parser) (bool, error) {
		if !p.Take(command + " ") {
			return false, nil
		}
		f, err := parseListed(p)
		if len(all) == 10*mailbox.FoldersMax {
			return false, errors.New("too many folders")
		}
		if !f.has("noselect", "nonexistent") {
			all = append(all, f)
		}
		return false, err
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", command, err)
	}
	return all, nil
}

// namespaces are the prefixes of the account's own folders, and of other people's and public ones (RFC 2342).
type namespaces struct{ personal, foreign []string }

func (s *imapStore) readNamespaces() (n namespaces, _ error) {
	if !s.capabilities["NAMESPACE"] {
		return n, nil
	}
	err := s.do("NAMESPACE", func(p *imapwire.Parser) (bool, error) {
		if !p.Take("NAMESPACE") {
			return false, nil
		}
		for _, prefixes := range []*[]string{&n.personal, &n.foreign, &n.foreign} {
			if p.Space().Take("NIL") {
				continue
			}
			for p.Expect("("); p.Peek("("); p.Take(" ") {
				for i := range p.List() {
					if i == 0 {
						*prefixes = append(*prefixes, p.AString())
					} else {
						p.Skip()
					}
				}
			}
			p.Expect(")")
		}
		return false, p.Err()
	})
	if err != nil {
		return n, fmt.Errorf("NAMESPACE: %w", err)
	}
	return n, nil
}

func (n namespaces) isForeign(f *listedFolder) bool {
	return slices.ContainsFunc(n.foreign, func(prefix string) bool {
		return prefix != "" && strings.HasPrefix(f.name+f.separator, prefix)
	})
}

// levels splits a name, without the prefix that all personal folders have, such as "INBOX.".
func (n namespaces) levels(f *listedFolder) []string {
	name := f.name
	if len(n.personal) > 0 {
		name = cmp.Or(strings.TrimPrefix(name, n.personal[0]), name)
	}
	name, _ = imapwire.DecodeUTF7(name) // else it is UTF-8, or has a bare ampersand
	if f.separator == "" {
		return []string{name}
	}
	return strings.Split(name, f.separator)
}

func (s *imapStore) list(_ context.Context, to *listing) error {
	spaces, err := s.readNamespaces()
	if err != nil {
		return err
	}
	all, err := s.listFolders("LIST")
	if err != nil {
		return err
	}
	subscribed, err := s.listFolders("LSUB")
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b listedFolder) int { return compareLocations(a.name, b.name, mailbox.InboxName) })
	for _, listed := range slices.CompactFunc(all, func(a, b listedFolder) bool { return a.name == b.name }) {
		switch {
		case spaces.isForeign(&listed):
			to.report.omit(listed.name, "a shared or public folder: its mail moves with its owner, but not the sharing")
			continue
		case listed.has("all", "flagged", "important"):
			to.report.notice(listed.name, "a virtual folder, which only shows the messages of other folders, is not moved")
			continue
		}
		f := &sourceFolder{location: listed.name}
		f.Unsubscribed = !slices.ContainsFunc(subscribed, func(one listedFolder) bool { return one.name == listed.name })
		for _, role := range specialUses {
			if listed.has(string(role)) {
				f.Role = role
			}
		}
		err := to.addFolder(f, spaces.levels(&listed))
		if err == nil {
			err = s.listMessages(f, to)
		}
		if isRefusal(err) {
			to.dropLast(err)
		} else if err != nil && !errors.Is(err, errFolderSkipped) {
			return fmt.Errorf("%s: %w", listed.name, err)
		}
	}
	return nil
}

// specialUses are the roles that have the name of their attribute in RFC 6154.
var specialUses = []mailbox.Role{mailbox.Archive, mailbox.Drafts, mailbox.Sent, mailbox.Junk, mailbox.Trash}

// compareLocations gives folders one order in every run, with the inbox first, so that each keeps its name here.
func compareLocations(a, b, inbox string) int {
	switch {
	case a == b:
		return 0
	case a == inbox:
		return -1
	case b == inbox:
		return 1
	}
	return strings.Compare(a, b)
}

// examine opens a folder, and gives its numbers and how many messages it has.
func (s *imapStore) examine(f *sourceFolder) (status mailbox.SourceFolder, exists int64, _ error) {
	s.examined = nil
	quoted, ok := imapwire.Quote(f.location, true)
	if !ok {
		return status, 0, &refusalError{"a folder of a name that cannot be sent back"}
	}
	err := s.do("EXAMINE "+quoted, func(p *imapwire.Parser) (bool, error) {
		switch {
		case p.Take("OK [UIDVALIDITY "):
			status.UIDValidity = p.Positive()
		case p.Take("OK [UIDNEXT "):
			status.UIDNext = p.Positive()
		case p.Take("OK [HIGHESTMODSEQ "):
			status.HighestModSeq = uint64(p.Number64())
		case p.PeekAny("0123456789"):
			if n := p.Number64(); p.Take(" EXISTS") {
				exists = n
			}
		}
		return false, p.Err()
	})
	if err == nil {
		s.examined = f
	}
	return status, exists, err
}

func (s *imapStore) listMessages(f *sourceFolder, to *listing) error {
	status, exists, err := s.examine(f)
	f.UIDValidity, f.UIDNext, f.HighestModSeq = status.UIDValidity, status.UIDNext, status.HighestModSeq
	if err != nil || exists == 0 {
		return err
	}
	f.messages = make([]sourceMessage, 0, min(exists, mailbox.EntriesMax))
	err = s.do("UID FETCH 1:* (UID FLAGS INTERNALDATE RFC822.SIZE)", func(p *imapwire.Parser) (bool, error) {
		r, err := parseFetch(p)
		if err != nil || r.uid == 0 || !r.hasDate { // the server may also tell of changed flags
			return false, err
		}
		return false, to.addMessage(f, sourceMessage{key: uint64(r.uid), size: r.size, received: r.received}, r.flags)
	})
	slices.SortFunc(f.messages, func(a, b sourceMessage) int { return cmp.Compare(a.key, b.key) })
	if n := len(f.messages); n > 0 {
		f.UIDNext = max(f.UIDNext, uint32(min(f.messages[n-1].key+1, 1<<32-1)))
	}
	return err
}

// fetchResponse has no UID if the response is of another kind.
type fetchResponse struct {
	uid      uint32
	size     int64
	flags    []string
	hasDate  bool
	received time.Time
	content  message.Content // nil: none, or NIL
}

func parseFetch(p *imapwire.Parser) (r fetchResponse, _ error) {
	if !p.PeekAny("0123456789") {
		return r, nil
	}
	p.Number64()
	if !p.Take(" FETCH ") {
		return r, nil
	}
	for range p.List() {
		switch {
		case p.Take("UID "):
			r.uid = p.Positive()
		case p.Take("RFC822.SIZE "):
			r.size = p.Number64()
		case p.Take("INTERNALDATE "):
			r.hasDate = true
			r.received, _ = time.Parse("_2-Jan-2006 15:04:05 -0700", p.AString()) // else see listing.addMessage
		case p.Take("FLAGS "):
			for range p.List() {
				r.flags = append(r.flags, parseFlag(p))
			}
		case p.Peek("BODY[] {"), p.Peek("BODY[] ~{"):
			r.content = p.Expect("BODY[] ").Literal()
		case p.Peek(`BODY[] "`):
			r.content = strings.NewReader(p.Expect("BODY[] ").AString())
		case p.Take("BODY[] "):
			p.Skip()
		default:
			p.Atom()
			p.Space().Skip()
		}
	}
	if p.Err() != nil {
		return r, fmt.Errorf("a FETCH response of the server is not valid: %w", p.Err())
	}
	return r, nil
}

// parseFlag also reads keywords that are no atoms, so that one of them does not keep a folder from being moved.
func parseFlag(p *imapwire.Parser) string {
	if p.Take(`\`) {
		return `\` + p.Pattern()
	}
	return p.Pattern()
}

func (s *imapStore) fetch(
	ctx context.Context, f *sourceFolder, messages []*sourceMessage, visit func(fetchedMessage) error,
) error {
	// A message that the server cannot read ends the command, or with Dovecot the connection. So after a failure the next
	// message is asked for alone, and is left out if that fails too.
	for size := uidsPerFetch; len(messages) > 0; {
		if err := s.reopen(ctx, f); err != nil {
			return err
		}
		some := messages[:min(size, len(messages))]
		messages = messages[len(some):]
		left, err := s.fetchOnce(some, visit)
		s.lost = errors.Is(err, errConnectionLost)
		switch {
		case err != nil && !s.lost && !isRefusal(err), ctx.Err() != nil:
			return cmp.Or(ctx.Err(), err)
		case err == nil || len(left) == 0:
		case size > 1:
			messages = slices.Concat(left, messages)
			size = 1
			continue
		case !strings.Contains(err.Error(), "EXPUNGEISSUED"):
			failure := fmt.Errorf("the server does not give the message: %w", err)
			if err := s.reopen(ctx, f); err != nil { // it is the server that has failed
				return err
			}
			if err := visit(fetchedMessage{sourceMessage: left[0], failure: failure}); err != nil {
				return err
			}
		}
		size = uidsPerFetch
	}
	return nil
}

// reopen connects again if need be, and examines a folder that was listed.
func (s *imapStore) reopen(ctx context.Context, f *sourceFolder) error {
	if s.lost {
		s.connection.close()
		c, err := dialIMAP(ctx, s.server, s.user, s.reader.Spool)
		if err != nil {
			return err
		}
		*s = imapStore{imapClient: c, user: s.user}
	}
	if s.examined == f {
		return nil
	}
	status, _, err := s.examine(f)
	if err == nil && status.UIDValidity != f.UIDValidity {
		return errors.New("the UIDVALIDITY has changed during the run: run again")
	}
	return err
}

// fetchOnce sends one command, and gives the messages that it has not brought.
func (s *imapStore) fetchOnce(messages []*sourceMessage, visit func(fetchedMessage) error) ([]*sourceMessage, error) {
	waiting := make(map[uint32]*sourceMessage, len(messages))
	uids := make([]uint32, len(messages))
	for i, m := range messages {
		uids[i] = uint32(m.key)
		waiting[uids[i]] = m
	}
	slices.Sort(uids)
	command := fmt.Sprintf("UID FETCH %s (UID BODY.PEEK[])", imapwire.SetOf(uids))
	err := s.do(command, func(p *imapwire.Parser) (bool, error) {
		r, err := parseFetch(p)
		m := waiting[r.uid]
		// Dovecot gives an empty body for a message that was expunged since the folder was opened.
		if err != nil || m == nil || r.content == nil || r.content.Size() == 0 && m.size > 0 {
			return false, err
		}
		delete(waiting, r.uid)
		return true, visit(fetchedMessage{sourceMessage: m, content: r.content, free: p.Close})
	})
	left := slices.DeleteFunc(slices.Clone(messages), func(m *sourceMessage) bool { return waiting[uint32(m.key)] == nil })
	return left, err
}
