// Package nextcloud answers what Nextcloud's desktop and phone apps ask besides WebDAV: the server's status and
// capabilities, the user's name and quota (OCS), shares, the login flow, and previews. Package webdav serves their
// files.
//
// docs/reference/nextcloud-apps.md lists the endpoints.
package nextcloud

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/thumbnail"
	"grange/internal/identity/applogin"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

// The release of Nextcloud that the apps are told. They refuse old ones, and choose some requests by it.
const (
	majorVersion  = 31
	versionString = "31.0.0"
)

// Options are the parts and settings of the endpoints. All are needed.
type Options struct {
	Files      *files.Files
	People     *people.People
	Logins     *applogin.Service
	Thumbnails *thumbnail.Service
	// DAVURL and ConsoleURL return origins without a slash at the end. ConsoleURL returns "" if there is no console.
	DAVURL, ConsoleURL func() string
	// Region is what policies are told.
	Region string
	// Language finds a person's language by its code, for refusals.
	Language func(code string) (phrase.Language, bool)
	Now      func() time.Time
}

type server struct{ Options }

// endpoint is one method at one path, or at all paths below one that ends in a slash.
type endpoint struct {
	method, path string
	public       bool
	serve        func(context.Context, *dav.Request) error
}

func (s *server) endpoints() []endpoint {
	all := []endpoint{
		{http.MethodGet, "/status.php", true, serveStatus},
		{http.MethodGet, "/index.php/204", true, serveConnectivity},
		{http.MethodGet, "/index.php/apps/files", true, s.openConsole},
		{http.MethodPost, "/index.php/login/v2", true, s.startLogin},
		{http.MethodPost, pollPath, true, s.pollLogin},
		{http.MethodPost, "/login/v2", true, s.startLogin},
		{http.MethodPost, "/login/v2/poll", true, s.pollLogin},
		{http.MethodGet, "/index.php/core/preview", false, s.servePreview},
		{http.MethodGet, "/index.php/core/preview.png", false, s.servePreview},
		{http.MethodGet, "/index.php/apps/files/api/v1/thumbnail/", false, s.serveThumbnail},
	}
	for _, ocs := range []string{"/ocs/v1.php", "/ocs/v2.php"} {
		all = append(all,
			endpoint{http.MethodGet, ocs + "/cloud/capabilities", true, s.serveCapabilities},
			endpoint{http.MethodGet, ocs + "/cloud/user", false, s.serveUser},
			endpoint{http.MethodGet, ocs + "/cloud/users/", false, s.serveUser},
			endpoint{http.MethodPost, ocs + "/apps/dav/api/v1/direct", false, s.serveDirect},
			endpoint{http.MethodDelete, ocs + "/core/apppassword", false, s.deleteAppPassword},
			endpoint{http.MethodGet, ocs + sharingPath + "/sharees", false, s.serveSharees},
			endpoint{http.MethodGet, ocs + sharingPath + "/shares", false, s.shareEndpoint((*shareCall).listShares)},
			endpoint{http.MethodPost, ocs + sharingPath + "/shares", false, s.shareEndpoint((*shareCall).createShare)},
			endpoint{http.MethodGet, ocs + sharingPath + "/shares/", false, s.shareEndpoint((*shareCall).getShare)},
			endpoint{http.MethodPut, ocs + sharingPath + "/shares/", false, s.shareEndpoint((*shareCall).changeShare)},
			endpoint{http.MethodDelete, ocs + sharingPath + "/shares/", false, s.shareEndpoint((*shareCall).deleteShare)},
		)
	}
	return all
}

// Mounts returns the endpoints, at the top of the host and below dav.NextcloudFolder.
func Mounts(o Options) (mounts []dav.Mount) {
	s := &server{o}
	byPrefix := map[string][]endpoint{}
	for _, e := range s.endpoints() {
		prefix := strings.TrimSuffix(e.path, "/") + "/"
		byPrefix[prefix] = append(byPrefix[prefix], e)
	}
	for _, folder := range []string{"", dav.NextcloudFolder} {
		for _, prefix := range slices.Sorted(maps.Keys(byPrefix)) {
			mounts = append(mounts, mountEndpoints(folder+prefix, byPrefix[prefix]))
		}
		// The apps probe for many features. They must hear "not found", and never a refusal of their password.
		for _, prefix := range []string{"/index.php/", "/ocs/"} {
			mounts = append(mounts, dav.Mount{
				Name: "nextcloud", Prefix: folder + prefix, Public: true, Nextcloud: true, Serve: serveUnknown,
			})
		}
	}
	return mounts
}

// mountEndpoints serves the endpoints at and below one path. It is public only if all of them are.
func mountEndpoints(prefix string, endpoints []endpoint) dav.Mount {
	return dav.Mount{
		Name: "nextcloud", Prefix: prefix, Nextcloud: true,
		Public: !slices.ContainsFunc(endpoints, func(e endpoint) bool { return !e.public }),
		Serve: func(ctx context.Context, q *dav.Request) error {
			below := strings.TrimPrefix(strings.TrimSuffix(q.URL.Path, "/")+"/", prefix)
			q.SetPathValue("below", strings.TrimSuffix(below, "/"))
			var allowed []string
			for _, e := range endpoints {
				switch {
				case (below != "") != strings.HasSuffix(e.path, "/"):
				case q.Method == e.method, q.Method == http.MethodHead && e.method == http.MethodGet:
					return e.serve(ctx, q)
				default:
					allowed = append(allowed, e.method)
				}
			}
			if allowed == nil {
				return serveUnknown(ctx, q)
			}
			q.W.Header().Set("Allow", strings.Join(allowed, ", "))
			return dav.ErrMethod
		},
	}
}

// AtConsole lets members enter the console's address in an app. It passes the apps' requests to davServer, and all
// others to console. Members' content is never served on that origin: downloads are redirected to davURL.
func AtConsole(console, davServer http.Handler, davURL func() string) http.Handler {
	prefixes := []string{"/status.php/", "/index.php/", "/ocs/", "/remote.php/", "/login/v2/"}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		below := func(prefix string) bool { return strings.HasPrefix(r.URL.Path+"/", prefix) }
		switch {
		case !slices.ContainsFunc(prefixes, below):
			console.ServeHTTP(w, r)
		case r.Method == http.MethodGet && (below("/remote.php/") || below("/index.php/") && !below("/index.php/204/")):
			http.Redirect(w, r, davURL()+r.URL.RequestURI(), http.StatusTemporaryRedirect)
		default:
			davServer.ServeHTTP(w, r)
		}
	})
}

func sendJSON(q *dav.Request, status int, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode an answer: %w", err)
	}
	return q.Send(status, "application/json; charset=utf-8", body)
}

func serveStatus(_ context.Context, q *dav.Request) error {
	return sendJSON(q, http.StatusOK, object{
		"installed": true, "maintenance": false, "needsDbUpgrade": false, "extendedSupport": false,
		"version": versionString + ".0", "versionstring": versionString, "edition": "", "productname": "Grange",
	})
}

// serveConnectivity lets the apps tell the server from a captive portal.
func serveConnectivity(_ context.Context, q *dav.Request) error {
	q.W.WriteHeader(http.StatusNoContent)
	return nil
}

// openConsole answers the desktop app's "open in browser".
func (s *server) openConsole(_ context.Context, q *dav.Request) error {
	if s.ConsoleURL() == "" {
		return dav.ErrNotFound
	}
	http.Redirect(q.W, q.Request, s.ConsoleURL()+"/files", http.StatusSeeOther)
	return nil
}

func serveUnknown(_ context.Context, q *dav.Request) error {
	if strings.HasPrefix(strings.TrimPrefix(q.URL.Path, dav.NextcloudFolder), "/ocs/") {
		return sendOCSFailure(q, http.StatusNotFound, "This server does not have this feature.")
	}
	return dav.ErrNotFound
}
