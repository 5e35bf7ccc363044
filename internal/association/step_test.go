package association

import (
	"context"
	"testing"
	"time"

	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

// Ballots pass the decoded sitting on within a group commit. If the step that closes a vote passed it on too, the
// ballots behind that step would find the vote still open.
func TestStepDoesNotPassOnWhatItInherited(t *testing.T) {
	parts := storetest.New(t)
	s := New(Options{Store: parts.Store, Catalog: parts.Catalog, Now: time.Now})
	var inherited, passedOn any
	afterABallot := func(ctx context.Context, p db.Partition, f func(*db.Txn) error) error {
		return db.Read(ctx, p, func(tx *db.Txn) error {
			tx.Carry = "sitting"
			err := f(tx)
			passedOn = tx.Carry
			return err
		})
	}
	err := s.runStep(t.Context(), afterABallot, Affairs, func(step *Step) error {
		inherited = step.Inherited
		return nil
	})
	if err != nil || inherited != "sitting" || passedOn != nil {
		t.Errorf("inherited %v, passed on %v, error %v; want the sitting, nil, nil", inherited, passedOn, err)
	}
}
