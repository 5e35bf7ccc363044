package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

func TestWatchLooksAgainAndGoesOnWhenTheNodeIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var out bytes.Buffer
		a := &app{out: &out}
		looks := 0
		err := a.watch(ctx, func(_ context.Context, w io.Writer) error {
			looks++
			switch looks {
			case 1:
				_, err := io.WriteString(w, "well\n")
				return err
			case 2:
				return errors.New("no node answers")
			}
			cancel()
			return ctx.Err()
		})
		if want := "well\n\ngrange: no node answers\n\n"; err != nil || out.String() != want {
			t.Errorf("got %q, %v, want %q", out.String(), err, want)
		}
	})
}

func TestWhatIsWatchedFitsTheScreen(t *testing.T) {
	long := strings.Repeat("x", 25)
	for name, c := range map[string]struct{ text, want string }{
		"short":             {"a\nb\n", "a\nb\n"},
		"too many lines":    {"a\nb\nc\nd\ne\n", "a\nb\nc\nd\n"},
		"long lines wrap":   {long + "\nb\nc\n", long + "\nb\n"},
		"as long as a line": {long[:10] + "\nb\nc\nd\ne\n", long[:10] + "\nb\nc\nd\n"},
	} {
		if got := fit(c.text, 5, 10); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
