// Package garageapi serves the bucket, key, health and domain-check calls of Garage's admin API, so that Terraform
// providers and scripts written for Garage keep working. docs/reference/garage-admin-api.md lists the differences.
//
// It is a translation and stores nothing of its own. Garage has no accounts: new buckets and keys belong to
// catalog.GarageAccount, and a new key is narrowed to the buckets that it is given. The admin server decides who may
// call, through a [Gate].
package garageapi

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/web/site"
)

const (
	maxBodyBytes   = 1 << 20
	requestTimeout = 30 * time.Second
	// maxListed bounds the buckets or keys in one answer. Garage's API has no pages.
	maxListed = 10_000
)

// Options are the parts of an API. All are needed.
type Options struct {
	Catalog *catalog.Client
	Store   *store.Store
	People  *people.People
	Sites   *site.Sites
	// SetSetting stores a bucket's S3 configuration, checked as S3 checks it. An empty document removes it.
	SetSetting func(ctx context.Context, b *catalog.Bucket, name, document string) error
	// Status tells how the cluster is, and Ready why this node serves no requests.
	Status func(ctx context.Context) admin.Status
	Ready  func() (served, written error)
	// ServesName is nil for a host name that the web listeners answer. It must not ask other nodes.
	ServesName    func(ctx context.Context, host string) error
	S3RootDomains []string
	Region        string
}

// Gate is the admin server's authentication, audit log and logging.
type Gate interface {
	// Allows tells whether the sender of a request has a permission.
	Allows(r *http.Request, permission access.Action) bool
	Actor(r *http.Request) people.Actor
	// Audit records a change that has been made to the bucket entry.Name.
	Audit(r *http.Request, entry audit.Entry)
	// AuditAccess records a read before it happens. After an error it must not happen.
	AuditAccess(r *http.Request, entry audit.Entry) error
	// LogChange logs a successful request that was no read.
	LogChange(r *http.Request)
	// Explain turns a failure into what a client may see of it, and logs an internal one.
	Explain(r *http.Request, err error) *admin.Error
}

// API is an http.Handler for the paths that Handles reports.
type API struct {
	Options
	gate Gate
	mux  *http.ServeMux
}

// handlerFunc returns the JSON of the answer, or a plainText, or noContent.
type handlerFunc func(r *http.Request) (any, error)

type (
	plainText string
	noContent struct{}
)

// New makes the API.
func New(o Options, gate Gate) *API {
	a := &API{Options: o, gate: gate, mux: http.NewServeMux()}
	for _, e := range a.endpoints() {
		a.mux.Handle(e.pattern, a.guard(e.permission, e.handle))
	}
	a.mux.Handle("/", a.guard(access.AdminReadCluster, func(r *http.Request) (any, error) {
		return nil, badRequest("Grange does not serve %s %s of Garage's admin API", r.Method, r.URL.Path)
	}))
	return a
}

// Handles tells whether a path belongs to Garage's API. Grange's own /v1 routes are in the plural, so the two share
// only /v1/status and others that Handles leaves to Grange.
func Handles(path string) bool {
	first, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	resource, _, _ := strings.Cut(rest, "/")
	return path == "/check" || path == "/v1/health" || first == "v0" || first == "v2" ||
		first == "v1" && (resource == "key" || resource == "bucket")
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.mux.ServeHTTP(w, r) }

// guard checks the permission, runs a handler under the deadline, and writes its answer.
func (a *API) guard(permission access.Action, handle handlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !a.gate.Allows(r, permission) {
			a.fail(w, r, errForbidden)
			return
		}
		if permission != access.AdminReadHealth { // which anyone has
			admission.Permit(r.Context())
		}
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		answer, err := handle(r.WithContext(ctx))
		if err != nil {
			a.fail(w, r, err)
			return
		}
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			a.gate.LogChange(r)
		}
		switch answer := answer.(type) {
		case noContent:
			w.WriteHeader(http.StatusNoContent)
		case plainText:
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			_, _ = io.WriteString(w, string(answer)) // fails only when the client is gone
		default:
			writeJSON(w, http.StatusOK, answer)
		}
	})
}

// decodeBody reads the JSON of a request. As in Garage, unknown fields are ignored.
func decodeBody[T any](r *http.Request) (body T, err error) {
	if err := json.NewDecoder(io.LimitReader(r.Body, maxBodyBytes)).Decode(&body); err != nil {
		return body, badRequest("Invalid JSON: %v", err)
	}
	return body, nil
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	_ = e.Encode(v) // fails only when the client is gone
}

// listAll reads all pages of a list in the catalog.
func listAll[T any](list func(catalog.Page) ([]T, string, error)) (all []T, _ error) {
	for page := (catalog.Page{}); ; {
		items, next, err := list(page)
		all = append(all, items...)
		if len(all) > maxListed {
			return nil, badRequest("more than %d entries: use Grange's own admin API, which has pages", maxListed)
		}
		if err != nil || next == "" {
			return all, err
		}
		page.After = next
	}
}

// nonZero is nil for the zero value, which Garage writes as null.
func nonZero[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

// formatTime writes a time as Garage does: with three decimals, or with none. The zero time is null.
func formatTime(t time.Time) *string {
	if t.IsZero() {
		return nil
	}
	return new(strings.Replace(t.UTC().Format("2006-01-02T15:04:05.000Z"), ".000Z", "Z", 1))
}
