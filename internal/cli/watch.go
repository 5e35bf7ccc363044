package cli

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// watchEvery is the time between two looks.
const watchEvery = 2 * time.Second

// watch shows what look writes, again and again in the same place, until ctx ends. Where there is no terminal, one look
// follows the other.
func (a *app) watch(ctx context.Context, look func(context.Context, io.Writer) error) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	clear := "\x1b[2J" // once: later looks write over the one before, so that nothing flickers
	for {
		var b bytes.Buffer
		if err := look(ctx, &b); err != nil && ctx.Err() == nil {
			b.WriteString("grange: " + err.Error() + "\n") // it may come back
		}
		if ctx.Err() != nil {
			return nil
		}
		text := b.String() + "\n"
		if rows, columns := a.screen(); rows > 0 {
			text = clear + "\x1b[H" + strings.ReplaceAll(fit(text, rows, columns), "\n", "\x1b[K\n") + "\x1b[J"
			clear = ""
		}
		if _, err := io.WriteString(a.out, text); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// screen is the size of the terminal that is written to; 0: it is none.
func (a *app) screen() (rows, columns int) {
	f, ok := a.out.(*os.File)
	if !ok {
		return 0, 0
	}
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0, 0
	}
	return int(size.Row), int(size.Col)
}

// fit cuts a text to what a screen shows, but for its last row. Lines that are too long take several rows.
func fit(text string, rows, columns int) string {
	var b strings.Builder
	left := rows - 1
	for line := range strings.Lines(text) {
		left -= 1 + max(0, len([]rune(line))-2)/max(columns, 1)
		if left < 0 {
			break
		}
		b.WriteString(line)
	}
	return b.String()
}
