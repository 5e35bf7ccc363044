package runstate

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSystemdHearsWhatTheNodeDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var state *error
		var stuck error
		s := &supervisor{
			state: func() *error { return state }, stuck: func(context.Context) error { return stuck },
			watchdog: 80 * time.Second, stopLimit: 30 * time.Second, log: slog.New(slog.DiscardHandler),
		}
		const extend = "EXTEND_TIMEOUT_USEC=30000000"
		waits := errors.New("it waits\nto be accepted")
		for _, step := range []struct {
			what  string
			state *error
			stuck error
			after time.Duration
			want  string
		}{
			{"a start", &ErrStarting, nil, 0, extend + "|STATUS=the node is starting|WATCHDOG=1"},
			{"a long start", &ErrStarting, nil, time.Second, extend},
			{"a wait", &waits, nil, time.Second, "READY=1|STATUS=it waits to be accepted"},
			{"a long wait", &waits, nil, time.Hour, "WATCHDOG=1"},
			{"serving", nil, nil, 10 * time.Second, "STATUS=serving|WATCHDOG=1"},
			{"hanging", nil, errors.New("hangs"), 10 * time.Second, ""},
			{"going on", nil, nil, 10 * time.Second, "WATCHDOG=1"},
			{"a stop", &ErrStopping, nil, time.Second, extend + "|STATUS=the node is stopping"},
			{"a stop that hangs", &ErrStopping, nil, time.Minute, ""},
		} {
			time.Sleep(step.after)
			state, stuck = step.state, step.stuck
			if got := strings.Join(s.messages(t.Context()), "|"); got != step.want {
				t.Errorf("%s: got %q, want %q", step.what, got, step.want)
			}
		}
	})
}
