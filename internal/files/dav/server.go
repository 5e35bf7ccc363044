// Package dav is what files (package webdav), calendars and contacts (package caldav) share of WebDAV (RFC 4918): who
// asks, what a request may cost, XML, properties, multistatus answers and errors.
//
// A [Server] hands each [Request] to the [Mount] of its path. A handler answers, or returns an error, which becomes the
// answer. Nothing that it sends runs as a page in a browser, and no cookie is ever looked at.
package dav

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"grange/internal/identity/auth"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/barrier"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/netx/content"
	"grange/internal/netx/exchange"
)

const (
	// Patience is how long one read from a client or one write to it may take.
	Patience = time.Minute

	// NextcloudFolder is where Nextcloud is commonly installed if not at the top of its host.
	NextcloudFolder = "/nextcloud"
	// DirectPrefix is followed by a token of files.Files.DirectToken.
	DirectPrefix = "/remote.php/direct/"

	// A phone that asks every five minutes has its password hashed at every twelfth request.
	loginLasts = time.Hour
	loginsMax  = 5000

	memoryMin = 48 << 20
)

// Options are the parts and settings of a Server. Those without a default are needed.
type Options struct {
	People *people.People
	// NameOf gives the name of the person who has a mail address, or "". Default: people sign in by name only.
	NameOf func(ctx context.Context, address string) (string, error)
	// Attempt tells where a request comes from. Default: from the other end of its connection.
	Attempt func(*http.Request) people.Attempt
	// Mounts serve the paths. The one with the longest prefix is taken.
	Mounts []Mount
	// RequestsMax is how many requests are under way at most. Default and least: 256.
	RequestsMax int
	// Memory bounds what requests keep as a whole, in bytes. Default and least: 48 MiB.
	Memory int64
	// Logger gets internal errors. Default: none.
	Logger *slog.Logger
	// RequestEnded is told of each answer. Default: nobody is.
	RequestEnded func(RequestEnd)
}

// Mount serves the paths that begin with a prefix.
type Mount struct {
	// Name stands in metrics.
	Name string
	// Prefix is such as "/files/". The path without the last slash belongs to it, too.
	Prefix string
	// OnlyMethod, if set, has the mount serve one method at the prefix itself. Another mount there serves the others.
	OnlyMethod string
	// Public mounts sign nobody in. The others take a person's password, or an app password for people.ForFiles.
	Public bool
	// Nextcloud mounts are for that program's apps. Their XML has the prefixes and errors that these expect. They never
	// give stale reads: a sync app would delete the local files that an old listing lacks.
	Nextcloud bool
	// Options are the headers by which OPTIONS is answered to everybody; nil: it is a request like any other.
	Options map[string]string
	// Prefetch, if set, starts the barriers that Serve will need, while a known login is still being checked. The person
	// is as she was when she logged in.
	Prefetch func(context.Context, *Request, *people.Person)
	Serve    func(context.Context, *Request) error
}

// RequestEnd is what a request came to.
type RequestEnd struct {
	ID, Mount string
	Method    string // "other" for one that is not known
	Status    int
	Sent      int64 // bytes
	Duration  time.Duration
}

// Server is an http.Handler.
type Server struct {
	o              Options
	places, memory *admission.Allotment // all strangers count as one person
	logins         *auth.Logins[*people.Program]
}

// New puts a Server together. It starts nothing.
func New(o Options) *Server {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Attempt == nil {
		o.Attempt = (&auth.Browsers{Trusted: func(netip.Addr) bool { return false }}).Attempt
	}
	places, memory := max(o.RequestsMax, 256), int(max(o.Memory, memoryMin))
	return &Server{
		o: o, places: admission.NewAllotment(places, places/4), memory: admission.NewAllotment(memory, memory*3/4),
		logins: auth.NewLogins[*people.Program](loginsMax, loginLasts),
	}
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, began := r.Context(), time.Now()
	q := &Request{Request: r.WithContext(ctx), W: &exchange.Answer{ResponseWriter: w}, ID: exchange.NewID(), server: s}
	q.Client = s.o.Attempt(r).Client
	q.incoming = content.NewIncoming(http.NewResponseController(w), Patience)
	q.Body = q.incoming.From(r.Body)
	h := w.Header()
	h.Set("X-Request-Id", q.ID)
	h.Set("Cache-Control", "private, no-cache")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'")

	mount, body := s.mountOf(r), q.Body
	q.nextcloud = mount.Nextcloud
	switch {
	case mount.Nextcloud:
		ctx = quorum.WithAccess(ctx, quorum.Write)
	case !mount.Public:
		ctx = quorum.WithAccess(ctx, exchange.AccessOf(r, quorum.MemberRead))
	}
	ctx, end := barrier.Share(ctx)
	defer end()
	err := panics.Do("dav request", func() error { return q.serve(ctx, &mount) })
	broken := err != nil && q.W.Status != 0
	if err != nil {
		if e := q.ErrorOf(ctx, err); !broken {
			q.refuse(e, body)
		}
	}
	if s.o.RequestEnded != nil {
		status := cmp.Or(q.W.Status, http.StatusOK)
		s.o.RequestEnded(RequestEnd{q.ID, mount.Name, knownMethod(r.Method), status, q.W.Sent, time.Since(began)})
	}
	if broken {
		panic(http.ErrAbortHandler) // half a listing must not look like a whole one
	}
}

func (s *Server) mountOf(r *http.Request) (mount Mount) {
	var added []string
	for _, m := range s.o.Mounts {
		switch {
		case m.OnlyMethod == "":
			if len(m.Prefix) > len(mount.Prefix) && strings.HasPrefix(r.URL.Path+"/", m.Prefix) {
				mount = m
			}
		case strings.TrimSuffix(r.URL.Path, "/")+"/" != m.Prefix:
		case r.Method == m.OnlyMethod:
			return m
		default:
			added = append(added, m.OnlyMethod)
		}
	}
	if len(added) > 0 && mount.Options != nil {
		mount.Options = maps.Clone(mount.Options)
		mount.Options["Allow"] += ", " + strings.Join(added, ", ")
	}
	return mount
}

func knownMethod(method string) string {
	switch method {
	case "GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS", "PROPFIND", "PROPPATCH", "MKCOL", "MKCALENDAR",
		"COPY", "MOVE", "LOCK", "UNLOCK", "REPORT", "SEARCH":
		return method
	}
	return "other"
}

func (q *Request) serve(ctx context.Context, m *Mount) error {
	switch {
	case m.Serve == nil:
		return ErrNotFound
	case q.Method == http.MethodOptions && m.Options != nil:
		for name, value := range m.Options {
			q.W.Header().Set(name, value)
		}
		return nil
	case !m.Public:
		// A browser adds a password that it has learnt to what other sites have it ask for.
		if site := q.Header.Get("Sec-Fetch-Site"); q.Method == http.MethodPost && strings.HasSuffix(site, "-site") {
			return Refuse(http.StatusForbidden, "Other sites cannot send forms here.")
		}
		q.W.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		if err := q.signIn(ctx, m); err != nil {
			return err
		}
	}
	if !q.server.places.Add(q.payer, 1) {
		return admission.ErrBusy
	}
	defer func() {
		q.server.places.Add(q.payer, -1)
		q.server.memory.Add(q.payer, -q.taken)
	}()
	if !m.Public {
		admission.Permit(ctx)
	}
	return m.Serve(ctx, q)
}

// signIn finds out who asks (RFC 7617).
func (q *Request) signIn(ctx context.Context, m *Mount) (err error) {
	o, a := &q.server.o, people.Attempt{Client: q.Client, Agent: "DAV"}
	if a.Name, a.Password, _ = q.BasicAuth(); a.Name == "" {
		return people.ErrRefused
	}
	a.Name = a.Name[strings.LastIndexByte(a.Name, '\\')+1:] // Windows puts the name of a host before it
	holds := func(login *people.Program) bool {
		if m.Prefetch != nil {
			m.Prefetch(ctx, q, login.Person)
		}
		q.Person, err = o.People.PersonOf(ctx, login)
		return err == nil
	}
	q.Login, err = q.server.logins.LogIn(&a, holds, func() (*people.Program, error) {
		if o.NameOf != nil && strings.Contains(a.Name, "@") {
			name, err := o.NameOf(ctx, a.Name)
			if err != nil {
				return nil, err
			}
			a.Name = cmp.Or(name, a.Name) // an unknown one takes as long, and counts as a try
		}
		return o.People.LogInProgram(ctx, a, people.ForFiles)
	})
	if err != nil {
		return err
	}
	q.Person = cmp.Or(q.Person, q.Login.Person)
	q.payer = q.Person.ID
	if q.Login.Private != nil {
		q.Keys = q.Person.PrivateKeys(q.Login.Private)
	}
	return nil
}

// PersonNow is who asks, as she is now. It is people.ErrRefused if the login has ended since the request began.
func (q *Request) PersonNow(ctx context.Context) (*people.Person, error) {
	return q.server.o.People.PersonOf(barrier.Unshared(ctx), q.Login)
}

// Take counts memory until the request ends. The error is admission.ErrBusy.
func (q *Request) Take(bytes int) error {
	if !q.server.memory.Add(q.payer, bytes) {
		return admission.ErrBusy
	}
	q.taken += bytes
	return nil
}

// ReadBody reads the body as a whole, and counts its memory. A body of more than most bytes is ErrTooLarge.
func (q *Request) ReadBody(most int) ([]byte, error) {
	if q.ContentLength > int64(most) {
		return nil, ErrTooLarge
	}
	var body []byte
	for {
		if len(body) == cap(body) {
			size := min(max(2*len(body), 1024, int(q.ContentLength)+1), most+1)
			if err := q.Take(size - len(body)); err != nil {
				return nil, err
			}
			body = append(make([]byte, 0, size), body...)
		}
		n, err := q.Body.Read(body[len(body):cap(body)])
		switch body = body[:len(body)+n]; {
		case len(body) > most:
			return nil, ErrTooLarge
		case errors.Is(err, io.EOF):
			return body, nil
		case err != nil:
			return nil, err
		}
	}
}
