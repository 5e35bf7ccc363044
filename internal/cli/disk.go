package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
	"grange/internal/node/datadir"
)

func (a *app) diskCommand() *cobra.Command {
	return a.onNode(group("disk", "Drain, list and remove a node's disks", a.diskDrainCommand(), a.diskListCommand(),
		a.diskForgetCommand()))
}

func (a *app) diskDrainCommand() *cobra.Command {
	var stop bool
	c := &cobra.Command{
		Use: "drain DISK", Short: "Move a disk's blocks to the node's other disks", Args: exactly("DISK"),
		Long: `Empty a working disk so that it can be removed. DISK is its ID or path. The node
keeps serving and writes nothing new to the disk. When "grange status" shows it
empty, remove it from block_dirs and restart the node.`,
	}
	c.Flags().BoolVar(&stop, "stop", false, "stop draining and use the disk again")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		d, err := client.DrainDisk(ctx, args[0], !stop)
		if err != nil {
			return err
		}
		return a.show(d, func(w io.Writer) {
			if stop {
				fmt.Fprintf(w, "disk %s is used again\n", d.Path)
				return
			}
			fmt.Fprintf(w, "disk %s gives its blocks to the others: %s; \"grange status\" tells when it is empty\n", d.Path,
				size(d.Live))
		})
	})
	return c
}

func (a *app) diskListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the block directories that a stopped node requires",
		Args: exactly(),
		RunE: func(*cobra.Command, []string) error {
			l, err := a.settings()
			if err != nil {
				return err
			}
			disks, err := datadir.KnownDisks(l.DataDir)
			if err != nil {
				return err
			}
			return a.show(disks, func(w io.Writer) {
				fmt.Fprintf(w, "DISK\tPATH\n")
				for _, d := range disks {
					fmt.Fprintf(w, "%s\t%s\n", d.ID, d.Path)
				}
			})
		},
	}
}

func (a *app) diskForgetCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "forget DISK", Short: "Let a node start without a failed disk", Args: exactly("DISK"),
		Long: `Let a node start without a disk that is permanently lost. DISK is its ID or
path.

The replicas on the disk are abandoned. In a cluster, the node fetches them
again from other nodes. On a single node, objects that had a block on the disk
become unreadable. If the disk is only unmounted, mount it instead.`,
		RunE: func(_ *cobra.Command, args []string) error {
			if !yes {
				return usage("say --yes when disk %s is really lost: a disk that is not mounted must not be forgotten", args[0])
			}
			l, err := a.settings()
			if err != nil {
				return err
			}
			d, err := datadir.ForgetDisk(l.DataDir, args[0])
			if err != nil {
				return err
			}
			return a.show(d, func(w io.Writer) {
				fmt.Fprintf(w,
					"forgot disk %s (%s); take it out of block_dirs, or give its place to another disk, and start the node\n", d.ID,
					d.Path)
			})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "confirm that the disk is permanently lost")
	return c
}
