// Package smtp takes mail in: from other servers (SMTP, RFC 5321), from members' programs (submission, RFC 6409), and
// from a mail server of the association's own (LMTP, RFC 2033). go-smtp parses and package mta decides. This package
// bounds what a client costs, and logs members in.
//
// Only CRLF "." CRLF ends a message. A bare LF or CR is content, and is kept.
package smtp

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"grange/internal/lib/panics"
	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mta"
	"grange/internal/netx/tcpserver"
)

// Mode is whom a server serves.
type Mode int

// The modes.
const (
	MX Mode = iota
	Submission
	LMTP
)

// Options are the parts and settings of a Server. All but TLS and Trusted are needed.
type Options struct {
	Mode      Mode
	MTA       *mta.MTA
	Mailboxes *mailbox.Service
	Spool     *spool.Spool
	Logger    *slog.Logger

	Host         string
	MessageBytes int64
	// Issuer is the URL of the OIDC provider whose access tokens log in; "": OAuth is not offered.
	Issuer string
	// Applications checks the logins of applications, whose names have a colon. It may be nil.
	Applications func(ctx context.Context, name, password string) error
	// TransfersMax is how many messages may be coming in at a time.
	TransfersMax int
	// SpoolBytes is how much of the spool large messages may take together: others need it, too.
	SpoolBytes int64
	// TLS is for STARTTLS; nil: it is not offered.
	TLS *tls.Config
	// Trusted are the clients that are not checked or slowed down, and the only ones of LMTP.
	Trusted []netip.Prefix
}

// Server answers SMTP clients. Make it with New.
type Server struct {
	*tcpserver.Server
	o       Options
	spooled atomic.Int64
	mu      struct {
		sync.Mutex
		transfers map[*transferPlace]struct{}
		byClient  map[netip.Prefix]int
	}
}

// New puts a Server together. It starts nothing.
func New(o Options) *Server {
	s := &Server{o: o}
	s.mu.transfers = map[*transferPlace]struct{}{}
	s.mu.byClient = map[netip.Prefix]int{}
	s.Server = tcpserver.New(func(raw net.Conn, secure *tls.Config) tcpserver.Conn {
		from, _ := netip.ParseAddrPort(raw.RemoteAddr().String()) // what is not TCP is not trusted
		c := &conn{Conn: raw, server: s, implicitTLS: secure, client: from.Addr().Unmap().WithZone("")}
		c.trusted = slices.ContainsFunc(o.Trusted, func(p netip.Prefix) bool { return p.Contains(c.client) })
		return c
	})
	return s
}

// Drain does nothing: SMTP can only send clients away, and Shutdown does that.
func (*Server) Drain(context.Context) {}

// libraryLog gets what go-smtp has to say: panics, and why connections broke.
type libraryLog struct{ log *slog.Logger }

func (l libraryLog) Println(v ...any) { l.Printf("%s", fmt.Sprint(v...)) }

func (l libraryLog) Printf(format string, v ...any) {
	level := slog.LevelDebug
	if strings.HasPrefix(format, "panic") {
		level = slog.LevelError
		panics.Count("smtp connection")
	}
	l.log.LogAttrs(context.Background(), level, "smtp connection failed", slog.String("error", fmt.Sprintf(format, v...)))
}
