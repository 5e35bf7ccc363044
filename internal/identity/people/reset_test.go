package people_test

import (
	"errors"
	"testing"
	"time"

	"grange/internal/identity/people"
)

func TestALinkByMailHoldsOnlyWhileSheWantsSuch(t *testing.T) {
	for name, meanwhile := range map[string]func(*world) error{
		"nothing": nil,
		"an hour": func(w *world) error { w.pass(time.Hour); return nil },
		"switched off": func(w *world) error {
			return w.SetResetAddress(w.Context(), people.Actor{Person: w.ada.ID}, "")
		},
		"logged out everywhere": func(w *world) error { return w.EndSessions(w.Context(), operator, w.ada.ID) },
		"a new password": func(w *world) error {
			_, err := w.ChangePassword(w.Context(), w.logIn(), from("ada", adasPassword), "note g is long")
			return err
		},
		"made an administrator": func(w *world) error { return w.MakeAdministrator(w.Context(), operator, w.ada.ID) },
	} {
		w, ctx := newWorld(t), t.Context()
		none := func(when string) {
			if _, _, err := w.ResetLink(ctx, from("ada", "")); !errors.Is(err, people.ErrNotFound) {
				t.Errorf("a link %s: %v", when, err)
			}
		}
		proof, _ := w.ResetProof(ctx, w.ada, "ada@example.net")
		others, _ := w.ResetProof(ctx, &people.Person{ID: "eve", Epoch: w.ada.Epoch}, "eve@example.net")
		w.refused("another's proof", w.SetResetAddress(ctx, people.Actor{Person: w.ada.ID}, others), people.InvitationEnded)
		none("before the address is proven")
		err := w.SetResetAddress(ctx, people.Actor{Person: w.ada.ID}, proof)
		_, code, failed := w.ResetLink(ctx, from("Ada", ""))
		if none("again at once"); err == nil && meanwhile != nil {
			err = meanwhile(w)
		}
		if err = errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		if _, _, err = w.AcceptRecovery(ctx, code, "", "difference engine", home, ""); (err == nil) != (meanwhile == nil) {
			t.Errorf("after %s: %v", name, err)
		}
		if w.pass(time.Hour); meanwhile != nil && name != "an hour" {
			none("after " + name)
		}
	}
}
