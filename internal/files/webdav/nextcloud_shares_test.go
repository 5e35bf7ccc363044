package webdav

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/files/filestest"
)

var nodeFields = regexp.MustCompile(`,"(node":\d+|has_ids":true)|"has_ids":true,?`)

// restore replaces a bucket by an empty one, with what a restore keeps of it from a backup that has no file ids.
func (a *syncApp) restore(name string) {
	a.Helper()
	ctx := a.Context()
	b, err := a.Parts.Store.Bucket(ctx, name)
	a.Must(err)
	a.Must(a.Parts.EraseBucket(ctx, b))
	a.name = "bob"
	a.list("") // an app may look meanwhile
	restored, err := a.Parts.Catalog.ImportBucket(ctx, b, name, 0)
	a.Must(err)
	for document, content := range b.Config {
		_, err := a.Parts.Catalog.SetDocument(ctx,
			catalog.DocumentChange{Bucket: restored.ID, Name: document, Content: nodeFields.ReplaceAll(content, nil)})
		a.Must(err)
	}
}

func TestFingerprintChangesWithEachRestoredFolderAndNothingElse(t *testing.T) {
	a, ctx := newSyncApp(t), t.Context()
	a.putByS3("work/plan", "x")
	a.shareWithBob("work/", files.ReadAccess)
	a.name = "bob"
	last := a.list("")[""].Fingerprint
	changes := func(what string, want bool) {
		t.Helper()
		now := a.list("")[""].Fingerprint
		if (now != last) != want || a.list("")[""].Fingerprint != now { // the second one is from the other node
			t.Errorf("%s: the fingerprint was %s and is %s", what, last, now)
		}
		last = now
	}
	a.restore("choir")
	changes("a restored group folder", true)
	a.restore("ada-files")
	changes("a restored share", true)
	a.Must(a.openHome().Unshare(ctx, filestest.Operator, "work/", a.bob().ID))
	changes("the end of that share", false)

	choir, err := a.Parts.Store.Bucket(ctx, "choir")
	a.Must(err)
	a.Must(a.Parts.EraseBucket(ctx, choir))
	a.Passed.Add(int64(time.Second))
	a.Must(a.Files.Create(ctx, a.Ada, choir.Account, "choir"))
	changes("a new folder of an old name", false)
}

func TestChunkedUploadEndsWithTheRightToWrite(t *testing.T) {
	a := newSyncApp(t)
	a.putByS3("work/plan", "one")
	a.shareWithBob("work/", files.WriteAccess)
	a.name = "bob"
	const uploads, to = "/remote.php/dav/uploads/bob/", "Destination: /remote.php/dav/files/bob/work/plan"
	for _, name := range []string{"first", "second"} {
		a.ask(201, "MKCOL "+uploads+name, "", to)
		a.ask(201, "PUT "+uploads+name+"/1", name)
	}
	a.ask(204, "MOVE "+uploads+"first/.file", "", to)
	a.shareWithBob("work/", files.ReadAccess)
	a.ask(403, "MOVE "+uploads+"second/.file", "", to)
	a.ask(403, "MOVE work/plan", "", "Destination: /remote.php/dav/files/bob/mine")
	a.ask(201, "COPY work/plan", "", "Destination: /remote.php/dav/files/bob/mine")
	a.Must(a.openHome().Unshare(t.Context(), filestest.Operator, "work/", a.bob().ID))
	a.ask(409, "MOVE "+uploads+"second/.file", "", to)
	a.ask(404, "GET work/plan", "")
	a.name = "ada"
	a.holds("work/plan", "first")
}

// slowDownload calls a function when the first bytes have arrived.
type slowDownload struct {
	*httptest.ResponseRecorder
	meanwhile func()
}

func (w *slowDownload) Write(p []byte) (int, error) {
	if w.Body.Len() == 0 {
		w.meanwhile()
	}
	return w.ResponseRecorder.Write(p)
}

func TestDownloadEndsWithItsShare(t *testing.T) {
	a := newSyncApp(t)
	film := strings.Repeat("x", 2<<20)
	a.putByS3("work/film", film)
	a.shareWithBob("work/", files.WriteAccess)
	download := func(meanwhile func()) (received int) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/remote.php/dav/files/bob/work/film", nil)
		r.SetBasicAuth("bob", filestest.Password)
		w := &slowDownload{httptest.NewRecorder(), func() {
			meanwhile()
			a.Passed.Add(int64(time.Minute))
		}}
		defer func() {
			_ = recover() // http.ErrAbortHandler
			received = w.Body.Len()
		}()
		a.nodes[0].ServeHTTP(w, r)
		return 0
	}
	if got := download(func() { a.shareWithBob("work/", files.ReadAccess) }); got != len(film) {
		t.Errorf("he may still read, and got %d bytes", got)
	}
	got := download(func() { a.Must(a.openHome().Unshare(t.Context(), filestest.Operator, "work/", a.bob().ID)) })
	if got == 0 || got == len(film) {
		t.Errorf("the share has ended, and he got %d bytes", got)
	}
}
