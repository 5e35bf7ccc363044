package association

import (
	"context"
	"sync"
	"testing"
	"time"
)

func TestStrangersWhoHangUpHaveTheFiguresCountedOnceAMinute(t *testing.T) {
	var cache figuresCache
	began, counts := time.Now(), 0
	for minute := range 2 {
		var strangers sync.WaitGroup
		for range 50 {
			strangers.Go(func() {
				ctx, hangUp := context.WithCancel(t.Context())
				defer hangUp()
				now := began.Add(time.Duration(minute) * time.Minute)
				_, err := cache.get(ctx, "en", "", now, func(ctx context.Context) (figuresPage, error) {
					counts++
					hangUp()
					return figuresPage{}, ctx.Err()
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		if strangers.Wait(); counts != minute+1 {
			t.Errorf("counted %d times in minute %d", counts, minute)
		}
	}
}
