package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) leaseSnapshotCommand() *cobra.Command {
	revert := a.snapshotRequestCommand("revert", "Restart a program with its directory as in a snapshot",
		"reverted to", (*adminclient.Client).RevertToLeaseSnapshot)
	revert.Long = `Stop the program, take a snapshot before-revert-... of its directory, replace the
directory's content with that of SNAPSHOT, and start the program again. All
snapshots stay. The program's database and other objects are not reverted.`
	return group("snapshot", "Manage the snapshots of a program's replicated directory",
		a.snapshotListCommand(),
		a.snapshotRequestCommand("create", "Take a snapshot while the program runs",
			"took", (*adminclient.Client).TakeLeaseSnapshot),
		a.snapshotRequestCommand("delete", "Delete a snapshot", "deleted", (*adminclient.Client).DeleteLeaseSnapshot),
		revert)
}

func (a *app) snapshotListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list NAME", Short: "List the snapshots of a directory, oldest first", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			list, err := c.LeaseSnapshots(ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(list, func(w io.Writer) {
				fmt.Fprintln(w, "SNAPSHOT\tTIME")
				for _, snapshot := range list.Snapshots {
					fmt.Fprintf(w, "%s\t%s\n", snapshot.Name, snapshot.Time.Format(time.RFC3339))
				}
			})
		}),
	}
}

// snapshotRequestCommand makes a command whose request the lease's holder carries out.
func (a *app) snapshotRequestCommand(
	verb, short, done string, operation func(*adminclient.Client, context.Context, string, string) (admin.Lease, error),
) *cobra.Command {
	return &cobra.Command{
		Use: verb + " NAME SNAPSHOT", Short: short, Args: exactly("NAME", "SNAPSHOT"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			l, err := operation(c, ctx, args[0], args[1])
			if err != nil {
				return err
			}
			isThis := func(r admin.LeaseSnapshotRequest) bool { return r.Snapshot == args[1] }
			return a.show(l, func(w io.Writer) {
				if slices.ContainsFunc(l.SnapshotRequests, isThis) {
					fmt.Fprintf(w, "%s is not running: this is done before it next starts\n", l.Name)
				} else {
					fmt.Fprintf(w, "%s snapshot %s of %s\n", done, args[1], l.Name)
				}
			})
		}),
	}
}
