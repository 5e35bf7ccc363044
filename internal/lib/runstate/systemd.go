package runstate

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"grange/internal/lib/cadence"
	"grange/internal/lib/handover"
)

const (
	// superviseInterval is how often systemd hears of a node that starts or stops.
	superviseInterval = time.Second
	// timeoutExtension is how long systemd waits for the next message of a node that starts or stops.
	timeoutExtension = 30 * time.Second
)

// supervisor tells systemd how the node is (sd_notify(3)).
//
// A start never times out. While the node works, as in a long recovery, it extends the time-out. While it waits for
// somebody else, such as an operator who accepts it, it reports itself ready with the reason as its status, so that
// "systemctl start" and the boot go on.
type supervisor struct {
	state    func() *error                   // nil while requests are served
	stuck    func(ctx context.Context) error // nil if the process of a serving node works
	watchdog time.Duration                   // 0: systemd has none for this process
	log      *slog.Logger
	// stopLimit is for how long a stop extends the time-out, so that one which hangs is ended.
	stopLimit time.Duration

	status   string // that systemd has
	ready    bool
	fed      time.Time // the watchdog
	stopping time.Time // since when; zero: the node has not begun to stop
}

// SupervisorOptions are those of [State.Supervise].
type SupervisorOptions struct {
	// Stuck tells why the process of a serving node does no work; nil if it works.
	Stuck func(context.Context) error
	// StopLimit is for how long a stop extends systemd's time-out.
	StopLimit time.Duration
	Logger    *slog.Logger
}

// Supervise reports the state to systemd, if that runs the process, until the returned function is called.
func (s *State) Supervise(ctx context.Context, o SupervisorOptions) (stop func()) {
	if !handover.Supervised() {
		return func() {}
	}
	reporter := &supervisor{
		state: s.why.Load, stuck: o.Stuck, watchdog: handover.WatchdogTimeout(), log: o.Logger, stopLimit: o.StopLimit,
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	go func() {
		defer close(done)
		reporter.run(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

func (s *supervisor) run(ctx context.Context) {
	tick := cadence.NewTicker(superviseInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		lines := s.messages(ctx)
		if len(lines) == 0 {
			continue
		}
		if err := handover.Notify(strings.Join(lines, "\n")); err != nil {
			s.log.LogAttrs(ctx, slog.LevelDebug, "systemd could not be told how the node is", slog.Any("error", err))
		}
	}
}

// messages are what systemd has to hear now.
func (s *supervisor) messages(ctx context.Context) (lines []string) {
	extend := fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", timeoutExtension.Microseconds())
	state, status := s.state(), "serving"
	switch {
	case state == nil:
	case state == &ErrStopping:
		if s.stopping.IsZero() {
			s.stopping = time.Now()
		}
		if time.Since(s.stopping) > s.stopLimit {
			return nil
		}
		lines = append(lines, extend)
	case state == &ErrStarting:
		lines = append(lines, extend)
	case !s.ready:
		s.ready = true
		lines = append(lines, "READY=1")
	}
	if state != nil {
		status = strings.ReplaceAll((*state).Error(), "\n", " ")
	}
	if status != s.status {
		s.status = status
		lines = append(lines, "STATUS="+status)
	}
	if s.watchdog == 0 || time.Since(s.fed) < s.watchdog/8 {
		return lines
	}
	s.fed = time.Now()
	if state == nil {
		if err := s.stuck(ctx); err != nil {
			s.log.LogAttrs(ctx, slog.LevelError, "the node hangs: systemd restarts it if that lasts",
				slog.Any("error", err), slog.Duration("after", s.watchdog))
			return lines
		}
	}
	return append(lines, "WATCHDOG=1")
}
