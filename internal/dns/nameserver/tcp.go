package nameserver

import (
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
)

const (
	// tcpTimeout is how long a client may take to send a query or to read a message (RFC 7766, 6.2.3).
	tcpTimeout = 10 * time.Second
	// maxTCPQueries bounds the queries of one connection.
	maxTCPQueries = 128
	// transferBytes is the size at which a message of a zone transfer is sent.
	transferBytes = 16 << 10
)

// tcpConn answers the queries of one connection in their order.
type tcpConn struct {
	server   *Server
	conn     net.Conn
	stopping atomic.Bool
}

// Serve implements tcpserver.Conn.
func (c *tcpConn) Serve() {
	defer func() { _ = c.conn.Close() }()
	for range maxTCPQueries {
		packet, err := c.read()
		if err != nil {
			return
		}
		x := c.server.respond(packet, true)
		if x == nil {
			return
		}
		c.server.o.Answered("tcp", x.outcome())
		if x.transfer != nil {
			err = c.sendZone(x)
		} else {
			err = c.send(x)
		}
		if err != nil {
			return
		}
	}
}

// Wake implements tcpserver.Conn.
func (c *tcpConn) Wake() {
	c.stopping.Store(true)
	_ = c.conn.SetReadDeadline(time.Now()) // fails only if the connection has ended
}

func (c *tcpConn) read() ([]byte, error) {
	if err := c.conn.SetReadDeadline(time.Now().Add(tcpTimeout)); err != nil {
		return nil, err
	}
	if c.stopping.Load() { // checked after the deadline was set, which would undo Wake's
		return nil, net.ErrClosed
	}
	var length uint16
	if err := binary.Read(c.conn, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	if length > maxQueryBytes {
		return nil, dns.ErrBuf
	}
	packet := make([]byte, length)
	_, err := io.ReadFull(c.conn, packet)
	return packet, err
}

func (c *tcpConn) send(x *exchange) error {
	const tsigRoom = 512
	x.fit(dns.MaxMsgSize - tsigRoom)
	wire, err := x.pack()
	if err != nil {
		return err
	}
	if err := c.conn.SetWriteDeadline(time.Now().Add(tcpTimeout)); err != nil {
		return err
	}
	_, err = c.conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(wire))), wire...))
	return err
}

// sendZone sends all records between two copies of the SOA (RFC 5936, 2.2).
func (c *tcpConn) sendZone(x *exchange) error {
	size := 0
	for _, rr := range x.transfer.Records() {
		x.response.Answer = append(x.response.Answer, rr)
		size += dns.Len(rr)
		if size < transferBytes {
			continue
		}
		if err := c.send(x); err != nil {
			return err
		}
		x.response.Answer = nil
		size = 0
	}
	x.response.Answer = append(x.response.Answer, x.transfer.SOA())
	return c.send(x)
}
