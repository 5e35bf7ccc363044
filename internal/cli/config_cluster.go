package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/cluster/catalog"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// valuesOf lists all settings by path, with their origins.
func valuesOf(l *config.Loaded) map[string]admin.ConfigValue {
	all := map[string]admin.ConfigValue{}
	for _, s := range config.Settings() {
		all[s.Path] = admin.ConfigValue{Value: l.Text(s), Origin: string(l.Origin(s.Path))}
	}
	return all
}

func (a *app) configGetCommand() *cobra.Command {
	return a.onNode(&cobra.Command{
		Use:   "get [SETTING]",
		Short: "Show cluster-wide settings and the nodes that override them", Args: optional("SETTING"),
		Long: `Show the cluster-wide settings and the nodes that override them. With SETTING,
print only its value, or exit with code 3 if the cluster has none.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			all, err := c.ClusterConfig(ctx)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return a.show(all, func(w io.Writer) { writeClusterConfig(w, all) })
			}
			s, err := config.Lookup(args[0])
			if err != nil {
				return usage("%w", err)
			}
			value, ok := all.Values[s.Path]
			if !ok {
				return &noClusterValueError{s.Path}
			}
			return a.show(map[string]string{s.Path: value}, func(w io.Writer) { fmt.Fprintln(w, value) })
		}),
	})
}

type noClusterValueError struct{ path string }

func (e *noClusterValueError) Error() string {
	return "the cluster has no value for " + e.path + ": \"grange config show\" tells this node's"
}

func (e *noClusterValueError) Unwrap() error { return catalog.ErrNotFound }

func writeClusterConfig(w io.Writer, all admin.ClusterConfig) {
	if len(all.Values) == 0 {
		fmt.Fprintln(w, "The cluster has no settings: \"grange config set\" and \"grange setup\" store them.")
	} else {
		fmt.Fprintln(w, "SETTING\tVALUE")
	}
	for _, path := range slices.Sorted(maps.Keys(all.Values)) {
		fmt.Fprintf(w, "%s\t%s\n", path, config.Masked(path, all.Values[path]))
	}
	if notes := configNotes(all); len(notes) > 0 {
		fmt.Fprintf(w, "\n%s\n", strings.Join(notes, "\n"))
	}
}

// configNotes say where a node does not run with the cluster's values.
func configNotes(all admin.ClusterConfig) (notes []string) {
	var stale []string
	for _, n := range all.Nodes {
		name := health.Called(n.Name, n.Node)
		if n.Error != "" {
			notes = append(notes, fmt.Sprintf("Node %s is down or runs an older program (%s). It fetches the settings later.",
				name, n.Error))
		}
		if n.Problem != "" {
			notes = append(notes, fmt.Sprintf("Node %s cannot use the settings: %s.", name, n.Problem))
		}
		for _, path := range slices.Sorted(maps.Keys(all.Values)) {
			if own, ok := n.Settings[path]; ok && config.Origin(own.Origin).Local() && own.Value != all.Values[path] {
				notes = append(notes, fmt.Sprintf("Node %s keeps %s = %q from its %s.",
					name, path, config.Masked(path, own.Value), own.Origin))
			}
		}
		if len(n.Restart) > 0 {
			stale = append(stale, name)
		}
	}
	if len(stale) > 0 {
		notes = append(notes, fmt.Sprintf("A restart is needed on %s: \"grange config apply\" does it.",
			strings.Join(stale, ", ")))
	}
	return notes
}

func (a *app) configSetCommand() *cobra.Command {
	return a.onNode(&cobra.Command{
		Use: "set SETTING=VALUE...", Short: "Set cluster-wide settings", Args: atLeastOne("SETTING=VALUE"),
		Long: `Store one or more settings for all nodes, atomically. Separate list items with
commas. A node's own file, environment and flags override the cluster's values.
Nodes use the new values after a restart; see "grange config apply".`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			change := admin.ConfigChange{Set: map[string]string{}}
			for _, arg := range args {
				name, value, ok := strings.Cut(arg, "=")
				if !ok {
					return usage("%q has no value: write SETTING=VALUE, as in sftp.listen=:2222", arg)
				}
				if _, twice := change.Set[name]; twice {
					return usage("%s is named twice", name)
				}
				change.Set[name] = value
			}
			return a.changeConfig(ctx, c, change)
		}),
	})
}

func (a *app) configUnsetCommand() *cobra.Command {
	return a.onNode(&cobra.Command{
		Use: "unset SETTING...", Short: "Remove cluster-wide settings", Args: atLeastOne("SETTING"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			return a.changeConfig(ctx, c, admin.ConfigChange{Unset: args})
		}),
	})
}

func atLeastOne(name string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error { return exactly(name)(c, args[:min(1, len(args))]) }
}

func (a *app) changeConfig(ctx context.Context, c *adminclient.Client, change admin.ConfigChange) error {
	all, err := c.ChangeConfig(ctx, change)
	if err != nil {
		return err
	}
	return a.show(all, func(w io.Writer) {
		fmt.Fprintln(w, strings.Join(append([]string{"The cluster has stored the change."}, configNotes(all)...), "\n"))
	})
}

func (a *app) configApplyCommand() *cobra.Command {
	return a.onNode(&cobra.Command{
		Use: "apply", Short: "Apply changed settings with a rolling restart", Args: exactly(),
		Long: `Restart the nodes whose settings have changed, one at a time. The command waits
until each node is serving again, and stops if one fails. Clients see a short
delay, not refused connections.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			restarted, all, err := a.applyConfig(ctx, c)
			if err != nil {
				return err
			}
			err = a.show(map[string]any{"restarted": restarted}, func(w io.Writer) {
				fmt.Fprintf(w, "Restarted: %s.\n", cmp.Or(strings.Join(restarted, ", "), "no node"))
				for _, note := range configNotes(all) {
					fmt.Fprintln(w, note)
				}
			})
			if slices.ContainsFunc(all.Nodes, func(n admin.NodeConfig) bool { return n.Problem != "" }) {
				return errors.Join(err, errors.New("not every node can use the settings"))
			}
			return err
		}),
	})
}

// applyConfig restarts the nodes that need it, the one that is asked last. It returns their names, and the state after.
func (a *app) applyConfig(ctx context.Context, c *adminclient.Client) ([]string, admin.ClusterConfig, error) {
	all, err := c.ClusterConfig(ctx)
	restarted := []string{}
	for _, n := range slices.Backward(all.Nodes) {
		if len(n.Restart) == 0 || n.Problem != "" {
			continue
		}
		if all, err = a.restartNode(ctx, c, n); err != nil {
			break
		}
		restarted = append(restarted, health.Called(n.Name, n.Node))
	}
	return restarted, all, err
}
