package people_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
)

// staleRequest has read stale state in the present outage of a monitor, which it begins if there is none.
func staleRequest(t *testing.T, m *quorum.Monitor) context.Context {
	ctx := quorum.Begin(t.Context(), quorum.MemberRead)
	for !m.ReadStale(ctx, id.SystemGroup) {
		m.Observe(map[id.Group]quorum.Sample{id.SystemGroup: {Voters: 3, Reachable: 1, Silence: time.Hour}})
	}
	return ctx
}

func TestSessionOfAnOutageEndsWithIt(t *testing.T) {
	w, m := newWorld(t), quorum.NewMonitor(quorum.Options{MemberReads: true})
	var tokens [2]string
	for i := range tokens {
		one, err := w.LogIn(staleRequest(t, m), from("ada", adasPassword))
		if err != nil {
			t.Fatal(err)
		}
		tokens[i] = one.Token()
		if _, err := w.Session(staleRequest(t, m), tokens[i]); err != nil {
			t.Fatalf("during the outage: %v", err)
		}
	}
	m.Observe(nil)
	if _, err := w.Session(t.Context(), tokens[0]); !errors.Is(err, people.ErrRefused) {
		t.Errorf("with a majority: %v, want ErrRefused", err)
	}
	if _, err := w.Session(staleRequest(t, m), tokens[1]); !errors.Is(err, people.ErrRefused) {
		t.Errorf("in the next outage: %v, want ErrRefused", err)
	}
}

func TestNodeAcceptsATOTPCodeOnceAcrossAnOutage(t *testing.T) {
	w, m := newWorld(t), quorum.NewMonitor(quorum.Options{MemberReads: true})
	factor, err := w.ada.NewTOTP("test")
	if err != nil {
		t.Fatal(err)
	}
	code := func() string {
		text, _ := totp.GenerateCode(factor.Secret, w.clock())
		return text
	}
	if _, err := w.SetTOTP(t.Context(), operator, w.ada.ID, factor.Secret, code()); err != nil {
		t.Fatal(err)
	}
	try := func(ctx context.Context, what string, want error) {
		t.Helper()
		pending, err := w.LogIn(ctx, from("ada", adasPassword))
		if !errors.Is(err, people.ErrCodeNeeded) {
			t.Fatalf("%s: the password alone gives %v", what, err)
		}
		if _, err := w.Confirm(ctx, pending, code(), from("ada", "")); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", what, err, want)
		}
	}
	w.pass(time.Minute)
	try(t.Context(), "before the outage", nil)
	try(staleRequest(t, m), "the same code in the outage", people.ErrRefused)
	w.pass(time.Minute)
	try(staleRequest(t, m), "a new code", nil)
	try(staleRequest(t, m), "that code again", people.ErrRefused)
	try(t.Context(), "that code with a majority", people.ErrRefused)
	w.People = people.New(people.Options{
		Store: w.parts.Store, Catalog: w.parts.Catalog, Passwords: password.NewHasher(1 << 30), Now: w.clock,
	})
	try(staleRequest(t, m), "that code after a restart", quorum.ErrUnavailable)
}
