// Package wopi is a WOPI host: it lets an office server, such as Collabora Online or ONLYOFFICE Docs, read and save
// members' documents (Microsoft's Web Application Open Platform Interface, MS-WOPI).
//
// The console calls Launch and sends the browser to the office server with an access token. The office server then
// calls the Host with that token. A token opens one file, and is checked at each request against its session and the
// person's present rights. The host keeps no state: locks are the store's, shared with WebDAV, so any node answers.
package wopi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/barrier"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/netx/content"
	"grange/internal/netx/exchange"
	"grange/internal/netx/sigv4"
	"grange/internal/store"
)

// Prefix begins the path of every request of the office server.
const Prefix = "/wopi/files/"

const (
	maxRequests   = 64
	maxDrainBytes = 32 << 20
	idleTimeout   = time.Minute
)

// Options are the parts and settings of a Host. All are required.
type Options struct {
	Files  *files.Files
	People *people.People
	// ServerURL is the office server, without a final slash. Its discovery document is at /hosting/discovery.
	ServerURL string
	// HostURL is the console's origin, where the office server reaches the Host.
	HostURL string
	// Region is the S3 region, for the conditions of bucket policies.
	Region string
	// ClientAddress tells where a request comes from.
	ClientAddress func(*http.Request) string
	Logger        *slog.Logger
	Now           func() time.Time
}

// Host is the HTTP handler for paths below Prefix. Make it with New.
type Host struct {
	o         Options
	discovery discoveryCache
	budget    *admission.Budget
}

// New returns a Host. It contacts the office server only when a document is opened.
func New(o Options) *Host {
	return &Host{o: o, discovery: newDiscoveryCache(o.ServerURL, o.Now), budget: admission.NewBudget(maxRequests, 0)}
}

var (
	errBadRequest  = errors.New("wopi: a header is missing or malformed")
	errUnsupported = errors.New("wopi: the operation is not supported")
)

// fileRequest is an authenticated request about one file.
type fileRequest struct {
	*Host
	w       *exchange.Answer
	r       *http.Request
	grant   grant
	session *people.Session
	tree    *files.Tree
	// isLoggedOut says that the session has ended, and has only its person.
	isLoggedOut bool
}

// ServeHTTP implements http.Handler.
func (h *Host) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := &fileRequest{Host: h, w: &exchange.Answer{ResponseWriter: w}, r: r}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; sandbox")
	err := panics.Do("WOPI request", c.serve)
	if err == nil {
		return
	}
	if c.w.Status != 0 {
		panic(http.ErrAbortHandler) // the office server must not take half a file for the whole
	}
	c.fail(err) //nolint:contextcheck // it has the request
}

func (c *fileRequest) serve() error {
	fileID, resource, _ := strings.Cut(strings.TrimPrefix(c.r.URL.Path, Prefix), "/")
	if c.r.Header.Get("Sec-Fetch-Site") != "" { // browsers get no content from the console's origin
		return files.ErrNotFound
	}
	ctx, end := barrier.ShareUntilWrite(c.r.Context())
	defer end()
	token := c.r.URL.Query().Get("access_token")
	err := c.openToken(ctx, token)
	if err != nil {
		return err
	}
	share := c.budget.Share()
	defer share.Free()
	if err := share.Enter(); err != nil {
		return err
	}
	share.Permit(c.r.Context())
	if err := c.verifyProof(ctx, c.r, token); err != nil {
		return err
	}
	c.tree, err = c.o.Files.Open(ctx, c.session.Person, c.grant.Folder, files.Request{
		ID: exchange.NewID(), Address: c.o.ClientAddress(c.r),
		Facts: &exchange.Origin{Request: c.r, Signed: &sigv4.Result{Anonymous: true}, Region: c.o.Region},
	})
	if err != nil {
		return fmt.Errorf("open the folder: %w", err)
	}
	defer c.tree.Close()
	if fileID != c.tree.DocumentID(c.grant.Path) {
		return errBadToken
	}
	return c.dispatch(ctx, resource)
}

// dispatch chooses the operation. resource is what follows the file's ID in the path.
func (c *fileRequest) dispatch(ctx context.Context, resource string) error {
	override := c.r.Header.Get("X-WOPI-Override")
	switch strings.Join(strings.Fields(c.r.Method+" "+resource+" "+override), " ") {
	case "GET":
		return c.checkFileInfo(ctx)
	case "GET contents":
		return c.getFile(ctx)
	case "POST contents PUT":
		return c.putFile(ctx)
	case "POST PUT_RELATIVE":
		return c.putRelativeFile(ctx)
	case "POST LOCK", "POST REFRESH_LOCK", "POST UNLOCK":
		return c.changeLock(ctx, override)
	case "POST GET_LOCK":
		return c.getLock(ctx)
	}
	return errUnsupported
}

// statuses maps errors to the status codes of MS-WOPI. Any other error is internal.
var statuses = []struct {
	status int
	errs   []error
}{
	{http.StatusUnauthorized, []error{errBadToken, files.ErrDenied}},
	{http.StatusNotFound, []error{files.ErrNotFound, files.ErrNoFolder, store.ErrNoBucket, store.ErrKeyNeeded}},
	{http.StatusBadRequest, []error{errBadRequest, files.ErrPath, store.ErrSizeMismatch}},
	{http.StatusConflict, []error{files.ErrChanged, files.ErrExists, store.ErrFileLocked, store.ErrLocked}},
	{http.StatusRequestEntityTooLarge, []error{store.ErrTooLarge, store.ErrQuota, store.ErrNoSpace}},
	{http.StatusNotImplemented, []error{errUnsupported}},
	{http.StatusServiceUnavailable, []error{admission.ErrBusy, store.ErrUnavailable, quorum.ErrNoMajority, ErrNoServer}},
}

func (c *fileRequest) fail(err error) {
	if c.tree != nil { // a client that is still sending may not read the answer
		_, _ = io.CopyN(io.Discard, c.body(), maxDrainBytes)
	}
	if conflict, ok := errors.AsType[*lockConflictError](err); ok {
		conflict.describe(c.w.Header())
		c.w.WriteHeader(http.StatusConflict)
		return
	}
	if errors.Is(err, files.ErrChanged) {
		const documentChanged = 1010 // Collabora then asks whether to overwrite or to discard
		_ = c.sendJSON(http.StatusConflict, map[string]int{
			"COOLStatusCode": documentChanged, "LOOLStatusCode": documentChanged,
		})
		return
	}
	for _, row := range statuses {
		for _, target := range row.errs {
			if errors.Is(err, target) {
				http.Error(c.w, target.Error(), row.status)
				return
			}
		}
	}
	if c.r.Context().Err() == nil {
		c.o.Logger.LogAttrs(c.r.Context(), slog.LevelError, "WOPI request failed",
			slog.Any("error", files.WithoutNames(err)))
	}
	c.w.WriteHeader(http.StatusInternalServerError)
}

func (c *fileRequest) body() io.Reader {
	in := content.NewIncoming(http.NewResponseController(c.w), idleTimeout)
	return in.From(c.r.Body)
}
