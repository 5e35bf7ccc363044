package console

import (
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/files/filestest"
	"grange/internal/store"
)

func TestSearchShowsSnippetsOfAllThatSheMayRead(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob, ada := w.bobWithFiles(), w.browser().logIn("ada")
	bob.putPicture("choir/<b>.txt", "Le Chœur chante <script>")
	bob.putPicture("private.txt", "Le Chœur paie")
	base := w.shareWithAda("choir/", files.ReadAccess)
	filestest.Index(t, w.options.Files)
	for _, page := range []string{"/search?search=choeur", base + "?search=choeur"} {
		got := ada.exchange("GET", page, "", "").text
		if !strings.Contains(got, "Le <mark>Chœur</mark> chante &lt;script&gt;") || strings.Contains(got, "paie") ||
			strings.Contains(got, "<b>.txt") {
			t.Errorf("%s: %s", page, got)
		}
	}
	for page, want := range map[string]string{
		"/search?search=choeur": "private.txt", "/search?search=zeppelin&after=9/x/y/z": "No file has this",
		"/search": "Search all files",
	} {
		bob.want(page, bob.get(page), 200, page, want)
	}
	if got := bob.get("/search?search=" + strings.Repeat("a+", 20)); got.status != 422 {
		t.Errorf("too many words: got %d", got.status)
	}
}

func TestIndexedTimelineHasThePagesOfAListing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob, ada := w.bobWithFiles(), w.browser().logIn("ada")
	bucket := w.bobsTree().Bucket
	put := func(first, last int) {
		batch := w.parts.NewBatch(bucket)
		defer batch.Close()
		for i := first; i <= last; i++ {
			content, date := fmt.Sprint(i), map[string]string{"mtime": fmt.Sprint(1_500_000_000 + i/100*5_000_000)}
			w.must(batch.Put(t.Context(), store.PutOptions{
				Key: fmt.Sprintf("%d/%d.jpg", i/200, i), Body: strings.NewReader(content), Size: int64(len(content)),
				Meta: object.Meta{Owner: bucket.Account, User: date},
			}))
		}
		_, err := batch.Commit(t.Context())
		w.must(err)
	}
	outline := func(b *browser) (all string) {
		for page := "/photos"; page != ""; {
			got := b.get(page).text
			all += strings.Join(regexp.MustCompile(`data-name="[^"]+"|<option value="[-\d]+"`).FindAllString(got, -1), " ")
			page = ""
			if older := regexp.MustCompile(`href="([^"]+)" rel="next"`).FindStringSubmatch(got); older != nil {
				page = html.UnescapeString(older[1])
			}
		}
		return all
	}
	put(0, 549)
	w.shareWithAda("1/", files.ReadAccess)
	filestest.Index(t, w.options.Files)
	put(550, 560)
	w.must(w.bobsTree().Move(t.Context(), "0/7.jpg", "2/seven.jpg"))
	w.must(w.bobsTree().Delete(t.Context(), "1/300.jpg"))
	indexed := outline(bob) + outline(ada)
	w.must(store.RaiseGeneration(t.Context(), w.parts.Catalog)) // which ends the use of the index
	listed := outline(w.browser().logIn("bob")) + outline(w.browser().logIn("ada"))
	if indexed != listed || strings.Count(indexed, "data-name") != 560+199 {
		t.Errorf("from the index: %s\nfrom a listing: %s", indexed, listed)
	}
}
