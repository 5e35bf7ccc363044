package imap

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/lib/barrier"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
	"grange/internal/netx/tcpserver"
)

const (
	readBytes = 2 << 10
	// A command may be so long before a login, and after it. Messages do not count.
	strangerBytes, commandBytes = 8 << 10, 512 << 10
	// parsedFactor is how many bytes one byte of a long command takes when it is parsed.
	parsedFactor = 8
	// strangerCommands is how many commands a client has to log in.
	strangerCommands = 30

	// patience is how long one read or write within a command may take.
	patience = time.Minute
	// autologout is how long a client may be silent: 30 minutes at least (RFC 9051, 5.4).
	autologout = 35 * time.Minute
)

// conn is the connection of one client. Its own goroutine does all but Wake. While that waits for the client, and only
// then, a second one may tell of changes: see watch.
type conn struct {
	server *Server
	raw    net.Conn // below TLS
	stream net.Conn
	in     imapwire.Reader
	w      *imapwire.Writer
	client netip.Addr
	ending atomic.Bool

	secure, compressed       bool
	rev2, condstore, qresync bool
	stale                    bool // the client was told that answers are stale: see tellOutage
	commands, reads          int

	login     *mailbox.Login // nil: a stranger
	own       *mailbox.Mailbox
	allowance *allowance
	selected  *selection
	pipeline  pipeline
	notifier  *notifier // nil: without NOTIFY

	// Of the command under way:
	tag         string
	name        string
	began       time.Time
	byUID       bool
	keepNumbers bool   // expunges must not be told (RFC 9051, 7.5.1)
	code        string // for its OK
	afterAnswer func()
	// more takes the client's next line, for a command that goes on with one.
	more func(ctx context.Context, line string) error
	// permit tells the gate that the bytes which come belong to a member's command; nil: none is being read.
	permit func()
}

func (s *Server) newConn(raw net.Conn, secure *tls.Config) tcpserver.Conn {
	c := &conn{server: s, raw: raw, stream: raw}
	c.w = &imapwire.Writer{Out: c}
	c.in = imapwire.Reader{
		In: bufio.NewReaderSize(c, readBytes), TextBytes: strangerBytes,
		Continue: func() error { return c.w.Raw("+ Go on.\r\n").Flush() },
	}
	if a, err := netip.ParseAddrPort(raw.RemoteAddr().String()); err == nil {
		c.client = a.Addr().Unmap()
	}
	if secure != nil {
		c.encrypt(secure)
	}
	return c
}

// encrypt begins TLS. What the client has sent before is dropped: anybody could have put it there.
func (c *conn) encrypt(config *tls.Config) {
	c.stream, c.secure = tls.Server(c.raw, config), true
	c.in.In.Reset(c)
}

// Read gives a member time for each piece of a command. A stranger has one deadline for all of it.
func (c *conn) Read(p []byte) (int, error) {
	if c.permit != nil {
		_ = c.raw.SetReadDeadline(time.Now().Add(patience))
		defer c.permit()
	} else if c.compressed { // the late end of a flush is not the beginning of a command, for which the gate would wait
		admission.Serve(c.server.Context(), c.raw, admission.Permit, func() {})
	}
	c.reads++
	return c.stream.Read(p)
}

func (c *conn) Write(p []byte) (int, error) {
	_ = c.raw.SetWriteDeadline(time.Now().Add(patience))
	return c.stream.Write(p)
}

// Wake implements tcpserver.Conn.
func (c *conn) Wake() {
	c.ending.Store(true)
	_ = c.raw.SetReadDeadline(time.Unix(1, 0))
}

// Serve implements tcpserver.Conn.
func (c *conn) Serve() {
	ctx := c.server.Context()
	defer c.release()
	defer c.survive(ctx)
	_ = c.raw.SetReadDeadline(time.Now().Add(patience)) // for the handshake
	c.untaggedOK("CAPABILITY "+c.capabilities(), "Grange is ready.")
	err := c.w.Flush()
	for err == nil {
		if err = c.await(ctx); err == nil {
			err = c.next(ctx)
		}
	}
	if e, ok := errors.AsType[*statusError](err); ok {
		c.w.Linef("* %v", bye(e.code, e.text))
		_ = c.w.Flush()
	}
}

// survive is deferred: a panic ends one connection only.
func (c *conn) survive(ctx context.Context) {
	if reason := recover(); reason != nil {
		panics.Count("imap connection")
		c.server.o.Logger.LogAttrs(ctx, slog.LevelError, "panic in an imap connection", slog.Any("reason", reason),
			slog.String("stack", string(debug.Stack())))
		_ = c.raw.Close()
	}
}

func (c *conn) release() {
	c.pipeline.end()
	_ = c.stream.Close()
	if c.compressed {
		c.server.compressed.Release(1)
	}
	if c.login != nil {
		c.server.count(c.login.Person.ID, -1)
	}
}

// await returns when the client begins to say something.
func (c *conn) await(ctx context.Context) error {
	if c.name != "FETCH" || c.in.In.Buffered() == 0 {
		c.pipeline.end()
	}
	limit := autologout
	if c.login == nil {
		if limit, c.commands = patience, c.commands+1; c.commands > strangerCommands {
			return bye("", "Too many commands without a login.")
		}
	}
	_ = c.raw.SetReadDeadline(time.Now().Add(limit))
	if c.ending.Load() {
		return errStopping
	}
	stop := c.watch(ctx)
	_, err := c.in.In.Peek(1)
	switch failed := stop(); {
	case failed != nil:
		return fromDomain(failed)
	case c.ending.Load():
		return errStopping
	case errors.Is(err, os.ErrDeadlineExceeded):
		return bye("", "The connection was silent for too long.")
	}
	return err
}

// next reads a command, or the next line of one, and answers. An error ends the connection.
func (c *conn) next(ctx context.Context) (err error) {
	share := c.server.budget.Share()
	defer share.Free()
	defer c.meter(share)()
	var carryOut func(context.Context) error
	if c.login == nil {
		carryOut = c.read()
	}
	admission.Serve(ctx, c.raw, func(ctx context.Context) {
		if c.login != nil {
			share.Permit(ctx)
			c.permit = func() { admission.Permit(ctx) }
			carryOut = c.read()
			c.permit = nil
		}
		ctx, end := barrier.Share(quorum.Begin(ctx, quorum.Write))
		defer end()
		err = carryOut(ctx)
	}, func() { err = errors.Join(err, c.w.Flush()) })
	if c.afterAnswer != nil {
		c.afterAnswer()
		c.afterAnswer = nil
	}
	return err
}

// meter counts what the next command takes, until free is called. A short one is always possible.
func (c *conn) meter(share *admission.Share) (free func()) {
	inMemory, inSpool := 0, int64(0)
	c.in.Reserve = func(memory int, spooled int64) error {
		if spooled > 0 && !c.allowance.spooled.TryAcquire(spooled) {
			return admission.ErrBusy
		}
		if inMemory, inSpool = inMemory+memory, inSpool+spooled; inMemory <= 2*strangerBytes {
			return nil
		}
		return share.Take(memory * parsedFactor)
	}
	return func() {
		if inSpool > 0 {
			c.allowance.spooled.Release(inSpool)
		}
	}
}

// read reads what the client says, and gives the function that answers it.
func (c *conn) read() func(context.Context) error {
	if more := c.more; more != nil {
		line, err := c.in.Line()
		c.more, c.began = nil, time.Now()
		return func(ctx context.Context) error {
			if err != nil {
				return fromDomain(err)
			}
			return c.answer(ctx, more(quorum.WithAccess(ctx, accessOf(c.name)), line))
		}
	}
	p, err := c.in.Read()
	c.tag, c.name, c.code, c.began = p.Tag(), "unknown", "", time.Now()
	return func(ctx context.Context) error {
		defer p.Close()
		if _, refused := errors.AsType[*imapwire.RefusedError](err); refused {
			return c.answer(ctx, err)
		} else if err != nil {
			return fromDomain(err) // nobody knows where the next command begins
		}
		return c.answer(ctx, c.execute(ctx, p))
	}
}

// answer ends a command with its status, unless it goes on.
func (c *conn) answer(ctx context.Context, err error) error {
	if c.more != nil {
		return nil
	}
	e := &statusError{"OK", c.code, "Done."}
	if refusedCleanly(ctx, err) {
		e = errNoMajority
	} else if err != nil {
		e = fromDomain(err)
	}
	if errors.Is(e, errTrouble) && c.w.Err() == nil && ctx.Err() == nil {
		c.server.o.Logger.LogAttrs(ctx, slog.LevelWarn, "an imap command failed", slog.String("command", c.name),
			slog.Any("error", err))
	}
	if tell := c.server.o.CommandEnded; tell != nil {
		tell(c.name, e.status, time.Since(c.began))
	}
	if e.status == "BYE" {
		return e
	}
	if c.tag == "" {
		c.tag = "*"
	}
	c.w.Linef("%s %v", c.tag, e)
	return nil
}

func (c *conn) untaggedOK(code, text string) { c.w.Linef("* %s", statusLine("OK", code, text)) }
