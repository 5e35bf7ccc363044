package calendar_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"grange/internal/calendar"
	"grange/internal/calendar/calendartest"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/admission"
	"grange/internal/store"
)

func TestReadersOfALargeEventTakeTurns(t *testing.T) {
	t.Parallel() // the second reader waits ten seconds
	w := calendartest.New(t, func(o *calendar.Options) { o.ParseMemory = 1 << 20 })
	w.Member("ada")
	start := "DTSTART:20300101T100000Z"
	large := append(slices.Repeat([]string{"X;A=b:c"}, 1000), start)
	for name, lines := range map[string][]string{"small": {start}, "large": large} {
		_, err := w.Calendar("ada").Put(t.Context(), name, calendartest.Event(name, lines...), calendar.Conditions{})
		w.Must(err)
	}
	w.Must(w.Calendar("ada").Publish(t.Context(), true))
	visit, leave := context.WithCancel(t.Context())
	public, err := w.Calendars.Published(visit, "ada", calendar.FirstCalendar)
	w.Must(err)
	_, err = public.Get(visit, "large")
	w.Must(err)

	if _, err := w.Calendar("ada").Get(t.Context(), "large"); !errors.Is(err, admission.ErrBusy) {
		t.Errorf("a second reader meanwhile: %v, want ErrBusy", err)
	}
	if _, err := w.Calendar("ada").Get(t.Context(), "small"); err != nil {
		t.Errorf("a small event meanwhile: %v", err)
	}
	leave()
	if _, err := w.Calendar("ada").Get(t.Context(), "large"); err != nil {
		t.Errorf("after the first has left: %v", err)
	}
}

func TestPropertiesOfACalendarNeedQuota(t *testing.T) {
	w := calendartest.New(t)
	ada, _ := w.Member("ada")
	set := func(text string) error {
		return w.Calendar("ada").SetProperties(t.Context(), func(p *calendar.Properties) { p.Dead["note"] = text })
	}
	w.Must(set(strings.Repeat("x", 1000)))
	_, err := w.Catalog.UpdateAccount(t.Context(), ada.Account, catalog.AccountUpdate{BytesMax: new(int64(100))})
	w.Must(err)
	if longer, shorter := set(strings.Repeat("x", 2000)), set("x"); !errors.Is(longer, store.ErrQuota) || shorter != nil {
		t.Errorf("over the quota, a longer one: %v; a shorter one: %v", longer, shorter)
	}
}
