package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/store"
	"grange/internal/store/access"
)

var rowPattern = regexp.MustCompile(`data-select name="chosen" value="([^"]*)"`)

// wantRows compares the paths on a folder's page.
func (b *browser) wantRows(page, want string) {
	b.Helper()
	var paths []string
	for _, row := range rowPattern.FindAllStringSubmatch(b.get(page).text, -1) {
		paths = append(paths, row[1])
	}
	if got := strings.Join(paths, " "); got != want {
		b.Errorf("%s lists %q, want %q", page, got, want)
	}
}

// submit posts the hidden fields of the first form whose action matches a pattern, and more fields. It posts to action,
// or with "" to the form's own.
func (b *browser) submit(page seen, pattern, action string, fields ...string) seen {
	b.Helper()
	formPattern := regexp.MustCompile(`(?s)<form method="post" action="(` + pattern + `)".*?</form>`)
	form := formPattern.FindStringSubmatch(page.text)
	if form == nil {
		b.Fatalf("no form %s on %s:\n%s", pattern, page.path, page.text)
	}
	hidden := regexp.MustCompile(`type="hidden" name="([^"]+)" value="([^"]*)"`)
	for _, field := range hidden.FindAllStringSubmatch(form[0], -1) {
		fields = append(fields, field[1], field[2])
	}
	if action == "" {
		action = form[1]
	}
	return b.post(action, fields...)
}

func (b *browser) upload(path, content string, modified time.Time) {
	b.Helper()
	q := url.Values{
		"do": {"put"}, "file": {path}, "size": {strconv.Itoa(len(content))},
		"modified": {strconv.FormatInt(modified.UnixMilli(), 10)},
	}
	if got := b.ask(http.MethodPost, "/files/bobs?"+q.Encode(), content); got.status != 200 {
		b.Fatalf("upload %s: %d %s", path, got.status, got.text)
	}
}

func (b *browser) wantContent(path, want string) {
	b.Helper()
	got := b.fetch(b.get("/files/bobs/download?path=" + url.QueryEscape(path)).header.Get("Location"))
	if got.text != want {
		b.Errorf("%s holds %q, want %q", path, got.text, want)
	}
}

// fillFolder stores empty files in "bobs", with names and dates that are in no order.
func fillFolder(ctx context.Context, all *files.Files, owner *people.Person, folder string, count int) error {
	var work errgroup.Group
	work.SetLimit(32)
	for i := range count {
		work.Go(func() error {
			tree, err := all.Open(ctx, owner, "bobs", files.Request{})
			if err != nil {
				return err
			}
			defer tree.Close()
			return tree.Put(ctx, files.Source{
				Path: fmt.Sprintf("%sRéunion du bureau %d.pdf", folder, i+1), Modified: time.Unix(int64(i*7919%count)*3600, 0),
			}, nil)
		})
	}
	return work.Wait()
}

func TestFolderSortsNaturallyAndRemembersItsOrder(t *testing.T) {
	t.Parallel()
	bob := newWorld(t).bobWithFiles("z/a")
	for name, year := range map[string]int{"minutes-10": 2001, "minutes-2": 2003, "Été": 2002} {
		bob.upload(name, "x", time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC))
	}
	bob.wantRows("/files/bobs", "z/ Été minutes-2 minutes-10")
	bob.want("the file's own date", bob.get("/files/bobs"), 200, "/files/bobs", `datetime="2001-01-01T00:00:00Z"`)
	bob.wantRows("/files/bobs?sort=-date", "z/ minutes-2 Été minutes-10")
	bob.wantRows("/files/bobs?search=minutes&sort=nonsense&page=99", "minutes-2 minutes-10")
	const middle = "/files/bobs?path=%C3%89t%C3%A9"
	bob.want("previous", bob.get(middle), 200, middle, `rel="prev" href="/files/bobs?path=minutes-2"`)
	bob.want("next", bob.get(middle), 200, middle, `rel="next" href="/files/bobs?path=minutes-10"`)
}

func TestSelectionOnAllPagesIsMovedDeletedAndRestored(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob := w.bobWithFiles("to/kept")
	w.must(fillFolder(t.Context(), w.options.Files, w.bob, "from/", 202))
	bob.wantRows("/files/bobs?path=from/&page=2", "from/Réunion du bureau 201.pdf from/Réunion du bureau 202.pdf")
	moved := bob.post("/files/bobs?do=move&path=from/", "all", "1", "space", "bobs", "folder", "to/")
	bob.want("move", moved, 200, "/files/bobs?path=from/", "202 items moved to “to”.")
	bob.wantRows("/files/bobs", "from/ to/")
	bob.post("/files/bobs?do=delete&path=to/", "chosen", "to/kept")
	deleted := bob.post("/files/bobs?do=delete&path=to/", "all", "1")
	bob.want("delete", deleted, 200, "/files/bobs?path=to/", "202 items moved to the trash.")
	bob.want("undo", bob.submit(deleted, `[^"]*do=undo[^"]*`, ""), 200, "/files/bobs?path=to/", "1–200 of 202")
}

func TestPickerCarriesASelectionThroughANewFolderAndAClash(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob := w.bobWithFiles("a.txt", "b.txt", "to/a.txt")
	const move = "/files/bobs?do=move"
	step := "/folder-picker?verb=move&space=bobs&action=" + url.QueryEscape(move)
	first := bob.post(step, "chosen", "a.txt", "chosen", "b.txt", "source", "bobs")
	bob.want("where they are", first, 200, step, " disabled>Move here")
	form := regexp.QuoteMeta(move)
	create := step + "&do=folder"
	bob.want("a taken name", bob.submit(first, form, create, "new-folder", "to"), 422, create, "taken")
	bob.want("a new folder", bob.submit(first, form, create, "new-folder", "new"), 200, create, `name="folder" value="new/"`)
	asked := bob.submit(bob.submit(first, form, step+"&path=to/"), form, "")
	bob.want("the clash", asked, 200, move, "Nothing has been changed yet")
	bob.wantRows("/files/bobs", "new/ to/ a.txt b.txt")
	bob.submit(asked, form, "", "clash", "keep")
	bob.wantRows("/files/bobs?path=to/", "to/a (2).txt to/a.txt to/b.txt")
	bob.wantContent("to/a.txt", "in to/a.txt")

	failed := bob.post("/files/bobs?do=copy", "chosen", "gone", "chosen", "to/b.txt", "space", "bobs", "folder", "new/")
	bob.want("what worked", failed, 200, "/files/bobs?do=copy", "1 item copied")
	bob.want("what did not", failed, 200, "/files/bobs?do=copy", "moved or deleted meanwhile")
	bob.want("by a link", bob.get(step), 200, "/files", "")
	const away = "/folder-picker?verb=move&action=//example.org/"
	bob.want("to another site", bob.post(away), 400, away, "")
	w.must(w.options.Files.Create(t.Context(), w.ada, w.ada.Account, "adas"))
	bob.want("to her folder", bob.post(move, "chosen", "to/", "space", "adas"), 404, move, "")
}

func TestDownloadOfASelectionOpensNothingElse(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob, guest := w.bobWithFiles("a", "b", "private"), w.browser()
	link := bob.share("")
	page := guest.get(link)
	for _, action := range []string{"do=delete", "do=move", "do=rename", "data-upload", "/folder-picker"} {
		if strings.Contains(page.text, action) {
			t.Errorf("a visitor is offered %s", action)
		}
	}
	for base, b := range map[string]*browser{"/files/bobs": bob, link: guest} {
		address := b.post(base+"?do=download", "chosen", "a", "chosen", "b").header.Get("Location")
		if got := w.fetch(address).text; !strings.Contains(got, "in b") || strings.Contains(got, "private") {
			t.Errorf("the archive of %s is %q", base, got)
		}
		if b == bob {
			bob.want("widened", w.fetch(strings.Replace(address, "version=", "x=", 1)), 403, "", "")
		}
	}
}

func TestSelectionWithoutATrashIsDeletedAfterAQuestion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, err := w.parts.CreateBucket(t.Context(), store.BucketOptions{
		Name: "plain", Who: &access.Principal{Account: w.bob.Account},
	})
	w.must(err)
	bob := w.bobWithFiles("a")
	bob.put("/files/plain", "a")
	asked := bob.post("/files/bobs?do=copy", "chosen", "a", "space", "plain", "clash", "replace")
	bob.want("no replacing", asked, 200, "/files/bobs?do=copy", "Nothing has been changed yet")
	asked = bob.post("/files/plain?do=delete", "chosen", "a")
	bob.wantRows("/files/plain", "a")
	bob.want("confirmed", bob.submit(asked, `/files/plain[^"]*`, "", "confirm", "plain"), 200, "/files/plain", "for good")
	bob.wantRows("/files/plain", "")
}

func TestEditorKeepsTheFormOfAFileAndLosesNoUpdate(t *testing.T) {
	t.Parallel()
	bob := newWorld(t).bobWithFiles()
	const edit, view, form = "/files/bobs/edit?path=a.txt", "/files/bobs?path=a.txt", `/files/bobs/edit[^"]*`
	bob.upload("a.txt", "\xe9t\xe9\r\n", time.Unix(1, 0))
	opened := bob.get(edit)
	bob.want("an old encoding", opened, 200, edit, "Windows-1252")
	bob.want("its preview", bob.fetch(bob.contentOf(view)), 200, "", "été")
	bob.want("a letter that it lacks", bob.submit(opened, form, "", "text", "Łódź"), 422, edit, "Łódź</textarea>")
	bob.want("saved", bob.submit(opened, form, "", "text", "été\r\nà\r\n"), 200, view, "Saved.")
	bob.wantContent("a.txt", "\xe9t\xe9\r\n\xe0\r\n")

	conflict := bob.submit(opened, form, "", "text", "</textarea>mine")
	bob.want("her text", conflict, 422, edit, "mine</textarea>")
	bob.want("the other", conflict, 422, edit, "été\nà\n</textarea>")
	theirs := regexp.MustCompile(`name="replace" value="([^"]+)"`).FindStringSubmatch(conflict.text)[1]
	bob.submit(conflict, form, edit+"&do=copy", "text", "mine")
	bob.wantContent("a (2).txt", "mine")
	bob.submit(conflict, form, "", "text", "Łódź", "replace", theirs, "utf8", "1")
	bob.wantContent("a.txt", "\xef\xbb\xbfŁódź")
	bob.want("replacing what has changed again", bob.submit(conflict, form, "", "text", "x", "replace", theirs), 422, edit,
		"was changed while")

	bob.post("/files/bobs?do=delete", "chosen", "a.txt")
	bob.want("deleted meanwhile", bob.submit(opened, form, "", "text", "mine"), 422, edit, "mine</textarea>")
	bob.upload("b.txt", "PK\x00", time.Unix(1, 0))
	bob.want("no text", bob.get("/files/bobs/edit?path=b.txt"), 422, "/files/bobs/edit?path=b.txt", "could damage it")
}

func TestNewNoteIsRenderedInASandbox(t *testing.T) {
	t.Parallel()
	bob := newWorld(t).bobWithFiles()
	opened := bob.post("/files/bobs?do=text", "name", "v1.2")
	bob.want("again", bob.post("/files/bobs?do=text", "name", "v1.2.md"), 422, "/files/bobs?do=text", "taken")
	long := strings.Repeat("é ", 30_000) // more than an ordinary form takes
	bob.submit(opened, `/files/bobs/edit[^"]*`, "", "text", "# Title\r\n<script>x</script>\r\n\r\n"+long)
	got := bob.fetch(bob.contentOf("/files/bobs?path=v1.2.md"))
	bob.want("rendered", got, 200, "", "<h1>Title</h1>")
	if strings.Contains(got.text, "<script") || !strings.Contains(got.header.Get("Content-Security-Policy"), "sandbox") {
		t.Errorf("%v\n%.500s", got.header, got.text)
	}
}

type fixedOffice struct{ Office }

func (fixedOffice) Launch(context.Context, *people.Session, *files.Tree, string, string) (string, url.Values, error) {
	return "https://office.example/cool.html?WOPISrc=x", url.Values{"access_token": {"secret"}}, nil
}

func TestOfficePageSendsOnlyItsTokenToTheOfficeServer(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob := w.bobWithFiles("a.odt")
	const office = "/files/bobs/office?path=a.odt"
	bob.want("without a server", bob.get(office), 404, office, "")
	w.options.Office = fixedOffice{}
	w.restart()
	bob.want("the file", bob.get("/files/bobs?path=a.odt"), 200, "/files/bobs?path=a.odt", office)
	page := bob.get(office)
	form := regexp.MustCompile(`(?s)<form [^>]*office\.example.*?</form>`).FindString(page.text)
	policy := page.header.Get("Content-Security-Policy")
	if strings.Count(form, "<input") != 1 || !strings.Contains(policy, "frame-src https://office.example") {
		t.Errorf("%s\n%s", policy, form)
	}
}

func TestReadOnlyShareOffersAndTakesNoChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob, ada := w.bobWithFiles("f/a.txt"), w.browser().logIn("ada")
	tree, err := w.options.Files.Open(t.Context(), w.bob, "bobs", files.Request{})
	w.must(err)
	defer tree.Close()
	_, err = tree.ShareWith(t.Context(), testActor, "f/", []files.Recipient{{Person: w.ada}}, files.ReadAccess)
	w.must(err)
	w.must(w.options.Files.Create(t.Context(), w.ada, w.ada.Account, "adas"))
	folders, err := w.options.Files.TopFolders(t.Context(), w.ada)
	w.must(err)
	shared := folders[len(folders)-1].ID
	base := "/files/" + shared
	ada.wantRows(base, "a.txt")
	for _, page := range []string{base, base + "?path=a.txt"} {
		offered := regexp.MustCompile(`>(Delete|Move|Rename|Edit|New)<|data-upload`).FindString(ada.get(page).text)
		if offered != "" {
			t.Errorf("%s offers %s", page, offered)
		}
	}
	for _, form := range []string{"delete", "move", "rename", "text", "undo"} {
		ada.post(base+"?do="+form, "chosen", "a.txt", "name", "b.txt", "space", "adas", "from", "0", "to", "99")
	}
	ada.post(base+"/edit?path=a.txt", "text", "hers")
	ada.wantRows("/files/adas", "")
	ada.post(base+"?do=copy", "chosen", "a.txt", "space", "adas")
	ada.wantRows("/files/adas", "a.txt")
	const back = "/files/adas?do=copy"
	ada.want("into the share", ada.post(back, "chosen", "a.txt", "space", shared, "clash", "keep"), 403, back, "")
	bob.wantRows("/files/bobs?path=f/", "f/a.txt")
	bob.wantContent("f/a.txt", "in f/a.txt")
}

func TestEditsToDifferentParagraphsAreMerged(t *testing.T) {
	t.Parallel()
	bob := newWorld(t).bobWithFiles()
	const edit, view, form = "/files/bobs/edit?path=a.txt", "/files/bobs?path=a.txt", `/files/bobs/edit[^"]*`
	bob.upload("a.txt", "one\r\n\r\ntwo\r\n", time.Unix(1, 0))
	opened := bob.get(edit)
	bob.submit(opened, form, "", "text", "1\n\ntwo\n")
	for range 2 {
		bob.want("the second edit", bob.submit(opened, form, "", "text", "one\n\n2\n"), 200, view, "merged")
		bob.wantContent("a.txt", "1\r\n\r\n2\r\n")
	}
}
