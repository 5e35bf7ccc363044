package node

import "testing"

func TestEveryKindAnswersEveryDuty(t *testing.T) {
	if err := Kinds().Validate(); err != nil {
		t.Error(err)
	}
}
