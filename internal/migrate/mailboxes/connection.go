package mailboxes

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"time"

	"grange/internal/migrate"
)

const (
	connectTimeout = 30 * time.Second
	// silenceTimeout is how long a server may send or take nothing.
	silenceTimeout = 5 * time.Minute
)

var (
	// errNoConnection is about the server, so it would be the same for every account.
	errNoConnection = errors.New("no connection")
	errLoginRefused = errors.New("the server refuses the login")
)

// connection is one to an IMAP or ManageSieve server.
type connection struct {
	server    *server
	conn      net.Conn
	in        *bufio.Reader
	encrypted bool
	detach    func() bool
}

// connect gives a connection that ends with the context.
func (s *server) connect(ctx context.Context) (*connection, error) {
	dialer := net.Dialer{Timeout: connectTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(s.host, s.port))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoConnection, err)
	}
	c := &connection{server: s, conn: conn, detach: context.AfterFunc(ctx, func() { _ = conn.Close() })}
	c.in = bufio.NewReaderSize(c, 64<<10)
	if s.implicitTLS {
		if err := c.startTLS(ctx); err != nil {
			c.close()
			return nil, err
		}
	}
	return c, nil
}

// Read implements io.Reader for c.in.
func (c *connection) Read(p []byte) (int, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(silenceTimeout)) // a closed connection fails below
	return c.conn.Read(p)
}

func (c *connection) writeLine(line string) error {
	_ = c.conn.SetWriteDeadline(time.Now().Add(silenceTimeout)) // a closed connection fails below
	_, err := c.conn.Write([]byte(line + "\r\n"))
	return err
}

func (c *connection) close() {
	c.detach()
	_ = c.conn.Close() // nothing was written that could be lost
}

// startTLS drops what was read ahead, so that nothing from before TLS counts after it.
func (c *connection) startTLS(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	secure := tls.Client(c.conn, c.server.tls)
	if err := secure.HandshakeContext(ctx); err != nil {
		return fmt.Errorf("%w: TLS with %s (ca_file names a private authority): %w", errNoConnection, c.server.host, err)
	}
	c.conn = secure
	c.encrypted = true
	c.in.Reset(c)
	return nil
}

// needsSTARTTLS decides, before any credentials are sent, what to do about a server's offer. A server on this machine
// is spoken to in the clear, since its certificate will not name the loopback address, unless it insists.
func (c *connection) needsSTARTTLS(offered, insists bool) (bool, error) {
	if c.encrypted {
		return false, nil
	}
	isLocal := migrate.Security{}.CheckPlaintext(c.server.host) == nil
	if offered && (!isLocal || insists || c.server.security.CAFile != "") {
		return true, nil
	}
	if err := c.server.security.CheckPlaintext(c.server.host); err != nil {
		return false, fmt.Errorf("%w: the server offers no STARTTLS: %w", errNoConnection, err)
	}
	return false, nil
}

// plainResponse is that of SASL PLAIN (RFC 4616), by which the master user acts as a user.
func (s *server) plainResponse(user string) string {
	text := user + "\x00" + s.master + "\x00" + s.password
	if s.separator != "" {
		text = "\x00" + user + s.separator + s.master + "\x00" + s.password
	}
	return base64.StdEncoding.EncodeToString([]byte(text))
}
