package backup

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/ops/backup/repo"
)

func TestKeepLetsTheLastOneOfEachPeriodStay(t *testing.T) {
	var all []Made // two a day from November 1 to December 17
	for day := time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC); day.Before(time.Date(2026, 12, 18, 0, 0, 0, 0,
		time.UTC)); day = day.AddDate(0, 0, 1) {
		for _, hour := range []int{3, 15} {
			all = append(all, Made{
				Name:  repo.Name(fmt.Sprintf("%s %02d", day.Format("01-02"), hour)),
				Began: day.Add(time.Duration(hour) * time.Hour),
			})
		}
	}
	for want, k := range map[string]Keep{
		"12-17 15":                            {Daily: 1},
		"12-17 03 12-17 15":                   {Last: 2},
		"12-15 15 12-16 15 12-17 15":          {Daily: 3},
		"12-06 15 12-13 15 12-17 15":          {Weekly: 3},
		"11-30 15 12-17 15":                   {Monthly: 12},
		"11-30 15 12-13 15 12-16 15 12-17 15": {Daily: 2, Weekly: 2, Monthly: 2},
	} {
		gone, err := k.choose(all, nil)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, m := range all {
			if !gone[m.Name] {
				got += " " + string(m.Name)
			}
		}
		if diff := cmp.Diff(" "+want, got); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", k, diff)
		}
	}
}
