package adminserver

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/garageapi"
	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/apps/postgres"
	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	objects "grange/internal/cluster/index/object"
	"grange/internal/dns/dnsprovider"
	"grange/internal/dns/dnszone"
	"grange/internal/files"
	"grange/internal/lib/admission"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/lib/spool"
	"grange/internal/lib/textfile"
	"grange/internal/mail/lists"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mta"
	programs "grange/internal/netx/route"
	"grange/internal/ops/alert"
	"grange/internal/ops/secrets"
	"grange/internal/ops/takedown"
	"grange/internal/ops/timeseries"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/web/certificates"
	"grange/internal/web/hostname"
	"grange/internal/web/site"
)

const (
	// bodyMax bounds the body of a request, in bytes.
	bodyMax = 1 << 20
	// requestTimeout is how long a request may wait for the cluster to decide.
	requestTimeout = 30 * time.Second
)

// Catalog is what the API needs of a *catalog.Client.
type Catalog interface {
	Read(ctx context.Context) (catalog.View, error)
	Allow(ctx context.Context, format uint32) error
	CreateAccount(ctx context.Context, name, description string) (catalog.Account, error)
	UpdateAccount(ctx context.Context, a id.Account, u catalog.AccountUpdate) (catalog.Account, error)
	DeleteAccount(ctx context.Context, a id.Account) error
	AddAlias(ctx context.Context, b id.Bucket, a catalog.Alias) error
	RemoveAlias(ctx context.Context, b id.Bucket, a catalog.Alias) error
	SetLimits(ctx context.Context, b id.Bucket, l catalog.Limits) error
	SetSetting(ctx context.Context, s catalog.SettingChange) (uint64, error)
}

// Store is what the API needs of a *store.Store.
type Store interface {
	AnyBucket(ctx context.Context, name string) (*catalog.Bucket, error)
	CreateBucket(ctx context.Context, o store.BucketOptions) (*catalog.Bucket, error)
	NewBuckets(ctx context.Context, a id.Account) (access.NewBuckets, error)
	SetDocument(ctx context.Context, b *catalog.Bucket, name string, content []byte) error
	EraseBucket(ctx context.Context, b *catalog.Bucket) error
	DeleteBucket(ctx context.Context, b *catalog.Bucket) error
	Stats(ctx context.Context, b *catalog.Bucket) (engine.BucketStats, error)
}

// Objects is what the API needs of a *store.Store to look into a bucket.
type Objects interface {
	List(ctx context.Context, b *catalog.Bucket, o store.ListOptions) (objects.ListPage, error)
}

// Workers are the background workers of the node. An unknown name is an error with code NotFound.
type Workers interface {
	Workers() []admin.Worker
	TellWorker(name string, a admin.WorkerAction) (admin.Worker, error)
	ChangeWorker(name string, ch admin.WorkerChange) (admin.Worker, error)
}

// Options are the parts of a Server. All but Logger are needed.
type Options struct {
	Catalog Catalog
	Store   Store
	Workers Workers
	Cluster Cluster
	Backups Backups
	Config  Configuration
	Secrets *secrets.Service
	Alerts  *alert.Alerts
	Mail    *mta.MTA
	Affairs *association.Service
	Sites   *site.Sites
	Zones   *dnszone.Service
	People  People
	// Upgrades hands out the turn to restart.
	Upgrades Upgrades
	// Takedown handles abuse reports.
	Takedown *takedown.Service
	// SpreadCatalog has all nodes read the newest catalog, and names those that did not.
	SpreadCatalog func(context.Context) []string
	// IsGateway reports that this node neither stores nor votes, and so cannot write the audit log. It may be nil.
	IsGateway func() bool
	// Mailboxes are imported and exported. MailSpool holds a batch of messages while it is imported.
	Mailboxes *mailbox.Service
	MailSpool *spool.Spool
	Lists     *lists.Service
	Leases    *lease.Service
	Postgres  *postgres.Service
	// Applications are those of "grange app".
	Applications *application.Service
	// Calendars and Files are for migrations and exports.
	Calendars *calendar.Service
	Files     *files.Files
	// Providers are the zones that DNS providers host.
	Providers *dnsprovider.Service
	// LoginClients are the other programs where people log in with their account here.
	LoginClients LoginClients
	// PeopleURL is where pages for people are, such as https://example.org; empty: this node shows none.
	PeopleURL func() string
	// Association is the association's name, as people write it, and LDAPBase the base DN of its directory.
	Association, LDAPBase string
	// Objects lists the files of sites.
	Objects Objects
	// Contents reads and writes the objects and items of buckets for imports and exports.
	Contents *store.Store
	// DNSNames are the names that should lead to nodes by the settings.
	DNSNames func() []admin.DNSName
	// DNSServices are the SRV records that follow from the settings. Default: none.
	DNSServices func(context.Context) ([]admin.DNSService, error)
	// AddAddresses fills in where the names should lead.
	AddAddresses func(*admin.DNS)
	// Reachability tells where the nodes are reached from outside; with probe, after all ports were probed anew.
	Reachability func(ctx context.Context, probe bool) admin.Reachability
	// SiteURL is where visitors find a site by a host name; empty: this node shows none.
	SiteURL func(host string) string
	// DrainDisk lets a disk of the node, named by its id or path, give its blocks to the others and take no more, or ends
	// that.
	DrainDisk func(disk string, on bool) (admin.Disk, error)
	// BucketSettings are policies, lifecycle rules and the other documents of buckets.
	BucketSettings BucketSettings
	// Placement is the layout that holds, from memory.
	Placement func() catalog.Layout
	// History tells how a node was, or without one how all were.
	History func(ctx context.Context, span timeseries.Span, node string) (admin.History, error)
	// WorkersAt passes an order on to the workers of any node.
	WorkersAt func(ctx context.Context, node string, o admin.WorkerOrder) ([]admin.Worker, error)
	// SupportBundle asks all nodes for their redacted diagnostics.
	SupportBundle func(context.Context) admin.SupportBundle
	// ConfirmTime accepts the cluster's clock after a leap.
	ConfirmTime func() (admin.ConfirmedTime, error)
	// ClusterCA returns the certificate of the cluster's CA, in PEM.
	ClusterCA func(context.Context) (string, error)
	// Certificates lists those that are served.
	Certificates func(ctx context.Context) ([]admin.Certificate, error)
	// ReplaceCertificate renews or revokes a certificate by ACME.
	ReplaceCertificate func(context.Context, certificates.Replacement) (certificates.Listed, error)
	// RaiseGeneration tells clients that the history was rewritten.
	RaiseGeneration func(context.Context) error
	// Status tells how the node is.
	Status func(ctx context.Context) admin.Status
	// Ready tells why no requests are served, and why none that write; nil: they are. It answers from memory.
	Ready func() (served, written error)
	// ReloadRoutes makes this node serve a changed route before the change is acknowledged. It may be nil.
	ReloadRoutes func(context.Context)
	// AskPrograms finds out how the programs behind routes are, and writes it there. nil: it stays unknown.
	AskPrograms func(ctx context.Context, routes []admin.Route)
	// DescribeTCPRoutes adds the health of their upstreams and listeners to routes. nil: it stays unknown.
	DescribeTCPRoutes func(ctx context.Context, routes []*programs.TCP) []admin.TCPRoute
	// OwnHost tells whether a host name is one of the cluster itself, which no other program can have. nil: none is.
	OwnHost func(host string) bool
	// Hostnames knows the host names of all services.
	Hostnames hostname.Registry
	// Names are those of the nodes at present; nil: there are none.
	Names func() admin.Names
	// Garage are the parts of Garage's admin API; nil: it is not served.
	Garage *garageapi.Options
	// Metrics answers GET /metrics.
	Metrics http.Handler
	// MetricsOpen answers it without the token.
	MetricsOpen bool
	// Token is the bearer token that gives all permissions.
	Token  string
	Logger *slog.Logger
}

// Server is the admin API.
type Server struct {
	o      Options
	log    *slog.Logger
	token  [sha256.Size]byte // its hash: comparing hashes tells nothing of the token's length
	mux    *http.ServeMux
	garage *garageapi.API // nil: it is not served
}

// New makes the API. It panics when the token is empty, because that would let everybody in.
func New(o Options) *Server {
	if o.Token == "" {
		panic("admin: empty token")
	}
	s := &Server{o: o, log: o.Logger, token: sha256.Sum256([]byte(o.Token)), mux: http.NewServeMux()}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	if s.o.Names == nil {
		s.o.Names = func() admin.Names { return nil }
	}
	if s.o.PeopleURL == nil {
		s.o.PeopleURL = func() string { return "" }
	}
	if s.o.ReloadRoutes == nil {
		s.o.ReloadRoutes = func(context.Context) {}
	}
	if s.o.AskPrograms == nil {
		s.o.AskPrograms = func(context.Context, []admin.Route) {}
	}
	if s.o.OwnHost == nil {
		s.o.OwnHost = func(string) bool { return false }
	}
	if o.Garage != nil {
		s.garage = garageapi.New(*o.Garage, garageGate{s})
	}
	for _, rt := range s.routes() {
		s.mux.Handle(rt.Pattern(), s.guard(rt))
	}
	return s
}

type requestIDKey struct{}

func requestID(ctx context.Context) string {
	text, _ := ctx.Value(requestIDKey{}).(string)
	return text
}

// ServeHTTP answers one request. Every answer has its id in X-Request-Id.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rid := rand.Text()[:16]
	w.Header().Set("X-Request-Id", rid)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	r = r.WithContext(context.WithValue(r.Context(), requestIDKey{}, rid))
	defer s.recoverPanic(w, r)
	r, err := s.withPersonalToken(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if s.garage != nil && garageapi.Handles(r.URL.Path) {
		s.garage.ServeHTTP(w, r)
		return
	}
	if _, pattern := s.mux.Handler(r); pattern == "" {
		s.unrouted(w, r)
		return
	}
	s.mux.ServeHTTP(w, r)
}

// recoverPanic keeps a bug in one request from ending the node.
func (s *Server) recoverPanic(w http.ResponseWriter, r *http.Request) {
	p := recover()
	if p == nil {
		return
	}
	if p == http.ErrAbortHandler { //nolint:errorlint // the value itself is the signal of net/http
		panic(p)
	}
	panics.Count("admin request")
	s.log.LogAttrs(r.Context(), slog.LevelError, "admin request panicked",
		slog.String("request_id", requestID(r.Context())),
		slog.String("path", r.URL.Path), slog.Any("panic", p), slog.String("stack", string(debug.Stack())))
	s.fail(w, r, errors.New("panic"))
}

// unrouted answers what no route takes. Without the token it tells nothing of what there is.
func (s *Server) unrouted(w http.ResponseWriter, r *http.Request) {
	if !s.authorized(r) && admin.CallerOf(r.Context()) == nil {
		s.fail(w, r, errUnauthorized)
		return
	}
	code := admin.NotFound
	for _, method := range []string{
		http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete,
	} {
		probe := r.Clone(r.Context())
		probe.Method = method
		if _, pattern := s.mux.Handler(probe); pattern != "" {
			code = admin.NotAllowed
		}
	}
	s.fail(w, r, &admin.Error{Code: code, Message: r.Method + " " + r.URL.Path + admin.NoRouteSuffix})
}

var errUnauthorized = &admin.Error{
	Code:    admin.Unauthorized,
	Message: "send the admin token of the node as \"Authorization: Bearer …\"",
}

// guard is the one place where a route's permission is checked.
func (s *Server) guard(rt route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.allowed(r, rt.Permission) {
			s.fail(w, r, errUnauthorized)
			return
		}
		if err := checkCaller(admin.CallerOf(r.Context()), rt.Endpoint); err != nil {
			s.fail(w, r, err)
			return
		}
		if rt.Permission != access.AdminReadHealth { // which anyone may
			admission.Permit(r.Context())
		}
		subject, err := s.auditBefore(rt, r)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		if rt.raw != nil {
			rt.raw.ServeHTTP(w, r)
			return
		}
		if !rt.NoTimeout {
			ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
			defer cancel()
			r = r.WithContext(ctx)
		}
		answer, err := s.runAudited(rt, r, subject)
		s.answer(w, r, answer, err)
	})
}

// answer sends what a route came to.
func (s *Server) answer(w http.ResponseWriter, r *http.Request, answer any, err error) {
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if r.Method != http.MethodGet && !isLeasePoll(r) && r.Pattern != admin.OpRequestRestart.Pattern() &&
		r.Pattern != admin.OpSyncAppAgent.Pattern() {
		s.logChange(r)
	}
	if answer == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	writeJSON(w, http.StatusOK, answer)
}

func (s *Server) logChange(r *http.Request) {
	s.log.LogAttrs(r.Context(), slog.LevelInfo, "admin changed something",
		slog.String("request_id", requestID(r.Context())),
		slog.String("method", r.Method), slog.String("path", r.URL.Path), slog.String("by", operator(r).Name))
}

// allowed asks the one place of decisions.
func (s *Server) allowed(r *http.Request, a access.Action) bool {
	if a == access.AdminReadMetrics && s.o.MetricsOpen {
		return true
	}
	who := access.Anonymous
	caller := admin.CallerOf(r.Context())
	if caller != nil {
		who = caller.Principal
	} else if s.authorized(r) {
		who = access.Administrator
	}
	return access.Decide(access.Request{Who: who, Action: a, Now: time.Now()}).Allowed
}

// authorized compares the node's token in constant time.
func (s *Server) authorized(r *http.Request) bool {
	given := sha256.Sum256([]byte(bearerToken(r)))
	return subtle.ConstantTimeCompare(given[:], s.token[:]) == 1
}

// bearerToken is empty if the request has none.
func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	// Clients such as Prometheus send the byte order mark of the token file along.
	return strings.TrimSpace(strings.TrimPrefix(token, textfile.ByteOrderMark))
}
