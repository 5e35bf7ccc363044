package people_test

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"grange/internal/identity/people"
)

// stranger is an address that nobody else has.
func stranger(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }

func TestRequestsThatWaitAreBounded(t *testing.T) {
	w := newWorld(t)
	if _, err := w.SetRules(t.Context(), operator, func(r *people.Rules) { r.Requests = true }); err != nil {
		t.Fatal(err)
	}
	ask := func(i int) error {
		n := people.NewRequest{Title: fmt.Sprint("Émile ", i), Email: "emile@example.org"}
		return w.Ask(t.Context(), stranger(i), n)
	}
	for i := range 200 {
		if err := ask(i); err != nil {
			t.Fatal(err)
		}
	}
	w.refused("one more", ask(200), people.RequestLimit)
	all, err := w.Requests(t.Context())
	if err != nil || len(all) != 200 {
		t.Fatalf("%d requests, %v; want 200", len(all), err)
	}
	if err := w.DismissRequest(t.Context(), operator, all[0].ID); err != nil {
		t.Fatal(err)
	}
	if err := ask(201); err != nil {
		t.Errorf("after one was dismissed: %v", err)
	}
	w.pass(91 * 24 * time.Hour)
	if err := w.Tidy(t.Context()); err != nil {
		t.Fatal(err)
	}
	if all, err = w.Requests(t.Context()); err != nil || len(all) != 0 {
		t.Errorf("%d requests after three months, %v; want none", len(all), err)
	}
}

func TestRequestIsAnsweredOnce(t *testing.T) {
	w := newWorld(t)
	if _, err := w.SetRules(t.Context(), operator, func(r *people.Rules) { r.Requests = true }); err != nil {
		t.Fatal(err)
	}
	if err := w.Ask(t.Context(), home, people.NewRequest{Title: "Émile", Email: "emile@example.org"}); err != nil {
		t.Fatal(err)
	}
	all, err := w.Requests(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	results := make([]error, 4)
	var done sync.WaitGroup
	for i := range results {
		done.Go(func() { _, _, results[i] = w.ApproveRequest(t.Context(), operator, all[0].ID) })
	}
	done.Wait()
	good := 0
	for _, err := range results {
		switch {
		case err == nil:
			good++
		case !errors.Is(err, people.ErrNotFound):
			t.Error(err)
		}
	}
	invitations, err := w.Invitations(t.Context(), "")
	if err != nil || good != 1 || len(invitations) != 1 {
		t.Errorf("%d approvals and %d invitations, %v; want one", good, len(invitations), err)
	}
}
