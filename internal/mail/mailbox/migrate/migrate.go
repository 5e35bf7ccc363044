// Package migrate brings mail into a mailbox, from another provider by IMAP or from files, and takes it out again.
//
// Folders, flags and dates come along. An import that broke off is simply started again: what is in its folder already
// is not stored twice.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
)

const (
	// importsMax run on a node at a time, each for another mailbox.
	importsMax = 3
	// So much is stored in one step.
	batchMessages = 32
	batchBytes    = 2 << 20
)

// Options are the parts of an Importer.
type Options struct {
	Spool *spool.Spool
	// MessageBytes is the size of the largest message. Larger ones are counted and left out.
	MessageBytes int64
	// Dial connects to a host that a member has named. It decides which addresses may be reached.
	Dial func(ctx context.Context, host string, port uint16) (net.Conn, error)
	// Secure begins TLS, and checks the certificate of the host.
	Secure func(c net.Conn, host string) net.Conn
	Now    func() time.Time
}

// Importer may be used concurrently.
type Importer struct {
	o    Options
	jobs sync.WaitGroup

	mu      sync.Mutex
	running map[mailbox.Owner]context.CancelFunc // nil: it is closed
}

// New makes an importer, which must be closed.
func New(o Options) *Importer {
	return &Importer{o: o, running: make(map[mailbox.Owner]context.CancelFunc)}
}

// Close ends all imports.
func (i *Importer) Close() {
	i.mu.Lock()
	for _, cancel := range i.running {
		cancel()
	}
	i.running = nil
	i.mu.Unlock()
	i.jobs.Wait()
}

// Counts tell how far an import is.
type Counts struct {
	// Done are in the mailbox, by this import or an earlier one.
	Done int `json:"done"`
	// Skipped were too large, or the other side did not give them.
	Skipped int `json:"skipped"`
}

// writer stores what one import brings.
type writer struct {
	Counts
	o       *Options
	mailbox *mailbox.Mailbox
	end     func()

	folderName string
	folder     mailbox.FolderID
	batch      []mailbox.NewMessage
	free       []func() // the contents of the batch
	bytes      int64
}

// begin takes a place, or is admission.ErrBusy. The caller calls writer.end.
func (i *Importer) begin(ctx context.Context, m *mailbox.Mailbox) (context.Context, *writer, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.running == nil || len(i.running) == importsMax || i.running[m.Owner] != nil {
		return nil, nil, admission.ErrBusy
	}
	ctx, cancel := context.WithCancel(ctx)
	i.running[m.Owner] = cancel
	w := &writer{o: &i.o, mailbox: m}
	w.end = func() {
		cancel()
		w.drop()
		i.mu.Lock()
		defer i.mu.Unlock()
		delete(i.running, m.Owner)
	}
	return ctx, w, nil
}

// usualRoles are the names that folders with a role have elsewhere.
var usualRoles = map[string]mailbox.Role{
	"": mailbox.Inbox, "inbox": mailbox.Inbox, "drafts": mailbox.Drafts, "brouillons": mailbox.Drafts,
	"sent": mailbox.Sent, "sent items": mailbox.Sent, "sent messages": mailbox.Sent, "envoyés": mailbox.Sent,
	"trash": mailbox.Trash, "deleted items": mailbox.Trash, "deleted messages": mailbox.Trash, "corbeille": mailbox.Trash,
	"junk": mailbox.Junk, "spam": mailbox.Junk, "archive": mailbox.Archive, "archived": mailbox.Archive,
}

// enter says where the next messages go.
func (w *writer) enter(ctx context.Context, name string) (err error) {
	if w.folder != 0 && name == w.folderName {
		return nil
	}
	if err := w.flush(ctx); err != nil {
		return err
	}
	w.folderName = name
	if role, ok := usualRoles[strings.ToLower(name)]; ok {
		w.folder, err = w.mailbox.FolderFor(ctx, role)
		return err
	}
	v, err := w.mailbox.View(ctx)
	if err != nil {
		return err
	}
	if top, _, _ := strings.Cut(name, mailbox.Separator); top == mailbox.SharedName {
		name = "Imported/" + name
	}
	if _, err := mailbox.CleanName(name); err != nil || v.ByName(name) != nil && v.ByName(name).Role == mailbox.Rejected {
		name = "Imported"
	}
	if f := v.ByName(name); f != nil {
		w.folder = f.ID
		return nil
	}
	w.folder, err = w.mailbox.CreateFolder(ctx, name, "")
	return err
}

// once is the mailbox.NewMessage.Once of what has a name at its source. Who deletes a folder can import it anew.
func (w *writer) once(name string) string { return fmt.Sprintf("import %d %s", w.folder, name) }

// add stores a message soon, and then calls free.
func (w *writer) add(ctx context.Context, m mailbox.NewMessage, free func()) error {
	m.Flags = slices.DeleteFunc(m.Flags, func(name string) bool {
		return !mailbox.IsKeyword(name) && mailbox.ParseFlag(name) == 0
	})
	w.batch, w.free, w.bytes = append(w.batch, m), append(w.free, free), w.bytes+m.Content.Size()
	if len(w.batch) < batchMessages && w.bytes < batchBytes {
		return nil
	}
	return w.flush(ctx)
}

func (w *writer) flush(ctx context.Context) error {
	if len(w.batch) == 0 {
		return nil
	}
	defer w.drop()
	_, err := w.mailbox.Append(ctx, w.folder, w.batch...)
	if errors.Is(err, mailbox.ErrLimit) { // the mail matters more than its keywords
		for i := range w.batch {
			w.batch[i].Flags = slices.DeleteFunc(w.batch[i].Flags, mailbox.IsKeyword)
		}
		_, err = w.mailbox.Append(ctx, w.folder, w.batch...)
	}
	if err == nil {
		w.Done += len(w.batch)
	}
	return err
}

func (w *writer) drop() {
	for _, free := range w.free {
		free()
	}
	w.batch, w.free, w.bytes = nil, nil, 0
}
