package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"grange/internal/cluster/membership"
	"grange/internal/ops/health"
	tlsnet "grange/internal/raft/transport/tls"
)

// askAgain is how often a node that waits asks whether it was accepted.
const askAgain = 4 * time.Second

// askToJoin joins by an invitation, and waits for as long as it takes until somebody accepts this node.
func (n *node) askToJoin(
	ctx context.Context, token membership.Token, a membership.Applicant,
) (membership.Welcome, error) {
	key, err := n.dir.ReadKey()
	if err != nil {
		return membership.Welcome{}, err
	}
	waits := false
	for {
		w, err := membership.Join(ctx, key, token, a)
		refused := errors.Is(err, tlsnet.ErrJoinRefused) || errors.Is(err, tlsnet.ErrNotWelcome)
		switch {
		case err == nil:
			n.state.Start()
			return w, nil
		case errors.Is(err, membership.ErrWaiting) && !waits:
			waits = true
			why := fmt.Errorf("this node waits to be accepted: say \"grange node accept %s\" on a node of the cluster",
				n.dir.Node.Short())
			n.state.Wait(why)
			n.log.LogAttrs(ctx, slog.LevelInfo, "waiting to be accepted", slog.String("remedy", why.Error()))
		case !waits || refused:
			return w, err
		}
		select {
		case <-ctx.Done():
			return w, ctx.Err()
		case <-time.After(askAgain):
		}
	}
}

// waitingFindings tell of the machines that somebody has to accept or to refuse.
func (n *node) waitingFindings(now time.Time) (all []health.Finding) {
	for _, w := range n.members.State().Waiting {
		all = append(all, health.Found(health.Healthy, "node-waits", now.Sub(w.Since), strconv.Quote(w.Name),
			strconv.Quote(w.Role.Zone)).About(w.Node.String()).Advise("do.accept", w.Node.Short()))
	}
	return all
}
