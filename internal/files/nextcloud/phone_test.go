package nextcloud_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"grange/internal/files/filestest"
)

const (
	root       = "/remote.php/dav/files/ada/"
	namespaces = `xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns" xmlns:nc="http://nextcloud.org/ns"`
)

func newLoggedInApp(t *testing.T) *phoneApp {
	a := newPhoneApp(t)
	a.logIn()
	return a
}

// put uploads a file, and returns its oc:fileid.
func (a *phoneApp) put(path, body string, headers ...string) string {
	a.Helper()
	h := a.ask(201, "PUT "+root+path, body, append(headers, "X-NC-WebDAV-Auto-Mkcol: 1")...).Header()
	return strings.TrimSuffix(h.Get("OC-FileId"), "ocgrange")
}

func hrefs(w *httptest.ResponseRecorder) (all []string) {
	for _, match := range regexp.MustCompile(`<d:href>([^<]*)`).FindAllStringSubmatch(w.Body.String(), -1) {
		all = append(all, strings.TrimPrefix(match[1], root))
	}
	return all
}

func term(operator, property, literal string) string {
	return fmt.Sprintf("<d:%s><d:prop><%s/></d:prop><d:literal>%s</d:literal></d:%[1]s>", operator, property, literal)
}

func searchBody(scope, where, rest string) string {
	return `<d:searchrequest ` + namespaces + `><d:basicsearch><d:select><d:prop><d:getetag/><oc:favorite/>` +
		`<d:quota-used-bytes/></d:prop></d:select><d:from><d:scope><d:href>` + scope + `</d:href>` +
		`<d:depth>infinity</d:depth></d:scope></d:from><d:where>` + where + `</d:where>` + rest +
		`</d:basicsearch></d:searchrequest>`
}

func (a *phoneApp) finds(want, scope, where, rest string) {
	a.Helper()
	if got := strings.Join(hrefs(a.ask(207, "SEARCH /remote.php/dav", searchBody(scope, where, rest))), " "); got != want {
		a.Errorf("%s in %s: got %q, want %q", where, scope, got, want)
	}
}

func TestSearchFillsTheMediaTabAndFindsNames(t *testing.T) {
	for _, indexing := range []string{"never", "before", "afterwards"} {
		t.Run(indexing, func(t *testing.T) { testSearch(t, indexing) })
	}
}

func testSearch(t *testing.T, indexing string) {
	a := newLoggedInApp(t)
	if indexing == "before" {
		filestest.Index(t, a.Files)
	}
	a.put("Camera/a.HEIC", "x", "X-OC-Mtime: 1000")
	film := a.put("choir/Ch%C5%93ur/b.mp4", "x", "X-OC-Mtime: 3000")
	a.put("c.jpg", "x", "X-OC-Mtime: 2000")
	a.put("notes.txt", "x", "X-OC-Mtime: 2500")
	if indexing == "afterwards" {
		filestest.Index(t, a.Files)
	}
	media := "<d:or>" + term("like", "d:getcontenttype", "image/%") +
		term("like", "d:getcontenttype", "video/%") + "</d:or>"
	const newest = "<d:orderby><d:order><d:prop><d:getlastmodified/></d:prop><d:descending/></d:order></d:orderby>"
	a.finds("choir/Ch%C5%93ur/b.mp4 c.jpg Camera/a.HEIC", "/files/ada", media, newest)
	a.finds("c.jpg", "/files/ada", "<d:and>"+term("lt", "d:getlastmodified", "3000")+media+"</d:and>",
		newest+"<d:limit><d:nresults>1</d:nresults></d:limit>")
	a.finds("Camera/a.HEIC", "/files/ada/Camera", media, "")
	a.finds("notes.txt c.jpg", "/files/ada", "<d:and>"+term("gte", "d:getlastmodified", "2000")+
		term("lte", "d:getlastmodified", "2500")+"</d:and>", newest)
	a.finds("notes.txt", "/files/ada", term("like", "d:displayname", "n%ES.t%"), "")
	a.finds("choir/Ch%C5%93ur/", "/files/ada", term("like", "d:displayname", "%choeur%"), "<d:orderby/>")
	a.finds("choir/Ch%C5%93ur/b.mp4", "/files/ada", term("eq", "oc:fileid", film), "")
	a.finds("", "/files/ada/Camera", term("eq", "oc:fileid", film), "")
	a.ask(404, "SEARCH /remote.php/dav", searchBody("/files/bob", media, ""))
	a.ask(422, "SEARCH /remote.php/dav", searchBody("/files/ada", term("like", "oc:tags", "x"), ""))
}

func TestStarIsPersonalAndFollowsItsFile(t *testing.T) {
	a := newLoggedInApp(t)
	a.put("choir/score", "x", "X-OC-Ctime: 1234")
	patch := func(step, path string) {
		a.ask(207, "PROPPATCH "+root+path, fmt.Sprintf(
			"<d:propertyupdate %s><d:%s><d:prop><oc:favorite>1</oc:favorite></d:prop></d:%[2]s></d:propertyupdate>",
			namespaces, step))
	}
	starred := term("eq", "oc:favorite", "yes")
	patch("set", "choir/score")
	a.ask(201, "MOVE "+root+"choir/score", "", "Destination: "+root+"choir/final")
	a.put("choir/score", "another")
	a.ask(204, "PUT "+root+"choir/final", "y")
	a.finds("choir/final", "/files/ada", starred, "")
	const asked = "<d:propfind " + namespaces +
		"><d:prop><oc:favorite/><nc:creation_time/><oc:owner-id/></d:prop></d:propfind>"
	a.has(a.ask(207, "PROPFIND "+root+"choir/final", asked), "<oc:favorite>1<", "creation_time>1234<")
	a.has(a.ask(207, "PROPFIND "+root, asked, "Depth: 0"), "<oc:favorite>0<", "<oc:owner-id>ada<")
	bobs := "Authorization: Basic Ym9iOmFuYWx5dGljYWwgZW5naW5l"
	a.has(a.ask(207, "PROPFIND /remote.php/dav/files/bob/choir/final", asked, bobs), "<oc:favorite>0<")
	patch("remove", "choir/final")
	a.finds("", "/files/ada", starred, "")
}

func TestDirectAddressStreamsUntilItsLoginOrTimeEnds(t *testing.T) {
	a := newLoggedInApp(t)
	film := a.put("film.mp4", "frames")
	address := func(body string) string {
		var answer struct {
			OCS struct{ Data struct{ URL string } }
		}
		w := a.ask(200, "POST /ocs/v2.php/apps/dav/api/v1/direct?format=json", body)
		a.Must(json.Unmarshal(w.Body.Bytes(), &answer))
		return "GET " + strings.TrimPrefix(answer.OCS.Data.URL, davURL)
	}
	const anonymous = "Authorization: "
	early := address(`{"fileId":"` + film + `"}`)
	a.has(a.ask(206, early, "", anonymous, "Range: bytes=1-3"), "ram")
	a.ask(404, early+"x", "", anonymous)
	a.ask(404, "POST /ocs/v2.php/apps/dav/api/v1/direct", "fileId=7")
	a.Passed.Add(int64(9 * time.Hour))
	a.ask(404, early, "", anonymous)
	late := address("fileId=" + film)
	a.ask(200, late, "", anonymous)
	a.ask(200, "DELETE /ocs/v2.php/core/apppassword", "")
	a.ask(404, late, "", anonymous)
}

func TestAppRestoresFromTheTrashAndFromVersions(t *testing.T) {
	a := newLoggedInApp(t)
	const trash, asked = "/remote.php/dav/trashbin/ada/", "<d:propfind " + namespaces +
		"><d:prop><d:resourcetype/><nc:trashbin-filename/><nc:trashbin-original-location/></d:prop></d:propfind>"
	file := a.put("choir/old/a", "one")
	a.ask(204, "PUT "+root+"choir/old/a", "two")
	a.ask(204, "PUT "+root+"choir/old/a", "three")
	a.put("mine", "x")
	a.ask(204, "DELETE "+root+"choir/old", "")
	a.ask(204, "DELETE "+root+"mine", "")
	listed := a.ask(207, "PROPFIND "+trash+"trash/", asked, "Depth: 1")
	a.has(listed, "filename>old<", "location>choir/old<", "filename>mine<")
	mine, old := hrefs(listed)[1], hrefs(listed)[2]
	a.has(a.ask(207, "PROPFIND "+old, asked, "Depth: 1"), "location>choir/old/a<")
	a.ask(403, "DELETE "+mine, "")
	a.ask(204, "DELETE "+trash+"trash", "")
	a.ask(404, "MOVE "+mine, "", "Destination: "+trash+"restore/mine")
	a.ask(201, "MOVE "+old, "", "Destination: "+trash+"restore/old")
	a.has(a.ask(200, "GET "+root+"choir/old/a", ""), "three")

	const versions = "/remote.php/dav/versions/ada/"
	all := hrefs(a.ask(207, "PROPFIND "+versions+"versions/"+file, "", "Depth: 1"))
	if len(all) != 3 || all[1] == all[2] {
		t.Fatalf("the versions are %q", all)
	}
	a.ask(204, "MOVE "+all[2], "", "Destination: "+versions+"restore/"+file)
	a.has(a.ask(200, "GET "+root+"choir/old/a", ""), "one")
}

func TestBothSpellingsOfAnAccentAreOneName(t *testing.T) {
	a := newLoggedInApp(t)
	const composed, decomposed = "%C3%A9", "e%CC%81"
	a.put(decomposed+"/"+composed, "one")
	a.ask(405, "MKCOL "+root+composed, "")
	a.ask(204, "PUT "+root+composed+"/"+decomposed, "two")
	a.has(a.ask(200, "GET "+root+decomposed+"/"+composed, ""), "two")
	a.ask(201, "MOVE "+root+decomposed, "", "Destination: "+root+composed)
	got := strings.Join(hrefs(a.ask(207, "PROPFIND "+root+decomposed, "", "Depth: 1")), " ")
	if want := composed + "/ " + composed + "/" + composed; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestClientThatSendsAllBeforeItReadsHearsTheRefusal(t *testing.T) {
	a := newPhoneApp(t)
	server := httptest.NewServer(a.nodes[0])
	defer server.Close()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", server.Listener.Addr().String())
	a.Must(err)
	defer conn.Close()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, server.URL+root+"absent/film",
		strings.NewReader(strings.Repeat("x", 32<<20)))
	a.Must(err)
	r.SetBasicAuth("ada", filestest.Password)
	a.Must(r.Write(conn))
	answer, err := http.ReadResponse(bufio.NewReader(conn), r)
	a.Must(err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusConflict {
		t.Errorf("got %s", answer.Status)
	}
}
