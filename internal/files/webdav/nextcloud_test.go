package webdav

import (
	"encoding/xml"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/filestest"
	"grange/internal/identity/people"
	"grange/internal/store"
)

const adasRoot = "/remote.php/dav/files/ada/"

// syncApp asks two nodes in turn at Nextcloud's paths.
type syncApp struct {
	*client
	home *catalog.Bucket // ada's
}

func newSyncApp(t *testing.T) *syncApp {
	t.Parallel()
	c := &client{World: filestest.New(t), name: "ada"}
	for _, n := range []filestest.Node{c.Node, c.Far} {
		mounts := append(NextcloudMounts(n.Files, ""), Mount(n.Files, ""))
		logger := slog.New(slog.NewTextHandler(t.Output(), nil))
		c.nodes = append(c.nodes, dav.New(dav.Options{People: n.People, Mounts: mounts, Logger: logger}))
	}
	home, err := c.Files.EnsureHome(t.Context(), c.Ada)
	c.Must(err)
	return &syncApp{client: c, home: home.Bucket}
}

// ask sends a request such as "PUT a/b" and expects a status. A relative path is below the root of who asks.
func (a *syncApp) ask(status int, request, body string, headers ...string) *httptest.ResponseRecorder {
	a.Helper()
	method, path, _ := strings.Cut(request, " ")
	if !strings.HasPrefix(path, "/") {
		path = "/remote.php/dav/files/" + a.name + "/" + path
	}
	r := httptest.NewRequestWithContext(a.Context(), method, dav.Escape(path), strings.NewReader(body))
	r.SetBasicAuth(a.name, filestest.Password)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	a.nodes[a.turn.Add(1)%2].ServeHTTP(w, r)
	if w.Code != status {
		a.Fatalf("%s %q: got %d, want %d: %s", request, headers, w.Code, status, w.Body)
	}
	return w
}

func toRoot(path string) string { return "Destination: " + dav.Escape(adasRoot+path) }

// syncEntry is what the desktop app asks of each file and folder.
type syncEntry struct {
	Href        string `xml:"href"`
	ETag        string `xml:"propstat>prop>getetag"`
	ID          string `xml:"propstat>prop>id"`
	Size        string `xml:"propstat>prop>size"`
	Permissions string `xml:"propstat>prop>permissions"`
	Checksum    string `xml:"propstat>prop>checksums>checksum"`
	DownloadURL string `xml:"propstat>prop>downloadURL"`
	Fingerprint string `xml:"propstat>prop>data-fingerprint"`
}

const desktopPropfind = `<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns"><d:prop><d:resourcetype/>
<d:getlastmodified/><d:getcontentlength/><d:getetag/><oc:size/><oc:id/><oc:fileid/><oc:downloadURL/><oc:dDC/>
<oc:permissions/><oc:checksums/><oc:data-fingerprint/><oc:share-types/></d:prop></d:propfind>`

// list returns a folder under the name "", and its members by their names.
func (a *syncApp) list(folder string) map[string]syncEntry {
	a.Helper()
	var answer struct {
		Entries []syncEntry `xml:"response"`
	}
	w := a.ask(http.StatusMultiStatus, "PROPFIND "+folder, desktopPropfind, "Depth: 1")
	a.Must(xml.Unmarshal(w.Body.Bytes(), &answer))
	all := map[string]syncEntry{}
	for _, e := range answer.Entries {
		all[dav.PathOf(e.Href)[len(dav.PathOf(answer.Entries[0].Href)):]] = e
	}
	return all
}

func (a *syncApp) lists(folder string, want ...string) {
	a.Helper()
	if got := slices.Sorted(maps.Keys(a.list(folder)))[1:]; !slices.Equal(got, want) {
		a.Errorf("%q lists %q, want %q", folder, got, want)
	}
}

// putByS3 writes to ada's home folder past the package files.
func (a *syncApp) putByS3(key, text string) {
	a.Helper()
	_, err := a.Parts.PutObject(a.Context(), a.home, store.PutOptions{
		Key: key, Body: strings.NewReader(text), Size: int64(len(text)),
	})
	a.Must(err)
}

func (a *syncApp) deleteByS3(key string) {
	a.Helper()
	_, err := a.Parts.DeleteObject(a.Context(), a.home, store.DeleteOptions{Key: key})
	a.Must(err)
}

// openHome opens ada's home folder as the console does.
func (a *syncApp) openHome() *files.Tree {
	a.Helper()
	tree, err := a.Files.Open(a.Context(), a.Ada, a.home.Name, files.Request{})
	a.Must(err)
	a.Cleanup(tree.Close)
	return tree
}

func (a *syncApp) bob() *people.Person {
	a.Helper()
	bob, err := a.People.PersonByName(a.Context(), "bob")
	a.Must(err)
	return bob
}

func (a *syncApp) shareWithBob(path string, level files.Access) {
	a.Helper()
	_, err := a.openHome().ShareWith(a.Context(), filestest.Operator, path, []files.Recipient{{Person: a.bob()}}, level)
	a.Must(err)
}

func TestDrivesKeepTheirPathsOfNextcloud(t *testing.T) {
	a := newSyncApp(t)
	a.ask(201, "PUT /remote.php/webdav/a.txt", "text")
	a.ask(201, "MOVE /remote.php/dav/files/Ada//a.txt", "", "Destination: /remote.php/dav/files/Ada/b.txt")
	a.has(a.ask(207, "PROPFIND /nextcloud/remote.php/dav/files/ada", "", "Depth: 1").Body.String(),
		">/nextcloud/remote.php/dav/files/ada/<", ">/nextcloud/remote.php/dav/files/ada/b.txt<")
	a.has(a.do(200, "GET ada-files/b.txt", ""), "text")
	a.ask(404, "GET /remote.php/dav/files/bob/b.txt", "")
	a.ask(403, "MKCOL /remote.php/dav/files/bob/new", "")
	a.ask(403, "MOVE b.txt", "", "Destination: /remote.php/dav/files/bob/b.txt")
	a.ask(404, "GET adas/../b.txt", "")
	a.name = "bob"
	a.ask(404, "GET "+adasRoot+"b.txt", "")
	a.name = ""
	a.ask(401, "GET "+adasRoot+"b.txt", "")
}

func TestRootIsTheHomeFolderWithTheOthersInIt(t *testing.T) {
	a := newSyncApp(t)
	a.ask(201, "MKCOL InstantUpload", "")
	a.ask(201, "PUT note", "at the top")
	a.ask(201, "PUT choir/score", "for all")
	a.lists("", "InstantUpload/", "adas/", "choir/", "more/", "note")
	a.has(a.do(200, "GET choir/score", ""), "for all")
	if got := a.list("")["choir/"].Permissions; got != "RGCK" {
		t.Errorf("a mount has the permissions %q", got)
	}
	a.ask(403, "DELETE choir", "")
	a.ask(403, "DELETE ", "")
	a.ask(403, "MOVE choir", "", toRoot("band"))
	a.ask(403, "MOVE InstantUpload", "", toRoot("choir"))
	a.ask(405, "MKCOL choir", "")
	a.ask(201, "MOVE note", "", toRoot("choir/note"))

	a.putByS3("choir/mine", "x")
	a.putByS3("more", "x")
	a.lists("", "InstantUpload/", "adas/", "choir (home)/", "choir/", "more (home)", "more/")
	a.lists("choir (home)", "mine")
	a.lists("choir", "note", "score")
	a.holds("more (home)", "x")
}

func TestNobodyElseGetsTheCameraFolder(t *testing.T) {
	a := newSyncApp(t)
	a.putByS3("Photos/bait", "x")
	a.shareWithBob("Photos/", files.WriteAccess)
	a.name = "bob"
	a.lists("", "Photos (ada)/", "choir/")
	a.ask(201, "PUT Photos/2026/12/private.jpg", "x", "X-NC-WebDAV-Auto-Mkcol: 1")
	a.name = "ada"
	a.lists("Photos", "bait")
}

func TestFolderETagsChangeWithAllBelowThemAndNothingElse(t *testing.T) {
	a := newSyncApp(t)
	ctx := t.Context()
	a.putByS3("a/b/c/file", "one")
	a.putByS3("a/other/file", "other")
	etags := func() [3]string { return [3]string{a.list("")[""].ETag, a.list("")["a/"].ETag, a.list("a")["b/"].ETag} }
	other := a.list("a")["other/"].ETag
	seen := map[string]string{}
	changed := func(what string) {
		t.Helper()
		now := etags()
		if again := etags(); again != now { // three requests later, so each is from the other node
			t.Errorf("%s: the nodes give %q and %q", what, now, again)
		}
		for i, etag := range now {
			if before, repeats := seen[fmt.Sprint(i, etag)]; repeats {
				t.Errorf("%s: ETag %d is as after %s", what, i, before)
			}
			seen[fmt.Sprint(i, etag)] = what
		}
		if a.list("a")["other/"].ETag != other || a.list("a/b")[""].ETag != now[2] {
			t.Errorf("%s: a sibling's ETag has changed, or a folder's own differs from that in its parent", what)
		}
	}
	changed("the start")
	a.putByS3("a/b/c/file", "two")
	changed("an edit by S3")
	a.do(201, "MKCOL ada-files/a/b/c/empty", "")
	changed("a new folder by WebDAV")
	a.Must(a.openHome().Move(ctx, "a/b/c/file", "a/b/c/renamed"))
	changed("a rename in the console")
	a.Must(a.openHome().SetProperties(ctx, "a/b/c/renamed", files.Description{Modified: time.Unix(1e9, 0)}))
	changed("a new date")
	a.ask(201, "PUT a/b/c/brief", "x")
	a.deleteByS3("a/b/c/brief")
	changed("an app's upload that was deleted")
	a.ask(204, "DELETE a/b/c/renamed", "")
	a.Must(a.openHome().Undelete(ctx, "a/b/c/renamed", 0))
	changed("an app's deletion that was undone")
	a.deleteByS3("a/b/c/renamed")
	changed("a deletion by S3")
	if got := a.list("")["a/"].Size; got != "5" {
		t.Errorf("the folder's size is %s, want 5", got)
	}
}

func TestSharesShowTheirRightsAndTheirChanges(t *testing.T) {
	a := newSyncApp(t)
	a.putByS3("work/plans/deep/plan", "one")
	a.name = "bob"
	root := a.list("")[""]
	rootChanged := func(what string, want bool) {
		t.Helper()
		now := a.list("")[""]
		if (now.ETag != root.ETag) != want || now.Fingerprint != root.Fingerprint || now.Fingerprint == "" {
			t.Errorf("%s: the root was %+v and is %+v", what, root, now)
		}
		root = now
	}
	a.shareWithBob("work/plans/", files.ReadAccess)
	rootChanged("a new share", true)
	read := a.list("plans/deep")
	if read[""].Permissions != "SG" || read["plan"].Permissions != "SG" {
		t.Errorf("a read-only share has %+v", read)
	}
	a.ask(403, "PUT plans/deep/plan", "x")
	a.ask(403, "DELETE plans/deep", "")
	a.ask(403, "MKCOL /remote.php/dav/uploads/bob/1", "", "Destination: /remote.php/dav/files/bob/plans/new")
	a.putByS3("work/secret", "x")
	rootChanged("refused writes, and a change beside the share", false)

	a.shareWithBob("work/plans/", files.WriteAccess)
	rootChanged("other rights", true)
	written := a.list("plans/deep")
	if written[""].ETag == read[""].ETag || written[""].Permissions != "SGDNVCK" ||
		written["plan"].Permissions != "SGDNVW" {
		t.Errorf("a writable share has %+v", written)
	}
	a.putByS3("work/plans/deep/plan", "two")
	rootChanged("a change in the share", true)
	a.Must(a.openHome().Unshare(t.Context(), filestest.Operator, "work/plans/", a.bob().ID))
	rootChanged("the end of the share", true)
	a.lists("", "choir/")
	a.ask(404, "PROPFIND plans", "", "Depth: 1")
	a.ask(409, "MKCOL plans", "") // for a file that the app had not uploaded
	a.ask(409, "PUT plans/unsynced", "x", "X-NC-WebDAV-Auto-Mkcol: 1")

	a.shareWithBob("work/secret", files.ReadAccess)
	a.lists("secret", "secret")
	if got := a.list("")["secret/"].Size; got != "1" {
		t.Errorf("the share of one file has the size %s", got)
	}
}

func TestRefusedFolderIsListedAndNeverLooksEmpty(t *testing.T) {
	a := newSyncApp(t)
	a.ask(201, "PUT adas/file", "x")
	before := a.list("")["adas/"].ETag
	a.Must(a.Parts.SetDocument(t.Context(), a.Tree().Bucket, "policy", []byte(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Deny","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::adas"}]}`)))
	if now := a.list("")["adas/"].ETag; now == "" || now == before {
		t.Errorf("the ETag was %s and is %q", before, now)
	}
	a.has(a.ask(403, "PROPFIND adas", desktopPropfind, "Depth: 1").Body.String(), "<d:error", "<s:message")
}

func TestFolderHidesAFileOfItsName(t *testing.T) {
	a := newSyncApp(t)
	for _, key := range []string{"d/near", "d/near/inner", "d/x", "d/x/inner"} {
		a.putByS3(key, "x")
	}
	for i := range 200 { // these sort between "x" and "x/", and put the two on different pages
		a.putByS3(fmt.Sprintf("d/x.%d", i), "")
	}
	all := a.list("d")
	if len(all) != 203 || all["x/"].ID == "" || all["near/"].ID == "" {
		t.Errorf("got %d entries, with %+v and %+v", len(all), all["x/"], all["near/"])
	}
	a.lists("d/x", "inner")
}

func TestFileIDsStayOverEditsAndMovesAndAreNeverShared(t *testing.T) {
	a := newSyncApp(t)
	folderID := a.ask(201, "MKCOL old", "").Header().Get("OC-FileId")
	fileID := a.ask(201, "PUT old/draft", "one").Header().Get("OC-FileId")
	keeps := func(what, folder, name string) {
		t.Helper()
		if all := a.list(folder); all[""].ID != folderID || all[name].ID != fileID || fileID == "" {
			t.Errorf("after %s: got %+v, want the IDs %s and %s", what, all, folderID, fileID)
		}
	}
	a.putByS3("old/draft", "two")
	keeps("an edit by S3", "old", "draft")
	a.ask(201, "MOVE old/draft", "", toRoot("old/final"))
	keeps("a rename", "old", "final")
	a.Must(a.openHome().Move(t.Context(), "old/", "new/"))
	keeps("a move of the folder in the console", "new", "final")
	a.do(201, "MOVE ada-files/new/final", "", "Destination: /files/ada-files/new/final~")
	a.do(201, "PUT ada-files/new/final", "three")
	keeps("an editor's save", "new", "final")

	for _, key := range []string{"new/draft", "old/draft", "old/final"} {
		a.putByS3(key, "another")
	}
	a.ask(201, "COPY new/final", "", toRoot("new/copy"))
	owners := map[string]string{}
	for _, folder := range []string{"new", "old"} {
		for _, e := range a.list(folder) {
			if other, taken := owners[e.ID]; taken {
				t.Errorf("%s and %s have one ID", e.Href, other)
			}
			owners[e.ID] = e.Href
		}
	}
}

func TestChecksumIsVerifiedAndNeverOutdated(t *testing.T) {
	a := newSyncApp(t)
	const sha1 = "SHA1:a9993e364706816aba3e25717850c26c9cd0d89d" // of "abc"
	h := a.ask(201, "PUT f", "abc", "OC-Checksum: "+sha1, "X-OC-Mtime: 1500000000").Header()
	if h.Get("X-OC-Mtime") != "accepted" || h.Get("OC-ETag") == "" || h.Get("OC-ETag") != a.list("")["f"].ETag {
		t.Errorf("the answer has %v", h)
	}
	for _, wrong := range []string{"abd", "", strings.Repeat("x", 100<<10)} {
		a.ask(400, "PUT f", wrong, "OC-Checksum: "+sha1)
	}
	a.ask(201, "MOVE f", "", toRoot("g"))
	got := a.ask(200, "GET g", "")
	if got.Body.String() != "abc" || got.Header().Get("OC-Checksum") != sha1 || a.list("")["g"].Checksum != sha1 {
		t.Errorf("got %q with %v", got.Body, got.Header())
	}
	a.ask(201, "PUT adler", "abc", "OC-Checksum: Adler32:24d0127")
	a.ask(201, "PUT unknown", "abc", "OC-Checksum: FUTURE:1")

	old, err := a.Parts.Head(t.Context(), a.home, "g", nil)
	a.Must(err)
	defer old.Close()
	old.Meta.Envelope = nil
	_, err = a.Parts.PutObject(t.Context(), a.home, store.PutOptions{
		Key: "g", Meta: old.Meta, Body: strings.NewReader("longer"), Size: 6,
	})
	a.Must(err)
	if all := a.list(""); all["g"].Checksum != "" || all["unknown"].Checksum != "" {
		t.Errorf("got %+v", all)
	}
}

func TestCoAuthorCannotRedirectDownloads(t *testing.T) {
	a := newSyncApp(t)
	a.ask(201, "PUT choir/f", "x")
	a.do(207, "PROPPATCH choir/f", `<propertyupdate xmlns="DAV:"><set><prop>
		<downloadURL xmlns="http://owncloud.org/ns">https://elsewhere.example/</downloadURL></prop></set></propertyupdate>`)
	if got := a.list("choir")["f"]; got.DownloadURL != "" {
		t.Errorf("got %+v", got)
	}
}
