package console

import (
	"bytes"
	"image"
	"image/jpeg"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"grange/internal/files/filestest"
)

func blankJPEG(width, height int) string {
	var out bytes.Buffer
	if err := jpeg.Encode(&out, image.NewGray(image.Rect(0, 0, width, height)), nil); err != nil {
		panic(err)
	}
	return out.String()
}

// putPicture stores a file in "bobs" whose own date is in March 2019.
func (b *browser) putPicture(path, content string) {
	b.Helper()
	q := url.Values{"do": {"put"}, "file": {path}, "size": {strconv.Itoa(len(content))}, "modified": {"1552600000000"}}
	if got := b.ask(http.MethodPost, "/files/bobs?"+q.Encode(), content); got.status != 200 {
		b.Fatalf("put %s: %d %s", path, got.status, got.text)
	}
}

func TestPictureIsFetchedOnceAndOnlyWhileItsSessionHolds(t *testing.T) {
	w := newWorld(t)
	bob := w.bobWithFiles("b.jpg")
	bob.putPicture("a.jpg", blankJPEG(2400, 30))
	address := bob.contentOf("/files/bobs?path=a.jpg")
	got := w.fetch(address)
	config, err := jpeg.DecodeConfig(strings.NewReader(got.text))
	if err != nil || config.Width != 2048 || got.header.Get("Cache-Control") != "private, max-age=2592000, immutable" {
		t.Fatalf("got %d pixels, %v, %v", config.Width, err, got.header)
	}
	etag := got.header.Get("ETag")
	bob.want("again", w.fetch(address, "If-None-Match", etag), 304, "", "")
	bob.want("a damaged one", w.fetch(bob.contentOf("/files/bobs?path=b.jpg")), 200, "", "<svg")
	for _, change := range [][2]string{{"path=a.jpg", "path=b.jpg"}, {"path=a.jpg", "path="}, {"&size=screen", ""}} {
		bob.want(change[1], w.fetch(strings.Replace(address, change[0], change[1], 1)), 403, "", "")
	}

	w.pass(contentLasts + time.Minute)
	if later := bob.contentOf("/files/bobs?path=a.jpg"); later != address {
		t.Errorf("the URL has changed from %s to %s", address, later)
	}
	bob.putPicture("a.jpg", blankJPEG(20, 30))
	replaced := w.fetch(address, "If-None-Match", etag)
	if replaced.status != 200 || replaced.header.Get("Cache-Control") != "private, no-cache" {
		t.Errorf("the old URL of a replaced picture: %d, %v", replaced.status, replaced.header)
	}
	if bob.contentOf("/files/bobs?path=a.jpg") == address {
		t.Error("a replaced picture has its old URL")
	}
	bob.post("/logout")
	refused := w.fetch(address, "If-None-Match", replaced.header.Get("ETag"))
	if refused.status != 403 || refused.header.Get("Cache-Control") != "no-store" {
		t.Errorf("after the logout: %d, %v", refused.status, refused.header)
	}
}

func TestOriginalIsRevalidatedAtTheSameURL(t *testing.T) {
	w := newWorld(t)
	bob := w.bobWithFiles("song.mp3")
	address := bob.contentOf("/files/bobs?path=song.mp3")
	w.pass(time.Hour)
	got := w.fetch(address)
	if bob.contentOf("/files/bobs?path=song.mp3") != address || got.header.Get("Cache-Control") != "private, no-cache" {
		t.Errorf("another URL after an hour, or %v", got.header)
	}
	bob.want("again", w.fetch(address, "If-None-Match", "W/"+got.header.Get("ETag")), 304, "", "")
}

func TestPictureBehindALinkEndsWithIt(t *testing.T) {
	w := newWorld(t)
	bob, guest := w.bobWithFiles("b.jpg"), w.browser()
	bob.putPicture("a.jpg", blankJPEG(40, 30))
	link := bob.share("a.jpg")
	address := guest.contentOf(link)
	guest.want("the copy", w.fetch(address), 200, "", "\xff\xd8")
	guest.want("another file", w.fetch(strings.Replace(address, "path=a.jpg", "path=b.jpg", 1)), 403, "", "")
	bob.post("/files/bobs/links?do=revoke", "code", strings.TrimPrefix(link, "/s/"))
	guest.want("revoked", w.fetch(address), 404, "", "has ended")
}

func TestFolderOfMostlyPicturesIsAGrid(t *testing.T) {
	w := newWorld(t)
	bob, guest := w.bobWithFiles("a.jpg", "b.PNG", "c.txt"), w.browser()
	link := bob.share("")
	bob.want("hers", bob.get("/files/bobs"), 200, "/files/bobs", "picture-grid")
	guest.want("behind a link", guest.get(link), 200, link, "picture-grid")
	list := bob.get("/files/bobs?view=list").text
	if strings.Contains(list, "picture-grid") || strings.Count(list, `class="thumbnail"`) != 2 {
		t.Errorf("the list has %d thumbnails", strings.Count(list, `class="thumbnail"`))
	}
}

func TestTimelineGoesByDateOfTakingAndElseByTheFilesDate(t *testing.T) {
	w := newWorld(t)
	bob := w.bobWithFiles("notes.txt", "._hidden.jpg")
	bob.want("empty", bob.get("/photos"), 200, "/photos", "No photos yet")
	heic, err := os.ReadFile("../files/thumbnail/testdata/picture.heic")
	w.must(err)
	bob.putPicture("a/no date.jpg", blankJPEG(40, 30))
	bob.putPicture("b/copy.jpg", blankJPEG(40, 30))
	bob.putPicture("z.heic", string(heic))
	outline := func(b *browser, page string) string {
		var parts []string
		pattern := regexp.MustCompile(`<h2>(\w+ \d+)</h2>|data-name="([^"]+)"`)
		for _, found := range pattern.FindAllStringSubmatch(b.get(page).text, -1) {
			parts = append(parts, found[1]+found[2])
		}
		return strings.Join(parts, ", ")
	}
	for page, want := range map[string]string{
		"/photos":               "July 2021, z.heic, March 2019, no date.jpg",
		"/photos?month=2019-03": "March 2019, no date.jpg",
		"/photos?after=x":       "July 2021, z.heic, March 2019, no date.jpg",
	} {
		if got := outline(bob, page); got != want {
			t.Errorf("%s: got %q, want %q", page, got, want)
		}
	}
	filestest.Index(t, w.options.Files)
	if got := outline(bob, "/photos"); got != "July 2021, z.heic, March 2019, no date.jpg" {
		t.Errorf("from the index: got %q", got)
	}
	if got := outline(w.browser().logIn("ada"), "/photos?folder=bobs"); got != "" {
		t.Errorf("ada sees %q", got)
	}
}

func TestHEICGoesOnlyToThoseWhoDecodeIt(t *testing.T) {
	w := newWorld(t)
	bob := w.bobWithFiles()
	heic, err := os.ReadFile("../files/thumbnail/testdata/photograph.heic")
	w.must(err)
	bob.putPicture("a.HEIC", string(heic))
	screen := bob.contentOf("/files/bobs?path=a.HEIC")
	embedded := strings.Replace(screen, "size=screen", "size=embedded", 1)
	for address, wantOriginal := range map[string]bool{screen: true, embedded: false} {
		got := w.fetch(address, "Accept", "image/avif,image/heic,*/*")
		if got.header.Get("Content-Type") != "image/heic" || (got.text == string(heic)) != wantOriginal {
			t.Errorf("%s: %d bytes, %v", address, len(got.text), got.header)
		}
		icon := w.fetch(address, "Accept", "image/avif,*/*")
		bob.want("without a decoder", icon, 200, "", "<svg")
		if got.header.Get("Vary") != "Accept" || icon.header.Get("Vary") != "Accept" {
			t.Errorf("%s: a cache would confuse the answers: %v, %v", address, got.header, icon.header)
		}
	}
	bob.post("/logout")
	bob.want("after the logout", w.fetch(embedded, "Accept", "image/heic"), 403, "", "")
}
