package webdav

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"grange/internal/files/dav"
	"grange/internal/files/filestest"
)

func TestDrivesKeepTheirPathsOfNextcloud(t *testing.T) {
	c := newClient(t)
	server := dav.New(dav.Options{People: c.People, Mounts: NextcloudMounts(c.Files, "")})
	do := func(status int, user, method, path, body string, headers ...string) string {
		t.Helper()
		r, w := httptest.NewRequestWithContext(t.Context(), method, path, strings.NewReader(body)), httptest.NewRecorder()
		r.SetBasicAuth(user, filestest.Password)
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		server.ServeHTTP(w, r)
		if w.Code != status {
			t.Fatalf("%s %s: got %d, want %d: %s", method, path, w.Code, status, w.Body)
		}
		return w.Body.String()
	}
	do(http.StatusNotFound, "ada", "PROPFIND", "/remote.php/webdav/", "", "Depth", "1")
	c.Must(c.Files.Create(t.Context(), c.Ada, c.Ada.Account, "ada-files"))
	do(http.StatusCreated, "ada", "PUT", "/remote.php/webdav/a.txt", "text")
	do(http.StatusCreated, "ada", "MOVE", "/remote.php/dav/files/Ada/a.txt", "", "Destination",
		"/remote.php/dav/files/Ada/b.txt")
	c.has(do(http.StatusMultiStatus, "ada", "PROPFIND", "/nextcloud/remote.php/dav/files/ada", "", "Depth", "1"),
		">/nextcloud/remote.php/dav/files/ada/<", ">/nextcloud/remote.php/dav/files/ada/b.txt<")
	c.has(c.do(http.StatusOK, "GET ada-files/b.txt", ""), "text")
	do(http.StatusNotFound, "bob", "GET", "/remote.php/dav/files/ada/b.txt", "")
	do(http.StatusNotFound, "ada", "GET", "/remote.php/dav/files/bob/b.txt", "")
	do(http.StatusUnauthorized, "", "GET", "/remote.php/dav/files/ada/b.txt", "")
}
