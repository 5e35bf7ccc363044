package certificates

import (
	"slices"
	"testing"
	"time"
)

func TestOrdersUnderNextYearsDateDelayNoRenewal(t *testing.T) {
	now := time.Now()
	for then, wantDelay := range map[time.Time]bool{now: true, now.AddDate(1, 0, 0): false} {
		orders := slices.Repeat([]time.Time{then}, triesMax)
		r := &record{Name: "example.org", Ordered: orders, Issued: slices.Clone(orders)}
		r.fail(then, &OrderError{Asked: true})
		r.forget(now)
		if refusal := allowed(r, []*record{r}, now); r.isPaused(now) != wantDelay || (refusal != nil) != wantDelay {
			t.Errorf("orders of %v: paused %v, refused %v", then, r.isPaused(now), refusal)
		}
	}
}
