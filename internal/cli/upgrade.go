package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin"
)

func (a *app) upgradeCommand() *cobra.Command {
	return a.onNode(group("upgrade", "See how far the cluster is on its way to a newer program, and finish it",
		a.upgradeStatusCommand(), a.upgradeFinishCommand()))
}

func (a *app) upgradeStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Tell which node runs which program, and until when it can go back", Args: exactly(),
		Long: "Nodes are upgraded one after the other. While one runs an older program, and for a day after that, nothing " +
			"is written that\n" +
			"the older program cannot read: each node can go back to it. Then the upgrade finishes by itself.",
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
			u, err := c.Upgrade(ctx)
			if err != nil {
				return err
			}
			return a.show(u, func(w io.Writer) { writeUpgrade(w, u) })
		}),
	}
}

func (a *app) upgradeFinishCommand() *cobra.Command {
	var yes bool
	var o admin.FinishUpgradeOptions
	c := &cobra.Command{
		Use: "finish", Short: "Use what is new at once: no node can go back to the old program after that", Args: exactly(),
		Long: "Finish does now what happens by itself when all nodes have run the new program for a day. It is refused " +
			"while a node runs an\n" +
			"older one. A dead machine that ran it can be left out: should it come back, it is turned away until it runs the " +
			"new program.",
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.Flags().StringSliceVar(&o.Without, "without", nil,
		"`NODE`s that are dead and ran the old program: they are not waited for")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, _ []string) error {
		if !yes {
			if !a.terminal {
				return usage("there is no terminal to ask on: say --yes")
			}
			if err := a.ask("No node can go back to the old program after that. Finish the upgrade?"); err != nil {
				return err
			}
		}
		u, err := client.FinishUpgrade(ctx, o)
		if err != nil {
			return err
		}
		return a.show(u, func(w io.Writer) {
			fmt.Fprintf(w, "the upgrade is finished: the cluster has format %d\n",
				u.Format)
		})
	})
	return c
}

func writeUpgrade(w io.Writer, u admin.Upgrade) {
	fmt.Fprintf(w, "upgrade: %s\n\n", u)
	fmt.Fprintln(w, "ZONE\tNODE\tSTATE\tVERSION\tPROGRAM")
	for _, n := range u.Nodes {
		state, program := "down", "new"
		if n.Up {
			state = "up"
		}
		if n.Format < u.Newest {
			program = "old"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", or(n.Zone), admin.Called(n.Name, n.Node), state, or(n.Version), program)
	}
}
