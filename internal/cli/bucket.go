package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/node/config"
)

func (a *app) bucketCommand() *cobra.Command {
	return a.onNode(group("bucket", "Manage buckets",
		a.bucketCreateCommand(), a.bucketListCommand(), a.bucketShowCommand(), a.bucketDeleteCommand(),
		a.bucketGrantCommand(), a.bucketRevokeCommand(), a.bucketQuotaCommand(), a.bucketCopiesCommand(),
		a.bucketSettingCommand()))
}

func (a *app) bucketCreateCommand() *cobra.Command {
	var account string
	var managersOnly bool
	c := &cobra.Command{
		Use: "create NAME --account ACCOUNT", Short: "Create a bucket", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if account == "" {
				return usage("--account is missing: a bucket belongs to an account")
			}
			b, err := c.CreateBucket(ctx, admin.NewBucket{Name: args[0], Account: account, ManagersOnly: managersOnly})
			if err != nil {
				return err
			}
			return a.showBucket(b)
		}),
	}
	c.Flags().StringVar(&account, "account", "", "`ACCOUNT` that owns the bucket")
	c.Flags().BoolVar(&managersOnly, "managers-only", false,
		"give the members of the owning group no access, as for a program's data")
	return c
}

func (a *app) bucketListCommand() *cobra.Command {
	var account string
	c := &cobra.Command{
		Use: "list", Short: "List buckets", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			buckets, err := c.Buckets(ctx, account)
			if err != nil {
				return err
			}
			return a.show(admin.BucketList{Buckets: buckets}, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tACCOUNT\tOBJECTS\tSIZE\tCOPIES\tUPLOADS\tCREATED")
				for _, b := range buckets {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%d\t%s\n", b.Name, b.Account, objectsText(b), sizeText(b), b.Copies.Number,
						b.Uploads, day(b.Created))
				}
			})
		}),
	}
	c.Flags().StringVar(&account, "account", "", "list only the buckets of this `ACCOUNT`")
	return c
}

func (a *app) bucketShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show BUCKET", Short: "Show a bucket's usage and replication status", Args: exactly("BUCKET"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			b, err := c.Bucket(ctx, args[0])
			if err != nil {
				return err
			}
			return a.showBucket(b)
		}),
	}
}

func (a *app) bucketDeleteCommand() *cobra.Command {
	var erase bool
	command := &cobra.Command{
		Use: "delete BUCKET", Short: "Delete an empty bucket", Args: exactly("BUCKET"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			remove := c.DeleteBucket
			if erase {
				remove = c.EraseBucket
			}
			if err := remove(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("bucket", args[0])
		}),
	}
	command.Flags().BoolVar(&erase, "erase", false,
		"permanently delete a mail or calendar bucket (_service-...) and its content")
	return command
}

// rightFlags adds --read, --write and --owner.
func rightFlags(c *cobra.Command) func() []admin.Right {
	read := c.Flags().Bool("read", false, "permission to read and list objects")
	write := c.Flags().Bool("write", false, "permission to write and delete objects")
	owner := c.Flags().Bool("owner", false, "permission to configure and delete the bucket")
	return func() (rights []admin.Right) {
		for _, row := range []struct {
			given bool
			right admin.Right
		}{{*read, admin.ReadRight}, {*write, admin.WriteRight}, {*owner, admin.OwnerRight}} {
			if row.given {
				rights = append(rights, row.right)
			}
		}
		return rights
	}
}

func (a *app) bucketGrantCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "grant BUCKET KEY", Short: "Grant an access key additional permissions on a bucket",
		Args: exactly("BUCKET", "KEY"),
	}
	rights := rightFlags(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if len(rights()) == 0 {
			return usage("name the rights to give: --read, --write, --owner")
		}
		b, err := client.Grant(ctx, args[0], args[1], rights())
		if err != nil {
			return err
		}
		return a.showBucket(b)
	})
	return c
}

func (a *app) bucketRevokeCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "revoke BUCKET KEY", Short: "Revoke some or all of an access key's permissions on a bucket",
		Args: exactly("BUCKET", "KEY"),
	}
	rights := rightFlags(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		b, err := client.Revoke(ctx, args[0], args[1], rights())
		if err != nil {
			return err
		}
		return a.showBucket(b)
	})
	return c
}

func (a *app) bucketQuotaCommand() *cobra.Command {
	var bytes string
	var objects int64
	c := &cobra.Command{
		Use: "quota BUCKET", Short: "Set a bucket's size or object quota", Args: exactly("BUCKET"),
	}
	c.Flags().StringVar(&bytes, "size", "", "maximum total `SIZE`, such as 500GB; 0 for unlimited")
	c.Flags().Int64Var(&objects, "objects", 0, "maximum `NUMBER` of objects; 0 for unlimited")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		b, err := client.Bucket(ctx, args[0])
		if err != nil {
			return err
		}
		q := b.Quota
		if c.Flags().Changed("size") {
			n, err := config.ParseSize(bytes)
			if err != nil {
				return usage("--size: %w", err)
			}
			q.Bytes = int64(n)
		}
		if c.Flags().Changed("objects") {
			q.Objects = objects
		}
		if b, err = client.SetQuota(ctx, args[0], q); err != nil {
			return err
		}
		return a.showBucket(b)
	})
	return c
}

func (a *app) bucketCopiesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "copies BUCKET N", Short: "Set a bucket's replication factor", Args: exactly("BUCKET", "N"),
		Long: `Set a bucket's replication factor, for example 2 for data that can be recreated
and 3 for data that cannot. "default" returns to the cluster's factor (see
"grange layout copies"). Replicas are placed in different zones.

The change takes effect immediately. Missing replicas are created, and excess
replicas are deleted once all others exist. "grange bucket show" reports when
the result has been verified.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			n := 0
			if args[1] != "default" {
				var err error
				if n, err = strconv.Atoi(args[1]); err != nil || n == 0 {
					return usage("%q is no number of copies: say 2, 3 or default", args[1])
				}
			}
			b, err := c.ChooseCopies(ctx, args[0], n)
			if err != nil {
				return err
			}
			return a.showBucket(b)
		}),
	}
}

// copiesText is how many copies there are, why so many, and whether that is so.
func copiesText(c admin.Copies) string {
	text := fmt.Sprint(c.Number)
	if c.Number < c.Wanted {
		text += fmt.Sprintf(" of %d", c.Wanted)
	}
	if c.Chosen {
		text += ", chosen for this bucket"
	}
	if c.Number < c.Wanted {
		text += "; there are more when more zones store content"
	}
	if !c.Proven && c.Number > 1 {
		text += "; not proven yet: some may be on their way"
	}
	return text
}

func (a *app) showBucket(b admin.Bucket) error {
	return a.show(b, func(w io.Writer) {
		fmt.Fprintf(w, "bucket\t%s\n", b.Name)
		fmt.Fprintf(w, "account\t%s\n", b.Account)
		fmt.Fprintf(w, "created\t%s\n", day(b.Created))
		fmt.Fprintf(w, "objects\t%s\n", objectsText(b))
		fmt.Fprintf(w, "versions\t%d\n", b.Versions)
		fmt.Fprintf(w, "size\t%s\n", sizeText(b))
		fmt.Fprintf(w, "copies\t%s\n", copiesText(b.Copies))
		fmt.Fprintf(w, "uploads\t%d, %s\n", b.Uploads, size(b.UploadBytes))
		if b.FileIDs {
			fmt.Fprintln(w, "file ids\tyes")
		}
		for _, g := range b.Grants {
			fmt.Fprintf(w, "granted\t%s: %s\n", g.Key, rightsText(g.Rights))
		}
	})
}

// objectsText is how many objects the bucket has, and of how many it may have.
func objectsText(b admin.Bucket) string {
	if b.Quota.Objects == 0 {
		return fmt.Sprint(b.Objects)
	}
	return fmt.Sprintf("%d of %d", b.Objects, b.Quota.Objects)
}

// sizeText is how much the bucket has, and of how much it may have.
func sizeText(b admin.Bucket) string {
	if b.Quota.Bytes == 0 {
		return size(b.Bytes)
	}
	return size(b.Bytes) + " of " + size(b.Quota.Bytes)
}
