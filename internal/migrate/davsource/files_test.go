package davsource

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/migrate"
)

func (w *world) adasTree(bucket string) *files.Tree {
	ada, err := w.People.PersonByName(w.t.Context(), "ada")
	w.Must(err)
	tree, err := w.files.Open(w.t.Context(), ada, bucket, files.Request{})
	w.Must(err)
	w.t.Cleanup(tree.Close)
	return tree
}

// listed has each path with its size and year, as the console shows them and as drives do.
func (w *world) listed(bucket string) (text string) {
	tree := w.adasTree(bucket)
	page, err := tree.Search(w.t.Context(), "", "", "")
	w.Must(err)
	for _, e := range page.Entries {
		info, err := tree.Stat(w.t.Context(), e.Path)
		w.Must(err)
		text += fmt.Sprintf("%s %d %d %d\n", e.Path, e.Size, e.Modified.Year(), info.Modified.Year())
	}
	return text
}

func TestFilesKeepTheirDatesAndCatchUp(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	const dir = "data/ada/files/"
	write := func(path, content string, year int) {
		w.write(dir+path, content)
		w.Must(os.Chtimes(w.base.Path(dir+path), time.Time{}, time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC)))
	}
	for _, name := range []string{"same", "edited", "deleted", "both", "updated", "removed", "rotten"} {
		write("Été/"+name, "first", 2011)
	}
	write("large", strings.Repeat("x", 100_000), 2012)
	write("empty", "", 2013)
	w.Must(os.Mkdir(w.base.Path(dir+"nothing"), 0o700))
	w.write("data/appdata_1/x", "")
	sync := w.syncer(NewFiles(FilesConfig{Type: "directory", Access: Access{Directory: "data/{user}/files"}}, w.base))
	sync(migrate.Preview, "files +9", "folders +2", "notice appdata_1", "problems: 0")
	sync(migrate.Apply, "files +9", "folders +2", "problems: 0")
	sync(migrate.Verify, "files +0 ~0 -0 =9", "problems: 0")
	w.has(w.listed("ada-files"), "Été/same 5 2011 2011", "large 100000 2012 2012", "empty 0 2013 2013", "nothing/ 0")

	tree := w.adasTree("ada-files")
	for _, name := range []string{"edited", "both", "own"} {
		w.Must(tree.Put(ctx, files.Source{Path: "Été/" + name, Size: 4}, strings.NewReader("hers")))
	}
	w.Must(tree.Unlink(ctx, "Été/deleted", object.Condition{}))
	write("Été/both", "second", 2020)
	write("Été/updated", "second", 2020)
	write("Été/rotten", "fir$t", 2011)
	w.Must(os.Remove(w.base.Path(dir + "Été/removed")))
	w.Must(os.Symlink(w.base.Path("data/appdata_1/x"), w.base.Path(dir+"link")))
	for _, mode := range []migrate.Mode{migrate.Preview, migrate.Apply} {
		sync(mode, "files +0 ~1 -1 =4", "conflict ada: Été/both", "notice ada: Été/deleted: it was deleted here",
			"notice ada: Été/edited", "omitted ada: link", "problems: 2")
	}
	w.has(w.listed("ada-files"), "updated 6 2020", "edited 4", "both 4", "own 4", "!deleted", "!removed", "!link")
	sync(migrate.Verify, "different ada: Été/rotten: it is not as at the source")

	w.Must(os.RemoveAll(w.base.Path(dir)))
	w.Must(os.Mkdir(w.base.Path(dir), 0o700))
	sync(migrate.Apply, "conflict ada: the source is empty now")
	w.has(w.listed("ada-files"), "Été/same")
}

func TestNextcloudsFilesMoveOnceAndNameWhatStays(t *testing.T) {
	w := newWorld(t)
	const ada, bob = "/remote.php/dav/files/id-ada/", "/remote.php/dav/files/id-bob/"
	file := func(size int, content string) mockResource {
		return mockResource{content: content, props: fmt.Sprintf("<d:getcontentlength>%d</d:getcontentlength>", size) +
			"<d:getlastmodified>Tue, 01 Mar 2016 10:00:00 GMT</d:getlastmodified><d:getetag>&quot;1&quot;</d:getetag>"}
	}
	folder := func(more string) mockResource { return mockResource{props: folderProps("", "", more)} }
	access := newNextcloud(w, map[string]mockResource{
		ada: folder(""), bob: folder(""),
		ada + "Scores/":           folder("<oc:share-types><oc:share-type>0</oc:share-type></oc:share-types>"),
		ada + "Scores/50% #1.pdf": file(5, "notes"),
		ada + "growing":           file(2, "longer"),
		ada + "Team/":             folder("<nc:mount-type>group</nc:mount-type>"),
		bob + "Scores/":           folder("<nc:mount-type>shared</nc:mount-type>"),
		bob + "Scores/50% #1.pdf": file(5, "notes"),
	})
	w.syncer(NewFiles(FilesConfig{Type: "nextcloud", Access: access}, w.base))(migrate.Apply,
		"files +1", "folders +1", "omitted ada: Scores/ (shares)", `omitted ada: Team/: it is a mount of the type "group"`,
		"omitted ada: growing: it changed while it was read", "omitted max", "problems: 4")
	w.has(w.listed("ada-files"), "Scores/50% #1.pdf 5 2016 2016", "!growing")

	ofAnother := FilesConfig{Type: "directory", Access: Access{Directory: "."}, Owner: "bob"}
	ofAnother.Buckets = map[string]string{"bob": "ada-files"}
	w.syncer(NewFiles(ofAnother, w.base))(migrate.Apply, "omitted bob:", "another account has the bucket")
}
