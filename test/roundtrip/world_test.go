package roundtrip_test

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/caldav"
	"grange/internal/calendar/push"
	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/console"
	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/sftp"
	"grange/internal/files/webdav"
	"grange/internal/identity/auth"
	"grange/internal/identity/people"
	"grange/internal/mail/imap"
	"grange/internal/mail/jmap"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/managesieve"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/mail/smtp"
	"grange/internal/netx/webpush"
	"grange/internal/s3"
	"grange/internal/store/storetest"
	"grange/test/roundtrip"
)

// world is one node of three, with the real frontends on connections in memory.
type world struct {
	*mtatest.World
	t         *testing.T
	site      roundtrip.Site
	s3        http.Handler
	trace     trace
	member    *people.Person
	elsewhere *people.People // at another node
	listeners map[string]*pipeListener
}

// indexGroups gives each bucket a group of its own, so that no barrier serves two by luck.
const indexGroups = 16

func newWorld(t *testing.T, internet *mtatest.Internet) *world {
	slow := storetest.WithBlocks(func(s block.Store) block.Store { return slowBlocks{s} })
	cluster := storetest.NewClusterOfGroups(t, 3, indexGroups, slow)
	w := &world{t: t, listeners: map[string]*pipeListener{}}
	cluster.Nodes[1].Member.Delay(w.trace.wait)
	w.World = mtatest.On(t, mailboxtest.On(t, cluster.Nodes[1].Parts), internet)
	w.Stop() // the queue's barriers are not those of a request
	w.elsewhere = mailboxtest.On(t, cluster.Nodes[0].Parts).People
	w.member, _ = w.Member(roundtrip.Person)
	quota := catalog.AccountUpdate{BytesMax: new(int64(1 << 30))}
	_, err := w.Catalog.UpdateAccount(t.Context(), w.member.Account, quota)
	w.Must(err)
	w.Bucket(t, "objects")
	w.site = roundtrip.Site{
		IMAP: "localhost:143", SMTP: "localhost:25", DAV: "localhost:5232", Console: "localhost:8080",
		SFTP: "localhost:22", Sieve: "localhost:4190", Password: mailboxtest.Password,
		Dial: w.dial,
	}
	w.serveMail()
	w.serveHTTP()
	return w
}

func (w *world) setState(state people.State) {
	_, err := w.elsewhere.SetState(w.t.Context(), mailboxtest.Operator, w.member.ID, state)
	w.Must(err)
}

const messageBytes = 1 << 20

func (w *world) serveMail() {
	reader := imap.New(imap.Options{
		Mailboxes: w.Mailboxes, People: w.People, Spool: w.Spool, MessageBytes: messageBytes,
	})
	receiver := smtp.New(smtp.Options{
		Mode: smtp.MX, MTA: w.MTA, Mailboxes: w.Mailboxes, Spool: w.Spool, Logger: slog.New(slog.DiscardHandler),
		Host: "mail.example.org", MessageBytes: messageBytes, TransfersMax: 10, SpoolBytes: 4 * messageBytes,
		Trusted: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
	})
	go reader.Serve(w.listen(w.site.IMAP), nil)
	go receiver.Serve(w.listen(w.site.SMTP), nil)
	scripts := managesieve.New(managesieve.Options{Mailboxes: w.Mailboxes, Logger: slog.New(slog.DiscardHandler)})
	go scripts.Serve(w.listen(w.site.Sieve), nil)
	w.t.Cleanup(func() {
		scripts.Close()
		reader.Close()
		receiver.Close()
	})
}

func (w *world) serveHTTP() {
	log, ctx := slog.New(slog.NewTextHandler(w.t.Output(), nil)), w.t.Context()
	drive := files.New(files.Options{Store: w.Store, Catalog: w.Catalog, People: w.People, Spool: w.Spool, Now: time.Now})
	w.Must(drive.Create(ctx, w.member, w.member.Account, roundtrip.Bucket))
	tree, err := drive.Open(ctx, w.member, roundtrip.Bucket, files.Request{})
	w.Must(err)
	defer tree.Close()
	w.Must(tree.MakeFolder(ctx, "shared"))
	_, err = tree.Share(ctx, files.NewLink{Path: "shared/", Lasts: time.Hour}) // new files are compared with links
	w.Must(err)
	_, err = sftp.HostKey(ctx, w.Catalog)
	w.Must(err)
	sftpServer := sftp.New(sftp.Options{People: w.People, Files: drive, Catalog: w.Catalog, Logger: log})
	go sftpServer.Serve(w.listen(w.site.SFTP), nil)
	w.t.Cleanup(func() { sftpServer.Close() })
	calendars := calendar.New(calendar.Options{Store: w.Store, Catalog: w.Catalog, People: w.People, Now: time.Now})
	pusher := push.New(push.Options{
		Store: w.Store, People: w.People, MayRead: calendars.MayRead, Now: time.Now, Logger: log,
		Sender: webpush.New(webpush.Options{Catalog: w.Catalog, Now: time.Now}),
	})
	mounts := caldav.New(caldav.Options{Calendars: calendars, Push: pusher, URL: func() string { return "" }}).Mounts()
	davServer := dav.New(dav.Options{People: w.People, Mounts: append(mounts, webdav.Mount(drive, "")), Logger: log})

	browsers := &auth.Browsers{People: w.People, Trusted: func(netip.Addr) bool { return false }}
	pages, err := console.New(console.Options{
		People: w.People, Browsers: browsers, Association: "The Barn", URL: "http://" + w.site.Console, Now: time.Now,
		ContentHost: "dl.localhost", Files: drive, Calendars: calendars, Logger: log,
		Mail: &console.Mail{Mailboxes: w.Mailboxes, MTA: w.MTA, Spool: w.Spool, MessageBytes: messageBytes},
	})
	w.Must(err)
	api := jmap.New(jmap.Options{
		Mailboxes: w.Mailboxes, MTA: w.MTA, Spool: w.Spool, Attempt: browsers.Attempt, MessageBytes: messageBytes,
		Pusher: jmap.NewPusher(jmap.PusherOptions{
			Store: w.Store, People: w.People, Mailboxes: w.Mailboxes, Now: time.Now, Logger: log,
			Sender: webpush.New(webpush.Options{Catalog: w.Catalog, Now: time.Now}),
		}),
	})
	web := http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if jmap.Handles(r.URL.Path) {
			api.ServeHTTP(out, r)
		} else {
			pages.ServeHTTP(out, r)
		}
	})
	for address, handler := range map[string]http.Handler{w.site.DAV: davServer, w.site.Console: web} {
		server := &http.Server{Handler: handler}
		go server.Serve(w.listen(address))
		w.t.Cleanup(func() { server.Close() })
	}
	w.s3 = s3.New(s3.Options{Begin: s3.On(w.Store)})
}

func (w *world) dial(address string) (net.Conn, error) {
	c := w.listeners[address].dial()
	if address == w.site.SFTP {
		return newBufferedConn(c), nil
	}
	return c, nil
}

func (w *world) listen(address string) net.Listener {
	w.listeners[address] = &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	return w.listeners[address]
}

// pipeListener accepts connections in memory, on which a goroutine can wait without stopping the virtual clock.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

var loopback = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}

type loopbackConn struct{ net.Conn }

func (loopbackConn) RemoteAddr() net.Addr { return loopback }
func (loopbackConn) LocalAddr() net.Addr  { return loopback }

func (l *pipeListener) dial() net.Conn {
	client, server := net.Pipe()
	l.conns <- loopbackConn{server}
	return client
}

// bufferedConn reads ahead as a socket does, so that both ends can write at once. SSH begins that way.
type bufferedConn struct {
	net.Conn
	received *io.PipeReader
}

func newBufferedConn(c net.Conn) bufferedConn {
	received, sink := io.Pipe()
	packets := make(chan []byte, 16)
	go func() {
		defer close(packets)
		for buffer := make([]byte, 4096); ; {
			n, err := c.Read(buffer)
			if err != nil {
				return
			}
			packets <- bytes.Clone(buffer[:n])
		}
	}()
	go func() {
		defer sink.Close()
		for packet := range packets {
			sink.Write(packet) // fails once the client has closed
		}
	}()
	return bufferedConn{c, received}
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.received.Read(p) }

func (c bufferedConn) Close() error {
	c.received.Close()
	return c.Conn.Close()
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return loopback }
