// Package migrate brings mail into a mailbox, from another provider by IMAP or from files, and takes it out again.
//
// Folders, flags and dates come along. An import that broke off is simply started again: what is in its folder already
// is not stored twice.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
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
	// AllowFormat is catalog.Client.Allow. nil: the cluster has every format.
	AllowFormat func(ctx context.Context, format uint32) error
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
	// Skipped are the messages and files that were left out although they may hold mail.
	Skipped int `json:"skipped"`
}

// writer stores what one import brings.
type writer struct {
	Counts
	o       *Options
	mailbox *mailbox.Mailbox
	end     func()

	folders map[string]mailbox.FolderID // by their names at the source
	folder  mailbox.FolderID
	batches map[mailbox.FolderID][]mailbox.NewMessage
	free    []func() // one for each message in the batches, however many folders it goes to
	bytes   int64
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
	w := &writer{
		o: &i.o, mailbox: m, folders: make(map[string]mailbox.FolderID),
		batches: make(map[mailbox.FolderID][]mailbox.NewMessage),
	}
	w.end = func() {
		cancel()
		w.drop()
		i.mu.Lock()
		defer i.mu.Unlock()
		delete(i.running, m.Owner)
	}
	return ctx, w, nil
}

// enter says where the next messages go.
func (w *writer) enter(ctx context.Context, name string) (err error) {
	if id, ok := w.folders[name]; ok {
		w.folder = id
		return nil
	}
	if w.folder, err = w.findOrCreateFolder(ctx, name); err != nil {
		return err
	}
	if len(w.folders) < mailbox.FoldersMax && len(name) <= mailbox.NameMax {
		w.folders[strings.Clone(name)] = w.folder
	}
	return nil
}

func (w *writer) findOrCreateFolder(ctx context.Context, name string) (mailbox.FolderID, error) {
	if role := roleOf(name); role != "" {
		return w.mailbox.FolderFor(ctx, role)
	}
	v, err := w.mailbox.View(ctx)
	if err != nil {
		return 0, err
	}
	if top, _, _ := strings.Cut(name, mailbox.Separator); top == mailbox.SharedName {
		name = "Imported/" + name
	}
	name, err = mailbox.CleanName(name)
	if err != nil || v.ByName(name) != nil && v.ByName(name).Role == mailbox.Rejected {
		name = "Imported"
	}
	if f := v.ByName(name); f != nil {
		return f.ID, nil
	}
	return w.mailbox.CreateFolder(ctx, name, "")
}

// once is the mailbox.NewMessage.Once of what has a name at its source. Who deletes a folder can import it anew.
func (w *writer) once(name string) string { return fmt.Sprintf("import %d %s", w.folder, name) }

// queue adds a message to the batch of the folder that was entered last.
func (w *writer) queue(m mailbox.NewMessage) {
	m.Flags = slices.DeleteFunc(slices.Clone(m.Flags), func(name string) bool {
		return !mailbox.IsKeyword(name) && mailbox.ParseFlag(name) == 0
	})
	w.batches[w.folder] = append(w.batches[w.folder], m)
}

// add stores a message soon, and then calls free. Copies for other folders are queued before it.
func (w *writer) add(ctx context.Context, m mailbox.NewMessage, free func()) error {
	w.queue(m)
	w.free = append(w.free, free)
	w.bytes += m.Content.Size()
	if len(w.free) < batchMessages && w.bytes < batchBytes {
		return nil
	}
	return w.flush(ctx)
}

func (w *writer) flush(ctx context.Context) error {
	defer w.drop()
	for _, folder := range slices.Sorted(maps.Keys(w.batches)) {
		batch := w.batches[folder]
		_, err := w.mailbox.Append(ctx, folder, batch...)
		if errors.Is(err, mailbox.ErrLimit) { // the mail matters more than its keywords
			for i := range batch {
				batch[i].Flags = slices.DeleteFunc(batch[i].Flags, mailbox.IsKeyword)
			}
			_, err = w.mailbox.Append(ctx, folder, batch...)
		}
		if err != nil {
			return err
		}
	}
	w.Done += len(w.free)
	return nil
}

func (w *writer) drop() {
	for _, free := range w.free {
		free()
	}
	clear(w.batches)
	w.free, w.bytes = nil, 0
}
