package sftp

import (
	"cmp"
	"context"
	"io"
	"io/fs"
	"time"

	wire "github.com/pkg/sftp"

	"grange/internal/files"
	"grange/internal/lib/panics"
)

const (
	// handlesMax is how many files and folders a session has open.
	handlesMax = 64
	// chunkBytes is how much of a file is read at a time, and readMax how much of it one answer has.
	chunkBytes = 1 << 20
	readMax    = 255 << 10
)

// handle is something that the client has opened at a path.
type handle struct {
	s    *session
	name string
}

// newHandle counts a handle if there is room for it and open succeeds.
func (s *session) newHandle(name string, open func() error) (handle, error) {
	if s.handles == handlesMax {
		return handle{}, errBusy
	}
	err := open()
	if err == nil {
		s.handles++
		s.work(1)
	}
	return handle{s, name}, s.explain("open", err)
}

// Close implements io.Closer.
func (h handle) Close() error {
	if h.s.handles--; h.s.handles == 0 {
		clear(h.s.chunks[:])
	}
	h.s.work(-1)
	return nil
}

// reader is a file that is open for reading. It holds nothing of the store, so it may stay open for any time.
type reader struct {
	handle
	info *files.Info
	tree *files.Tree // in which it was last read, and which is closed
}

// chunk is a part of a file that was read ahead.
type chunk struct {
	of     *reader
	offset int64
	data   []byte
}

// Fileread implements wire.FileReader.
func (s *session) Fileread(q *wire.Request) (_ io.ReaderAt, err error) {
	defer s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	r := new(reader)
	r.handle, err = s.newHandle(q.Filepath, func() error {
		return s.existing(s.reading, q.Filepath, func(t *files.Tree, found *files.Info) error {
			r.info = found
			r.tree = t
			if files.IsFolder(found.Path) {
				return errFolder
			}
			return nil
		})
	})
	return r, err
}

// ReadAt implements io.ReaderAt.
func (r *reader) ReadAt(p []byte, offset int64) (n int, err error) {
	defer r.s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	if offset < 0 || offset >= r.info.Size {
		return 0, io.EOF
	}
	c, end := &r.s.chunks[0], min(offset+int64(len(p)), r.info.Size)
	has := func() bool { return c.of == r && c.offset <= offset && end <= c.offset+int64(len(c.data)) }
	if !has() {
		*c, r.s.chunks[1] = r.s.chunks[1], *c
	}
	if !has() || r.tree.RecheckLocally() != nil {
		if err := r.s.explain("read", r.fill(c, offset)); err != nil {
			return 0, err
		}
	}
	return copy(p, c.data[offset-c.offset:]), nil
}

func (r *reader) fill(c *chunk, offset int64) error {
	ctx, size := r.s.reading, min(chunkBytes, r.info.Size-offset)
	t, err := r.s.open(ctx, byID(r.tree, r.info.Path))
	if err != nil {
		return err
	}
	defer t.Close()
	r.tree = t
	o, err := t.Reopen(ctx, r.info)
	if err != nil {
		return err
	}
	defer o.Close()
	body, err := o.Open(ctx, offset, size)
	if err != nil {
		return err
	}
	defer body.Close()
	*c = chunk{offset: offset, data: append(c.data[:0], make([]byte, size)...)}
	if _, err = io.ReadFull(body, c.data); err == nil {
		c.of = r
	}
	return err
}

// writer is a file that is open for writing.
type writer struct {
	handle
	draft   *files.Draft
	appends bool
	dropped bool // the connection broke, or the file was deleted
}

// Filewrite implements wire.FileWriter.
func (s *session) Filewrite(q *wire.Request) (io.WriterAt, error) { return s.OpenFile(q) }

// OpenFile implements wire.OpenFileWriter.
func (s *session) OpenFile(q *wire.Request) (_ wire.WriterAtReaderAt, err error) {
	defer s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	_, path := cut(q.Filepath)
	if path == "" {
		return nil, errTop
	}
	flags := q.Pflags()
	w := &writer{appends: flags.Append}
	begin := func(t *files.Tree, path string, found *files.Info) error {
		saving := files.Saving{Source: files.Source{Path: path}, Was: found}
		switch {
		case s.writing[q.Filepath] != nil:
			return errOpen
		case found == nil && !flags.Creat:
			return files.ErrNotFound
		case found != nil && flags.Excl:
			return files.ErrExists
		case flags.Excl:
			saving.Condition = found.Unchanged()
		}
		err := t.MaySave(s.ctx, &saving)
		if err == nil && flags.Trunc {
			err = t.NoteReplacing(s.ctx, found)
		}
		if err != nil {
			return err
		}
		w.draft = s.newDraft(t, saving)
		s.writing[q.Filepath] = w
		if flags.Trunc {
			return w.draft.Truncate(0)
		}
		return nil
	}
	w.handle, err = s.newHandle(q.Filepath, func() error { return s.at(s.ctx, q.Filepath, begin) })
	return w, err
}

func (s *session) newDraft(t *files.Tree, saving files.Saving) *files.Draft {
	name := byID(t, saving.Path)
	return t.NewDraft(saving, func(ctx context.Context) (*files.Tree, error) { return s.open(ctx, name) })
}

// WriteAt implements io.WriterAt.
func (w *writer) WriteAt(p []byte, offset int64) (n int, err error) {
	defer w.s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	if w.appends {
		offset = w.draft.Size()
	}
	if err := w.draft.WriteAt(w.s.ctx, p, offset); err != nil {
		return 0, w.s.explain("write", err)
	}
	return len(p), nil
}

// ReadAt implements io.ReaderAt.
func (w *writer) ReadAt(p []byte, offset int64) (n int, err error) {
	defer w.s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	if offset >= w.draft.Size() {
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), w.draft.Size()-max(offset, 0))]
	return len(p), w.s.explain("read", w.draft.ReadAt(w.s.ctx, p, offset))
}

// TransferError implements wire.TransferError.
func (w *writer) TransferError(error) { w.dropped = true }

// Close makes the file visible.
func (w *writer) Close() (err error) {
	defer w.s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	if w.s.writing[w.name] == w {
		delete(w.s.writing, w.name)
	}
	if !w.dropped && !w.s.broken {
		_, err = w.draft.Commit(w.s.ctx)
		err = w.s.explain("write", err)
	}
	w.draft.Close(w.s.ctx)
	_ = w.handle.Close() // never fails
	return err
}

// entry is a file or a folder as clients see it. It implements fs.FileInfo.
type entry struct {
	path     string
	size     int64
	modified time.Time
}

func entryOf(i *files.Info) entry { return entry{i.Path, i.Size, i.Modified} }

func (e entry) Size() int64        { return e.size }
func (e entry) ModTime() time.Time { return e.modified }
func (e entry) IsDir() bool        { return files.IsFolder(e.path) }
func (entry) Sys() any             { return nil }

func (e entry) Name() string {
	_, name := files.Split(e.path)
	return name
}

func (e entry) Mode() fs.FileMode {
	if e.IsDir() {
		return fs.ModeDir | 0o755
	}
	return 0o644
}

// ListAt implements wire.ListerAt, which is how the library asks for one file, too.
func (e entry) ListAt(into []fs.FileInfo, _ int64) (int, error) {
	into[0] = e
	return 1, io.EOF
}

// Filelist implements wire.FileLister.
func (s *session) Filelist(q *wire.Request) (_ wire.ListerAt, err error) {
	defer s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	switch q.Method {
	case "Stat":
		e, err := s.stat(q.Filepath)
		return e, s.explain("stat", err)
	case "List":
		l := new(lister)
		l.handle, err = s.newHandle(q.Filepath, func() (err error) {
			if l.folder, err = s.stat(q.Filepath); err == nil && !l.folder.IsDir() {
				return errNotFolder
			}
			return err
		})
		return l, err
	}
	return nil, wire.ErrSSHFxOpUnsupported
}

func (s *session) stat(name string) (e entry, err error) {
	if name == "/" {
		return entry{modified: s.login.Person.Created}, nil
	}
	if w := s.writing[name]; w != nil {
		return entry{name, w.draft.Size(), cmp.Or(w.draft.Modified, time.Now())}, nil
	}
	err = s.existing(s.reading, name, func(_ *files.Tree, found *files.Info) error {
		e = entryOf(found)
		return nil
	})
	return e, err
}

// lister is a folder that is open. The library reads it from its beginning to its end.
type lister struct {
	handle
	folder entry
	page   []fs.FileInfo // what is left of it
	after  string
	ended  bool
}

// ListAt implements wire.ListerAt.
func (l *lister) ListAt(into []fs.FileInfo, _ int64) (n int, err error) {
	defer l.s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	for len(l.page) == 0 {
		if l.ended {
			return 0, io.EOF
		}
		page, next, err := l.read()
		if err := l.s.explain("list", err); err != nil {
			return 0, err
		}
		for _, i := range page {
			l.page = append(l.page, entryOf(i))
		}
		l.after, l.ended = next, next == ""
	}
	n = copy(into, l.page)
	l.page = l.page[n:]
	return n, nil
}

func (l *lister) read() (page []*files.Info, next string, err error) {
	if l.name == "/" {
		p, err := l.s.person(l.s.reading)
		if err == nil {
			page, err = l.s.server.o.Files.Buckets(l.s.reading, p)
		}
		return page, "", err
	}
	t, err := l.s.open(l.s.reading, l.name)
	if err != nil {
		return nil, "", err
	}
	defer t.Close()
	return t.ReadFolder(l.s.reading, l.folder.path, l.after)
}
