package ldap

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"

	"grange/internal/lib/admission"
)

const (
	// strangerMax is how long a request may be until somebody has bound, in bytes.
	strangerMax = 64 << 10
	// requestMax is how long one may be afterwards: filters can name many people.
	requestMax = 1 << 20
	// outMax is how much of an answer is collected before it is sent. What strangers may read stays below.
	outMax = 16 << 10
	// smallMax is how long a request may be that takes nothing of the memory for requests. So nobody can keep others from
	// signing in by taking it all.
	smallMax = 2 << 10
)

// conn is the connection of one client. All but Wake and closing raw is done by its own goroutine.
type conn struct {
	server *Server
	raw    net.Conn // below TLS
	net.Conn
	in     *bufio.Reader
	out    []byte // answers that were not sent yet
	secure bool   // over TLS
	client netip.Addr
	reader *Reader // who has bound; nil: nobody
	// boundByOldDN says that the last bind named an imported DN, so that the client expects such DNs.
	boundByOldDN bool
	ending       atomic.Bool
	broken       error // nothing more can be sent
	begin        bool  // TLS, when the answer was sent
}

func newConn(s *Server, raw net.Conn) *conn {
	c := &conn{server: s, raw: raw, Conn: raw, in: bufio.NewReaderSize(raw, 1<<10)}
	if a, err := netip.ParseAddrPort(raw.RemoteAddr().String()); err == nil {
		c.client = a.Addr().Unmap()
	}
	return c
}

// encrypt begins TLS. The handshake comes with the next request.
func (c *conn) encrypt(config *tls.Config) {
	c.Conn, c.secure = tls.Server(c.raw, config), true
	c.in.Reset(c.Conn)
}

func (c *conn) mayStartTLS() bool { return c.server.o.TLS != nil && !c.secure }

// Wake ends the connection as soon as no request is under way.
func (c *conn) Wake() {
	c.ending.Store(true)
	_ = c.raw.SetReadDeadline(time.Unix(1, 0))
}

// errEnding reports that the server stops.
var errEnding = refuse(Unavailable, "The server is stopping. Please connect again.")

// Serve answers one request after the other.
func (c *conn) Serve() {
	defer func() { _ = c.Close() }()
	for {
		err := c.next()
		if e, ok := errors.AsType[*Error](err); ok {
			c.part(e)
		}
		if err != nil {
			c.server.o.Logger.LogAttrs(c.server.Context(), slog.LevelDebug, "ldap connection ended",
				slog.String("client", c.client.String()), slog.Any("reason", err))
			return
		}
	}
}

// part tells the client why the connection ends (RFC 4511, 4.4.1).
func (c *conn) part(e *Error) {
	_ = c.raw.SetWriteDeadline(time.Now().Add(time.Second))
	c.write(0, tagExtendedResponse, func(b *encoder) {
		addResult(b, e)
		addText(b, tagResponseName, "1.3.6.1.4.1.1466.20036")
	}, nil)
	_ = c.flush()
}

// next reads a request and answers it. An error ends the connection.
func (c *conn) next() (err error) {
	share := c.server.budget.Share()
	defer share.Free()
	if c.reader != nil {
		share.Permit(c.server.Context())
	}
	packet, err := c.read(share)
	if err != nil {
		return err
	}
	_ = c.raw.SetWriteDeadline(time.Now().Add(c.patience(c.server.o.RequestTimeout)))
	admission.Serve(c.server.Context(), c.Conn, func(ctx context.Context) {
		if err = c.answer(ctx, packet, share); err != nil {
			return
		}
		share.Leave() // sending what is left costs others nothing
	}, func() {
		if ferr := c.flush(); err == nil {
			err = ferr
		}
	})
	if c.begin && err == nil {
		c.begin = false
		c.encrypt(c.server.o.TLS)
	}
	if err == nil && c.server.draining.Load() {
		return errEnding
	}
	return err
}

// patience is how long the server waits for somebody who has bound, and for others.
func (c *conn) patience(bound time.Duration) time.Duration {
	if c.reader == nil {
		return c.server.o.Patience
	}
	return bound
}

// read waits for a request and reads it as a whole. It believes the length that the client claims only as far as bytes
// come.
func (c *conn) read(share *admission.Share) ([]byte, error) {
	_ = c.raw.SetReadDeadline(time.Now().Add(c.patience(c.server.o.Idle)))
	if c.ending.Load() {
		return nil, errEnding
	}
	if _, err := c.in.Peek(1); err != nil {
		if c.ending.Load() {
			return nil, errEnding
		}
		return nil, err
	}
	if c.reader != nil {
		_ = c.raw.SetReadDeadline(time.Now().Add(c.server.o.Patience))
	}
	length, err := c.readHeader()
	if err != nil {
		return nil, err
	}
	source := io.LimitReader(c.in, int64(length))
	if length > smallMax {
		source = share.Reader(source)
	}
	packet, err := io.ReadAll(source)
	switch {
	case errors.Is(err, admission.ErrBusy):
		return nil, fromDomain(err)
	case err == nil && len(packet) < length:
		err = io.ErrUnexpectedEOF
	}
	return packet, err
}

// readHeader reads how long the next request is.
func (c *conn) readHeader() (int, error) {
	head, err := c.in.Peek(2)
	if err != nil {
		return 0, err
	}
	if head, err = c.in.Peek(2 + min(lengthSize(head[1]), lengthSizeMax)); err != nil {
		return 0, err
	}
	tag, size, length, err := parseHeader(head)
	if err != nil || tag != tagSequence {
		return 0, refuse(ProtocolError, "This is no LDAP request. Does the client speak TLS to a port without, or so?")
	}
	most := requestMax
	if c.reader == nil {
		most = strangerMax
	}
	if length > most {
		return 0, refuse(ProtocolError, "The request has %d bytes, and may have %d.", length, most)
	}
	_, err = c.in.Discard(size)
	return length, err
}

// write adds a message to what is sent next.
func (c *conn) write(id int, tag asn1.Tag, content func(*encoder), controls func(*encoder)) {
	b := cryptobyte.NewBuilder(c.out)
	b.AddASN1(tagSequence, func(b *encoder) {
		b.AddASN1Int64(int64(id))
		b.AddASN1(tag, content)
		if controls != nil {
			b.AddASN1(tagControls, controls)
		}
	})
	c.out = b.BytesOrPanic()
}

// flush sends what is there, and keeps no memory for the next time: most connections are silent most of the time.
func (c *conn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_, c.broken = c.Write(c.out)
	c.out = nil
	return c.broken
}

// flushOver sends what is there if it is more than that.
func (c *conn) flushOver(most int) error {
	if len(c.out) <= most {
		return nil
	}
	_, c.broken = c.Write(c.out)
	c.out = c.out[:0]
	return c.broken
}
