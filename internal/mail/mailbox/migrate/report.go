package migrate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/lib/format"
	"grange/internal/mail/mailbox"
	"grange/internal/store/db"
)

// SkipReason tells why a file or a message was not imported, or not completely. The values are stored.
type SkipReason string

// Reasons for which mail may be missing.
const (
	UnknownFormat          SkipReason = "unknown-format"
	OutlookFile            SkipReason = "outlook"
	UnsupportedCompression SkipReason = "unsupported-compression" // or encryption
	DamagedFile            SkipReason = "damaged"
	NestedArchive          SkipReason = "nested-archive"
	LinkedFile             SkipReason = "link"
	TooLarge               SkipReason = "too-large"
	PartialMessage         SkipReason = "partial" // imported, but Apple Mail keeps its attachments in other files
	AppleAttachment        SkipReason = "apple-attachment"
	LateKeywords           SkipReason = "late-keywords" // dovecot-keywords came after messages that needed it
)

// Reasons for which nothing is missing.
const (
	NoMail         SkipReason = "no-mail" // an index or settings
	EmptyFile      SkipReason = "empty"
	DeletedMessage SkipReason = "deleted"
)

func (r SkipReason) isHarmless() bool { return r == NoMail || r == EmptyFile || r == DeletedMessage }

// SkippedItem is a file, or one message of a file, that was left out.
type SkippedItem struct {
	Path    string     `json:"path"`
	Subject string     `json:"subject,omitempty"`
	Reason  SkipReason `json:"reason"`
}

// SkipList names the first items that were left out, and counts all of them.
type SkipList struct {
	Count int           `json:"count"`
	Items []SkippedItem `json:"items,omitempty"`

	encodedBytes int
}

// Unnamed is how many items the list has no room for.
func (l SkipList) Unnamed() int { return l.Count - len(l.Items) }

// FileReport is the result of an import from files.
type FileReport struct {
	At time.Time `json:"at"`
	// Done messages are in the mailbox, by this import or an earlier one.
	Done int `json:"done"`
	// Skipped may hold mail that is now missing. Ignored holds none.
	Skipped SkipList `json:"skipped"`
	Ignored SkipList `json:"ignored"`
}

const (
	reportDocument = "import-files"
	// maxListBytes keeps a report with two lists below mailbox.DocumentMax.
	maxListBytes = 200 << 10
	// maxItemText bounds a path and a subject, in bytes.
	maxItemText = 400
)

// IsEmpty tells whether the import has seen no file.
func (r *FileReport) IsEmpty() bool { return r.Done+r.Skipped.Count+r.Ignored.Count == 0 }

func (r *FileReport) add(item SkippedItem) {
	list := &r.Skipped
	if item.Reason.isHarmless() {
		list = &r.Ignored
	}
	list.Count++
	if list.encodedBytes >= maxListBytes {
		return
	}
	item.Path = strings.Clone(strings.ToValidUTF8(item.Path[max(0, len(item.Path)-maxItemText):], ""))
	item.Subject = strings.Clone(strings.ToValidUTF8(item.Subject[:min(len(item.Subject), maxItemText)], ""))
	list.Items = append(list.Items, item)
	list.encodedBytes += len(db.Encode(&item))
}

// saveReport keeps nothing while an upgrade can still be rolled back. The caller then has only the returned report.
func (i *Importer) saveReport(ctx context.Context, m *mailbox.Mailbox, r *FileReport) error {
	if i.o.AllowFormat != nil {
		err := i.o.AllowFormat(ctx, format.Five)
		if errors.Is(err, format.ErrNotYet) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the cluster's format: %w", err)
		}
	}
	err := m.ChangeDocument(ctx, reportDocument, func([]byte) ([]byte, error) { return db.Encode(r), nil })
	if err != nil {
		return fmt.Errorf("save the import's report: %w", err)
	}
	return nil
}

// LastReport returns the report of the last import from files that ran to its end, or nil. It is sealed like the mail.
func LastReport(ctx context.Context, m *mailbox.Mailbox) (*FileReport, error) {
	raw, err := m.Document(ctx, reportDocument)
	if err != nil || len(raw) == 0 {
		return nil, err
	}
	return db.Decode[FileReport](raw, reportDocument)
}
