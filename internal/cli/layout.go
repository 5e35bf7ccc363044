package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

func (a *app) layoutCommand() *cobra.Command {
	return a.onNode(group("layout", "Manage node zones, capacities and the replication factor",
		a.layoutShowCommand(), a.layoutAssignCommand(), a.layoutCopiesCommand(), a.layoutApplyCommand(),
		a.layoutRevertCommand(), a.layoutWhatIfCommand()))
}

func (a *app) layoutShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Show the layout and any staged changes", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			l, err := c.Layout(ctx)
			if err != nil {
				return err
			}
			machines, err := c.Machines(ctx)
			if err != nil {
				return err
			}
			return a.show(l, func(w io.Writer) {
				writeLayoutView(w, l)
				writeWaiting(w, machines.Waiting)
			})
		}),
	}
}

func (a *app) layoutAssignCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "assign NODE", Short: "Stage a change to a node's zone, capacity or role", Args: exactly("NODE"),
		Long: `Stage a change to a node's zone, capacity or role. Values that you omit stay the
same. Nothing changes until you run "grange layout apply". NODE is a name, an ID
or a unique prefix.`,
	}
	options := assignFlags(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		o, err := options(args[0])
		if err != nil {
			return err
		}
		n, err := client.Assign(ctx, o)
		if err != nil {
			return err
		}
		if l, err := client.Layout(ctx); err == nil && l.Staged != nil { // the change is staged, whatever this says
			for _, warning := range l.Staged.Warnings {
				fmt.Fprintf(a.err, "WARNING: %s\n", warning)
			}
		}
		return a.show(n, func(w io.Writer) {
			if n.Proposal == nil {
				fmt.Fprintf(w, "node %s has that place already: nothing is staged for it\n", health.Called(n.Name, n.ID))
				return
			}
			fmt.Fprintf(w,
				"node %s is staged: %s. \"grange layout show\" tells what that means, \"grange layout apply\" does it.\n",
				health.Called(n.Name, n.ID), staged(n.Proposal))
		})
	})
	return c
}

// assignFlags adds the flags of a place, and gives what reads them.
func assignFlags(c *cobra.Command) func(node string) (admin.AssignOptions, error) {
	f := c.Flags()
	zone := f.String("zone", "", "`ZONE` (failure domain) of the node")
	capacity := f.String("capacity", "", "`SIZE` of the storage that the node offers, such as 2TB")
	witness := f.Bool("witness", false, "make the node a witness, which votes and stores metadata only")
	gateway := f.Bool("gateway", false, "make the node a gateway, which stores no data and does not vote")
	return func(node string) (admin.AssignOptions, error) {
		o := admin.AssignOptions{Node: node}
		if f.Changed("zone") {
			o.Zone = zone
		}
		switch {
		case *witness && *gateway, (*witness || *gateway) && *capacity != "":
			return o, usage("choose one of --capacity, --witness and --gateway")
		case *witness || *gateway:
			o.Capacity, o.Witness = new(int64(0)), witness
		case f.Changed("capacity"):
			n, err := config.ParseSize(*capacity)
			if err != nil || n == 0 {
				return o, usage("--capacity %q: write a size such as 2TB, or say --gateway or --witness for none", *capacity)
			}
			o.Capacity, o.Witness = new(int64(n)), new(false)
		case o.Zone == nil:
			return o, usage("name what to change: --zone, and one of --capacity, --witness, --gateway")
		}
		return o, nil
	}
}

func (a *app) layoutApplyCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "apply", Short: "Apply the staged layout changes", Args: exactly(),
		Long: `Show the staged changes and ask for confirmation. If they change in the
meantime, nothing is applied. Nodes that are waiting to join are listed too;
confirming, or --yes, also accepts them into the cluster.`,
	}
	c.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		l, err := client.Layout(ctx)
		if err != nil {
			return err
		}
		machines, err := client.Machines(ctx)
		if err != nil {
			return err
		}
		confirmed := yes
		if len(machines.Waiting) > 0 {
			if l, err = a.acceptWaiting(ctx, client, l, machines.Waiting, yes); err != nil {
				return err
			}
			confirmed = true
		}
		if l.Staged == nil {
			return a.show(l, func(w io.Writer) { fmt.Fprintf(w, "nothing is staged, layout %d stays\n", l.Current.Epoch) })
		}
		if len(l.Staged.Problems) > 0 {
			return fmt.Errorf("the layout cannot be applied: %s", strings.Join(l.Staged.Problems, "\n"))
		}
		if !confirmed {
			if err := a.confirm(l); err != nil {
				return err
			}
		}
		after, err := client.Apply(ctx, admin.ApplyOptions{Revision: l.Revision})
		if err != nil {
			return err
		}
		return a.show(after, func(w io.Writer) {
			fmt.Fprintf(w, "layout %d holds: %s\n", after.Current.Epoch, layoutSummary(after.Current))
		})
	})
	return c
}

var errNotConfirmed = errors.New("nothing was changed")

// confirm shows what will happen and asks whether it should.
func (a *app) confirm(l admin.LayoutView) error {
	if !a.terminal {
		return usage("there is no terminal to ask on: look at \"grange layout show\" and say --yes")
	}
	if err := (&app{out: a.err}).show(nil, func(w io.Writer) { writeStaged(w, l) }); err != nil {
		return err
	}
	return a.ask("\nApply this?")
}

// ask is errNotConfirmed unless a person at the terminal says yes.
func (a *app) ask(question string) error {
	fmt.Fprint(a.err, question+" [y/N] ")
	answer, err := bufio.NewReader(a.in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return errNotConfirmed
}

func (a *app) layoutCopiesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "copies N", Short: "Stage a change of the replication factor", Args: exactly("N"),
		Long: `Stage a change of the cluster's replication factor. The default is 3, given
enough zones; replicas are placed in different zones. With a factor of 2, three
zones hold 50% more data, but losing two of them loses data.

Nothing changes until you run "grange layout apply". You can change the factor
at any time.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			n, err := strconv.Atoi(args[0])
			if err != nil {
				return usage("%q is no number of copies: say 2 or 3", args[0])
			}
			l, err := c.StageCopies(ctx, n)
			if err != nil {
				return err
			}
			return a.show(l, func(w io.Writer) { writeStaged(w, l) })
		}),
	}
}

func (a *app) layoutRevertCommand() *cobra.Command {
	return &cobra.Command{
		Use: "revert", Short: "Discard the staged layout changes", Args: exactly(),
		Long: `Discard the staged layout changes. A node that has joined but has no role yet
stays idle until you assign or forget it.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			if err := c.Revert(ctx); err != nil {
				return err
			}
			return a.show(map[string]bool{"reverted": true}, func(w io.Writer) { fmt.Fprintln(w, "nothing is staged any more") })
		}),
	}
}

func layoutSummary(l admin.Layout) string {
	if l.Copies == 0 || l.Partitions == 0 {
		return "no node stores blocks yet"
	}
	copies := "1 copy of each block"
	if l.Copies > 1 {
		copies = fmt.Sprintf("%d copies of each block, in as many zones", l.Copies)
	}
	return fmt.Sprintf("%s; %s usable", copies, size(l.Usable))
}

func writeLayoutView(w io.Writer, l admin.LayoutView) {
	fmt.Fprintf(w, "layout %d: %s\n\n", l.Current.Epoch, layoutSummary(l.Current))
	fmt.Fprintln(w, "ZONE\tNODE\tCAPACITY\tPARTITIONS\tHOLDS UP TO")
	for _, n := range l.Current.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\n", or(n.Zone), health.Called(n.Name, n.ID.String()), capacity(n.Role),
			n.Partitions, size(int64(n.Partitions)*l.Current.PartitionBytes))
	}
	for _, p := range l.Warnings {
		fmt.Fprintf(w, "NOTE: %s\n", p)
	}
	fmt.Fprintln(w)
	writeStaged(w, l)
}

func writeStagedChanges(w io.Writer, l admin.LayoutView) {
	s := l.Staged
	fmt.Fprintln(w, "staged:")
	for _, p := range s.Proposals {
		if p.New {
			fmt.Fprintf(w, "  node %s joins: %s\n", health.Called(p.Name, p.Node), staged(&p.To))
			continue
		}
		fmt.Fprintf(w, "  node %s changes from %s to %s\n", health.Called(p.Name, p.Node), staged(&p.From),
			staged(&p.To))
	}
	if s.Copies > 0 {
		fmt.Fprintf(w, "  each block is to have %d %s, and has %d\n", s.Copies,
			map[bool]string{true: "copy", false: "copies"}[s.Copies == 1], l.Current.Copies)
	}
}

// writeStaged writes what apply would do.
func writeStaged(w io.Writer, l admin.LayoutView) {
	s := l.Staged
	if s == nil {
		fmt.Fprintln(w, "nothing is staged")
		return
	}
	writeStagedChanges(w, l)
	for _, p := range s.Problems {
		fmt.Fprintf(w, "PROBLEM: %s\n", p)
	}
	for _, p := range s.Warnings {
		fmt.Fprintf(w, "WARNING: %s\n", p)
	}
	if s.Plan == nil {
		return
	}
	fmt.Fprintf(w, "\nlayout %d would have %s\n", s.Plan.Epoch, layoutSummary(*s.Plan))
	if s.Moves == 0 {
		fmt.Fprint(w, "nothing moves\n\n")
	} else {
		fmt.Fprintf(w, "%d copies of partitions move, about %s\n\n", s.Moves, size(s.MoveBytes))
	}
	fmt.Fprintln(w, "ZONE\tNODE\tCAPACITY\tPARTITIONS\tFETCHES\tGIVES UP\tHOLDS UP TO")
	for _, n := range s.Plan.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%d\t%s\n", or(n.Zone), health.Called(n.Name, n.ID.String()), capacity(n.Role),
			n.Partitions, n.Gains, n.Loses,
			size(int64(n.Partitions)*s.Plan.PartitionBytes))
	}
}
