package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/ops/health"
)

const (
	// restartTimeout is how long a node may take to stop and to serve again.
	restartTimeout = 2 * time.Minute
	pollInterval   = 200 * time.Millisecond
)

func (a *app) nodeRestartCommand() *cobra.Command {
	return &cobra.Command{
		Use: "restart [NODE]", Short: "Restart a node and wait until it is serving", Args: optional("NODE"),
		Long: `Restart NODE, or the node that receives this command. A node refuses if it could
not start with its current settings. Clients see a short delay, not refused
connections.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			all, err := c.ClusterConfig(ctx)
			if err != nil {
				return err
			}
			found := all.Nodes[:1]
			if len(args) > 0 {
				found = nodesCalled(all.Nodes, strings.ToLower(args[0]))
			}
			if len(found) != 1 {
				return &admin.Error{Code: admin.NotFound, Message: fmt.Sprintf(
					"%q is not the name or the id of one node: \"grange node list\" names them", args[0])}
			}
			if _, err := a.restartNode(ctx, c, found[0]); err != nil {
				return err
			}
			name := health.Called(found[0].Name, found[0].Node)
			return a.show(map[string]any{"restarted": []string{name}}, func(w io.Writer) {
				fmt.Fprintf(w, "Restarted: %s.\n", name)
			})
		}),
	}
}

// nodesCalled finds the node of a name, or else those whose ids begin with it.
func nodesCalled(nodes []admin.NodeConfig, name string) (found []admin.NodeConfig) {
	for _, n := range nodes {
		if name != "" && n.Name == name {
			return []admin.NodeConfig{n}
		}
		if name != "" && strings.HasPrefix(n.Node, name) {
			found = append(found, n)
		}
	}
	return found
}

// restartNode returns when a later process of the node answers, and serves if the earlier one did.
func (a *app) restartNode(
	ctx context.Context, c *adminclient.Client, before admin.NodeConfig,
) (admin.ClusterConfig, error) {
	var all admin.ClusterConfig
	if err := c.RestartNode(ctx, before.Node); err != nil {
		return all, err
	}
	err := poll(ctx, restartTimeout, func() bool {
		now, err := a.client() // the admin port may be another one by now
		if err == nil {
			all, err = now.ClusterConfig(ctx)
		}
		if err != nil {
			return false
		}
		*c = *now
		return slices.ContainsFunc(all.Nodes, func(n admin.NodeConfig) bool {
			return n.Node == before.Node && n.Error == "" && !n.Started.Equal(before.Started) && (n.Serving || !before.Serving)
		})
	})
	if err != nil {
		return all, &admin.Error{Code: admin.Unavailable, Message: fmt.Sprintf(
			"node %s does not serve %s after its restart: look at its log", health.Called(before.Name, before.Node),
			health.Span(restartTimeout))}
	}
	return all, nil
}

// poll asks until the answer is yes, and returns the error of the context if it never is.
func poll(ctx context.Context, timeout time.Duration, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !done() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
	return nil
}
