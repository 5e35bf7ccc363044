package node

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"grange/internal/node/config"
)

// pace holds what mends copies to a rate, in some hours of the day.
type pace struct {
	hours   config.Hours
	limiter *rate.Limiter
}

func newPace(c config.Config) (*pace, error) {
	hours, err := config.ParseHours(c.RepairRateHours)
	if err != nil || c.RepairRate == 0 {
		return nil, err
	}
	return &pace{hours, rate.NewLimiter(rate.Limit(c.RepairRate), int(c.RepairRate))}, nil
}

// wait returns when so many bytes may be moved. It spends the rate in pieces, since a block may be larger than that of
// a second.
func (p *pace) wait(ctx context.Context, bytes int) error {
	if p == nil {
		return nil
	}
	for bytes > 0 && p.hours.Has(time.Now()) {
		piece := min(bytes, p.limiter.Burst())
		if err := p.limiter.WaitN(ctx, piece); err != nil {
			return err
		}
		bytes -= piece
	}
	return nil
}
