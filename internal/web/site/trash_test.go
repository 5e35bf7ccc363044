package site_test

import (
	"errors"
	"testing"
	"time"

	"grange/internal/store"
	"grange/internal/web/site"
)

func TestDeletedSiteWaitsThirtyDaysAndStaysOnDoubt(t *testing.T) {
	w, ctx, now := newWorld(t), t.Context(), time.Now()
	must := func(one *site.Site, err error) *site.Site {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return one
	}
	for _, name := range []string{"gone", "back", "used", "frozen"} {
		w.create(name)
		if name == "frozen" {
			must(w.Freeze(ctx, name, "phishing"))
		}
		if must(w.Trash(ctx, name, now)).Frozen == "" {
			t.Errorf("%s is still shown", name)
		}
	}
	must(nil, w.Tidy(ctx, now.AddDate(0, 0, 29)))
	must(w.Undelete(ctx, "back"))
	must(w.Undelete(ctx, "frozen"))
	_, err := w.PutObject(ctx, must(w.Site(ctx, "used")).Bucket, store.PutOptions{Key: "new"})
	must(nil, errors.Join(err, w.Tidy(ctx, now.AddDate(0, 0, 31))))
	if _, err := w.Site(ctx, "gone"); !errors.Is(err, site.ErrNoSite) {
		t.Errorf("after its time: %v", err)
	}
	for name, want := range map[string]string{"back": "", "frozen": "phishing", "used": "it was deleted"} {
		if got := must(w.Site(ctx, name)).Frozen; got != want {
			t.Errorf("%s: frozen for %q, want %q", name, got, want)
		}
	}
}
