package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/ops/health"
)

func (a *app) recoverCommand() *cobra.Command {
	var lost []string
	c := &cobra.Command{
		Use: "recover", Short: "Recover a cluster that has permanently lost its quorum", Args: exactly(),
		Long: `Form a new cluster from the surviving nodes after a majority is permanently
lost. The command shows what the survivors hold, and asks you to type the names
of the lost zones. The lost nodes can never rejoin. If one of them can be
started again, do that instead: no data is lost that way.

While you decide, "grange recover reads on" lets a node serve reads from its
local replicas.`,
	}
	c.Flags().StringSliceVar(&lost, "lost", nil,
		"abandon these `NODES` without a prompt; must list all nodes that are down")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		r, err := client.Recovery(ctx)
		if err != nil {
			return err
		}
		if len(lost) == 0 {
			a.writeRecovery(a.err, r)
			if r.Problem != "" {
				return errors.New(r.Problem)
			}
			if err := a.confirmLoss(r); err != nil {
				return err
			}
			for _, n := range r.Lost {
				lost = append(lost, n.Node)
			}
		}
		if r, err = client.Recover(ctx, lost); err != nil {
			return err
		}
		return a.show(r, func(w io.Writer) {
			fmt.Fprintf(w, "The nodes that are left start again, and are a cluster of %d. \"grange status\" tells how it is.\n",
				len(r.Left))
		})
	})
	c.AddCommand(a.recoverReadsCommand())
	return a.onNode(c)
}

func (a *app) recoverReadsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reads on|off", Short: "Serve stale reads from this node while there is no quorum",
		Args: exactly("on|off"),
		Long: `Let this node serve reads from its local replicas while the cluster has no
quorum. The data may be out of date, and writes are rejected. The mode ends when
the quorum returns or the node stops.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if args[0] != "on" && args[0] != "off" {
				return usage("say on or off, not %q", args[0])
			}
			if err := c.ReadStale(ctx, args[0] == "on"); err != nil {
				return err
			}
			return a.show(admin.StaleReads{On: args[0] == "on"}, func(w io.Writer) {
				if args[0] == "off" {
					fmt.Fprintln(w, "this node answers reads only with a majority")
					return
				}
				fmt.Fprintln(w, "this node answers reads from what it has, from ten seconds on after it last heard of a majority")
			})
		}),
	}
}

func (a *app) writeRecovery(w io.Writer, r admin.Recovery) {
	fmt.Fprintf(w, "%s cannot be reached. Without them there is no majority, and nothing can be written.\n\n",
		lostNames(r))
	fmt.Fprintln(w, "If one of them can be started again, even for an hour, do that: then nothing is lost.")
	fmt.Fprintln(w, "\nWhat is left:")
	for _, n := range r.Left {
		fmt.Fprintf(w, "  node %s (%s): %d groups, of %d the newest state; it had everything until %s\n",
			health.Called(n.Name, n.Node), n.Zone, n.Groups, n.Newest, day(n.UpTo))
	}
	fmt.Fprintln(w,
		"\nWhat may be missing: whatever the lost nodes acknowledged after that, and content that only they had.\n"+
			"\"grange status\" tells afterwards which blocks nobody has.")
}

func lostNames(r admin.Recovery) string {
	var names []string
	for _, n := range r.Lost {
		names = append(names, fmt.Sprintf("node %s (%s)", health.Called(n.Name, n.Node), n.Zone))
	}
	return strings.Join(names, " and ")
}

// confirmLoss asks for the zones that are given up, in the order in which they were shown.
func (a *app) confirmLoss(r admin.Recovery) error {
	if !a.terminal {
		return usage("there is no terminal to ask on: name the nodes that are given up with --lost")
	}
	words := []string{"without"}
	for _, n := range r.Lost {
		words = append(words, n.Zone)
	}
	fmt.Fprintf(a.err, "\nTo go on without them for good, type \"%s\": ", strings.Join(words, " "))
	answer, err := bufio.NewReader(a.in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if strings.Join(strings.Fields(answer), " ") != strings.Join(words, " ") {
		return errNotConfirmed
	}
	return nil
}
