package people_test

import (
	"bytes"
	"errors"
	"testing"

	"grange/internal/identity/people"
)

func TestPrivateKeyOpensByPasswordCodeAndAppPassword(t *testing.T) {
	w := newWorld(t)
	one := w.logIn()
	letter, err := one.Person.SealTo([]byte("dear ada"), "letter 1")
	if err != nil {
		t.Fatal(err)
	}
	reads := func(how string, private []byte, err error) {
		t.Helper()
		if err != nil {
			t.Errorf("%s: %v", how, err)
			return
		}
		text, err := people.OpenSealed(private, letter, "letter 1")
		if err != nil || !bytes.Equal(text, []byte("dear ada")) {
			t.Errorf("%s: %q, %v", how, text, err)
		}
	}
	private, err := one.PrivateKey()
	reads("after the login", private, err)
	again, err := w.Session(t.Context(), one.Token())
	if err != nil {
		t.Fatal(err)
	}
	private, err = again.PrivateKey()
	reads("by the cookie", private, err)

	_, app, err := w.CreateAppPassword(t.Context(), one, operator, "phone", people.ForMail)
	if err != nil {
		t.Fatal(err)
	}
	program, err := w.LogInProgram(t.Context(), from("ada", app), people.ForMail)
	if err != nil {
		t.Fatal(err)
	}
	reads("by an app password", program.Private, nil)

	changed, err := w.ChangePassword(t.Context(), one, from("ada", adasPassword), "difference engine")
	if err != nil {
		t.Fatal(err)
	}
	private, err = changed.PrivateKey()
	reads("after a new password", private, err)
	if _, err := w.LogIn(t.Context(), from("ada", adasPassword)); !errors.Is(err, people.ErrRefused) {
		t.Errorf("the old password: %v, want ErrRefused", err)
	}

	recovered, code, err := w.Recover(t.Context(), from("ada", ""), w.code, "note g is long")
	if err != nil {
		t.Fatal(err)
	}
	private, err = recovered.PrivateKey()
	reads("by the recovery code", private, err)
	if _, _, err := w.Recover(
		t.Context(),
		from("ada", ""),
		w.code,
		"note g is long",
	); !errors.Is(
		err,
		people.ErrRefused,
	) {
		t.Errorf("the recovery code a second time: %v, want ErrRefused", err)
	}
	if code == w.code {
		t.Error("the recovery code is the same as before")
	}
	if _, err := people.OpenSealed(private, letter, "letter 2"); err == nil {
		t.Error("a letter opened in the place of another one")
	}
}

func TestLinkLetsSomebodyInAgain(t *testing.T) {
	w := newWorld(t)
	key, one := w.newRecoveryKey(), w.logIn()
	w.allowRecoveryKey(one)
	letter, err := one.Person.SealTo([]byte("dear ada"), "letter")
	if err != nil {
		t.Fatal(err)
	}
	_, code, err := w.RecoveryLink(t.Context(), operator, w.ada.ID, key)
	if err != nil {
		t.Fatal(err)
	}
	again, _, err := w.AcceptRecovery(t.Context(), code, "", "difference engine", home, "test")
	if err != nil {
		t.Fatal(err)
	}
	private, err := again.PrivateKey()
	if err != nil {
		t.Fatal(err)
	}
	if text, err := people.OpenSealed(private, letter, "letter"); err != nil || string(text) != "dear ada" {
		t.Errorf("her letter: %q, %v", text, err)
	}
	if _, err := w.Session(t.Context(), one.Token()); !errors.Is(err, people.ErrRefused) {
		t.Errorf("session from before: %v, want ErrRefused", err)
	}
	_, _, err = w.AcceptRecovery(t.Context(), code, "", "difference engine", home, "test")
	w.refused("the link a second time", err, people.InvitationUsed)
}

func TestAResetTakesNoLettersWithIt(t *testing.T) {
	w := newWorld(t)
	letter, err := w.logIn().Person.SealTo([]byte("dear ada"), "letter")
	if err != nil {
		t.Fatal(err)
	}
	var one *people.Session
	var codes []string
	for range 2 { // twice, so that one lost key leads to the other
		_, link, err := w.RecoveryLink(t.Context(), operator, w.ada.ID, nil)
		if err != nil {
			t.Fatal(err)
		}
		var code string
		if one, code, err = w.AcceptRecovery(t.Context(), link, "", "difference engine", home, "test"); err != nil {
			t.Fatal(err)
		}
		codes = append(codes, code)
	}
	reads := func() bool {
		t.Helper()
		now, err := w.Session(t.Context(), one.Token())
		if err != nil {
			t.Fatal(err)
		}
		all, err := now.PrivateKeys()
		if err != nil {
			t.Fatal(err)
		}
		for _, private := range all {
			if text, err := people.OpenSealed(private, letter, "letter"); err == nil && string(text) == "dear ada" {
				return true
			}
		}
		return false
	}
	if reads() || !one.Person.IsClosed() {
		t.Error("the letter opens without anything that opened it before")
	}
	if _, err := w.Reopen(t.Context(), one, from("", ""), "wrong"); !errors.Is(err, people.ErrRefused) {
		t.Errorf("a wrong code: %v, want ErrRefused", err)
	}
	if _, err := w.Reopen(t.Context(), one, from("", ""), adasPassword); err != nil {
		t.Errorf("the old password: %v", err)
	}
	if !reads() {
		t.Error("the letter stays closed")
	}
	p, err := w.Reopen(t.Context(), one, from("", ""), codes[0])
	if err != nil || p.IsClosed() {
		t.Errorf("the code in between: %v", err)
	}
	if !reads() {
		t.Error("the letter is closed again")
	}
}
