package sts

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"net/url"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/auth"
	"grange/internal/netx/sigv4"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/access/session"
)

const (
	bodyMax     = 64 << 10 // of a request, in bytes
	bodyTimeout = 10 * time.Second
	formType    = "application/x-www-form-urlencoded"

	contentSHA256 = "X-Amz-Content-Sha256"
)

// On gives the store for each request: Options.Begin.
func On(s *store.Store) func(context.Context, store.RequestOptions) Backend {
	return func(ctx context.Context, o store.RequestOptions) Backend { return s.Begin(ctx, o) }
}

// Backend is what the frontend needs of a *store.Store for one request. The comments there say what each method
// promises.
type Backend interface {
	End()
	Identity(ctx context.Context, accessKeyID, token string) (*access.Identity, error)
	OpenSession(ctx context.Context, k *catalog.AccessKey, lasts time.Duration, policy []byte) (session.Credentials,
		time.Time, error)
}

// Options are the parts and settings of a Server. Begin and Next are needed.
type Options struct {
	// Begin gives the store for one request: see On.
	Begin func(context.Context, store.RequestOptions) Backend
	// Next answers what is not for this frontend.
	Next http.Handler
	// Region and StrictRegion are as in the S3 frontend.
	Region       string
	StrictRegion bool
	// Now is the clock that signatures are held against. Default time.Now.
	Now func() time.Time
	// Logger gets internal errors. Default: none.
	Logger *slog.Logger
}

// Server answers requests for temporary credentials. Make it with New.
type Server struct {
	o          Options
	signatures *auth.Signatures
}

// New puts a Server together. It starts nothing.
func New(o Options) *Server {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Server{o: o, signatures: auth.NewSignatures(new(access.Cache),
		sigv4.Settings{Region: o.Region, StrictRegion: o.StrictRegion, Service: "sts", Now: o.Now})}
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !forUs(r) {
		s.o.Next.ServeHTTP(w, r)
		return
	}
	id := rand.Text()
	w.Header().Set("X-Amzn-Requestid", id)
	w.Header().Set("Cache-Control", "no-store")
	b := s.o.Begin(r.Context(), store.RequestOptions{})
	defer b.End()
	result, err := s.serve(b, w, r)
	if err != nil {
		s.fail(r.Context(), w, id, err)
		return
	}
	writeXML(w, http.StatusOK, response(result, id))
}

// forUs tells the requests of this frontend by what is none of S3's.
func forUs(r *http.Request) bool {
	if r.Method != http.MethodPost || r.URL.Path != "/" && r.URL.Path != "" {
		return false
	}
	kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return err == nil && kind == formType
}

// serve finds out who asks for what, and does it.
func (s *Server) serve(b Backend, w http.ResponseWriter, r *http.Request) (any, error) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout)) // a test's writer has none
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
	if err != nil {
		return nil, refuse(ValidationError, "The body of the request cannot be read, or has more than %d bytes.",
			bodyMax).because(err)
	}
	who, err := s.authenticate(b, r, sha256.Sum256(body))
	if err != nil {
		return nil, err
	}
	form, err := url.ParseQuery(string(body))
	if err != nil {
		return nil, refuse(ValidationError, "The body of the request is no form.")
	}
	c := &call{server: s, store: b, ctx: r.Context(), who: who, form: form}
	return c.do()
}

// authenticate finds out who signed the request with a body of that hash. Clients of STS sign the hash without sending
// it.
func (s *Server) authenticate(b Backend, r *http.Request, sum [sha256.Size]byte) (*access.Principal, error) {
	if r.Header[contentSHA256] == nil {
		r.Header.Set(contentSHA256, hex.EncodeToString(sum[:]))
	}
	who, auth, err := s.signatures.SignIn(r.Context(), b, r)
	switch {
	case err != nil:
		return nil, err
	case auth.Anonymous:
		return nil, refuse(MissingAuthenticationToken, "Request is missing Authentication Token")
	case auth.Payload != sigv4.PayloadHash || auth.PayloadSHA256 != sum:
		return nil, refuse(SignatureDoesNotMatch, "The signature does not cover the body of the request.")
	}
	return who, nil
}
