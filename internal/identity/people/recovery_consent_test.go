package people_test

import (
	"testing"

	"grange/internal/identity/people"
)

func (w *world) newRecoveryKey() []byte {
	w.Helper()
	paper, err := w.SetAssociationKey(w.Context(), operator)
	if err != nil {
		w.Fatal(err)
	}
	key, err := people.ParseAssociationKey(paper)
	if err != nil {
		w.Fatal(err)
	}
	return key
}

func (w *world) allowRecoveryKey(one *people.Session) {
	w.Helper()
	status, err := w.RecoveryKeyStatus(one.Person)
	if err == nil {
		err = w.AnswerRecoveryKey(w.Context(), one, operator, people.RecoveryKeyAnswer{Key: status.Key, Allow: true})
	}
	if err != nil {
		w.Fatal(err)
	}
}

func TestConsentIsForOneRecoveryKeyAndOutlastsNewCredentials(t *testing.T) {
	w := newWorld(t)
	opens := func(key []byte) bool {
		_, _, err := w.RecoveryLink(t.Context(), operator, w.ada.ID, key)
		return err == nil
	}
	first := w.newRecoveryKey()
	one := w.logIn()
	asked, _ := w.RecoveryKeyStatus(one.Person)
	if opens(first) {
		t.Error("a login is taken for consent")
	}
	w.allowRecoveryKey(one)
	second := w.newRecoveryKey()
	err := w.AnswerRecoveryKey(t.Context(), one, operator, people.RecoveryKeyAnswer{Key: asked.Key, Allow: true})
	w.refused("an answer about the key before", err, people.RecoveryKeyReplaced)
	one, _, err = w.Recover(t.Context(), from("ada", ""), w.code, "note g is long")
	if err != nil || !opens(first) || opens(second) {
		t.Fatalf("after new credentials: %v; the first key opens %v, the second %v", err, opens(first), opens(second))
	}
	w.allowRecoveryKey(one)
	if opens(first) || !opens(second) {
		t.Errorf("after her second answer the first key opens %v, the second %v", opens(first), opens(second))
	}
}
