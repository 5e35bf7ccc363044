package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/node"
)

func (a *app) diskCommand() *cobra.Command {
	return a.onNode(group("disk", "Take disks out of a node", a.diskDrainCommand(), a.diskListCommand(),
		a.diskForgetCommand()))
}

func (a *app) diskDrainCommand() *cobra.Command {
	var stop bool
	c := &cobra.Command{
		Use: "drain DISK", Short: "Move the blocks of a working disk to the node's other disks", Args: exactly("DISK"),
		Long: "Drain is for a disk that is to be taken out while it still works, named by its id or path. The node goes on " +
			"serving, and puts\n" +
			"nothing new there. \"grange status\" tells when the disk is empty: then take it out of block_dirs and start the " +
			"node again.",
	}
	c.Flags().BoolVar(&stop, "stop", false, "let the disk be used again")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) error {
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
		Use: "list", Short: "List the block directories that must be there at the next start, while the node is down",
		Args: exactly(),
		RunE: func(*cobra.Command, []string) error {
			l, err := a.settings()
			if err != nil {
				return err
			}
			disks, err := node.KnownDisks(l.DataDir)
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
		Use: "forget DISK", Short: "Let the node start without a disk that is lost for good", Args: exactly("DISK"),
		Long: "Let the node start without a disk that is lost for good, named by its id or path.\n\n" +
			"Its copies of blocks are given up. In a cluster the node fetches them again from the others; on a node that is " +
			"alone, the\n" +
			"objects of which it held a part cannot be read any more. A disk that is only not mounted needs no forgetting: " +
			"mount it.",
		RunE: func(_ *cobra.Command, args []string) error {
			if !yes {
				return usage("say --yes when disk %s is really lost: a disk that is not mounted must not be forgotten", args[0])
			}
			l, err := a.settings()
			if err != nil {
				return err
			}
			d, err := node.ForgetDisk(l.DataDir, args[0])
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
	c.Flags().BoolVar(&yes, "yes", false, "the disk is lost for good")
	return c
}
