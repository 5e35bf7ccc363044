package nextcloud_test

import (
	"encoding/json"
	"errors"
	"image"
	"image/jpeg"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"grange/internal/files/dav"
	"grange/internal/files/filestest"
	"grange/internal/files/nextcloud"
	"grange/internal/files/thumbnail"
	"grange/internal/files/webdav"
	"grange/internal/identity/applogin"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

const (
	davURL     = "https://dav.example.org"
	consoleURL = "https://example.org"
)

// phoneApp asks two nodes in turn. It has no password until logIn.
type phoneApp struct {
	*filestest.World
	logins   *applogin.Service // of the first node
	nodes    []http.Handler
	turn     int
	password string
}

func newPhoneApp(t *testing.T) *phoneApp {
	t.Parallel()
	a := &phoneApp{World: filestest.New(t)}
	now := func() time.Time { return time.Now().Add(time.Duration(a.Passed.Load())) }
	for _, n := range []filestest.Node{a.Far, a.Node} {
		a.logins = applogin.New(applogin.Options{People: n.People, Store: n.Parts.Store, Catalog: n.Parts.Catalog, Now: now})
		mounts := nextcloud.Mounts(nextcloud.Options{
			Files: n.Files, People: n.People, Logins: a.logins, Thumbnails: thumbnail.New(thumbnail.Options{}),
			DAVURL: func() string { return davURL }, ConsoleURL: func() string { return consoleURL },
			Language: func(string) (phrase.Language, bool) { return phrase.English(), true }, Now: now,
		})
		mounts = append(mounts, webdav.NextcloudMounts(n.Files, "")...)
		a.nodes = append(a.nodes, dav.New(dav.Options{People: n.People, Mounts: mounts}))
	}
	return a
}

// ask sends a request such as "GET /status.php", expects a status, and returns the answer.
func (a *phoneApp) ask(status int, request, body string, headers ...string) *httptest.ResponseRecorder {
	a.Helper()
	method, target, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(a.Context(), method, target, strings.NewReader(body))
	if a.password != "" {
		r.SetBasicAuth("ada", a.password)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	a.turn++
	a.nodes[a.turn%2].ServeHTTP(w, r)
	if w.Code != status {
		a.Fatalf("%s: got %d, want %d: %s", request, w.Code, status, w.Body)
	}
	return w
}

func (a *phoneApp) has(w *httptest.ResponseRecorder, parts ...string) {
	a.Helper()
	for _, part := range parts {
		if !strings.Contains(w.Body.String(), part) {
			a.Errorf("%q is missing in %s", part, w.Body)
		}
	}
}

func (a *phoneApp) startLogin(agent string) (ticket, token string) {
	a.Helper()
	var started struct {
		Login string
		Poll  struct{ Token, Endpoint string }
	}
	a.Must(json.Unmarshal(a.ask(200, "POST /index.php/login/v2", "", "User-Agent: "+agent).Body.Bytes(), &started))
	ticket, ok := strings.CutPrefix(started.Login, consoleURL+applogin.ConsentPath)
	if !ok || started.Poll.Endpoint != davURL+"/index.php/login/v2/poll" || strings.Contains(ticket, started.Poll.Token) {
		a.Fatalf("the login starts with %+v", started)
	}
	return ticket, started.Poll.Token
}

// confirm does what ada's browser does on the consent page.
func (a *phoneApp) confirm(ticket string) error {
	a.Helper()
	session, err := a.People.LogIn(a.Context(), people.Attempt{Name: "ada", Password: filestest.Password})
	a.Must(err)
	return a.logins.Grant(a.Context(), ticket, session, filestest.Operator)
}

func (a *phoneApp) logIn() {
	a.Helper()
	ticket, token := a.startLogin("Phone")
	a.Must(a.confirm(ticket))
	var granted struct{ Server, LoginName, AppPassword string }
	a.Must(json.Unmarshal(a.ask(200, "POST /index.php/login/v2/poll", "token="+token).Body.Bytes(), &granted))
	if granted.Server != davURL || granted.LoginName != "ada" {
		a.Fatalf("the login ends with %+v", granted)
	}
	a.password = granted.AppPassword
}

func (a *phoneApp) appPasswords() []people.AppPassword {
	a.Helper()
	ada, err := a.People.Person(a.Context(), a.Ada.ID)
	a.Must(err)
	return ada.AppPasswords
}

func TestLoginGivesOnePasswordOnceAndOnlyToWhoStartedIt(t *testing.T) {
	a := newPhoneApp(t)
	ticket, token := a.startLogin("Ada's\tlaptop\u202e" + strings.Repeat("x", 500))
	_, otherToken := a.startLogin("Other")
	a.ask(404, "POST /login/v2/poll", "token="+token)
	asked, err := a.logins.Request(t.Context(), ticket)
	a.Must(err)
	if !asked.IsFrom(netip.MustParseAddr("192.0.2.1")) || asked.IsFrom(netip.MustParseAddr("192.0.2.2")) {
		t.Errorf("the request is from %s", asked.Client)
	}
	for _, forged := range []string{"", "f" + ticket[1:], ticket[:len(ticket)-1], strings.Split(ticket, ".")[0]} {
		if err := a.confirm(forged); !errors.Is(err, applogin.ErrEnded) {
			t.Errorf("the ticket %q gives %v", forged, err)
		}
	}
	a.Must(a.confirm(ticket))
	for _, wrong := range []string{"", otherToken, ticket} {
		a.ask(404, "POST /login/v2/poll", "token="+wrong)
	}
	a.has(a.ask(200, "POST /index.php/login/v2/poll?token="+token, ""), `"appPassword":"`)
	a.ask(404, "POST /index.php/login/v2/poll?token="+token, "")
	if err := a.confirm(ticket); !errors.Is(err, applogin.ErrEnded) {
		t.Errorf("a second confirmation gives %v", err)
	}
	all := a.appPasswords()
	if len(all) != 1 || all[0].For != people.ForFiles || all[0].Name != "Ada's laptop "+strings.Repeat("x", 67) {
		t.Errorf("ada has %+v", all)
	}
}

func TestLoginExpires(t *testing.T) {
	a := newPhoneApp(t)
	unconfirmed, _ := a.startLogin("One")
	unfetched, token := a.startLogin("Two")
	a.Must(a.confirm(unfetched))
	a.Passed.Add(int64(applogin.Lifetime + 2*time.Minute))
	if err := a.confirm(unconfirmed); !errors.Is(err, applogin.ErrEnded) {
		t.Errorf("a late confirmation gives %v", err)
	}
	a.ask(404, "POST /login/v2/poll", "token="+token)
}

func TestAppDeletesItsOwnPasswordOnly(t *testing.T) {
	a := newPhoneApp(t)
	a.logIn()
	a.logIn()
	a.has(a.ask(200, "DELETE /ocs/v2.php/core/apppassword", ""), "<statuscode>200</statuscode>")
	a.ask(401, "GET /ocs/v2.php/cloud/user", "")
	a.ask(401, "PROPFIND /remote.php/dav/files/ada/", "", "Depth: 0")
	a.password = filestest.Password
	a.ask(403, "DELETE /ocs/v2.php/core/apppassword", "")
	if all := a.appPasswords(); len(all) != 1 {
		t.Errorf("ada has %+v", all)
	}
}

func TestOCSSpeaksBothVersionsAndFormats(t *testing.T) {
	a := newPhoneApp(t)
	a.has(a.ask(200, "GET /ocs/v1.php/cloud/capabilities", ""), "<ocs>", "<statuscode>100</statuscode>",
		"<chunking>1.0</chunking>", "<element>SHA1</element>", "<bigfilechunking>1</bigfilechunking>")
	a.ask(401, "GET /ocs/v1.php/cloud/user", "")
	a.password = filestest.Password
	a.has(a.ask(200, "GET /nextcloud/ocs/v1.php/cloud/user?format=json", ""),
		`"statuscode":100`, `"id":"ada"`, `"quota":-3`)
	a.has(a.ask(200, "GET /ocs/v2.php/cloud/users/ada", "", "Accept: application/json"), `"statuscode":200`)
	a.ask(404, "GET /ocs/v2.php/cloud/users/bob", "")
	a.ask(405, "PUT /ocs/v2.php/cloud/users/ada", "")
	a.has(a.ask(404, "GET /ocs/v2.php/apps/notifications/api/v2/notifications?format=json", ""), `"status":"failure"`)
	a.ask(404, "POST /index.php/core/wipe/check", "")
}

func TestConsoleAddressServesTheAppsButNoContent(t *testing.T) {
	a := newPhoneApp(t)
	console := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "console") })
	for i, node := range a.nodes {
		a.nodes[i] = nextcloud.AtConsole(console, node, func() string { return davURL })
	}
	a.has(a.ask(200, "GET /login", ""), "console")
	a.has(a.ask(200, "GET /status.php", ""), `"installed":true`)
	a.ask(204, "GET /index.php/204", "")
	a.logIn()
	a.ask(201, "PUT /remote.php/webdav/a%20b.html", "<script></script>")
	for _, path := range []string{"/remote.php/webdav/a%20b.html", "/index.php/core/preview?fileId=1"} {
		if got := a.ask(307, "GET "+path, "").Header().Get("Location"); got != davURL+path {
			t.Errorf("%s leads to %s", path, got)
		}
	}
}

// mobilePropfind has the properties that both phone apps read first.
const mobilePropfind = `<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns" xmlns:nc="http://nextcloud.org/ns">
<d:prop><d:getlastmodified/><d:getetag/><d:getcontenttype/><d:resourcetype/><d:getcontentlength/><oc:permissions/>
<d:quota-available-bytes/><d:quota-used-bytes/><oc:id/><oc:fileid/><oc:size/><oc:favorite/><nc:has-preview/>
<nc:is-encrypted/><nc:mount-type/><nc:upload_time/></d:prop></d:propfind>`

// The requests are those of android-library's remote operations, in the order of an automatic upload.
func TestAndroidUploadsFromTheCamera(t *testing.T) {
	a := newPhoneApp(t)
	const folder, upload = "/remote.php/dav/files/ada/InstantUpload/Camera/", "/remote.php/dav/uploads/ada/0cc175b9c0f1"
	a.has(a.ask(200, "GET /status.php", ""), `"installed":true`, `"version":"31.`)
	a.logIn()
	a.has(a.ask(200, "GET /ocs/v2.php/cloud/user?format=json", ""), `"id":"ada"`, `"display-name":`)
	a.has(a.ask(200, "GET /ocs/v2.php/cloud/capabilities?format=json", ""),
		`"status":"ok"`, `"pollinterval":60`, `"resharing":false`, `"bigfilechunking":true`, `"edition":""`)
	a.ask(204, "GET /index.php/204", "")
	a.ask(200, "HEAD /remote.php/dav/files/ada/", "")
	a.ask(404, "HEAD "+folder, "")
	a.ask(409, "MKCOL "+folder, "")
	a.ask(201, "MKCOL /remote.php/dav/files/ada/InstantUpload/", "")
	a.ask(201, "MKCOL "+folder, "")
	a.ask(404, "HEAD "+folder+"IMG_1.jpg", "")
	a.ask(201, "PUT "+folder+"IMG_1.jpg", "picture", "OC-Total-Length: 7", "X-OC-Mtime: 1500000000", "X-OC-Ctime: 1")
	a.has(a.ask(207, "PROPFIND "+folder+"IMG_1.jpg", mobilePropfind, "Depth: 0"), "14 Jul 2017", "<oc:size>7<")

	destination := "Destination: " + davURL + folder + "VID%201.mp4"
	a.ask(201, "MKCOL "+upload, "", destination)
	a.ask(207, "PROPFIND "+upload, mobilePropfind, "Depth: 1")
	a.ask(201, "PUT "+upload+"/000001", "mo", destination)
	a.ask(405, "MKCOL "+upload, "", destination) // the connection was lost, and the app begins again
	a.has(a.ask(207, "PROPFIND "+upload, mobilePropfind, "Depth: 1"), "/000001<", "<d:getcontentlength>2<")
	a.ask(201, "PUT "+upload+"/000002", "vie", destination)
	a.ask(201, "MOVE "+upload+"/.file", "", destination, "Overwrite: T", "X-OC-Mtime: 1500000000")
	a.has(a.ask(200, "GET "+folder+"VID%201.mp4", ""), "movie")
}

// The requests are those of NextcloudKit, which finds elements by their prefixes and in the first propstat.
func TestIPhoneUploadsFromTheCamera(t *testing.T) {
	a := newPhoneApp(t)
	const folder, upload = "/remote.php/dav/files/ada/Photos/2017/07/", "/remote.php/dav/uploads/ada/5A1B-77"
	a.logIn()
	a.has(a.ask(200, "GET /ocs/v2.php/cloud/user", "", "Accept: application/json"), `"statuscode":200`)
	a.has(a.ask(200, "GET /ocs/v1.php/cloud/capabilities", "", "Accept: application/json"), `"major":31`)
	h := a.ask(201, "PUT "+folder+"IMG_1.HEIC", "picture", "X-OC-MTime: 1500000000.25", "Overwrite: true",
		"X-NC-WebDAV-Auto-Mkcol: 1").Header()
	listing := a.ask(207, "PROPFIND "+folder, mobilePropfind, "Depth: 1")
	a.has(listing, "<d:multistatus", "<d:propstat><d:prop><d:getlastmodified>Fri, 14 Jul 2017", "<d:collection/>",
		"<oc:id>"+h.Get("OC-FileId")+"</oc:id>", "<d:getetag>"+h.Get("OC-ETag"), "<nc:upload_time>", "bytes>-3<")

	headers := []string{"Destination: " + davURL + folder + "IMG_2.MOV", "OC-Total-Length: 10", "Overwrite: T"}
	a.ask(404, "PROPFIND "+upload, mobilePropfind, "Depth: 0")
	a.ask(201, "MKCOL "+upload, "", headers...)
	for i, name := range strings.Fields("1 2 3 4 5 6 7 8 9 10") {
		a.ask(201, "PUT "+upload+"/"+name, string(rune('a'+i)), headers...)
	}
	if h := a.ask(201, "MOVE "+upload+"/.file", "", headers...).Header(); h.Get("OC-FileId") == "" {
		t.Errorf("the answer has %v", h)
	}
	a.has(a.ask(200, "GET "+folder+"IMG_2.MOV", ""), "abcdefghij")
}

func TestPreviewsByIDAndByPath(t *testing.T) {
	a := newPhoneApp(t)
	a.password = filestest.Password
	var picture strings.Builder
	a.Must(jpeg.Encode(&picture, image.NewGray(image.Rect(0, 0, 400, 300)), nil))
	put := func(path, body string) string {
		h := a.ask(201, "PUT /remote.php/webdav/"+path, body, "X-NC-WebDAV-Auto-Mkcol: 1").Header()
		return strings.TrimSuffix(h.Get("OC-FileId"), "ocgrange")
	}
	fileID := put("choir/2026/a%20b.jpg", picture.String())
	shows := func(target string, width int) {
		t.Helper()
		w := a.ask(200, "GET /index.php/"+target, "")
		if got, err := jpeg.DecodeConfig(w.Body); err != nil || got.Width != width {
			t.Errorf("%s is %d pixels wide (%v), want %d", target, got.Width, err, width)
		}
		a.ask(304, "GET /index.php/"+target, "", "If-None-Match: "+w.Header().Get("ETag"))
	}
	shows("core/preview?x=256&y=256&fileId="+fileID, 288) // which no node has listed
	shows("core/preview?x=1024&y=1024&a=1&fileId="+fileID, 400)
	shows("core/preview.png?x=1024&y=1024&file=/choir/2026/a%20b.jpg", 400)
	shows("apps/files/api/v1/thumbnail/128/128/choir/2026/a%20b.jpg", 288)
	a.has(a.ask(207, "PROPFIND /remote.php/webdav/choir/2026", mobilePropfind, "Depth: 1"), "<nc:has-preview>true<")
	a.ask(201, "MOVE /remote.php/webdav/choir/2026", "", "Destination: /remote.php/webdav/choir/2027")
	shows("core/preview?fileId="+fileID, 288)
	for _, query := range []string{"fileId=" + put("damaged.jpg", "x"), "fileId=7", "fileId=x", "file=/choir/", ""} {
		a.ask(404, "GET /index.php/core/preview?"+query, "")
	}
	a.password = ""
	a.ask(401, "GET /index.php/core/preview?fileId="+fileID, "")
}
