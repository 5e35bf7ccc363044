package roundtrip_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/console"
	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/webdav"
	"grange/internal/identity/auth"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/store/storetest"
)

// filledHome is a member's home folder behind the console and WebDAV, on one node.
type filledHome struct {
	*testing.B
	files        *files.Files
	member       *people.Person
	id           string
	console, dav http.Handler
	cookies      []*http.Cookie
}

const homePassword = "analytical-engine"

func (h *filledHome) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func newFilledHome(b *testing.B) *filledHome {
	h, parts := &filledHome{B: b}, storetest.New(b)
	everybody := people.New(people.Options{
		Store: parts.Store, Catalog: parts.Catalog, Passwords: password.NewInsecureHasher(), Now: time.Now,
	})
	var err error
	newMember := people.NewPerson{Name: "ada", Password: homePassword}
	h.member, _, err = everybody.Create(b.Context(), people.Actor{Name: "test"}, newMember)
	h.must(err)
	h.files = files.New(files.Options{Store: parts.Store, Catalog: parts.Catalog, People: everybody, Now: time.Now})
	home, err := h.files.EnsureHome(b.Context(), h.member)
	h.must(err)
	h.id = home.ID
	h.dav = dav.New(dav.Options{
		People: everybody, Mounts: webdav.NextcloudMounts(h.files, ""), Logger: slog.New(slog.DiscardHandler),
	})
	h.console, err = console.New(console.Options{
		People: everybody, Files: h.files, URL: "http://localhost", ContentHost: "dl.localhost",
		Browsers: &auth.Browsers{People: everybody, Trusted: func(netip.Addr) bool { return false }},
	})
	h.must(err)
	h.cookies = h.send(h.console, http.MethodPost, "/login", "name=ada&password="+homePassword, "").Result().Cookies()
	return h
}

// send makes a request, whose answer must be no error and hold a text.
func (h *filledHome) send(
	to http.Handler, method, path, body, want string, header ...string,
) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(h.Context(), method, "http://localhost"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	if strings.HasPrefix(path, "/remote.php/") {
		r.SetBasicAuth("ada", homePassword)
	}
	for _, cookie := range h.cookies {
		r.AddCookie(cookie)
	}
	for ; len(header) > 0; header = header[2:] {
		r.Header.Set(header[0], header[1])
	}
	answer := httptest.NewRecorder()
	to.ServeHTTP(answer, r)
	if answer.Code >= http.StatusBadRequest || !strings.Contains(answer.Body.String(), want) {
		h.Fatalf("%s %s: status %d: %.2000s", method, path, answer.Code, answer.Body)
	}
	return answer
}

// fill stores the files with the numbers from up to to. Each tenth has a neighbour that is deleted.
func (h *filledHome) fill(from, to int, pathOf func(int) string) {
	var work errgroup.Group
	work.SetLimit(32)
	for i := from; i < to; i++ {
		work.Go(func() error {
			tree, err := h.files.Open(h.Context(), h.member, h.id, files.Request{})
			if err != nil {
				return err
			}
			defer tree.Close()
			if i%10 == 0 {
				if err := tree.Put(h.Context(), files.Source{Path: pathOf(i) + ".old"}, nil); err != nil {
					return err
				}
				if err := tree.Delete(h.Context(), pathOf(i)+".old"); err != nil {
					return err
				}
			}
			return tree.Put(h.Context(), files.Source{Path: pathOf(i)}, nil)
		})
	}
	h.must(work.Wait())
}

// BenchmarkFilesAtTenTimesTheSize measures whole requests as a folder grows, with 1,000 files in each subfolder.
func BenchmarkFilesAtTenTimesTheSize(b *testing.B) {
	const root = "/remote.php/webdav/"
	h, filled := newFilledHome(b), 0
	for _, size := range []int{10_000, 100_000} {
		h.fill(filled, size, func(i int) string { return fmt.Sprintf("archive/%d/minutes %d.pdf", i/1000, i) })
		filled = size
		run := func(name string, do func()) {
			b.Run(fmt.Sprint(name, "/", size), func(b *testing.B) {
				for b.Loop() {
					do()
				}
			})
		}
		run("move-there-and-back", func() {
			h.send(h.dav, "MOVE", root+"archive", "", "", "Destination", root+"renamed")
			h.send(h.dav, "MOVE", root+"renamed", "", "", "Destination", root+"archive")
		})
		run("change-and-poll", func() {
			h.send(h.dav, http.MethodPut, root+"archive/0/note", "x", "")
			h.send(h.dav, "PROPFIND", root, "", "archive", "Depth", "1")
		})
		run("folder-page", func() {
			h.send(h.console, http.MethodGet, "/files/"+h.id+"?path=archive/7/", "", "minutes 7000")
		})
		run("trash-page", func() { h.send(h.console, http.MethodGet, "/files/"+h.id+"/trash", "", ".old") })
	}
}

// BenchmarkOneLargeFolder measures the first page of a folder that has all files directly in it.
func BenchmarkOneLargeFolder(b *testing.B) {
	h, filled := newFilledHome(b), 0
	for _, size := range []int{10_000, 100_000} {
		h.fill(filled, size, func(i int) string { return fmt.Sprintf("minutes %d.pdf", i) })
		filled = size
		b.Run(fmt.Sprint("after-a-change/", size), func(b *testing.B) {
			for b.Loop() {
				h.send(h.dav, http.MethodPut, "/remote.php/webdav/note", "x", "")
				h.send(h.console, http.MethodGet, "/files/"+h.id, "", "minutes 1.pdf")
			}
		})
		b.Run(fmt.Sprint("unchanged/", size), func(b *testing.B) {
			for b.Loop() {
				h.send(h.console, http.MethodGet, "/files/"+h.id, "", "minutes 1.pdf")
			}
		})
	}
}
