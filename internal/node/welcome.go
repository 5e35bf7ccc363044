package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/ops/health"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
	"grange/internal/store/access"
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
			n.state.Store(&errStarting)
			return w, nil
		case errors.Is(err, membership.ErrWaiting) && !waits:
			waits = true
			why := fmt.Errorf("this node waits to be accepted: say \"grange node accept %s\" on a node of the cluster",
				n.dir.Node.Short())
			n.state.Store(&why)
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

func toWaiting(w membership.Waiting) admin.WaitingNode {
	return admin.WaitingNode{
		ID: w.Node.String(), Name: w.Name, Address: w.Address, Version: w.Program, Since: w.Since,
		Role: layout.Role(w.Role),
	}
}

// findWaiting is the machine of an id, of the beginning of one, or of the name that it would like to have, where only
// one fits.
func findWaiting(s *membership.State, name string) (found membership.Waiting, ok bool) {
	for _, w := range s.Waiting {
		if name == "" || !strings.HasPrefix(w.Node.String(), strings.ToLower(name)) && !strings.EqualFold(w.Name, name) {
			continue
		}
		if ok {
			return membership.Waiting{}, false
		}
		found, ok = w, true
	}
	return found, ok
}

// Waiting implements adminserver.Cluster.
func (c clusterAPI) Waiting(context.Context) (list []admin.WaitingNode, err error) {
	for _, w := range c.n.members.State().Waiting {
		list = append(list, toWaiting(w))
	}
	return list, nil
}

// Accept implements adminserver.Cluster.
func (c clusterAPI) Accept(ctx context.Context, name string) (admin.WaitingNode, error) {
	s, err := c.decided(ctx)
	if err != nil {
		return admin.WaitingNode{}, err
	}
	w, ok := findWaiting(s, name)
	if !ok {
		return admin.WaitingNode{}, &admin.Error{
			Code:    admin.NotFound,
			Message: fmt.Sprintf("no machine %q waits, or several do: \"grange node list\" names them with their ids", name),
		}
	}
	return toWaiting(w), membership.Accept(ctx, c.n.catalog, w)
}

// methodHeard makes a node look at the newest catalog.
const methodHeard = "cluster/heard"

// welcomeHandlers serve methodHeard.
func (n *node) welcomeHandlers() map[string]transport.Handler {
	return map[string]transport.Handler{methodHeard: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
		_, err := clusterAPI{n}.fresh(ctx)
		return nil, err
	}}
}

// heardTimeout is how long the others may take to say that they know of a block.
const heardTimeout = 5 * time.Second

// Block implements adminserver.Cluster. When it returns, no node listens to the blocked one any more but those that it
// names.
func (c clusterAPI) Block(ctx context.Context, name string) (admin.Blocked, error) {
	s, err := c.decided(ctx)
	if err != nil {
		return admin.Blocked{}, err
	}
	n, err := find(s, name)
	if err != nil {
		return admin.Blocked{}, err
	}
	if n.ID == c.n.dir.Node {
		return admin.Blocked{}, &admin.Error{
			Code:    admin.Invalid,
			Message: "this is the node itself: block it from another one",
		}
	}
	// Afterwards there may be nobody left to decide anything. So this comes last.
	if n.Capacity > 0 || n.Witness || n.Proposed != nil {
		err := c.n.catalog.UpdateNode(ctx, n.ID, catalog.NodeUpdate{Proposed: &layout.Role{Zone: n.Zone}})
		if err != nil {
			return admin.Blocked{}, err
		}
	}
	out := admin.Blocked{Node: n.ID.String(), Name: n.Name, Recover: !c.decideWithout(s, n.ID)}
	if err := membership.Expel(ctx, c.n.catalog, n.ID, n.Name); err != nil {
		return admin.Blocked{}, err
	}
	out.Untold = c.untold(ctx, c.n.members.State(), n.ID)
	if out.Recover {
		return out, nil
	}
	// It could make sessions with the key of these. Those that are open end; their clients ask for new ones.
	_, err = c.n.catalog.SetSetting(ctx, catalog.SettingChange{Name: access.SessionKeySetting})
	return out, err
}

// decideWithout tells whether every group has a majority that can be reached from here without the node.
func (c clusterAPI) decideWithout(s *membership.State, without id.Node) bool {
	for _, g := range s.Groups {
		voters, up := 0, 0
		for _, m := range g.Members {
			if m.Learner {
				continue
			}
			voters++
			if m.Node != without && (m.Node == c.n.dir.Node || c.n.rpc.Up(m.Node)) {
				up++
			}
		}
		if up <= voters/2 {
			return false
		}
	}
	return true
}

// untold has all other nodes look at the newest catalog, and names those that did not.
func (c clusterAPI) untold(ctx context.Context, s *membership.State, blocked id.Node) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, heardTimeout)
	defer cancel()
	var wait sync.WaitGroup
	var mu sync.Mutex
	for _, n := range nodesByZone(s) {
		if n.ID == c.n.dir.Node || n.ID == blocked || s.Expelled(n.ID) {
			continue
		}
		wait.Go(func() {
			if _, err := c.n.rpc.Call(ctx, n.ID, methodHeard, nil); err != nil {
				mu.Lock()
				defer mu.Unlock()
				names = append(names, health.Called(n.Name, n.ID.String()))
			}
		})
	}
	wait.Wait()
	return names
}

// waitingFindings tell of the machines that somebody has to accept or to refuse.
func (n *node) waitingFindings(now time.Time) (all []health.Finding) {
	for _, w := range n.members.State().Waiting {
		all = append(all, health.Found(health.Healthy, "node-waits", now.Sub(w.Since), strconv.Quote(w.Name),
			strconv.Quote(w.Role.Zone)).About(w.Node.String()).Advise("do.accept", w.Node.Short()))
	}
	return all
}
