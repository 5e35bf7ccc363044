package wopi

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"grange/internal/files"
	"grange/internal/files/filestest"
	"grange/internal/store"
)

var filesRequest files.Request

const (
	lockHeader = "X-WOPI-Lock"
	coolTime   = "X-COOL-WOPI-Timestamp"
)

func (o *office) write(folder, path, text string) error {
	tree, err := o.Files.Open(o.Context(), o.Ada, folder, filesRequest)
	o.Must(err)
	defer tree.Close()
	return tree.Put(o.Context(), files.Source{Path: path, Size: int64(len(text))}, strings.NewReader(text))
}

func (o *office) equal(got, want string) {
	o.Helper()
	if got != want {
		o.Errorf("got %q, want %q", got, want)
	}
}

func TestTwoPeopleEditTogetherInCollaboraThroughTwoNodes(t *testing.T) {
	o := newOffice(t, collaboraApps)
	o.Must(o.write("choir", "Été/minutes.odt", "one"))
	ada, bob := o.open(o.near, "ada", "choir", "Été/minutes.odt"), o.open(o.far, "bob", "choir", "Été/minutes.odt")
	o.equal(bob.source, ada.source)
	o.equal(ada.url.Query().Get("lang"), "fr")
	info := ada.call(200, "", "", "")
	o.equal(info.text("BaseFileName")+" "+info.text("Size")+" "+info.text("UserCanWrite"), "minutes.odt 3 true")
	o.equal(ada.call(200, "", "/contents", "").Body.String(), "one")
	ada.call(200, "LOCK", "", "", lockHeader, "cool-lock1")
	if err := o.write("choir", "Été/minutes.odt", "past the lock"); !errors.Is(err, store.ErrFileLocked) {
		t.Errorf("a write beside the editor: %v", err)
	}
	saved := bob.call(200, "PUT", "/contents", "two", lockHeader, "cool-lock1", coolTime, info.text("LastModifiedTime"))
	o.equal(ada.call(200, "", "", "").text("LastModifiedTime"), saved.text("LastModifiedTime"))
	o.equal(bob.call(409, "LOCK", "", "", lockHeader, "other").Header().Get(lockHeader), "cool-lock1")
	o.equal(bob.call(409, "PUT", "/contents", "x", lockHeader, "other").Header().Get(lockHeader), "cool-lock1")
	bob.call(409, "UNLOCK", "", "", lockHeader, "other")
	bob.call(200, "LOCK", "", "", lockHeader, "cool-lock1") // how Collabora refreshes
	bob.call(200, "LOCK", "", "", lockHeader, "next", "X-WOPI-OldLock", "cool-lock1")
	o.equal(ada.call(200, "GET_LOCK", "", "").Header().Get(lockHeader), "next")
	ada.call(200, "UNLOCK", "", "", lockHeader, "next")
	ada.call(409, "REFRESH_LOCK", "", "", lockHeader, "next")
	o.equal(ada.call(200, "", "/contents", "").Body.String(), "two")
}

func TestSaveAfterAnExpiredLockLosesNobodysWork(t *testing.T) {
	o := newOffice(t, collaboraApps)
	o.Must(o.write("adas", "a.odt", "one"))
	e := o.open(o.near, "ada", "adas", "a.odt")
	seen := e.call(200, "", "", "").text("LastModifiedTime")
	e.call(200, "LOCK", "", "", lockHeader, "l")
	o.Passed.Add(int64(lockLifetime + time.Minute))
	e.call(409, "PUT", "/contents", "blind", lockHeader, "l")
	seen = e.call(200, "PUT", "/contents", "two", lockHeader, "l", coolTime, seen).text("LastModifiedTime")
	o.Passed.Add(int64(time.Minute))
	o.Must(o.write("adas", "a.odt", "other"))
	e.call(200, "LOCK", "", "", lockHeader, "l")
	o.equal(e.call(409, "PUT", "/contents", "three", lockHeader, "l", coolTime, seen).text("COOLStatusCode"), "1010")
	e.call(200, "PUT", "/contents", "forced", lockHeader, "l") // she has chosen to overwrite
	o.Stores("a.odt=forced [a.odt=other] [a.odt=two] [a.odt=one]")
}

func TestCollaboraOverwritesWithoutItsLock(t *testing.T) {
	o := newOffice(t, collaboraApps)
	o.Must(o.write("adas", "a.odt", "one"))
	e := o.open(o.near, "ada", "adas", "a.odt")
	seen := e.call(200, "", "", "").text("LastModifiedTime")
	o.Passed.Add(int64(time.Minute))
	o.Must(o.write("adas", "a.odt", "other"))
	const byUser = "X-COOL-WOPI-IsModifiedByUser"
	e.call(409, "PUT", "/contents", "mine", lockHeader, "l", byUser, "true", coolTime, seen)
	e.call(200, "PUT", "/contents", "mine", lockHeader, "l", byUser, "true")
	e.call(200, "PUT", "/contents", "older", lockHeader, "l", "X-LOOL-WOPI-IsModifiedByUser", "false")
	o.Stores("a.odt=older [a.odt=mine] [a.odt=other] [a.odt=one]")
}

func TestLastSaveOutlivesTheLogoutButNoRevocation(t *testing.T) {
	o := newOffice(t, onlyOfficeApps)
	o.Must(o.write("adas", "a.docx", "one"))
	logOut := func() *editor {
		e := o.open(o.near, "ada", "adas", "a.docx")
		e.call(200, "LOCK", "", "", lockHeader, "l")
		o.Must(o.People.EndSession(t.Context(), o.Ada.ID, e.session.ID))
		return e
	}
	e := logOut()
	e.call(401, "", "/contents", "")
	e.call(401, "REFRESH_LOCK", "", "", lockHeader, "l")
	e.call(401, "PUT_RELATIVE", "", "copy", "X-WOPI-SuggestedTarget", ".pdf")
	e.call(401, "PUT", "/contents", "guessed", lockHeader, "other")
	e.call(401, "UNLOCK", "", "", lockHeader, "other")
	e.call(200, "PUT", "/contents", "two", lockHeader, "l")
	e.call(200, "UNLOCK", "", "", lockHeader, "l")
	e.call(401, "PUT", "/contents", "late", lockHeader, "l")

	e = logOut()
	o.Must(o.People.EndSessions(t.Context(), filestest.Operator, o.Ada.ID))
	e.call(401, "PUT", "/contents", "revoked", lockHeader, "l")
	o.Stores("a.docx=two [a.docx=one]")
}

func TestWebDAVLockKeepsTheEditorOut(t *testing.T) {
	o := newOffice(t, collaboraApps)
	o.Must(o.write("adas", "a.odt", "one"))
	o.Must(o.Tree().Lock(t.Context(), &files.Lock{Key: "a.odt"}, time.Hour))
	e := o.open(o.far, "ada", "adas", "a.odt")
	o.equal(e.call(409, "LOCK", "", "", lockHeader, "l").Header().Get("X-WOPI-LockedByOtherInterface"), "true")
	e.call(409, "PUT", "/contents", "two")
	o.Stores("a.odt=one")
}

func TestOnlyOfficeFillsANewDocumentAndSavesCopies(t *testing.T) {
	o := newOffice(t, onlyOfficeApps)
	path, err := o.near.CreateDocument(t.Context(), o.Tree(), "plan", "text")
	o.Must(err)
	e := o.open(o.near, "ada", "adas", path)
	o.equal(e.url.Path+" "+e.url.Query().Get("ui")+e.url.Query().Get("dchat"), "/hosting/wopi/word/edit fr")
	info := e.call(200, "", "", "")
	o.equal(info.text("Size"), "0")
	filled := e.call(200, "PUT", "/contents", "template", "X-LOOL-WOPI-Timestamp", info.text("LastModifiedTime"))
	e.call(409, "PUT", "/contents", "a second session's template")
	e.call(200, "LOCK", "", "", lockHeader, "wopi_id")
	e.call(200, "REFRESH_LOCK", "", "", lockHeader, "wopi_id")
	e.call(200, "PUT", "/contents", "text", lockHeader, "wopi_id",
		"X-LOOL-WOPI-Timestamp", filled.text("LastModifiedTime"))
	e.call(412, "", "/contents", "", "X-WOPI-MaxExpectedSize", "3")

	for _, row := range [][2]string{
		{".pdf", "plan.pdf"}, {"plan.docx", "plan (2).docx"}, {"../+AMk-t+AOk.odt", "Été.odt"},
	} {
		made := e.call(200, "PUT_RELATIVE", "", "copy", "X-WOPI-SuggestedTarget", row[0])
		o.equal(made.text("Name"), row[1])
		copied := *e
		copied.source, copied.token, _ = strings.Cut(made.text("Url"), "?access_token=")
		o.equal(copied.call(200, "", "/contents", "").Body.String(), "copy")
	}
	const target, overwrite = "X-WOPI-RelativeTarget", "X-WOPI-OverwriteRelativeTarget"
	e.call(409, "PUT_RELATIVE", "", "x", target, "plan.pdf")
	e.call(409, "PUT_RELATIVE", "", "x", target, "plan.docx", overwrite, "true") // which is locked
	e.call(400, "PUT_RELATIVE", "", "x", target, "other/plan.pdf")
	e.call(200, "PUT_RELATIVE", "", "new", target, "plan.pdf", overwrite, "true")
	o.Stores("plan (2).docx=copy plan.docx=text [plan.docx=template] [plan.docx=] " +
		"plan.pdf=new [plan.pdf=copy] Été.odt=copy")
	if _, err := o.near.CreateDocument(t.Context(), o.Tree(), "plan.docx", "text"); !errors.Is(err, files.ErrExists) {
		t.Errorf("a new document with a taken name: %v", err)
	}
}

func TestTokenOpensOneFileWhileItsSessionAndRightHold(t *testing.T) {
	o := newOffice(t, collaboraApps)
	o.Must(o.write("choir", "a.odt", "a"))
	o.Must(o.write("choir", "b.odt", "b"))
	a, b := o.open(o.near, "ada", "choir", "a.odt"), o.open(o.far, "bob", "choir", "b.odt")
	crossed := *a
	crossed.source = b.source
	crossed.call(401, "", "/contents", "")
	crossed.token = strings.Split(b.token, ".")[0] + "." + strings.Split(a.token, ".")[1]
	crossed.call(401, "", "/contents", "")
	a.call(404, "", "/contents", "", "Sec-Fetch-Site", "none")

	b.call(200, "", "", "")
	choir, err := o.People.GroupByName(t.Context(), "choir")
	o.Must(err)
	o.Must(o.People.Leave(t.Context(), filestest.Operator, b.session.Person.ID, choir.ID))
	b.call(404, "", "/contents", "")

	a.call(200, "", "", "")
	o.Must(o.People.EndSession(t.Context(), o.Ada.ID, a.session.ID))
	a.call(401, "", "/contents", "")

	late := o.open(o.near, "ada", "choir", "a.odt")
	o.Passed.Add(int64(tokenLifetime + time.Minute))
	late.call(401, "", "", "")
}

func TestRequestsNeedTheServersProofAndFollowItsNewKey(t *testing.T) {
	o := newOffice(t, collaboraApps)
	o.Must(o.write("adas", "a.odt", "a"))
	e := o.open(o.near, "ada", "adas", "a.odt")
	e.call(500, "", "", "", "X-WOPI-Proof", "")
	e.call(500, "", "", "", "X-WOPI-TimeStamp", "621355968000000000")
	o.key.Store(testKeys()[1])
	o.Passed.Add(int64(discoveryRetry))
	e.call(200, "", "", "")
	o.down.Store(true)
	o.Passed.Add(int64(discoveryLifetime))
	e.call(200, "", "", "")
	if _, _, err := o.far.Launch(t.Context(), e.session, o.Tree(), "a.odt", "en"); !errors.Is(err, ErrNoServer) {
		t.Errorf("a node that never reached the server: %v", err)
	}
}

func TestNewDocumentsForCollaboraAreOpenDocumentPackages(t *testing.T) {
	for kind := range documentKinds {
		data, err := emptyOpenDocument(kind)
		if err != nil || !bytes.HasPrefix(data[30:], []byte("mimetypeapplication/vnd.oasis.opendocument."+kind)) {
			t.Fatalf("%s: %q, %v", kind, data, err)
		}
		archive, _ := zip.NewReader(bytes.NewReader(data), int64(len(data)))
		for _, f := range archive.File[1:] {
			r, _ := f.Open()
			if err := xml.NewDecoder(r).Decode(new(struct{})); err != nil {
				t.Errorf("%s of %s: %v", f.Name, kind, err)
			}
		}
	}
	o := newOffice(t, collaboraApps)
	path, err := o.near.CreateDocument(t.Context(), o.Tree(), "new", "text")
	o.Must(err)
	o.equal(path, "new.odt")
}

func FuzzUTF7(f *testing.F) {
	for text, want := range map[string]string{
		"A+ImIDkQ.": "A≢Α.", "Hi Mom -+Jjo--!": "Hi Mom -☺-!", "+ZeVnLIqe-": "日本語", "1 +- 1": "1 + 1", "+2D3eAA-": "😀",
	} {
		if got, ok := decodeUTF7(text); got != want || !ok {
			f.Errorf("%s: got %q", text, got)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, ok := decodeUTF7(text); ok && !utf8.ValidString(got) {
			t.Errorf("%q is not UTF-8", got)
		}
	})
}

func TestSharedFileIsTheSameDocumentWithTheSharesRights(t *testing.T) {
	o := newOffice(t, onlyOfficeApps)
	o.Must(o.write("adas", "deep/a.docx", "one"))
	bob, err := o.People.PersonByName(t.Context(), "bob")
	o.Must(err)
	share := func(level files.Access) {
		to := []files.Recipient{{Person: bob}}
		_, err := o.Tree().ShareWith(t.Context(), filestest.Operator, "deep/a.docx", to, level)
		o.Must(err)
	}
	share(files.ReadAccess)
	folders, err := o.Files.TopFolders(t.Context(), bob)
	o.Must(err)
	top := folders[len(folders)-1]
	owner, guest := o.open(o.near, "ada", "adas", "deep/a.docx"), o.open(o.far, "bob", top.ID, top.File)
	o.equal(guest.source, owner.source)
	o.equal(guest.url.Path+" "+guest.call(200, "", "", "").text("UserCanWrite"), "/hosting/wopi/word/view false")
	owner.call(200, "LOCK", "", "", lockHeader, "l")
	guest.call(401, "PUT", "/contents", "two", lockHeader, "l")
	guest.call(401, "UNLOCK", "", "", lockHeader, "l")
	share(files.WriteAccess)
	guest.call(200, "PUT", "/contents", "two", lockHeader, "l")
	guest.call(401, "PUT_RELATIVE", "", "copy", "X-WOPI-SuggestedTarget", ".pdf")
	guest.call(200, "UNLOCK", "", "", lockHeader, "l")
	o.Stores("deep/a.docx=two [deep/a.docx=one]")
}
