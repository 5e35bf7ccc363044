// Package pgwire is as much of a PostgreSQL client as a health probe needs: login with SCRAM-SHA-256, and simple
// queries with short results. It has no TLS, and is for servers on this machine.
package pgwire

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
)

const (
	protocolVersion = 3 << 16
	maxMessageBytes = 64 << 10
)

var errProtocol = errors.New("the server does not follow PostgreSQL's protocol")

// ServerError is an ErrorResponse.
type ServerError struct {
	// Code is the SQLSTATE.
	Code    string
	Message string
}

// Error implements error.
func (e *ServerError) Error() string { return e.Message + " (" + e.Code + ")" }

// Conn is a session. It is for one goroutine, and of no use after an error.
type Conn struct {
	conn   net.Conn
	reader *bufio.Reader
	detach func() bool
}

// Login says who connects to which database.
type Login struct{ User, Password, Database, Application string }

// Dial opens a session, which is cut when ctx ends. The password must be ASCII.
func Dial(ctx context.Context, address string, login Login) (*Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := &Conn{conn: conn, reader: bufio.NewReader(conn)}
	c.detach = context.AfterFunc(ctx, func() { _ = conn.Close() }) // the blocked call reports it
	startup := binary.BigEndian.AppendUint32(nil, protocolVersion)
	startup = fmt.Appendf(startup, "user\x00%s\x00database\x00%s\x00application_name\x00%s\x00\x00", login.User,
		login.Database, login.Application)
	err = c.send("", startup)
	if err == nil {
		err = c.authenticate(login.Password)
	}
	if err == nil {
		_, err = c.awaitReady()
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("log in to PostgreSQL: %w", err)
	}
	return c, nil
}

// Close ends the session.
func (c *Conn) Close() {
	c.detach()
	_ = c.send("X", nil) // only spares the server a line in its log
	_ = c.conn.Close()
}

// Query runs statements, and returns the last row as text, with "" for NULL. It returns after the commit.
func (c *Conn) Query(statements string) ([]string, error) {
	if err := c.send("Q", append([]byte(statements), 0)); err != nil {
		return nil, err
	}
	return c.awaitReady()
}

func (c *Conn) awaitReady() (row []string, _ error) {
	for {
		kind, body, err := c.receive()
		if err == nil && kind == 'D' {
			row, err = parseRow(body)
		}
		if err != nil || kind == 'Z' {
			return row, err
		}
	}
}

func parseRow(body []byte) (row []string, _ error) {
	if len(body) < 2 {
		return nil, errProtocol
	}
	for body = body[2:]; len(body) >= 4; {
		size := int(max(0, int32(binary.BigEndian.Uint32(body)))) // -1 is NULL
		if size > len(body)-4 {
			return nil, errProtocol
		}
		row = append(row, string(body[4:4+size]))
		body = body[4+size:]
	}
	return row, nil
}

// send writes a message. That of the startup has no kind.
func (c *Conn) send(kind string, body []byte) error {
	message := binary.BigEndian.AppendUint32([]byte(kind), uint32(len(body)+4))
	_, err := c.conn.Write(append(message, body...))
	return err
}

// receive reads a message, and returns an ErrorResponse as an error.
func (c *Conn) receive() (kind byte, body []byte, _ error) {
	var header [5]byte
	if _, err := io.ReadFull(c.reader, header[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(header[1:])
	if size < 4 || size > maxMessageBytes {
		return 0, nil, errProtocol
	}
	body = make([]byte, size-4)
	if _, err := io.ReadFull(c.reader, body); err != nil {
		return 0, nil, err
	}
	if header[0] != 'E' {
		return header[0], body, nil
	}
	failure := new(ServerError)
	for field := range bytes.SplitSeq(body, []byte{0}) {
		if code, ok := bytes.CutPrefix(field, []byte("C")); ok {
			failure.Code = string(code)
		} else if message, ok := bytes.CutPrefix(field, []byte("M")); ok {
			failure.Message = string(message)
		}
	}
	return 0, nil, failure
}
