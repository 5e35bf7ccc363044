package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// File is one that may hold mail.
type File struct {
	Path     string    // with slashes
	Modified time.Time // zero: not known
	Content  io.Reader
}

// fileImport is an import from files.
type fileImport struct {
	*writer
	report     FileReport
	keywords   map[string]*maildirKeywords // by the folder's directory
	mboxBuffer *bufio.Reader

	uploadedBytes, unpackedBytes int64
}

// Files imports mbox files, the files of Maildirs, single messages (.eml, .emlx), and tar or ZIP archives of such. Each
// may be compressed. next gives one file after the other, and then io.EOF. The report names everything that was left
// out; it is also kept for LastReport. The error is admission.ErrBusy when too many imports run.
func (i *Importer) Files(ctx context.Context, m *mailbox.Mailbox, next func() (File, error)) (FileReport, error) {
	ctx, w, err := i.begin(ctx, m)
	if err != nil {
		return FileReport{}, err
	}
	defer w.end()
	in := &fileImport{writer: w, keywords: make(map[string]*maildirKeywords)}
	err = in.importAll(ctx, next)
	in.report.Done = w.Done
	in.report.At = i.o.Now()
	if err != nil || in.report.IsEmpty() {
		return in.report, err
	}
	return in.report, i.saveReport(ctx, m, &in.report)
}

func (in *fileImport) importAll(ctx context.Context, next func() (File, error)) error {
	for {
		f, err := next()
		if err == io.EOF { //nolint:errorlint // one that is wrapped says that something broke off
			return in.flush(ctx)
		}
		if err != nil {
			return err
		}
		if err := in.importUpload(ctx, f); err != nil {
			return err
		}
	}
}

// peek returns up to n bytes without consuming them. All our sources repeat an error at the next read.
func peek(r *bufio.Reader, n int) []byte {
	front, _ := r.Peek(n)
	return front
}

func hasAt(r *bufio.Reader, offset int, text string) bool {
	front := peek(r, offset+len(text))
	return len(front) > offset && string(front[offset:]) == text
}

func skipPrefix(r *bufio.Reader, prefix string) bool {
	if !hasAt(r, 0, prefix) {
		return false
	}
	_, _ = r.Discard(len(prefix)) // they are buffered
	return true
}

func skipBlankLines(r *bufio.Reader) {
	for skipped := true; skipped; {
		skipped = skipPrefix(r, "\n") || skipPrefix(r, "\r")
	}
}

// importPlain imports a file that is neither compressed nor an archive, or reports why it does not.
func (in *fileImport) importPlain(ctx context.Context, f File, r *bufio.Reader) error {
	dir, name := path.Split(f.Path)
	isMaildir := isMaildirMessage(f.Path, r)
	if !isMaildir { // where a message may well begin with an empty header
		skipPrefix(r, "\ufeff")
		skipBlankLines(r)
	}
	switch extension := strings.ToLower(path.Ext(name)); {
	case strings.HasPrefix(name, "._"): // macOS keeps a file's attributes under its name with this prefix
		in.report.add(SkippedItem{Path: f.Path, Reason: NoMail})
	case len(peek(r, 1)) == 0:
		in.report.add(SkippedItem{Path: f.Path, Reason: EmptyFile})
	case name == keywordsFile:
		return in.readKeywords(f.Path, r)
	case extension == ".emlx":
		return in.importEmlx(ctx, f, r)
	case isMaildir && !isBinary(r):
		m := in.newMessage(f.Path, path.Dir(path.Clean(dir)))
		m.received = f.Modified
		return in.importSingle(ctx, m, r, in.readMaildirName(m, name))
	case extension == ".eml" && !isBinary(r):
		m := in.newMessage(f.Path, dir)
		m.flags = mailbox.Seen.Names()
		return in.importSingle(ctx, m, r, true)
	case isMbox(r):
		return in.importMbox(ctx, f.Path, r)
	default:
		in.report.add(SkippedItem{Path: f.Path, Reason: reasonToSkip(f.Path, r)})
	}
	return nil
}

// isMaildirMessage goes by the directory, unless the file is an mbox that somebody keeps in a folder called "new". A
// Maildir's file may begin with a From_ line too, but its name begins with a time.
func isMaildirMessage(file string, r *bufio.Reader) bool {
	dir, name := path.Split(file)
	if !slices.Contains([]string{"cur", "new"}, path.Base(dir)) || strings.HasPrefix(name, ".") {
		return false
	}
	return deliveryTime.MatchString(name) || !isMbox(r)
}

var deliveryTime = regexp.MustCompile(`^\d{9}`)

// isBinary tells whether a file begins with neither a header field nor text.
func isBinary(r *bufio.Reader) bool {
	front := peek(r, 512)
	return !fieldName.Match(front) &&
		bytes.ContainsFunc(front, func(c rune) bool { return c < ' ' && !strings.ContainsRune("\t\r\n\x1b", c) })
}

// auxiliaryFile matches the names of indexes and settings that mail programs and file managers keep beside mail.
var auxiliaryFile = regexp.MustCompile(`^(?:dovecot[.-].*|courier[a-z]+|maildirfolder|maildirsize|\.?subscriptions|` +
	`\.uidvalidity|\.mbsyncstate|.*\.msf|msgFilterRules\.dat|popstate\.dat|filterlog\.html|table_of_contents|` +
	`Info\.plist|\.DS_Store|Thumbs\.db|desktop\.ini|archive_browser\.html)$`)

// reasonToSkip classifies a file that holds no mail in a format that we read.
func reasonToSkip(file string, r *bufio.Reader) SkipReason {
	switch extension := strings.ToLower(path.Ext(file)); {
	case auxiliaryFile.MatchString(path.Base(file)):
		return NoMail
	case hasAt(r, 0, "!BDN") || extension == ".msg" || extension == ".olm":
		return OutlookFile
	case extension == ".emlxpart" || strings.Contains(file, ".mbox/") && strings.Contains(file, "/Attachments/"):
		return AppleAttachment
	}
	return UnknownFormat
}

// importSingle imports a file that is one message. If hasFlags is false they are looked for in Thunderbird's fields.
func (in *fileImport) importSingle(ctx context.Context, m *fileMessage, r *bufio.Reader, hasFlags bool) error {
	line, _, hasFromLine := cutFromLine(peek(r, separatorBytes))
	if hasFromLine && !bytes.HasPrefix(line, []byte("From :")) { // which is an obsolete form of the From field
		skipPrefix(r, string(line)+"\n")
	}
	if err := m.text.readFrom(r); err != nil {
		m.text.file.Close()
		return err
	}
	return in.store(ctx, m, func(h message.Header) {
		if !hasFlags {
			m.readMozillaStatus(h)
		}
	})
}

// fileMessage is a message that is being read from a file.
type fileMessage struct {
	text     *text
	path     string // of the file
	flags    []string
	received time.Time // zero: the Date field tells

	// The message goes to folders, or else to the folder for which the mbox file or directory folderPath stands.
	folders       []string
	folderPath    string
	isThunderbird bool
	isExpunged    bool
}

func (in *fileImport) newMessage(file, folderPath string) *fileMessage {
	return &fileMessage{text: in.newText(), path: file, folderPath: folderPath}
}

// store queues a message that was read completely, and releases its text in every case. readHeader may change m.
func (in *fileImport) store(ctx context.Context, m *fileMessage, readHeader func(message.Header)) error {
	content := m.text.file
	flushErr := m.text.out.Flush()
	h, err := message.ReadHeader(content)
	if err := errors.Join(flushErr, err); err != nil {
		content.Close()
		return fmt.Errorf("spool a message: %w", err)
	}
	readHeader(h)
	if reason := m.reasonToSkip(); reason != "" {
		in.report.add(SkippedItem{Path: m.path, Subject: h.Text("Subject"), Reason: reason})
		content.Close()
		return nil
	}
	if len(m.folders) == 0 {
		m.folders = []string{folderOf(m.folderPath, m.isThunderbird)}
	}
	stored := mailbox.NewMessage{Content: content, Flags: m.flags, Received: cmp.Or(m.received, h.Date())}
	for i, folder := range m.folders {
		if i > 0 {
			in.queue(stored)
		}
		if err := in.enter(ctx, folder); err != nil {
			content.Close()
			return err
		}
		stored.Once = in.once(fmt.Sprintf("%x", m.text.sum.Sum(nil)))
	}
	return in.add(ctx, stored, content.Close)
}

// reasonToSkip is empty for a message that is to be stored.
func (m *fileMessage) reasonToSkip() SkipReason {
	switch {
	case m.isExpunged:
		return DeletedMessage
	case m.text.left < 0:
		return TooLarge
	case m.text.file.Size() == 0:
		return EmptyFile
	}
	return ""
}
