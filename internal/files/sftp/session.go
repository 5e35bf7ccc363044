package sftp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	wire "github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/lib/spool"
	"grange/internal/netx/exchange"
	"grange/internal/store"
)

// session is one run of SFTP. Its exported methods are the library's handlers.
type session struct {
	*conn
	// ctx is for the request that is under way.
	ctx context.Context //nolint:containedctx // the library passes none to reads and writes
	// reading is ctx for operations that only read: they may get stale state.
	reading context.Context //nolint:containedctx // as ctx
	stderr  io.Writer
	handles int
	broken  bool               // a request has panicked
	writing map[string]*writer // by path
	chunks  [2]chunk           // the one that was used last comes first
}

func (c *conn) serveFiles(ctx context.Context, channel ssh.Channel, idle *time.Timer) {
	writing := quorum.Begin(ctx, quorum.Write)
	reading := quorum.Begin(ctx, quorum.MemberRead)
	s := &session{conn: c, ctx: writing, reading: reading, stderr: channel.Stderr(), writing: map[string]*writer{}}
	t := &turns{ReadWriteCloser: channel, conn: c, idle: idle, done: ctx.Done(), busy: make(chan struct{}, 1)}
	endSharing := func() {}
	defer func() { endSharing() }()
	t.begin = func() {
		endSharing()
		endSharing = s.shareBarriers(writing, reading)
	}
	defer t.end()
	handlers := wire.Handlers{FileGet: s, FilePut: s, FileCmd: s, FileList: s}
	_ = wire.NewRequestServer(t, handlers, wire.WithRSMaxTxPacket(readMax)).Serve() // it ends when the client leaves
}

// shareBarriers gives a request that has just arrived barriers of its own, which all its reads share.
func (s *session) shareBarriers(writing, reading context.Context) (end func()) {
	var endWriting, endReading func()
	s.ctx, endWriting = barrier.Share(writing)
	s.reading, endReading = barrier.Share(reading)
	return func() {
		endWriting()
		endReading()
	}
}

// refusedError is what the client is told, as a failure without a code of its own.
type refusedError string

func (e refusedError) Error() string { return string(e) }

const (
	errTop       refusedError = "the folders at the top are made and deleted in the console"
	errFolder    refusedError = "this is a folder"
	errNotFolder refusedError = "this is not a folder"
	errOpen      refusedError = "the file is being written"
	errBusy      refusedError = "too much is open; please try again"
	errChanged   refusedError = "somebody has changed the file meanwhile"
)

var refusals = []struct{ cause, answer error }{
	{files.ErrNotFound, wire.ErrSSHFxNoSuchFile},
	{files.ErrNoFolder, wire.ErrSSHFxNoSuchFile},
	{store.ErrNoBucket, wire.ErrSSHFxNoSuchFile},
	{files.ErrDenied, wire.ErrSSHFxPermissionDenied},
	{people.ErrRefused, wire.ErrSSHFxPermissionDenied},
	{store.ErrLocked, wire.ErrSSHFxPermissionDenied},
	{store.ErrDirectory, wire.ErrSSHFxPermissionDenied},
	{store.ErrKeyNeeded, wire.ErrSSHFxPermissionDenied},
	{store.ErrFileLocked, fmt.Errorf("%w: somebody has locked it; see the console", wire.ErrSSHFxPermissionDenied)},
	{files.ErrExists, refusedError("there is a file or a folder of this name")},
	{files.ErrPath, refusedError("this name or place is not possible")},
	{files.ErrOffset, refusedError("large files must be written from their beginning to their end")},
	{files.ErrResume, refusedError("the upload that broke off was not kept; please send the whole file")},
	{format.ErrNotYet, refusedError("this works once the servers' upgrade is finished")},
	{store.ErrNotEmpty, refusedError("the folder is not empty")},
	{store.ErrQuota, refusedError("there is no room left")},
	{store.ErrNoSpace, refusedError("the disks are full")},
	{store.ErrTooLarge, refusedError("the file is too large")},
	{store.ErrPrecondition, errChanged},
	{store.ErrNoObject, errChanged},
	{quorum.ErrNoMajority, refusedError("this server is cut off from the other sites; please try again later")},
	{admission.ErrBusy, errBusy},
	{spool.ErrFull, errBusy},
}

// explain is the one place where the end of an operation becomes an answer.
func (s *session) explain(operation string, err error) error {
	if quorum.IsStale(s.reading) && !s.toldStale.Swap(true) {
		_, _ = io.WriteString(s.stderr, staleNotice) // a client that is gone needs no notice
	}
	_, refused := errors.AsType[refusedError](err)
	for _, r := range refusals {
		if !refused && errors.Is(err, r.cause) {
			err, refused = r.answer, true
		}
	}
	result := "ok"
	if refused {
		result = "refused"
	} else if err != nil {
		s.server.logTrouble(s.ctx, files.WithoutNames(err))
		result, err = "error", refusedError("this cannot be done right now; please try again")
	}
	if s.server.o.Ended != nil {
		s.server.o.Ended(operation, result)
	}
	return err
}

// cut gives the bucket of a path of the client, which the library has made absolute and clean, and the path in that.
func cut(name string) (bucket, path string) {
	bucket, path, _ = strings.Cut(strings.TrimPrefix(name, "/"), "/")
	return bucket, path
}

// open opens the bucket of a path. The caller closes it.
func (s *session) open(ctx context.Context, name string) (*files.Tree, error) {
	bucket, _ := cut(name)
	s.server.o.Files.PrefetchNamed(ctx, s.login.Person, bucket)
	p, err := s.person(ctx)
	if err != nil {
		return nil, err
	}
	return s.server.o.Files.OpenNamed(ctx, p, bucket, files.Request{
		ID: exchange.NewID(), Address: s.client.String(), Facts: s.conn, Drive: true,
	})
}

// byID returns the path of a file under the ID of its top-level folder. An open handle uses it, since the folder's name
// may pass to another folder.
func byID(t *files.Tree, path string) string { return "/" + t.ID() + "/" + path }

// at does something with a path in its stored spelling, and with what is there; nil: nothing is.
func (s *session) at(ctx context.Context, name string, do func(*files.Tree, string, *files.Info) error) error {
	t, err := s.open(ctx, name)
	if err != nil {
		return err
	}
	defer t.Close()
	_, path := cut(name)
	if path, err = t.MatchSpelling(ctx, path); err != nil {
		return err
	}
	found, err := t.Stat(ctx, path)
	if err != nil {
		return err
	}
	return do(t, path, found)
}

// existing is at for something that must be there.
func (s *session) existing(ctx context.Context, name string, do func(*files.Tree, *files.Info) error) error {
	return s.at(ctx, name, func(t *files.Tree, _ string, found *files.Info) error {
		if found == nil {
			return files.ErrNotFound
		}
		return do(t, found)
	})
}

// Filecmd implements wire.FileCmder.
func (s *session) Filecmd(r *wire.Request) (err error) {
	defer s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	switch _, path := cut(r.Filepath); {
	case r.Method == "Link", r.Method == "Symlink":
		return wire.ErrSSHFxOpUnsupported
	case r.Method == "Setstat":
		err = s.setstat(r)
	case path == "":
		err = errTop
	case r.Method == "Mkdir":
		err = s.at(s.ctx, r.Filepath, func(t *files.Tree, path string, _ *files.Info) error {
			return t.MakeFolder(s.ctx, path)
		})
	case r.Method == "Rename", r.Method == "PosixRename":
		err = s.existing(s.ctx, r.Filepath, func(t *files.Tree, from *files.Info) error {
			return s.rename(t, from, r)
		})
	default:
		err = s.remove(r)
	}
	return s.explain(strings.ToLower(r.Method), err)
}

// PosixRename implements wire.PosixRenameFileCmder.
func (s *session) PosixRename(r *wire.Request) error { return s.Filecmd(r) }

func (s *session) remove(r *wire.Request) error {
	w := s.writing[r.Filepath]
	if w != nil { // it must not come back when it is closed
		w.dropped = true
		delete(s.writing, r.Filepath)
	}
	return s.at(s.ctx, r.Filepath, func(t *files.Tree, _ string, found *files.Info) error {
		switch {
		case found == nil && w != nil:
			return nil
		case found == nil:
			return files.ErrNotFound
		case r.Method == "Rmdir" && files.IsFolder(found.Path):
			return t.RemoveFolder(s.ctx, found.Path)
		case r.Method == "Rmdir":
			return errNotFolder
		case files.IsFolder(found.Path):
			return errFolder
		}
		return t.Unlink(s.ctx, found.Path, object.Condition{})
	})
}

// rename replaces a file only as POSIX does it, and never a folder.
func (s *session) rename(t *files.Tree, from *files.Info, r *wire.Request) error {
	_, to := cut(r.Target)
	switch {
	case to == "":
		return errTop
	case r.Target == r.Filepath:
		return nil
	}
	for name := range s.writing {
		if name == r.Target || strings.HasPrefix(name+"/", r.Filepath+"/") {
			return errOpen
		}
	}
	return s.at(s.ctx, r.Target, func(into *files.Tree, path string, there *files.Info) error {
		if there != nil && there.Path == from.Path && into.SameAs(t) { // it changes the spelling
			folder, _ := files.Split(path)
			_, name := files.Split(to)
			path, there = folder+name, nil
		}
		to = path
		if files.IsFolder(from.Path) {
			to += "/"
		}
		if there != nil && (r.Method == "Rename" || files.IsFolder(there.Path) || files.IsFolder(to)) {
			return files.ErrExists
		}
		return t.Transfer(s.ctx, &files.Transfer{From: from.Path, Into: into, To: to, Move: true, Replace: there})
	})
}

// setstat sets the size and the date. Files have no owners and modes here: clients that send some are not refused.
func (s *session) setstat(r *wire.Request) error {
	has, to := r.AttrFlags(), r.Attributes()
	if to == nil {
		return refusedError("the attributes cannot be read")
	}
	change := func(d *files.Draft) error {
		if has.Acmodtime {
			d.Modified = to.ModTime()
		}
		if has.Size {
			return d.Truncate(int64(to.Size))
		}
		return nil
	}
	if w := s.writing[r.Filepath]; w != nil {
		return change(w.draft)
	}
	return s.existing(s.ctx, r.Filepath, func(t *files.Tree, found *files.Info) error {
		if has.Size && !files.IsFolder(found.Path) {
			d := s.newDraft(t, files.Saving{Source: files.Source{Path: found.Path}, Was: found})
			defer d.Close(s.ctx)
			err := change(d)
			_, failed := d.Commit(s.ctx)
			return cmp.Or(err, failed)
		}
		if !has.Acmodtime || found.Path == "" {
			return nil
		}
		err := t.SetProperties(s.ctx, found.Path, files.Description{Modified: to.ModTime()})
		if errors.Is(err, format.ErrNotYet) { // during an upgrade uploads go on, without their dates
			return nil
		}
		return err
	})
}

// StatVFS implements wire.StatVFSFileCmder. The protocol cannot say that there is no limit: it is told a terabyte.
func (s *session) StatVFS(r *wire.Request) (_ *wire.StatVFS, err error) {
	defer s.endOnPanic(&err)
	defer panics.Recover("sftp request", &err)
	const block = 4096
	var used, left int64
	p, err := s.person(s.reading)
	switch {
	case err != nil:
	case r.Filepath == "/":
		used, left, err = s.server.o.Files.Room(s.reading, p)
	default:
		err = s.at(s.reading, r.Filepath, func(t *files.Tree, _ string, _ *files.Info) (err error) {
			used, left, err = t.Room(s.reading)
			return err
		})
	}
	if left < 0 {
		left = 1 << 40
	}
	return &wire.StatVFS{
		Bsize: block, Frsize: block, Blocks: uint64(used+left) / block, Bfree: uint64(left) / block,
		Bavail: uint64(left) / block, Namemax: 255,
	}, s.explain("statvfs", err)
}
