package migrate

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// The format is that of RFC 4155, with the reversible quoting of "mboxrd".

// fromLine begins a message. Thunderbird writes it without a date.
var fromLine = regexp.MustCompile(`^From (?:\S*\s+(.*\d\d:\d\d.*?))?\s*$`)

// quotedFrom tells how many ">" stand before "From " in a line; -1: it is no such line.
func quotedFrom(line []byte) int {
	if rest := bytes.TrimLeft(line, ">"); bytes.HasPrefix(rest, []byte("From ")) {
		return len(line) - len(rest)
	}
	return -1
}

// statusLetters are those of the fields Status and X-Status, in the order of the bits of mailbox.Flags.
const statusLetters = "AFDRT"

func flagsByLetters(letters, text string) (flags mailbox.Flags) {
	for i, letter := range letters {
		if strings.ContainsRune(text, letter) {
			flags |= 1 << i
		}
	}
	return flags
}

func lettersOf(letters string, flags mailbox.Flags) (text []byte) {
	for i := range len(letters) {
		if flags&(1<<i) != 0 {
			text = append(text, letters[i])
		}
	}
	return text
}

// mboxMessage is one that is being read.
type mboxMessage struct {
	*text
	received time.Time
	status   message.Header // the fields for flags that stand before all others: they belong to the file
	blank    []byte         // the empty line before this one, which belongs to the file if a message follows
}

func (in *fileImport) mbox(ctx context.Context, folder string, r *bufio.Reader) error {
	var m *mboxMessage
	for begins := true; ; {
		line, err := r.ReadSlice('\n')
		ends, whole := errors.Is(err, io.EOF), err == nil
		if !whole && !ends && !errors.Is(err, bufio.ErrBufferFull) {
			if m != nil {
				m.file.Close()
			}
			return err
		}
		next := m == nil || begins && whole && quotedFrom(line) == 0 && fromLine.Match(line)
		if !next && len(line) > 0 {
			m.line(line, begins)
		}
		if m != nil && (next || ends) {
			place := func(h message.Header, n *mailbox.NewMessage) string {
				return describe(append(m.status, h...), n, folder)
			}
			if err := in.take(ctx, m.text, mailbox.NewMessage{Received: m.received}, place); err != nil {
				return err
			}
		}
		if ends {
			return nil
		}
		if begins = whole; next {
			m = &mboxMessage{text: in.newText(), received: dateOf(line)}
		}
	}
}

func dateOf(line []byte) time.Time {
	for _, layout := range []string{time.ANSIC, time.RubyDate, time.ANSIC + " -0700"} {
		if t, err := time.Parse(layout, string(fromLine.ReplaceAll(line, []byte("$1")))); err == nil {
			return t
		}
	}
	return time.Time{}
}

// line takes a line, or a piece of one.
func (m *mboxMessage) line(line []byte, begins bool) {
	m.write(m.blank)
	switch m.blank = nil; {
	case !begins:
		m.write(line)
	case m.lines == 0 && len(m.status) < 4096 && line[len(line)-1] == '\n' &&
		slices.ContainsFunc([]string{"Status", "X-Status", "X-Keywords"}, message.Field(line).Is):
		m.status = append(m.status, line...)
	case string(line) == "\n" || string(line) == "\r\n":
		m.blank = bytes.Clone(line)
	case quotedFrom(line) > 0:
		m.write(line[1:])
	default:
		m.write(line)
	}
}

// describe reads what mutt, Dovecot, Thunderbird and Gmail note in a header, and gives the folder.
func describe(h message.Header, m *mailbox.NewMessage, folder string) string {
	flags, keywords := flagsByLetters(statusLetters, h.Get("Status")+h.Get("X-Status")), h.Get("X-Keywords")
	labels := strings.Split(strings.ToLower(h.Text("X-Gmail-Labels")), ",")
	has := func(names ...string) bool {
		return slices.ContainsFunc(labels, func(l string) bool { return slices.Contains(names, l) })
	}
	switch bits, err := strconv.ParseUint(h.Get("X-Mozilla-Status"), 16, 16); {
	case bytes.HasPrefix(h, []byte("Status:")): // the others are from an earlier move
	case err == nil:
		flags, keywords = 0, h.Get("X-Mozilla-Keys")
		for i, f := range []mailbox.Flags{mailbox.Seen, mailbox.Answered, mailbox.Flagged, mailbox.Deleted} {
			if bits&(1<<i) != 0 {
				flags |= f
			}
		}
	case labels[0] != "":
		if folder = "Archive"; !has("unread", "non lus") {
			flags |= mailbox.Seen
		}
		if has("starred", "suivis") {
			flags |= mailbox.Flagged
		}
		if i := slices.IndexFunc(labels, func(l string) bool { return usualRoles[l] != "" }); i >= 0 {
			folder = labels[i]
		}
	}
	m.Flags = append(flags.Names(), strings.Fields(strings.ReplaceAll(keywords, ",", " "))...)
	return folder
}

// eachMessage visits those of a folder. Those that are locked come as the note that says so.
func eachMessage(
	ctx context.Context, m *mailbox.Mailbox, f *mailbox.Folder, visit func(*mailbox.Entry, io.Reader) error,
) error {
	const perCheck = 100 // messages, after which the login is checked again
	some := func(from int) error {
		r, err := m.Reader(ctx)
		if err != nil {
			return err
		}
		defer r.Close()
		for i := from; i < min(from+perCheck, f.Len()); i++ {
			c, err := r.Open(ctx, f.At(i))
			if err != nil {
				return err
			}
			err = visit(f.At(i), message.Reader(c))
			if c.Close(); err != nil {
				return err
			}
		}
		return nil
	}
	for from := 0; from < f.Len(); from += perCheck {
		if err := some(from); err != nil {
			return err
		}
	}
	return nil
}

// WriteMboxes adds each folder to an archive, as the file mail/NAME.mbox. Lines end with LF there.
func WriteMboxes(ctx context.Context, m *mailbox.Mailbox, archive *zip.Writer, now time.Time) error {
	v, err := m.View(ctx)
	if err != nil {
		return err
	}
	for _, f := range v.Folders {
		file, err := archive.CreateHeader(&zip.FileHeader{
			Name: "mail/" + escapeName(f.Name) + ".mbox", Method: zip.Deflate, Modified: now,
		})
		if err != nil {
			return err
		}
		w := bufio.NewWriter(file)
		err = eachMessage(ctx, m, f, func(e *mailbox.Entry, content io.Reader) error {
			_, _ = fmt.Fprintf(w, "From MAILER-DAEMON %s\nStatus: %sO\nX-Status: %s\nX-Keywords: %s\n", // see Flush
				e.Received().UTC().Format(time.ANSIC), lettersOf(statusLetters, e.Flags&mailbox.Seen),
				lettersOf(statusLetters, e.Flags&^mailbox.Seen), strings.Join(v.FlagsOf(e)[len(e.Flags.Names()):], " "))
			return errors.Join(writeQuoted(w, bufio.NewReader(content)), w.Flush())
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// writeQuoted writes a message and the empty line after it. Errors of w are left to its Flush.
func writeQuoted(w *bufio.Writer, r *bufio.Reader) error {
	for begins := true; ; {
		line, more, err := r.ReadLine()
		if errors.Is(err, io.EOF) {
			return w.WriteByte('\n')
		}
		if err != nil {
			return err
		}
		if begins && quotedFrom(line) >= 0 {
			_ = w.WriteByte('>')
		}
		_, _ = w.Write(line)
		if begins = !more; begins {
			_ = w.WriteByte('\n')
		}
	}
}
