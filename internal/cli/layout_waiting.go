package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/ops/health"
)

// joinTimeout is how long "layout apply" waits for accepted machines to connect. They ask every few seconds.
const joinTimeout = 20 * time.Second

func writeWaiting(w io.Writer, waiting []admin.WaitingNode) {
	if len(waiting) == 0 {
		return
	}
	fmt.Fprintln(w, "waiting to join; \"grange layout apply\" accepts them, \"grange node forget\" refuses one:")
	for _, m := range waiting {
		fmt.Fprintf(w, "  %s\tid %s\tat %s\t%s\n", or(m.Name), m.ID, m.Address, staged(&m.Role))
	}
}

// acceptWaiting shows the machines that wait with what is staged, asks once, and accepts exactly those machines. It
// returns the layout with their proposals.
func (a *app) acceptWaiting(
	ctx context.Context, client *adminclient.Client, shown admin.LayoutView, waiting []admin.WaitingNode, yes bool,
) (admin.LayoutView, error) {
	err := (&app{out: a.err}).show(nil, func(w io.Writer) {
		writeWaiting(w, waiting)
		fmt.Fprintln(w, "Members read and write all data. Compare each id with the one in that machine's log.")
		if shown.Staged != nil {
			writeStagedChanges(w, shown)
		}
	})
	switch {
	case err != nil || yes:
	case !a.terminal:
		err = usage("there is no terminal to ask on: say --yes")
	default:
		err = a.ask("\nAccept these machines, and apply?")
	}
	if err != nil {
		return shown, err
	}
	for _, m := range waiting {
		if _, err := client.Accept(ctx, m.ID); err != nil {
			return shown, fmt.Errorf("accept %s: %w", health.Called(m.Name, m.ID), err)
		}
	}
	if err := awaitConnected(ctx, client, waiting); err != nil {
		return shown, err
	}
	l, err := client.Layout(ctx)
	if err == nil && !stagesOnly(l, shown, waiting) {
		err = errors.New("the machines are accepted, but what is staged has changed meanwhile: apply again")
	}
	return l, err
}

// awaitConnected gives accepted machines the time to connect, so that writes do not wait for them under the new layout.
// One that stays away is no error, as with any node that is down.
func awaitConnected(ctx context.Context, client *adminclient.Client, accepted []admin.WaitingNode) error {
	for timeout := time.After(joinTimeout); ; {
		machines, err := client.Machines(ctx)
		if err != nil {
			return fmt.Errorf("list the nodes: %w", err)
		}
		if !slices.ContainsFunc(machines.Nodes, func(n admin.NodeInfo) bool { return !n.Up && isAmong(accepted, n.ID) }) {
			return nil
		}
		select {
		case <-timeout:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func isAmong(machines []admin.WaitingNode, node string) bool {
	return slices.ContainsFunc(machines, func(m admin.WaitingNode) bool { return m.ID == node })
}

// stagesOnly tells that l stages what was shown, the places that the accepted machines proposed, and nothing else.
func stagesOnly(l, shown admin.LayoutView, accepted []admin.WaitingNode) bool {
	var now, before admin.StagedLayout
	if l.Staged != nil {
		now = *l.Staged
	}
	if shown.Staged != nil {
		before = *shown.Staged
	}
	others := slices.DeleteFunc(slices.Clone(now.Proposals), func(p admin.Proposal) bool {
		return slices.ContainsFunc(accepted, func(m admin.WaitingNode) bool { return m.ID == p.Node && m.Role == p.To })
	})
	return l.Current.Epoch == shown.Current.Epoch && now.Copies == before.Copies &&
		slices.Equal(others, before.Proposals)
}
