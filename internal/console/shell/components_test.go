package shell

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/lib/admission"
	"grange/internal/netx/exchange"
)

// newBareRequest is a request without a session, at a server without applications.
func newBareRequest(t *testing.T) (*Request, *httptest.ResponseRecorder) {
	s := &Server{budget: admission.NewBudget(1, formMemory)}
	s.env.Logger = slog.New(slog.DiscardHandler)
	recorder := httptest.NewRecorder()
	return &Request{
		Environment: &s.env, server: s, Ctx: t.Context(), Language: &Language{Code: "en", texts: catalogs["en"]()},
		HTTP: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), Budget: s.budget.Share(),
		Writer: &exchange.Answer{ResponseWriter: recorder},
	}, recorder
}

func TestFailingPanickingAndStuckCardsLeaveTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, recorder := newBareRequest(t)
		for _, odd := range []string{"good", "fails", "panics", "stuck"} {
			var running atomic.Int32
			got, incomplete := loadConcurrently(c, []string{odd, "other"}, func(c *Request, name string) (string, error) {
				running.Add(1)
				defer running.Add(-1)
				c.Writer.Header().Set("X-Card", name)
				switch name {
				case "fails":
					return "half", errors.New("broken")
				case "panics":
					panic("broken")
				case "stuck":
					<-c.Ctx.Done()
					time.Sleep(time.Millisecond) // it cleans up
					return "late", c.Ctx.Err()
				}
				return name, nil
			})
			if running.Load() != 0 {
				t.Errorf("%s: a card outlives the request", odd)
			}
			want := []string{"", "other"}
			if odd == "good" {
				want[0] = odd
			}
			if !slices.Equal(got, want) || incomplete != (odd != "good") || len(recorder.Header()) > 0 {
				t.Errorf("%s: got %q, incomplete %v, header %v", odd, got, incomplete, recorder.Header())
			}
		}
	})
}

func TestToastIsSignedAndFitsIntoACookie(t *testing.T) {
	toast := Toast{Text: "<b>300</b> déplacés", UndoAction: "/files?do=undo", UndoFields: url.Values{}}
	for i := range 300 {
		toast.UndoFields.Add("chosen", fmt.Sprintf("Minutes/2024/Meeting %d.pdf", i))
	}
	value, ok := encodeToast(toast, []byte("her session"))
	if diff := cmp.Diff(&toast, decodeToast(value, []byte("her session"))); !ok || diff != "" {
		t.Errorf("fits: %v, %s", ok, diff)
	}
	for _, bad := range []string{value, value[:20], "", "%"} {
		if got := decodeToast(bad, []byte("another session")); got != nil {
			t.Errorf("another session reads %.20q as %v", bad, got)
		}
	}
	for range 300 {
		toast.UndoFields.Add("chosen", rand.Text())
	}
	if _, ok := encodeToast(toast, nil); ok {
		t.Error("a toast of 5 KB fits into a cookie")
	}
}

func TestModulesImportEachOtherByTheirHashedNames(t *testing.T) {
	a := readAssets()
	references := 0
	for name, raw := range a.content {
		if !strings.HasSuffix(name, ".js") && !strings.HasSuffix(name, ".css") {
			continue
		}
		for _, quoted := range assetReference.FindAllString(string(raw), -1) {
			if quoted == `"./this.program"` { // libheif's name for itself
				continue
			}
			references++
			if a.content[strings.TrimPrefix(strings.Trim(quoted, `"`), "./")] == nil {
				t.Errorf("%s refers to %s, which is not served", name, quoted)
			}
		}
	}
	if references == 0 {
		t.Error("no asset refers to another")
	}
}

func TestOnlyTheHEICWorkerMayCompileWebAssembly(t *testing.T) {
	a := readAssets()
	for name := range a.hashed {
		response := httptest.NewRecorder()
		a.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodHead, a.path(name), nil))
		policy := response.Header().Get("Content-Security-Policy")
		if strings.Contains(policy, "wasm-unsafe-eval") != (name == "heic-worker.js") {
			t.Errorf("%s: %s", name, policy)
		}
	}
}

func TestInitials(t *testing.T) {
	for name, want := range map[string]string{
		"Anne Dupont": "AD", "élise de la tour": "ÉT", "bob@example.org": "B", `"<script> &`: "S", " … ": "?", "李 明": "李明",
	} {
		if got := initials(name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestLongestPathChoosesTheSection(t *testing.T) {
	sections := []Section{{Path: "/"}, {Path: "/account", Also: []string{"/join"}}, {Path: "/account/security"}}
	for page, want := range map[string]string{
		"/": "/", "/account/data": "/account", "/join/x": "/account", "/account/security/codes": "/account/security",
		"/accounts": "",
	} {
		if got := currentSection(sections, page).Path; got != want {
			t.Errorf("%s: got %q, want %q", page, got, want)
		}
	}
}
