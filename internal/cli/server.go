package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"grange/internal/lib/handover"
	"grange/internal/lib/textfile"
	"grange/internal/node"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
)

func (a *app) serverCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "server", Short: "Run a node", Args: exactly(),
		Long: `Run a node. It needs no configuration; the first start creates a single-node
cluster. Every flag below is also an environment variable (GRANGE_S3_LISTEN for
--s3-listen) and a setting in the configuration file. Lists are comma-separated.
See docs/reference/configuration.md for details.

To join a cluster instead, pass a token from "grange node invite" with --join,
and propose a role with --zone and --capacity, --witness or --gateway. Then run
"grange node accept" and "grange layout apply" on an existing node. "--join -"
prompts for the token, which keeps it out of the process list. Later starts
ignore the token.

At the first start, GRANGE_ACCESS_KEY, GRANGE_SECRET_KEY and GRANGE_BUCKET
create an access key and a bucket.

SIGINT or SIGTERM stops the node after running requests finish; a second signal
stops it immediately. SIGUSR2 restarts it with the binary now installed at its
path, without refusing connections.`,
	}
	file := configFlags(c)
	c.RunE = func(*cobra.Command, []string) error {
		l, err := a.load(c, *file)
		if err != nil {
			handover.Inherit().Withdraw()
			return err
		}
		syscall.Umask(0o077) // what a node writes is nobody else's
		return a.serve(c.Context(), l)
	}
	return c
}

func (a *app) serve(ctx context.Context, l *config.Loaded) error {
	log := newLogger(a.err, l.Config)
	for _, notice := range l.Notices {
		log.LogAttrs(ctx, slog.LevelWarn, "notice on the configuration", slog.String("notice", notice))
	}
	if l.File != "" {
		log.LogAttrs(ctx, slog.LevelInfo, "configuration file was read", slog.String("file", l.File))
	}
	// An upgrade puts another file there: what the name means is asked before, what it leads to afterwards.
	program, unknown := os.Executable() // without /proc nobody knows, and only a restart has to
	sockets := handover.Inherit()
	ctx, stop := stopBySignal(ctx, sockets)
	defer stop()
	served := false
	err := node.Run(ctx, node.Options{
		Loaded: l, Logger: log, Sockets: sockets, AskToken: a.askToken, Ready: func(datadir.Runtime) { served = true },
	})
	restart := errors.Is(context.Cause(ctx), node.ErrRestart) || errors.Is(err, node.ErrRestart) && ctx.Err() == nil
	if err != nil && !errors.Is(err, node.ErrRestart) {
		if !served {
			sockets.Withdraw()
		}
		return fmt.Errorf("server: %w", err)
	}
	log.LogAttrs(ctx, slog.LevelInfo, "node has stopped")
	if restart && unknown != nil {
		return fmt.Errorf("server: restart: %w", unknown)
	}
	if restart {
		return fmt.Errorf("server: %w", sockets.Become(program, os.Args))
	}
	return nil
}

// askToken reads the token of an invitation: from a person, or from whatever standard input is.
func (a *app) askToken() (string, error) {
	if a.terminal {
		fmt.Fprint(a.err, "Token of the invitation: ")
	}
	line, err := bufio.NewReader(a.in).ReadBytes('\n')
	if bytes.HasSuffix(line, []byte("\x00\n")) && len(line)%2 == 1 {
		line = line[:len(line)-1] // half of the line feed of UTF-16LE
	}
	text, undecodable := textfile.Decode(line)
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return "", fmt.Errorf("join: there is no token on standard input: %w", cmp.Or(undecodable, err, io.EOF))
	}
	return string(text), nil
}

// stopBySignal gives a context that the first signal ends. The second one has its usual effect, and ends the process.
func stopBySignal(ctx context.Context, sockets *handover.Sockets) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGUSR2)
	go func() {
		defer signal.Stop(signals)
		select {
		case s := <-signals:
			if s == syscall.SIGUSR2 {
				cancel(node.ErrRestart)
				return
			}
			sockets.Release()
			cancel(nil)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

func newLogger(w io.Writer, c config.Config) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(c.LogLevel)) // config.Load checked it
	o := &slog.HandlerOptions{Level: level}
	if c.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, o))
	}
	return slog.New(slog.NewTextHandler(w, o))
}
