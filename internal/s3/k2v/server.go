package k2v

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strings"
	"time"
	"unicode/utf8"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/auth"
	"grange/internal/lib/admission"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/lib/trace"
	"grange/internal/netx/content"
	"grange/internal/netx/exchange"
	"grange/internal/netx/longpoll"
	"grange/internal/netx/sigv4"
	"grange/internal/store"
	"grange/internal/store/access"
)

// Options are the parts and settings of a Server. Only Store is needed.
type Options struct {
	Store *store.Store
	// Region and StrictRegion are as in the S3 frontend.
	Region       string
	StrictRegion bool
	// Logger gets internal errors and panics. Default: none.
	Logger *slog.Logger
	// Now is the clock that signatures are held against. Default time.Now.
	Now func() time.Time
	// RequestsMax is how many requests may be in flight; those that wait for a change are counted apart. Default 256.
	RequestsMax int
	// WatchersMax is how many requests may wait for a change. Default 10,000.
	WatchersMax int
	// Memory bounds what all requests together have of contents, in bytes. Default 64 MiB; there is enough for one
	// answer.
	Memory int64
	// BodyIdle is how long a client may leave a body in transfer standing still, in either direction. Default 60 s.
	BodyIdle time.Duration
	Events   Events
	// Waiters are those of the http.Server: with them a request that waits for a change takes little memory. nil: each
	// waits in its handler.
	Waiters *longpoll.Waiters
	// Tracer begins a trace for each request; nil does not.
	Tracer *trace.Tracer
}

// Events tell what happens. A nil function is not called.
type Events struct {
	// RequestEnded is called when the answer was given, or broken off.
	RequestEnded func(RequestEnd)
}

// RequestEnd is what a request came to.
type RequestEnd struct {
	ID        string // x-amz-request-id
	Operation string // the name in the K2V API, or "" if the request named none
	Status    int
	Code      Code // of the error, or ""
	AccessKey string
	Bucket    string
	Duration  time.Duration
}

// Server answers K2V requests. Make it with New.
type Server struct {
	o          Options
	signatures *auth.Signatures
	documents  access.Cache
	budget     *admission.Budget
	watchers   chan struct{} // one for each request that waits for a change
}

// New puts a Server together. It starts nothing.
func New(o Options) *Server {
	o.Region = cmp.Or(o.Region, "grange")
	o.BodyIdle = cmp.Or(o.BodyIdle, time.Minute)
	o.Memory = max(cmp.Or(o.Memory, 64<<20), copies*(answerMax+item.ItemMax))
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		o: o, budget: admission.NewBudget(cmp.Or(o.RequestsMax, 256), o.Memory),
		watchers: make(chan struct{}, cmp.Or(o.WatchersMax, 10_000)),
	}
	s.signatures = auth.NewSignatures(&s.documents, sigv4.Settings{
		Service: "k2v", Region: o.Region, StrictRegion: o.StrictRegion, Now: o.Now,
	})
	return s
}

// call is one request on its way through the Server.
type call struct {
	server *Server
	store  *store.Store // for this request, until it has to wait
	ctx    context.Context
	span   trace.Span
	r      *http.Request
	w      *exchange.Answer
	id     string
	began  time.Time
	share  *admission.Share
	who    *access.Principal
	signed *sigv4.Result
	route  *route
	bucket *catalog.Bucket
	name   string // of the bucket
	key    string // of the partition; "" where the path names none
	body   []byte
	code   Code  // of the error that was answered
	poll   *poll // the request waits for a change; nil: it has ended, or will soon
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, span := s.o.Tracer.Begin(r.Context(), "k2v")
	c := &call{
		server: s, ctx: ctx, span: span, r: r, id: exchange.NewID(), began: time.Now(), share: s.budget.Share(),
		who: access.Anonymous,
	}
	c.answerTo(w)
	err := c.guard(c.serve)
	if c.poll == nil {
		c.end(err)
		return
	}
	c.share.Leave() // others have its place meanwhile
	c.slim()
	s.o.Waiters.Wait(ctx, w, r, c.poll)
}

func (c *call) answerTo(w http.ResponseWriter) {
	c.w = &exchange.Answer{ResponseWriter: w, Before: c.allowOrigin}
	w.Header().Set("X-Amz-Request-Id", c.id)
}

// guard does a part of the request. A panic is an error of it.
func (c *call) guard(part func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			panics.Count("k2v request")
			c.server.o.Logger.LogAttrs(c.ctx, slog.LevelError, "request panicked",
				append(c.attrs(), slog.Any("panic", cause), slog.String("stack", string(debug.Stack())))...)
			err = refuse(InternalError, "We met an internal error.")
		}
	}()
	return part()
}

// end ends the request: it was answered, or is now, with an error.
func (c *call) end(err error) {
	defer func() {
		c.share.Free()
		c.span.End(nil)
		if c.server.o.Events.RequestEnded != nil {
			c.server.o.Events.RequestEnded(c.outcome())
		}
	}()
	if err != nil {
		c.fail(err)
	}
}

// slim drops what a request that waits does not need any more. Buffers hang on its body, and other contexts on its own.
func (c *call) slim() {
	c.ctx = trace.Detached(c.ctx)
	c.r = c.r.WithContext(c.ctx)
	c.r.Body = http.NoBody
	c.store, c.w, c.body = nil, nil, nil
	if !c.signed.Presigned { // else it may have the token of a session, which is looked at again
		c.signed.Query = nil
	}
}

func (c *call) outcome() RequestEnd {
	e := RequestEnd{
		ID: c.id, Status: c.w.Status, Code: c.code, AccessKey: c.who.Credential.ID, Bucket: c.name,
		Duration: time.Since(c.began),
	}
	if c.route != nil {
		e.Operation = c.route.name
	}
	return e
}

func (c *call) attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("request_id", c.id), slog.String("method", c.r.Method), slog.String("bucket", c.name),
	}
}

// serve finds out who asks for what, and does it.
func (c *call) serve() error {
	if c.r.Method == http.MethodPost && (c.r.URL.Query().Has("search") || c.r.URL.Query().Has("poll_range")) {
		c.ctx = quorum.WithAccess(c.ctx, quorum.Read)
	}
	c.store = c.server.o.Store.Begin(c.ctx, c.expect())
	defer c.store.End()
	if err := c.share.Enter(); err != nil {
		return err
	}
	if c.r.Method == http.MethodOptions {
		return c.preflight()
	}
	var body receivedBody
	return exchange.Attempt(c.store, c.w, c, func() error { return c.attempt(&body) },
		func(err error) bool { return errors.Is(err, store.ErrNoItem) })
}

// expect tells what the request is likely about: what is decided by an old catalog is carried out again. One that may
// wait for a change is none that reads: it would keep all garbage as long as it waits.
func (c *call) expect() store.RequestOptions {
	name, partition, _ := strings.Cut(strings.TrimPrefix(c.r.URL.Path, "/"), "/")
	reads := c.r.Method == http.MethodGet && !c.r.URL.Query().Has("causality_token")
	return store.RequestOptions{Bucket: name, Key: partition, Reads: reads}
}

// attempt either has answered, or returns an error before it did.
func (c *call) attempt(body *receivedBody) (err error) {
	who, signed, err := c.server.signatures.SignIn(c.ctx, c.store, c.r)
	if err != nil {
		return err
	}
	if c.who, c.signed = who, signed; signed.Anonymous {
		return refuse(AccessDenied, "The request is not signed.")
	}
	c.name, c.key, _ = strings.Cut(strings.TrimPrefix(c.signed.Path, "/"), "/")
	if !utf8.ValidString(c.signed.Path) {
		return refuse(InvalidUTF8, "The path is not in UTF-8.")
	}
	if c.route, err = findRoute(c); err != nil {
		return err
	}
	if err := c.permit(c.store); err != nil {
		return err
	}
	c.share.Permit(c.r.Context())
	if err := c.readBody(body); err != nil {
		return err
	}
	return c.route.handle(c)
}

// permit looks up the bucket and decides whether the request may do what it asks for.
func (c *call) permit(s *store.Store) (err error) {
	if c.bucket, err = s.ResolveBucket(c.ctx, c.name, c.who.Credential.KeyID()); err != nil {
		return err
	}
	d := access.Decide(access.Request{
		Who: c.who, Action: c.route.action, Bucket: c.bucket, Object: c.key, Now: c.server.o.Now(),
		Rules: access.NewRules(&c.server.documents, c.bucket),
		Context: &exchange.Origin{
			Request: c.r, Who: c.who, Signed: c.signed, Region: c.server.o.Region, Now: c.server.o.Now(),
		},
	})
	if !d.Allowed {
		return refuse(AccessDenied, "The access key may not do this: %s.", d.Reason)
	}
	return nil
}

const (
	// bodyMax is the largest body of any request, in bytes: a value with room, or a batch.
	bodyMax = 8 << 20
	// pollBodyMax is that of a question that may wait, with its body, for minutes.
	pollBodyMax = 16 << 10
)

// receivedBody outlasts an attempt: the connection gives the body only once.
type receivedBody struct {
	read bool
	data []byte
	err  error
}

// readBody reads the body, which is held against its signature.
func (c *call) readBody(body *receivedBody) error {
	limits := auth.BodyLimits{Max: bodyMax, Idle: c.server.o.BodyIdle}
	if c.route.waits {
		limits.Max = pollBodyMax
	}
	if !body.read {
		body.read = true
		body.data, body.err = auth.ReadBody(c.w, c.r, c.signed, c.share, limits)
	}
	c.body = body.data
	return body.err
}

// fail answers with an error. It is the one place where errors become answers, and where internal ones are logged.
func (c *call) fail(err error) {
	e := fromDomain(err)
	if e.Code == InternalError {
		c.server.o.Logger.LogAttrs(c.ctx, slog.LevelError, "request failed", append(c.attrs(), slog.Any("error", err))...)
	}
	if c.w.Status != 0 {
		return
	}
	c.code = e.Code
	if e.status() == http.StatusServiceUnavailable {
		c.w.Header().Set("Retry-After", "1")
	}
	c.sendJSON(e.status(), struct {
		Code    Code   `json:"code"`
		Message string `json:"message"`
		Region  string `json:"region"`
		Path    string `json:"path"`
	}{e.Code, e.Message, c.server.o.Region, c.r.URL.Path})
}

// sendJSON answers with a document. Texts stand in it as they are: clients borrow them from the answer and cannot do so
// where something is escaped that need not be.
func (c *call) sendJSON(status int, document any) {
	c.w.Header().Set("Content-Type", "application/json")
	c.w.WriteHeader(status)
	e := json.NewEncoder(content.Watched(c.w, c.server.o.BodyIdle))
	e.SetEscapeHTML(false)
	_ = e.Encode(document) // a client that is gone needs no error
}

// send answers with bytes, or with nothing.
func (c *call) send(status int, body []byte) error {
	c.w.WriteHeader(status)
	if len(body) > 0 {
		_, _ = content.Watched(c.w, c.server.o.BodyIdle).Write(body) // a client that is gone needs no error
	}
	return nil
}
