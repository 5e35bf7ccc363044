package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) leaseCommand() *cobra.Command {
	return a.onNode(group("lease", `Manage the programs that "grange run" keeps on one site`,
		a.leaseListCommand(),
		a.oneLeaseCommand("show", "Show where a program runs, and its standbys", (*adminclient.Client).Lease),
		a.leaseHandoverCommand(),
		a.oneLeaseCommand("stop", "Stop a program on all sites until it is started again", (*adminclient.Client).StopLease),
		a.oneLeaseCommand("start", "Start a stopped program, and reset its failures", (*adminclient.Client).StartLease),
		a.leaseSnapshotCommand(),
		a.leaseRemoveCommand()))
}

// oneLeaseCommand makes a command that calls an operation on one lease, and shows the lease afterwards.
func (a *app) oneLeaseCommand(
	verb, short string, operation func(*adminclient.Client, context.Context, string) (admin.Lease, error),
) *cobra.Command {
	return &cobra.Command{
		Use: verb + " NAME", Short: short, Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			l, err := operation(c, ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(l, func(w io.Writer) { printLease(w, l) })
		}),
	}
}

func printLease(w io.Writer, l admin.Lease) {
	fmt.Fprintf(w, "name\t%s\nstate\t%s\nbucket\t%s\n", l.Name, l.State, l.Bucket)
	if h := l.Holder; h != nil {
		fmt.Fprintf(w, "holder\t%s in %s\ntoken\t%d\nsince\t%s\n", h.NodeName, h.Zone, h.Token, h.Since.Format(time.RFC3339))
	}
	for _, standby := range l.Standbys {
		fmt.Fprintf(w, "standby\t%s in %s\n", standby.NodeName, standby.Zone)
	}
	if l.Failures > 0 {
		fmt.Fprintf(w, "failures\t%d in a row, last: %s\n", l.Failures, l.LastFailure)
	}
	for _, request := range l.SnapshotRequests {
		fmt.Fprintf(w, "pending\t%s snapshot %s\n", request.Action, request.Snapshot)
	}
	if l.SnapshotFailure != "" {
		fmt.Fprintf(w, "snapshot\tthe last request failed: %s\n", l.SnapshotFailure)
	}
}

func (a *app) leaseHandoverCommand() *cobra.Command {
	var to admin.LeaseHandover
	c := a.oneLeaseCommand("handover", "Move a program to another site",
		func(c *adminclient.Client, ctx context.Context, name string) (admin.Lease, error) {
			return c.HandOverLease(ctx, name, to)
		})
	c.Long = `Stop a program where it runs, and wait until a standby has started it. If no
standby answers, the program keeps running where it is.`
	c.Flags().StringVar(&to.Zone, "zone", "", "move it to `ZONE` (default: any other node)")
	return c
}

func (a *app) leaseListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List programs with their holders and standbys", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			list, err := c.Leases(ctx)
			if err != nil {
				return err
			}
			return a.show(list, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tSTATE\tHOLDER\tTOKEN\tSINCE\tSTANDBYS")
				for _, l := range list.Leases {
					fmt.Fprintln(w, leaseRow(l))
				}
			})
		}),
	}
}

func leaseRow(l admin.Lease) string {
	holder := "-\t-\t-"
	if h := l.Holder; h != nil {
		holder = fmt.Sprintf("%s\t%d\t%s", h.Zone, h.Token, h.Since.Format(time.RFC3339))
	}
	var zones []string
	for _, standby := range l.Standbys {
		zones = append(zones, standby.Zone)
	}
	return strings.Join([]string{l.Name, l.State, holder, cmp.Or(strings.Join(zones, ","), "-")}, "\t")
}

func (a *app) leaseRemoveCommand() *cobra.Command {
	var deleteData bool
	c := &cobra.Command{
		Use: "remove NAME", Short: "Remove the lease of a program that runs nowhere", Args: exactly("NAME"),
		Long: `Remove a lease. End "grange run NAME" on every site first. The bucket app-NAME
keeps the program's data, and is no longer protected, unless --delete-data
erases it.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			err := c.RemoveLease(ctx, args[0])
			if deleteData && errors.Is(err, &admin.Error{Code: admin.NotFound}) { // the bucket may be left
				_, err = c.LeaseSnapshots(ctx, args[0]) // fails if neither exists
			}
			if deleteData && err == nil {
				err = c.DeleteLeaseData(ctx, args[0])
			}
			if err != nil {
				return err
			}
			return a.deleted("lease", args[0])
		}),
	}
	c.Flags().BoolVar(&deleteData, "delete-data", false, "also erase the bucket, with the directory and its snapshots")
	return c
}
