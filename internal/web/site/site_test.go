package site_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/storetest"
	"grange/internal/web/site"
)

var operator = site.Requester{Privileged: true}

type world struct {
	*storetest.Parts
	*site.Sites
	t *testing.T
}

func newWorld(t *testing.T, options ...storetest.Option) *world {
	p := storetest.New(t, options...)
	sites := site.New(site.Options{
		Store: p.Store, Catalog: p.Catalog, Domain: "sites.example", Passwords: password.NewHasher(1 << 30),
		People: people.New(people.Options{Store: p.Store, Catalog: p.Catalog, Now: time.Now}),
	})
	return &world{p, sites, t}
}

func (w *world) create(name string) {
	w.t.Helper()
	if _, err := w.Create(w.t.Context(), name, w.Key.Account); err != nil {
		w.t.Fatal(err)
	}
}

// files are what the site has, by path.
func (w *world) files(name string) map[string]string {
	w.t.Helper()
	b, err := w.Parts.Store.Bucket(w.t.Context(), name)
	if err != nil {
		w.t.Fatal(err)
	}
	page, err := w.List(w.t.Context(), b, store.ListOptions{Max: 10_000})
	if err != nil {
		w.t.Fatal(err)
	}
	all := map[string]string{}
	for _, e := range page.Entries {
		o, err := w.Head(w.t.Context(), b, e.Key, nil)
		if err != nil {
			w.t.Fatal(err)
		}
		body, err := o.Open(w.t.Context(), 0, o.Size)
		if err != nil {
			w.t.Fatal(err)
		}
		text, err := io.ReadAll(body)
		if err != nil {
			w.t.Fatal(err)
		}
		o.Close()
		all[e.Key] = string(text)
	}
	return all
}

// plan is what makes the files of the site these ones.
func (w *world) plan(name string, want map[string]string) (*site.Plan, func() (io.Reader, error)) {
	w.t.Helper()
	b, err := w.Parts.Store.Bucket(w.t.Context(), name)
	if err != nil {
		w.t.Fatal(err)
	}
	page, err := w.List(w.t.Context(), b, store.ListOptions{Max: 10_000})
	if err != nil {
		w.t.Fatal(err)
	}
	p, was := new(site.Plan), map[string]string{}
	for _, e := range page.Entries {
		was[e.Key] = e.ETag
		if _, stays := want[e.Key]; !stays {
			p.Deletes = append(p.Deletes, site.File{Path: e.Key, Was: e.ETag})
		}
	}
	for _, path := range slices.Sorted(maps.Keys(want)) {
		p.Files = append(p.Files, site.File{Path: path, Size: int64(len(want[path])), Was: was[path]})
	}
	i := -1
	return p, func() (io.Reader, error) { i++; return strings.NewReader(want[p.Files[i].Path]), nil }
}

func (w *world) deploy(name string, files map[string]string) (*site.Release, error) {
	p, next := w.plan(name, files)
	return w.Deploy(w.t.Context(), name, p, next)
}

func (w *world) must(r *site.Release, err error) *site.Release {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}

func TestADeployIsARelease(t *testing.T) {
	w := newWorld(t)
	w.create("blog")
	one := map[string]string{"index.html": "one", "old.html": "x", "film": strings.Repeat("film", 1<<17)}
	two := map[string]string{"index.html": "two", "new.html": "y"}
	if r := w.must(w.deploy("blog", one)); r.Number != 1 || r.Files != 3 || r.Changed != 3 {
		t.Errorf("the first release is %+v", r)
	}
	if r := w.must(w.deploy("blog", two)); r.Number != 2 || r.Files != 2 || r.Deleted != 2 {
		t.Errorf("the second release is %+v", r)
	}
	if got := w.files("blog"); !maps.Equal(got, two) {
		t.Errorf("the site has %.99q", got)
	}
	if r := w.must(w.Rollback(t.Context(), "blog", 1)); r.Number != 3 || r.Message != "back to release 1" {
		t.Errorf("going back is %+v", r)
	}
	if got := w.files("blog"); !maps.Equal(got, one) {
		t.Errorf("after going back the site has %.99q", got)
	}
	w.must(w.Rollback(t.Context(), "blog", 2))
	if got := w.files("blog"); !maps.Equal(got, two) {
		t.Errorf("after going forth the site has %.99q", got)
	}
	b, err := w.Site(t.Context(), "blog")
	if err != nil {
		t.Fatal(err)
	}
	all, err := w.Releases(t.Context(), b)
	if err != nil || len(all) != 4 || all[0].Number != 4 {
		t.Errorf("the releases are %+v, %v", all, err)
	}
}

func TestWhatOtherProgramsPublishIsNotLost(t *testing.T) {
	w := newWorld(t)
	w.create("blog")
	w.must(w.deploy("blog", map[string]string{"index.html": "one"}))
	b, err := w.Parts.Store.Bucket(t.Context(), "blog")
	if err != nil {
		t.Fatal(err)
	}
	o := store.PutOptions{Key: "by-s3.html", Body: strings.NewReader("s3"), Size: 2}
	if _, err := w.PutObject(t.Context(), b, o); err != nil {
		t.Fatal(err)
	}
	w.must(w.deploy("blog", map[string]string{"index.html": "three"}))
	w.must(w.Rollback(t.Context(), "blog", 2))
	if got := w.files("blog"); !maps.Equal(got, map[string]string{"index.html": "one", "by-s3.html": "s3"}) {
		t.Errorf("release 2 is %q", got)
	}
}

func TestRefusedDeploysChangeNothing(t *testing.T) {
	w := newWorld(t)
	w.create("blog")
	before := map[string]string{"index.html": "one", "a": "1"}
	w.must(w.deploy("blog", before))
	for want, files := range map[string]map[string]string{
		"there would be no index.html":                   {"a": "2"},
		"line 2 of _redirects: it does not say where /x": {"index.html": "2", "_redirects": "/a /b\n/x\n"},
		`"../a" is no path`:                              {"index.html": "2", "../a": ""},
	} {
		_, err := w.deploy("blog", files)
		if _, refused := phrase.AsRefusal(err); !refused || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	late, content := w.plan("blog", map[string]string{"index.html": "late", "a": "1"})
	w.must(w.deploy("blog", map[string]string{"index.html": "quick", "a": "1"}))
	want := "somebody else has changed index.html meanwhile"
	if _, err := w.Deploy(t.Context(), "blog", late, content); err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	if got := w.files("blog"); got["index.html"] != "quick" {
		t.Errorf("the site has %q", got)
	}
}

// TestDeploysAtOnceLeaveOneOfThem also has people go back meanwhile.
func TestDeploysAtOnceLeaveOneOfThem(t *testing.T) {
	w := newWorld(t)
	w.create("blog")
	w.must(w.deploy("blog", map[string]string{"index.html": "0", "a": "0", "b": "0"}))
	var wait sync.WaitGroup
	for i := range 8 {
		wait.Go(func() {
			for n := range 5 {
				text := fmt.Sprint(i, n)
				if _, err := w.deploy("blog", map[string]string{"index.html": text, "a": text, "b": text}); err != nil {
					if _, refused := phrase.AsRefusal(err); !refused {
						t.Error(err)
					}
				}
				if i == 0 {
					w.must(w.Rollback(t.Context(), "blog", 1))
				}
			}
		})
	}
	wait.Wait()
	if got := w.files("blog"); got["a"] != got["b"] || got["a"] != got["index.html"] {
		t.Errorf("the site mixes %q", got)
	}
	one, err := w.Site(t.Context(), "blog")
	if err != nil {
		t.Fatal(err)
	}
	all, err := w.Releases(t.Context(), one)
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range all {
		if int(r.Number) != len(all)-i {
			t.Fatalf("release %d has the number %d", len(all)-i, r.Number)
		}
	}
}

func TestNamesBelongToOneSite(t *testing.T) {
	w := newWorld(t)
	w.create("blog")
	w.create("shop")
	if _, err := w.AddDomain(t.Context(), operator, "blog", "Bücher.example."); err != nil {
		t.Fatal(err)
	}
	const host = "xn--bcher-kva.example"
	if p, err := w.Find(t.Context(), host); err != nil || p.Site != "blog" || p.Domain != host {
		t.Errorf("%s leads to %+v, %v", host, p, err)
	}
	_, err := w.AddDomain(t.Context(), operator, "shop", host)
	if err == nil || !strings.Contains(err.Error(), "the site blog has") {
		t.Errorf("another site got the domain: %v", err)
	}
	for domain, want := range map[string]string{
		"https://x.example": "is no domain", "localhost": "is no domain", "shop.sites.example": "belong to the sites",
		"sites.example": "belong to the sites", strings.Repeat("a.", 70) + "example": "longer than",
	} {
		if _, err := w.AddDomain(t.Context(), operator, "shop", domain); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", domain, err)
		}
	}
	if err := w.Delete(t.Context(), "blog"); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Find(t.Context(), host); !errors.Is(err, site.ErrNoSite) {
		t.Errorf("the domain of a deleted site: %v", err)
	}
	if _, err := w.AddDomain(t.Context(), operator, "shop", host); err != nil {
		t.Errorf("the domain of a deleted site is not free: %v", err)
	}
	p, err := w.Find(t.Context(), "3-abcdefghijkl--shop.sites.example")
	if err != nil || p.Release != 3 || p.Site != "shop" {
		t.Errorf("the address of a release leads to %+v, %v", p, err)
	}
}

func TestASiteIsNotHalfMadeForAMistypedDomain(t *testing.T) {
	w := newWorld(t)
	_, err := w.CreateWithDomains(t.Context(), operator, "blog", w.Key.Account, "blog.example", "http://blog.example/")
	if err == nil {
		t.Error("want an error for what is no domain")
	}
	if _, err := w.Site(t.Context(), "blog"); !errors.Is(err, site.ErrNoSite) {
		t.Errorf("got %v, want no site", err)
	}
	one, err := w.CreateWithDomains(t.Context(), operator, "blog", w.Key.Account, "blog.example")
	if err != nil || !slices.Equal(one.Domains, []string{"blog.example"}) {
		t.Fatalf("got %+v, %v", one, err)
	}
	if _, err := w.CreateWithDomains(t.Context(), operator, "shop", w.Key.Account, "blog.example"); err == nil ||
		!strings.HasPrefix(err.Error(), "the site shop is made, but without the domain blog.example: ") {
		t.Errorf("got %v, want an error that says what was made", err)
	}
	if _, err := w.Site(t.Context(), "shop"); err != nil {
		t.Error(err)
	}
}

func TestAFrozenNameStaysFrozen(t *testing.T) {
	w := newWorld(t)
	w.create("bank")
	if _, err := w.Freeze(t.Context(), "bank", "it asks for passwords of a bank"); err != nil {
		t.Fatal(err)
	}
	if err := w.Delete(t.Context(), "bank"); err != nil {
		t.Fatal(err)
	}
	w.create("bank")
	if p, err := w.Find(t.Context(), "bank.sites.example"); err != nil || p.Frozen == "" {
		t.Errorf("a frozen site was made anew: %+v, %v", p, err)
	}
	if _, err := w.Thaw(t.Context(), "bank"); err != nil {
		t.Fatal(err)
	}
	if p, err := w.Find(t.Context(), "bank.sites.example"); err != nil || p.Frozen != "" {
		t.Errorf("got %+v, %v", p, err)
	}
}

func TestAPrivateBucketDoesNotBecomeASiteByItsName(t *testing.T) {
	w := newWorld(t)
	b := w.Parts.Bucket(t, "photos")
	o := store.PutOptions{Key: "me.jpg", Body: strings.NewReader("x"), Size: 1}
	if _, err := w.PutObject(t.Context(), b, o); err != nil {
		t.Fatal(err)
	}
	_, err := w.Create(t.Context(), "photos", w.Key.Account)
	if err == nil || !strings.Contains(err.Error(), "a bucket photos") {
		t.Errorf("got %v", err)
	}
	if _, err := w.Site(t.Context(), "photos"); !errors.Is(err, site.ErrNoSite) {
		t.Errorf("the bucket is shown: %v", err)
	}
}

func TestPasswords(t *testing.T) {
	w := newWorld(t)
	w.create("choir")
	one, err := w.SetPassword(t.Context(), "choir", "la la")
	if err != nil {
		t.Fatal(err)
	}
	for _, try := range []struct {
		password string
		opens    bool
	}{{"la la", true}, {"la la", true}, {"la", false}, {"", false}} {
		if got, err := w.Opens(t.Context(), one, try.password); got != try.opens || err != nil {
			t.Errorf("%q: %t, %v", try.password, got, err)
		}
	}
}
