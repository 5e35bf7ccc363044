package calendar_test

import (
	"testing"

	"grange/internal/calendar"
)

const (
	byEve = "ORGANIZER:mailto:eve@people.invalid"
)

// sharedByBob makes a calendar of his in which somebody else may write.
func (w *world) sharedByBob(name, with string) *calendar.Collection {
	c, err := w.Home("bob").Create(w.t.Context(), calendar.Calendar, name, calendar.Properties{})
	w.Must(err)
	w.Must(c.Share(w.t.Context(), with, calendar.Write))
	return c
}

// plantings are the ways in which eve gets an event "a" into a calendar.
var plantings = map[string]func(w *world, into *calendar.Collection, lines ...string){
	"put": func(w *world, into *calendar.Collection, lines ...string) { w.put(w.as("eve", into), "a", lines...) },
	"put in two steps": func(w *world, into *calendar.Collection, lines ...string) {
		w.put(w.as("eve", into), "a", lines[0], byEve)
		w.put(w.as("eve", into), "a", lines...)
	},
	"import": func(w *world, into *calendar.Collection, lines ...string) {
		w.Must(errOf(w.as("eve", into).Import(w.t.Context(), event("a", lines...))))
	},
	"move": func(w *world, into *calendar.Collection, lines ...string) {
		w.put(w.Calendar("eve"), "a", lines[0], byEve)
		w.Must(errOf(w.Calendar("eve").Move(w.t.Context(), "a", always, w.as("eve", into), "a", false)))
		w.put(w.as("eve", into), "a", lines...)
	},
}

func eachPlanting(t *testing.T, test func(w *world, open *calendar.Collection, plant func(lines ...string))) {
	for how, plant := range plantings {
		t.Run(how, func(t *testing.T) {
			w := newWorld(t)
			w.Person("eve")
			open := w.sharedByBob("open", "eve")
			test(w, open, func(lines ...string) { plant(w, open, lines...) })
		})
	}
}

func TestPlantedUIDCatchesNoMessageAboutAnInvitation(t *testing.T) {
	eachPlanting(t, func(w *world, open *calendar.Collection, plant func(...string)) {
		work := w.sharedByBob("work", "ada")
		w.Must(w.Home("bob").SetDefault(w.t.Context(), "work"))
		w.put(w.Calendar("ada"), "a", at(1, 9, 10), byAda, withBob)
		plant(at(1, 9, 10), byAda, withBob)
		w.put(w.Calendar("ada"), "a", at(2, 9, 10), "SUMMARY:Secret", byAda, withBob)
		w.is(w.agenda(w.as("bob", work)), "[2/09]")
		w.has(w.text(w.as("eve", open)), "!Secret")
	})
}

func TestPlantedUIDNeitherChangesAMeetingNorHidesThatItIsOff(t *testing.T) {
	for where, kept := range map[string]func(*world) *calendar.Collection{
		"in his account": func(w *world) *calendar.Collection { return w.sharedByBob("work", "ada") },
		"in that of a group": func(w *world) *calendar.Collection {
			choir := w.Group("choir", w.bob)
			c, err := w.Home("bob").CreateFor(w.t.Context(), choir.ID, calendar.Calendar, "dates", calendar.Properties{})
			w.Must(err)
			return c
		},
	} {
		t.Run(where, func(t *testing.T) {
			eachPlanting(t, func(w *world, open *calendar.Collection, plant func(...string)) {
				c := kept(w)
				w.put(w.as("bob", c), "a", at(1, 9, 10), byBob, withAda)
				plant(at(2, 9, 10), byBob, withAda)
				w.is(w.agenda(w.Calendar("ada")), "[1/09]")
				w.Must(w.as("eve", open).Remove(w.t.Context(), w.objects(w.as("eve", open))[0].Name, always))
				w.Must(w.as("eve", open).Undo(w.t.Context(), w.history(w.as("eve", open))[0].Sequence))
				w.is(w.agenda(w.Calendar("ada")), "[1/09]")
				w.Must(w.as("bob", c).Remove(w.t.Context(), "a", always))
				w.is(w.agenda(w.Calendar("ada")), "[]")
			})
		})
	}
}

func TestSheKeepsHerMeetingInTheSharedCalendarOfAGuest(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	family := w.sharedByBob("family", "ada")
	w.put(w.Calendar("ada"), "a", at(1, 9, 10), byAda, withBob)
	w.is(w.agenda(w.Calendar("bob")), "[1/09]")
	w.Must(errOf(w.Calendar("ada").Move(ctx, "a", always, w.as("ada", family), "a", false)))
	w.put(w.as("ada", family), "a", at(2, 9, 10), byAda, withBob)
	w.is(w.agenda(w.Calendar("bob")), "[2/09]")
	w.Must(w.edit(w.Calendar("bob")).Reply(ctx, calendar.Accepted))
	w.is(answers(w.edit(w.as("ada", family))), "[ACCEPTED]")
	w.Must(w.as("ada", family).Remove(ctx, "a", always))
	w.is(w.agenda(w.Calendar("bob")), "[]")
}
