// Package proxy passes requests on to the programs behind routes, as Caddy and nginx do for a single machine.
//
// A [Proxy] has all routes in memory. [Proxy.Handler] finds that of a host; each request goes to the nearest program
// that lives. How a program is reached is the business of [Options.Dial], so that this package knows neither the
// catalog nor other nodes.
//
// # What a client can rely on
//
// Host, path and query arrive as they were sent. Bodies stream in both directions, nothing is kept back, and web
// sockets and other upgrades work. There is no time-out for a request as a whole, only for a client or a program that
// stalls.
//
// # What is carried out twice
//
// Nothing that may matter. A request that no program has seen goes to the next one, and waits for one that is just
// being restarted. One that was sent is repeated only if it is safe (RFC 9110, 9.2.1) and has no body. All others get a
// connection of their own, since one that was idle may end in the moment in which it is used, and nobody could tell
// what the program had seen.
package proxy

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/netx/route"
)

// Options are the parts of a Proxy. Dial is needed.
type Options struct {
	// Dial connects to a program. ctx is for the dialling alone.
	Dial func(ctx context.Context, r *route.Route, b route.Backend) (net.Conn, error)
	// Zone is that of this node. It may change.
	Zone func() string
	// Trusted tells whether a client is a proxy that says truly for whom it asks. nil: nobody is.
	Trusted func(client netip.Addr) bool
	// SignIn finds out who sends a request to a route that asks for a login. If that is nobody who may use the program,
	// it answers the request and gives the status of that. nil: nobody may.
	SignIn func(w http.ResponseWriter, r *http.Request, to *route.Route) (u *route.User, status int)
	// Recheck is how often a user is asked for again while her request lasts; 0 means 10 seconds.
	Recheck time.Duration
	// RequestsMax is how many requests may be under way at once; 0 means 1024. No route and no client has all of them.
	RequestsMax int
	// Stall is how long a client may neither send nor take a byte that it should; 0 means 2 minutes.
	Stall time.Duration
	// AnswerWithin is how long a program may think once it has the whole request; 0 means 30 minutes.
	AnswerWithin time.Duration
	// Quorum tells whether the node is cut off: programs of other zones are not waited for then. Default: it never is.
	Quorum *quorum.Monitor
	// Restart is how long requests wait for a program that stopped just now; 0 means 10 seconds.
	Restart time.Duration
	// CheckTimeout is how long a program may take to answer a health check; 0 means 5 seconds.
	CheckTimeout time.Duration
	// IsStarting tells whether a lease has just got a new holder, for whose program requests wait. nil: never.
	IsStarting func(lease string) bool
	// Answered, if it is set, is told of each request when it is over.
	Answered func(Answer)
	Logger   *slog.Logger
}

// Answer is what became of a request.
type Answer struct {
	ID     string // as error pages show it
	Route  string // its host, with "*." if it has that, and its path
	Status int    // statusGone when the client left before there was one
	Took   time.Duration
	Err    error // why the program did not answer; nil if it did
}

// statusGone is nginx's number for a client that left.
const statusGone = 499

// Proxy passes requests on. Make it with New. Its methods may be called concurrently.
type Proxy struct {
	o       Options
	routes  atomic.Pointer[routeTable]
	set     sync.Mutex    // held by Set
	changed chan struct{} // holds a token after Set
	places  places
	buffers buffers
	leaving context.Context //nolint:containedctx // over after Drain
	drain   context.CancelFunc
}

// New makes a proxy without routes.
func New(o Options) *Proxy {
	p := &Proxy{o: o, changed: make(chan struct{}, 1)}
	p.leaving, p.drain = context.WithCancel(context.Background())
	p.routes.Store(new(routeTable))
	if p.o.Zone == nil {
		p.o.Zone = func() string { return "" }
	}
	if p.o.Trusted == nil {
		p.o.Trusted = func(netip.Addr) bool { return false }
	}
	if p.o.SignIn == nil {
		p.o.SignIn = func(w http.ResponseWriter, _ *http.Request, _ *route.Route) (*route.User, int) {
			w.WriteHeader(http.StatusForbidden)
			return nil, http.StatusForbidden
		}
	}
	if p.o.Answered == nil {
		p.o.Answered = func(Answer) {}
	}
	if p.o.Logger == nil {
		p.o.Logger = slog.New(slog.DiscardHandler)
	}
	for value, otherwise := range map[*time.Duration]time.Duration{
		&p.o.Stall: 2 * time.Minute, &p.o.AnswerWithin: 30 * time.Minute, &p.o.Restart: 10 * time.Second,
		&p.o.Recheck: 10 * time.Second, &p.o.CheckTimeout: dialTimeout,
	} {
		if *value == 0 {
			*value = otherwise
		}
	}
	if p.places.most = p.o.RequestsMax; p.places.most == 0 {
		p.places.most = 1024
	}
	p.places.mu.routes, p.places.mu.clients = map[*route.Route]int{}, map[netip.Prefix]int{}
	return p
}

// Set replaces the routes. Requests under way go on as they began.
func (p *Proxy) Set(routes []*route.Route) {
	p.set.Lock()
	defer p.set.Unlock()
	before, now := p.routes.Load().byName, make(map[string]*served, len(routes))
	pathRoutes := make(map[string][]*route.Route)
	for _, r := range routes {
		s := before[r.Name()]
		if s == nil || string(s.Encode()) != string(r.Encode()) {
			s = newServed(p, r)
		}
		now[r.Name()] = s
		if r.Path != "" {
			pathRoutes[r.Host] = append(pathRoutes[r.Host], s.Route)
		}
	}
	p.routes.Store(&routeTable{byName: now, pathRoutes: pathRoutes})
	for name, s := range before {
		if now[name] != s {
			s.close()
		}
	}
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// all are the routes by host.
func (p *Proxy) all() []*served {
	routes := p.routes.Load().byName
	sorted := make([]*served, 0, len(routes))
	for _, host := range slices.Sorted(maps.Keys(routes)) {
		sorted = append(sorted, routes[host])
	}
	return sorted
}

// Route is the route that is kept under this name, which is a host or a host and a path; nil: none.
func (p *Proxy) Route(name string) *route.Route {
	if s := p.routes.Load().byName[name]; s != nil {
		return s.Route
	}
	return nil
}

// Handler passes the requests for a host on, which is as in a request's Host header. ok is false where it has no route.
// Routes with a path are left to ServePaths.
func (p *Proxy) Handler(host string) (h http.Handler, ok bool) {
	routes := p.routes.Load().byName
	for _, name := range route.Names(host) {
		if s := routes[name]; s != nil && s.Path == "" {
			return s, true
		}
	}
	return nil, false
}

// Drain ends what may last for days, such as web sockets and event streams: their clients connect anew, to another
// node. So do those of long polls, which are told from other GET requests by getting no answer within maxDrainWait.
// Other requests go on.
func (p *Proxy) Drain() { p.drain() }

const maxDrainWait = 3 * time.Second

var errDraining = errors.New("the node is stopping")

// limitWait calls giveUp when a request has waited for maxDrainWait after Drain, unless answered is called before.
func (p *Proxy) limitWait(giveUp context.CancelCauseFunc) (answered func() bool) {
	waiting, endWait := context.WithCancel(context.Background())
	detach := context.AfterFunc(p.leaving, func() {
		defer panics.Recover("route drain", nil)
		select {
		case <-waiting.Done():
		case <-time.After(maxDrainWait):
			giveUp(errDraining)
		}
	})
	return func() bool {
		endWait()
		return detach()
	}
}

// served is a route with what serves it.
type served struct {
	*route.Route
	p        *Proxy
	backends []*backend
}

func newServed(p *Proxy, r *route.Route) *served {
	s := &served{Route: r, p: p}
	for _, b := range r.Backends {
		s.backends = append(s.backends, newBackend(p, r, b))
	}
	return s
}

func (s *served) close() {
	for _, b := range s.backends {
		b.kept.CloseIdleConnections()
	}
}

// ServeHTTP implements http.Handler.
func (s *served) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	a := Answer{ID: rand.Text()[:16], Route: s.Name(), Status: statusGone}
	defer func() { // also when the answer is cut short, by a panic
		a.Took = time.Since(began)
		s.p.o.Answered(a)
	}()
	if len(r.Header[passedHeader]) >= passedMax {
		a.Status, a.Err = http.StatusLoopDetected, errCircle
		sayFailure(w, r, &a)
		return
	}
	from := s.p.origin(r)
	leave := s.p.places.enter(s.Route, from.client)
	if leave == nil {
		a.Status, a.Err = http.StatusServiceUnavailable, errFull
		sayFailure(w, r, &a)
		return
	}
	defer leave()
	ctx, giveUp := context.WithCancelCause(r.Context())
	cancel := func() { giveUp(nil) }
	defer cancel()
	var user *route.User
	if len(s.Login) > 0 {
		if user, a.Status = s.p.o.SignIn(w, r, s.Route); user == nil {
			return
		}
		a.Status = statusGone
		go s.endWith(ctx, user, cancel)
	}
	admission.Permit(r.Context()) // the program decides who may what, and the places are bounded
	c := &client{ResponseWriter: w, control: http.NewResponseController(w), stall: s.p.o.Stall}
	stay := func() bool { return true }
	if r.Method == http.MethodGet {
		stay = s.p.limitWait(giveUp) //nolint:contextcheck // it ends with the request
	}
	defer func() { stay() }()
	r = r.WithContext(ctx)
	if r.Body != http.NoBody {
		c.upload = newUpload(r, c.control, s.p.o.Stall)
		defer c.upload.end()
		r.Body = io.NopCloser(c.upload) // the server closes the body
	}
	(&httputil.ReverseProxy{
		Rewrite: func(pr *httputil.ProxyRequest) {
			from.rewrite(pr)
			if user != nil {
				setUserHeaders(pr.Out.Header, user)
			}
		},
		Transport:  s,
		BufferPool: &s.p.buffers,
		ErrorLog:   slog.NewLogLogger(s.p.o.Logger.Handler(), slog.LevelDebug),
		ModifyResponse: func(answer *http.Response) error {
			a.Status = answer.StatusCode
			stay()
			if lasts(answer) {
				stay = context.AfterFunc(s.p.leaving, cancel)
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			a.Err = err
			if errors.Is(context.Cause(ctx), errDraining) {
				a.Err = errDraining
			} else if ctx.Err() != nil { // the client is gone, or is given up: silence would be an empty answer
				panic(http.ErrAbortHandler)
			}
			a.Status = statusOf(a.Err)
			sayFailure(w, r, &a)
		},
	}).ServeHTTP(c, r)
}

// statusOf tells clients whose fault a failure is.
func statusOf(err error) int {
	if errors.Is(err, quorum.ErrNoMajority) || errors.Is(err, errDraining) {
		return http.StatusServiceUnavailable
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() || errors.Is(err, context.DeadlineExceeded) {
		return http.StatusGatewayTimeout
	}
	return http.StatusBadGateway
}

// buffers are used again: a busy route would make garbage of some GB an hour.
type buffers struct{ sync.Pool }

const bufferBytes = 32 << 10

// Get implements httputil.BufferPool.
func (b *buffers) Get() []byte {
	if buffer, ok := b.Pool.Get().(*[bufferBytes]byte); ok {
		return buffer[:]
	}
	return make([]byte, bufferBytes)
}

// Put implements httputil.BufferPool.
func (b *buffers) Put(buffer []byte) { b.Pool.Put((*[bufferBytes]byte)(buffer)) }
