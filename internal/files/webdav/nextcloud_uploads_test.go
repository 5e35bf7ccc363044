package webdav

import (
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
	"grange/internal/store"
)

const adasUploads = "/remote.php/dav/uploads/ada/"

// upload begins a chunked upload and sends chunks such as "1=text".
func (a *syncApp) upload(name string, chunks ...string) {
	a.Helper()
	a.ask(201, "MKCOL "+adasUploads+name, "")
	for _, chunk := range chunks {
		number, text, _ := strings.Cut(chunk, "=")
		a.ask(201, "PUT "+adasUploads+name+"/"+number, text)
	}
}

func (a *syncApp) holds(path, want string) {
	a.Helper()
	if got := a.ask(200, "GET "+path, "").Body.String(); got != want {
		a.Errorf("%s holds %.100q, want %.100q", path, got, want)
	}
}

func (a *syncApp) keepsChunks(want int64) {
	a.Helper()
	b, err := a.Parts.SystemBucket(a.Context(), catalog.SystemBucket+"chunks")
	a.Must(err)
	stats, err := a.Parts.Stats(a.Context(), b)
	if stats.Versions != want || err != nil {
		a.Errorf("%d chunks and uploads are stored (%v), want %d", stats.Versions, err, want)
	}
}

func TestChunksAreResumedAndJoinedInOrder(t *testing.T) {
	a := newSyncApp(t)
	a.upload("u", "10=c", "9=wrong", "1=a", "11=stale")
	a.ask(405, "MKCOL "+adasUploads+"u", "")
	a.has(a.ask(207, "PROPFIND "+adasUploads+"u", "", "Depth: 1").Body.String(), "u/9<", "getcontentlength>5<")
	a.ask(201, "PUT "+adasUploads+"u/9", "b")
	a.ask(204, "DELETE "+adasUploads+"u/11", "")
	a.ask(404, "GET f", "")
	h := a.ask(201, "MOVE "+adasUploads+"u/.file", "", toRoot("f"), "OC-Total-Length: 3", "X-OC-Mtime: 1500000000",
		"OC-Checksum: MD5:900150983cd24fb0d6963f7d28e17f72").Header()
	if f := a.list("")["f"]; h.Get("OC-FileId") != f.ID || h.Get("OC-ETag") != f.ETag || f.Checksum == "" {
		t.Errorf("the answer has %v, and the file %+v", h, f)
	}
	a.holds("f", "abc")
	a.has(a.ask(200, "HEAD f", "").Header().Get("Last-Modified"), "14 Jul 2017")
	a.keepsChunks(0)
	a.ask(404, "MOVE "+adasUploads+"u/.file", "", toRoot("f"))
	a.ask(404, "PUT "+adasUploads+"u/1", "x")

	a.upload("offsets", "0000000000000000=a", "0000000010000000=b")
	a.name = "bob"
	a.ask(404, "PROPFIND "+adasUploads+"offsets", "", "Depth: 1")
	a.ask(404, "PROPFIND /remote.php/dav/uploads/bob/offsets", "", "Depth: 1")
	a.name = "ada"
	a.ask(201, "MOVE "+adasUploads+"offsets/.file", "", toRoot("choir/g"))
	a.holds("choir/g", "ab")
}

func TestFinalMoveFindsConflicts(t *testing.T) {
	a := newSyncApp(t)
	seen := a.ask(201, "PUT é (1)", "first").Header().Get("ETag")
	a.upload("u", "1=mine")
	now := a.ask(204, "PUT é (1)", "theirs").Header().Get("ETag")
	tagged := "If: <" + adasRoot + "%C3%A9%20%281%29> (["
	for _, condition := range []string{tagged + seen + "])", "If-Match: " + seen, "Overwrite: F"} {
		a.ask(412, "MOVE "+adasUploads+"u/.file", "", toRoot("é (1)"), condition)
	}
	a.ask(409, "MOVE "+adasUploads+"u/.file", "", toRoot("absent/f"))
	a.holds("é (1)", "theirs")
	a.ask(204, "MOVE "+adasUploads+"u/.file", "", toRoot("é (1)"), tagged+now+"])")
	a.holds("é (1)", "mine")
}

func TestIncompleteChunksMakeNoFile(t *testing.T) {
	a := newSyncApp(t)
	for header, chunks := range map[string][]string{
		"OC-Total-Length: 3":  {"1=a", "2=b"},
		"OC-Checksum: MD5:00": {"1=a"},
		"X-Case: gap":         {"000001=a", "000003=c"},
		"X-Case: no start":    {"000002=b"},
		"X-Case: nothing":     nil,
	} {
		a.upload("u", chunks...)
		a.ask(400, "MOVE "+adasUploads+"u/.file", "", toRoot("f"), header)
	}
	a.ask(404, "GET f", "")
	a.keepsChunks(0)
}

func TestChunksStayWithinTheQuotaAndDoNotCountTwice(t *testing.T) {
	a := newSyncApp(t)
	all, err := a.Files.TopFolders(t.Context(), a.Ada)
	a.Must(err)
	for _, top := range all {
		a.Must(a.Parts.Catalog.SetLimits(t.Context(), top.Bucket.ID, catalog.Limits{Bytes: 100_000}))
	}
	part := strings.Repeat("x", 45_000)
	a.ask(507, "MKCOL "+adasUploads+"big", "", toRoot("f"), "OC-Total-Length: 100001")
	a.upload("abandoned", "1="+part)
	a.upload("u", "1="+part)
	a.ask(507, "PUT "+adasUploads+"u/2", part)
	a.Passed.Add(int64(2 * time.Hour))
	a.ask(201, "PUT "+adasUploads+"u/2", part)
	a.ask(404, "PROPFIND "+adasUploads+"abandoned", "", "Depth: 1")
	a.ask(201, "MOVE "+adasUploads+"u/.file", "", toRoot("f"))
	a.holds("f", part+part)
}

func TestAbandonedChunksExpire(t *testing.T) {
	a := newSyncApp(t)
	a.upload("again", "1=old", "2=old")
	a.upload("left", "1=old")
	a.Passed.Add(int64(73 * time.Hour))
	a.ask(404, "MOVE "+adasUploads+"again/.file", "", toRoot("f"))
	a.upload("again", "1=new")
	a.ask(201, "MOVE "+adasUploads+"again/.file", "", toRoot("f"))
	a.holds("f", "new")
	a.keepsChunks(2)

	a.Passed.Add(int64(72 * time.Hour))
	groups := func() []id.Group { return []id.Group{id.FirstIndexGroup, id.FirstIndexGroup + 1} }
	worker := a.Parts.NewLifecycle(store.LifecycleOptions{Groups: groups, Places: a.Parts.DB})
	for idle := false; !idle; {
		progress, err := worker.Step(t.Context())
		a.Must(err)
		idle = progress.Idle
	}
	a.keepsChunks(0)
}

func TestOldestFormOfChunks(t *testing.T) {
	a := newSyncApp(t)
	if h := a.ask(201, "PUT f-chunking-77-2-1", "b", "OC-Chunked: 1").Header(); h.Get("ETag") != "" {
		t.Errorf("the first chunk is answered with %v", h)
	}
	a.ask(400, "PUT f-chunking-77-2-2", "c", "OC-Chunked: 1")
	a.ask(400, "PUT f", "c", "OC-Chunked: 1")
	a.ask(201, "PUT f-chunking-77-2-0", "a", "OC-Chunked: 1", "OC-Total-Length: 2")
	a.holds("f", "ab")
	a.lists("", "adas/", "choir/", "f", "more/")
}

func (a *syncApp) homeStats() engine.BucketStats {
	a.Helper()
	stats, err := a.Parts.Stats(a.Context(), a.home)
	a.Must(err)
	return stats
}

// announce is upload for an app that names the file at the start.
func (a *syncApp) announce(name, path string, chunks ...string) {
	a.Helper()
	a.ask(201, "MKCOL "+adasUploads+name, "", toRoot(path))
	for _, chunk := range chunks {
		number, text, _ := strings.Cut(chunk, "=")
		a.ask(201, "PUT "+adasUploads+name+"/"+number, text)
	}
}

func TestAnnouncedChunksAreStoredOnlyInTheirFolder(t *testing.T) {
	a := newSyncApp(t)
	a.announce("u", "f", "00003=c", "00002=wrong", "00001=a", "00004=stale", "00002=b")
	a.ask(204, "DELETE "+adasUploads+"u/00004", "")
	a.ask(405, "MKCOL "+adasUploads+"u", "", toRoot("f"))
	listed := a.ask(207, "PROPFIND "+adasUploads+"u", "", "Depth: 1").Body.String()
	if a.has(listed, "u/000001<", "u/000003<"); strings.Contains(listed, "00004") {
		t.Errorf("the deleted chunk is listed: %s", listed)
	}
	a.keepsChunks(1) // the marker
	if stats := a.homeStats(); stats.UploadBytes != 3 {
		t.Errorf("before the MOVE: %+v", stats)
	}
	h := a.ask(201, "MOVE "+adasUploads+"u/.file", "", toRoot("f"), "OC-Total-Length: 3", "X-OC-Mtime: 1500000000",
		"OC-Checksum: MD5:900150983cd24fb0d6963f7d28e17f72").Header()
	if f := a.list("")["f"]; h.Get("OC-ETag") != f.ETag || !strings.HasSuffix(f.ETag, `-3"`) || f.Checksum == "" {
		t.Errorf("the answer has %v, and the file %+v, which should consist of three parts", h, f)
	}
	a.holds("f", "abc")
	a.has(a.ask(200, "HEAD f", "").Header().Get("Last-Modified"), "14 Jul 2017")

	a.announce("corrupt", "f", "1=x")
	a.ask(400, "MOVE "+adasUploads+"corrupt/.file", "", toRoot("f"), "OC-Checksum: MD5:00")
	a.holds("f", "abc")
	a.announce("elsewhere", "f", "1=x", "20000=z", "2=y")
	a.ask(201, "MOVE "+adasUploads+"elsewhere/.file", "", toRoot("choir/g"))
	a.holds("choir/g", "xyz")
	a.keepsChunks(0)
	if stats := a.homeStats(); stats.Uploads != 0 || stats.Bytes != 3 {
		t.Errorf("at the end: %+v", stats)
	}
}

func TestAnnouncedChunksGiveWayWhenIdle(t *testing.T) {
	a := newSyncApp(t)
	quota := catalog.AccountUpdate{BytesMax: new(int64(100_000))}
	_, err := a.Parts.Catalog.UpdateAccount(t.Context(), a.Ada.Account, quota)
	a.Must(err)
	part := strings.Repeat("x", 45_000)
	a.announce("abandoned", "old")
	a.Passed.Add(int64(2 * time.Hour))
	a.ask(201, "PUT "+adasUploads+"abandoned/1", part)
	a.ask(507, "MKCOL "+adasUploads+"u", "", toRoot("f"), "OC-Total-Length: 90000")
	a.Passed.Add(int64(2 * time.Hour))
	a.ask(201, "MKCOL "+adasUploads+"u", "", toRoot("f"), "OC-Total-Length: 90000")
	a.ask(404, "PROPFIND "+adasUploads+"abandoned", "", "Depth: 1")
	a.ask(201, "PUT "+adasUploads+"u/1", part)
	a.ask(405, "MKCOL "+adasUploads+"u", "", toRoot("f"), "OC-Total-Length: 90000")
	a.ask(201, "PUT "+adasUploads+"u/2", part)
	a.ask(201, "MOVE "+adasUploads+"u/.file", "", toRoot("f"))
	a.announce("again", "f", "1="+part, "2="+part) // the old version will be history
	a.ask(204, "MOVE "+adasUploads+"again/.file", "", toRoot("f"))
}
