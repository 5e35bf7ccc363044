package people_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/identity/password"
	"grange/internal/identity/people"
)

func isThrottled(err error) bool {
	_, throttled := errors.AsType[*people.SlowError](err)
	return throttled
}

// withoutStore is enough for passwords that are not a person's.
func withoutStore(t *testing.T) *people.People {
	return people.New(people.Options{Catalog: newWorld(t).parts.Catalog, Now: time.Now})
}

func offer(s *people.People, target, given string, check func() (bool, error)) (bool, error) {
	offered := people.SharedPassword{Service: people.ServiceSite, Target: target, Client: home, Given: given}
	return s.CheckSharedPassword(context.Background(), offered, check)
}

func TestParallelGuessesAreCountedBeforeTheyAreChecked(t *testing.T) {
	s := withoutStore(t)
	for right, want := range map[bool]int64{false: 5, true: 100} {
		synctest.Test(t, func(t *testing.T) {
			var checked atomic.Int64
			var all sync.WaitGroup
			for i := range 100 {
				all.Go(func() {
					offer(s, fmt.Sprint(right), fmt.Sprint(i), func() (bool, error) {
						checked.Add(1)
						time.Sleep(50 * time.Millisecond) // of the bubble's clock: all others arrive meanwhile
						return right, nil
					})
				})
			}
			all.Wait()
			if checked.Load() != want {
				t.Errorf("100 at once, right %v: %d were checked, want %d", right, checked.Load(), want)
			}
		})
	}
}

func TestFailuresForManyAccountsDelayAnAddressAndLockNobodyOut(t *testing.T) {
	s := withoutStore(t)
	synctest.Test(t, func(t *testing.T) {
		timed := func(target string, right bool) time.Duration {
			began := time.Now()
			if got, err := offer(s, target, "secret", func() (bool, error) { return right, nil }); got != right || err != nil {
				t.Fatalf("%s: %v, %v", target, got, err)
			}
			return time.Since(began)
		}
		timed("ada", true)
		for i := range 60 {
			timed(fmt.Sprint("other", i), false)
		}
		if known, unknown := timed("ada", true), timed("bob", true); known != 0 || unknown != 2*time.Second {
			t.Errorf("who has logged in from there waits %s, and who has not %s; want 0s and 2s", known, unknown)
		}
	})
}

func TestOneDeviceDoesNotLockOutTheOthersOfAHome(t *testing.T) {
	w := newWorld(t)
	_, app, err := w.CreateAppPassword(t.Context(), w.logIn(), operator, "tablet", people.ForMail)
	if err != nil {
		t.Fatal(err)
	}
	logIn := func(text string) error {
		_, err := w.LogInProgram(t.Context(), from("ada", text), people.ForMail)
		return err
	}
	for range 6 {
		err = logIn("her password of last year")
	}
	if own := logIn(adasPassword); !isThrottled(err) || own != nil {
		t.Errorf("the phone with the old password: %v; her laptop: %v", err, own)
	}
	for i := range 6 {
		logIn(fmt.Sprint("guess ", i))
	}
	if own, tablet := logIn(adasPassword), logIn(app); !isThrottled(own) || tablet != nil {
		t.Errorf("after guesses from her address, her password: %v; an app password: %v", own, tablet)
	}
}

func TestFailedLoginsAreReportedWithoutWhatWasTyped(t *testing.T) {
	w := newWorld(t)
	var got []people.FailedLogin
	s := people.New(people.Options{
		Store: w.parts.Store, Catalog: w.parts.Catalog, Passwords: password.NewHasher(1 << 30), Now: w.clock,
		LoginFailed: func(f people.FailedLogin) { got = append(got, f) },
	})
	s.LogIn(t.Context(), from("ada", adasPassword))
	s.LogIn(t.Context(), from("my-secret-password", "ada"))
	for i := range 6 {
		s.LogInProgram(t.Context(), from("ada", fmt.Sprint("guess ", i)), people.ForLDAP)
	}
	want := slices.Concat([]people.FailedLogin{{Client: home, Service: "console"}},
		slices.Repeat([]people.FailedLogin{{Client: home, Service: "ldap", Person: "ada"}}, 5),
		[]people.FailedLogin{{Client: home, Service: "ldap", Person: "ada", Throttled: true}})
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
