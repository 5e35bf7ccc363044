package console

import (
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"grange/internal/identity/people"
)

// Every form of another site is refused, whoever is logged in.
func TestFormsOfOtherSitesAreRefused(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("ada")
	for how, header := range map[string]http.Header{
		"said by the browser": {"Sec-Fetch-Site": {"cross-site"}}, "a site beside ours": {"Sec-Fetch-Site": {"same-site"}},
		"an older browser": {"Origin": {"https://evil.example"}}, "a page without an origin": {"Origin": {"null"}},
	} {
		b.header = header
		for _, r := range routes {
			if r.method != http.MethodPost {
				continue
			}
			path := strings.NewReplacer("{person}", w.bob.ID, "{group}", people.Administrators, "{code}", "x").Replace(r.path)
			if got := b.post(path + "?do=" + r.do); got.status != http.StatusForbidden {
				t.Errorf("%s, %s: status %d, want 403", how, r.name(), got.status)
			}
		}
	}
}

func TestFormThatHidesItsOriginNeedsTheTokenOfItsSession(t *testing.T) {
	w := newWorld(t)
	b, other := w.browser().logIn("bob"), w.browser().logIn("bob")
	token := func(b *browser) string {
		return regexp.MustCompile(tokenField + `" value="(\w+)`).FindStringSubmatch(b.get("/account").text)[1]
	}
	b.header.Del("Origin")
	for given, status := range map[string]int{"": 403, token(other): 403, token(b): 200} {
		b.want("token "+given, b.post("/account", "name", "bob", tokenField, given), status, "/account", "")
	}
}

// Each page and form is tried by somebody who is not logged in, and by a member who looks after nothing.
func TestPagesTakeTheirPermission(t *testing.T) {
	w := newWorld(t)
	stranger, bob := w.browser(), w.browser().logIn("bob")
	forAdministrators := []string{
		"/people", "/people/{person}", "/people/{person}/link", "/people/{person}/close", "/journal", "/groups/{group}",
		"/programs", "/programs/new", "/programs/{program}", "/association", "/association/key", leftBehindPath,
	}
	for _, r := range routes {
		if r.public {
			continue
		}
		path := strings.NewReplacer("{person}", w.ada.ID, "{group}", people.Administrators).Replace(r.path)
		if got := stranger.ask(r.method, path+"?do="+r.do, ""); !strings.HasPrefix(got.path, "/login?next=") {
			t.Errorf("%s by a stranger: led to %s, want the login", r.name(), got.path)
		}
		if slices.Contains(forAdministrators, r.path) || r.name() == "POST /groups" {
			if got := bob.ask(r.method, path+"?do="+r.do, ""); got.status != http.StatusForbidden {
				t.Errorf("%s by a member: status %d, want 403", r.name(), got.status)
			}
		}
	}
}

// Where a login leads on to is for links to say, which anybody can make.
func TestLoginLeadsToOurOwnPagesOnly(t *testing.T) {
	for next, ours := range map[string]bool{
		"/groups": true, "/groups?a=b#c": true, "/oidc/authorize?redirect_uri=https%3A%2F%2Fcloud.example%2F": true,
		"/%2Fevil.example": true, "/a//b": true, "/@evil.example": true,

		"": false, "groups": false, "//evil.example": false, "///evil.example": false, `/\evil.example`: false,
		`\\evil.example`: false, `/a\..\\evil.example`: false, "/\t/evil.example": false, "/\n/evil.example": false,
		"/\r\nSet-Cookie: a=b": false, " //evil.example": false, "https://evil.example": false, "https:evil.example": false,
		"javascript:alert(1)": false, "/é": false, "/\u2028": false, "/" + strings.Repeat("a", nextMax): false,
	} {
		if got := nextPage(next) == next; got != ours {
			t.Errorf("%q: taken %v, want %v", next, got, ours)
		}
	}
	w := newWorld(t)
	b := w.browser().logIn("ada")
	b.want("a link that leads astray", b.get("/login?next="+url.QueryEscape("//evil.example")), 200, "/account", "ada")
}

// What is not a page of ours may lead to another program, which a redirect after a form cannot reach in Chromium.
func TestOtherPagesAreAskedForByAPageInBetween(t *testing.T) {
	w := newWorld(t)
	b := w.browser()
	got := b.post("/login", "name", "ada", "password", adasPassword, "next", "/oidc/authorize?id=1")
	b.want("the page in between", got, 200, "/login", `href="/oidc/authorize?id=1"`)
	if refresh := got.header.Get("Refresh"); refresh != "0; url=/oidc/authorize?id=1" {
		t.Errorf("Refresh: %q", refresh)
	}
}

func TestFormsHaveALimit(t *testing.T) {
	w := newWorld(t)
	b := w.browser()
	b.want("a long form", b.post("/login", "name", strings.Repeat("a", formMax)), 400, "/login", "Something in the form")
}

// Every form stands on a page, which is shown again when the form is refused.
func TestFormsStandOnPages(t *testing.T) {
	for _, r := range routes {
		if r.method == http.MethodPost && r.path != "/language" && pageOf(r) == nil {
			t.Errorf("%s stands on no page", r.name())
		}
		if r.public == (r.action != "") {
			t.Errorf("%s: either it takes a permission, or it is for all", r.name())
		}
	}
}

// The first page has to come quickly on a slow line.
func TestFirstPageIsLight(t *testing.T) {
	w := newWorld(t)
	b := w.browser()
	page := b.get("/login")
	total := len(page.text)
	for name, raw := range readAssets().content {
		if strings.Contains(page.text, name) {
			total += len(raw)
			got := b.get(assetsPath + name)
			if got.status != 200 || !strings.Contains(got.header.Get("Cache-Control"), "immutable") {
				t.Errorf("%s: %d, %v", name, got.status, got.header)
			}
		}
	}
	if total > 30_000 {
		t.Errorf("the login page takes %d bytes, want at most 30,000", total)
	}
}

func TestAddressOfThePagesIsChecked(t *testing.T) {
	for _, address := range []string{"", "example.org", "https://example.org/console", "https://"} {
		if _, err := New(Options{URL: address}); err == nil {
			t.Errorf("%q was taken", address)
		}
	}
}

// A form that is refused shows its page again. That must not be a way round the page's permission.
func TestBusyConsoleShowsNoPageToStrangers(t *testing.T) {
	w := newWorld(t)
	for range w.pages.o.RequestsMax {
		w.must(errors.Join(w.pages.budget.Share().Enter(), w.pages.uploads.Share().Enter()))
	}
	stranger := w.browser()
	for _, r := range routes {
		if r.method == http.MethodPost {
			path := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(r.path, w.bob.ID) + "?do=" + r.do
			stranger.want(r.name(), stranger.post(path), 503, path, "This did not work")
		}
	}
}
