package clock

import (
	"testing"
	"time"
)

func TestTheTimeOfLocksIsThatOfAMajority(t *testing.T) {
	at := func(hours ...int) (list []time.Time) {
		for _, h := range hours {
			list = append(list, time.Unix(int64(h)*3600, 0))
		}
		return list
	}
	cases := map[string]struct {
		shown  []time.Time
		clocks int
		want   time.Time
	}{
		"all agree":                               {at(5, 5, 5), 3, at(5)[0]},
		"one of three is hours ahead":             {at(5, 9, 5), 3, at(5)[0]},
		"one of three is hours behind":            {at(1, 5, 5), 3, at(5)[0]},
		"two of three are all that is known":      {at(5, 9), 3, at(5)[0]},
		"too few are known":                       {at(5), 3, time.Time{}},
		"of two clocks the earlier one counts":    {at(9, 5), 2, at(5)[0]},
		"two of five are ahead, one is not known": {at(5, 5, 9, 9), 5, at(5)[0]},
		"alone": {at(5), 1, at(5)[0]},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if got := majorityTime(c.shown, c.clocks); !got.Equal(c.want) {
				t.Errorf("got %v, want %v", got.UTC(), c.want.UTC())
			}
		})
	}
}
