package association

import (
	"testing"

	"grange/internal/association"
)

func TestATypedNameNeverMeansAnApplicant(t *testing.T) {
	applicant := &association.Party{ID: "AAAAAAA2", Person: "eve", Contact: association.Contact{Name: "Town hall"}}
	donor := &association.Party{ID: "AAAAAAA3", Contact: association.Contact{Name: "Ada"}}
	l := &ledger{Parties: []*association.Party{applicant, donor}}
	for typed, want := range map[string]string{"Town hall": "", l.Called(applicant): applicant.ID, "ada": donor.ID} {
		if got := l.partyCalled(typed); got != want {
			t.Errorf("%q: got %q, want %q", typed, got, want)
		}
	}
}
