package phrase

import (
	"errors"
	"fmt"
	"testing"
)

func TestErrorShowsUsersItsPhraseAndOperatorsItsDetail(t *testing.T) {
	e := &Error{Phrase: New("days", 2)}
	if got := e.Error(); got != "2 days" {
		t.Errorf("without a detail: got %q", got)
	}
	e.Detail = "only for the log"
	if got := e.In(English()); got != "2 days." || e.Error() != e.Detail {
		t.Errorf("got %q for users and %q for operators", got, e.Error())
	}
}

func TestSentinelsWithOneTextStayApart(t *testing.T) {
	taken, gone := NewError(Exists, "instant", ""), NewError(NotFound, "instant", "")
	wrapped := fmt.Errorf("create: %w", taken)
	if !errors.Is(wrapped, taken) || errors.Is(wrapped, gone) {
		t.Error("errors.Is does not go by identity")
	}
	if _, ok := AsRefusal(wrapped); !ok {
		t.Error("a taken name is no refusal")
	}
	if _, ok := AsRefusal(gone); ok {
		t.Error("a missing thing is a refusal")
	}
}
