package photos

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"grange/internal/console/shell/spaces"
)

func TestPagesShowEachPictureOnceAndInOrder(t *testing.T) {
	var want []position
	for i := range 1500 {
		want = append(want, position{taken: int64(200-i/5) * 86400, etag: strconv.Itoa(i % 5)}) // some before 1970
	}
	withCopies := slices.Concat(want, want[200:300])
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(withCopies), func(i, j int) {
		withCopies[i], withCopies[j] = withCopies[j], withCopies[i]
	})
	var got []position
	for after, more := "", true; more; {
		line := newTimeline(parsePosition(after))
		for _, p := range withCopies {
			line.add(photo{position: p, at: &spaces.Location{}})
		}
		if months := line.allMonths(); len(months) != 11 || months[0].Start().Format(monthLayout) != "1970-07" {
			t.Fatalf("months: %v", months)
		}
		var photos []photo
		photos, more = line.page()
		for _, p := range photos {
			got = append(got, p.position)
		}
		after = got[len(got)-1].String()
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %d pictures, want the %d in order", len(got), len(want))
	}
}
