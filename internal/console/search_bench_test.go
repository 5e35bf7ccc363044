//go:build unix

package console

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/files/filestest"
	"grange/internal/identity/auth"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// BenchmarkIndexedPages measures first pages of one member's search and timeline. cpu-ms/op is that of the process.
func BenchmarkIndexedPages(b *testing.B) {
	for _, count := range []int{10_000, 100_000} {
		b.Run(strconv.Itoa(count), func(b *testing.B) {
			show := newIndexedConsole(b, count)
			for _, page := range [][3]string{
				{"common-name", "/search?search=img", "IMG_"},
				{"one-name", "/search?search=img_4321.", "IMG_4321.jpg"},
				{"common-word", "/search?search=choeur", "<mark>Chœur"},
				{"one-word", "/search?search=ref4320x", "<mark>ref4320x"},
				{"nothing", "/search?search=zeppelin", "No file has this"},
				{"in-folder", "/files/bobs?path=album+3/&search=choeur", "<mark>Chœur"},
				{"timeline", "/photos", fmt.Sprintf("IMG_%d.jpg", count-1)},
			} {
				b.Run(page[0], func(b *testing.B) {
					began := processTime(b)
					for b.Loop() {
						if got := show(page[1]); !strings.Contains(got, page[2]) {
							b.Fatalf("%s lacks %q: %.4000s", page[1], page[2], got)
						}
					}
					b.ReportMetric((processTime(b)-began).Seconds()*1000/float64(b.N), "cpu-ms/op")
				})
			}
		})
	}
}

func processTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// benchmarkFile is a picture, but for each tenth file, which is a text of 200 words out of 20,000.
func benchmarkFile(i int, random *rand.Rand) (path, content string) {
	if i%10 != 0 {
		return fmt.Sprintf("album %d/IMG_%d.jpg", i/500, i), strconv.Itoa(i)
	}
	text := fmt.Appendf(nil, "Chœur ref%dx", i)
	for range 200 {
		text = strconv.AppendInt(append(text, " w"...), random.Int64N(20_000), 36)
	}
	return fmt.Sprintf("album %d/notes %d.txt", i/500, i), string(text)
}

// newIndexedConsole returns a function that shows a page to a member with so many files, dated over ten years.
func newIndexedConsole(b *testing.B, count int) func(page string) string {
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	ctx, parts, random := b.Context(), storetest.New(b), rand.New(rand.NewPCG(1, 2))
	everybody := people.New(people.Options{
		Store: parts.Store, Catalog: parts.Catalog, Passwords: password.NewInsecureHasher(), Now: time.Now,
	})
	bob, _, err := everybody.Create(ctx, testActor, people.NewPerson{Name: "bob", Password: adasPassword})
	must(err)
	all := files.New(files.Options{Store: parts.Store, Catalog: parts.Catalog, People: everybody, Now: time.Now})
	must(all.Create(ctx, bob, bob.Account, "bobs"))
	bucket, err := parts.Store.Bucket(ctx, "bobs")
	must(err)
	for first := 0; first < count; first += 1000 {
		batch := parts.NewBatch(bucket)
		for i := first; i < first+1000; i++ {
			path, content := benchmarkFile(i, random)
			date := map[string]string{"mtime": strconv.Itoa(1.4e9 + i*(315e6/count))}
			must(batch.Put(ctx, store.PutOptions{
				Key: path, Body: strings.NewReader(content), Size: int64(len(content)),
				Meta: object.Meta{Owner: bob.Account, User: date},
			}))
		}
		_, err := batch.Commit(ctx)
		must(err)
		batch.Close()
	}
	began := processTime(b)
	filestest.Index(b, all)
	b.Logf("indexing took %v of CPU", processTime(b)-began)
	pages, err := New(Options{
		People: everybody, Files: all, URL: "http://localhost", ContentHost: "dl.localhost",
		Browsers: &auth.Browsers{People: everybody, Trusted: func(netip.Addr) bool { return false }},
	})
	must(err)
	form := url.Values{"name": {"bob"}, "password": {adasPassword}}.Encode()
	login := httptest.NewRecorder()
	pages.ServeHTTP(login, httptest.NewRequest(http.MethodPost, "http://localhost/login", strings.NewReader(form)))
	return func(page string) string {
		r, answer := httptest.NewRequest(http.MethodGet, "http://localhost"+page, nil), httptest.NewRecorder()
		for _, cookie := range login.Result().Cookies() {
			r.AddCookie(cookie)
		}
		pages.ServeHTTP(answer, r)
		return answer.Body.String()
	}
}
