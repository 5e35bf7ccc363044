package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/node/config"
)

func (a *app) accountCommand() *cobra.Command {
	return a.onNode(identityGroup("account", "Manage S3 accounts, which own buckets and access keys",
		a.accountCreateCommand(), a.accountListCommand(), a.accountShowCommand(), a.accountRenameCommand(),
		a.accountNewBucketsCommand(), a.accountQuotaCommand(), a.accountDeleteCommand()))
}

func (a *app) accountCreateCommand() *cobra.Command {
	var n admin.NewAccount
	c := &cobra.Command{
		Use: "create NAME", Short: "Create an S3 account, such as for an application", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			n.Name = args[0]
			account, err := c.CreateAccount(ctx, n)
			if err != nil {
				return err
			}
			return a.showAccount(account)
		}),
	}
	c.Flags().StringVar(&n.Description, "description", "", "free-form `TEXT` that describes the account")
	return c
}

func (a *app) accountListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List accounts", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			accounts, err := c.Accounts(ctx)
			if err != nil {
				return err
			}
			return a.show(admin.AccountList{Accounts: accounts}, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tCREATED\tDESCRIPTION\tID")
				for _, x := range accounts {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", x.Name, day(x.Created), x.Description, x.ID)
				}
			})
		}),
	}
}

func (a *app) accountShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show ACCOUNT", Short: "Show an account by name or ID", Args: exactly("ACCOUNT"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			account, err := c.Account(ctx, args[0])
			if err != nil {
				return err
			}
			return a.showAccount(account)
		}),
	}
}

func (a *app) accountRenameCommand() *cobra.Command {
	return &cobra.Command{
		Use: "rename ACCOUNT NAME", Short: "Rename an account", Args: exactly("ACCOUNT", "NAME"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			account, err := c.ChangeAccount(ctx, args[0], admin.AccountChange{Name: &args[1]})
			if err != nil {
				return err
			}
			return a.showAccount(account)
		}),
	}
}

func (a *app) accountNewBucketsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "new-buckets ACCOUNT open|closed|default", Short: "Set the access defaults of an account's new buckets",
		Long: `Override the s3.new_buckets setting for one account. With "open", new buckets
have ACLs enabled and public access is not blocked, as on AWS before April 2023.
"default" removes the override. Existing buckets do not change.`,
		Args: exactly("ACCOUNT", "open|closed|default"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			said := args[1]
			if said == "default" {
				said = ""
			}
			account, err := c.ChangeAccount(ctx, args[0], admin.AccountChange{NewBuckets: &said})
			if err != nil {
				return err
			}
			return a.showAccount(account)
		}),
	}
}

func (a *app) accountQuotaCommand() *cobra.Command {
	return &cobra.Command{
		Use: "quota ACCOUNT SIZE", Short: "Set an account's storage quota (0 for unlimited)",
		Long: `Set an account's storage quota. It counts all object versions, multipart uploads
and WebDAV properties in the account's buckets, and its mail and calendars.
Concurrent writes through several nodes can exceed it slightly; see
docs/operate/quotas.md.`,
		Args: exactly("ACCOUNT", "SIZE"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			n, err := config.ParseSize(args[1])
			if err != nil {
				return usage("%w", err)
			}
			x, err := c.ChangeAccount(ctx, args[0], admin.AccountChange{BytesMax: new(int64(n))})
			if err != nil {
				return err
			}
			return a.showAccount(x)
		}),
	}
}

func (a *app) accountDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete ACCOUNT", Short: "Delete an account that has no buckets, keys or users", Args: exactly("ACCOUNT"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := c.DeleteAccount(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("account", args[0])
		}),
	}
}

func (a *app) showAccount(x admin.Account) error {
	return a.show(x, func(w io.Writer) {
		fmt.Fprintf(w, "account\t%s\n", x.Name)
		fmt.Fprintf(w, "id\t%s\n", x.ID)
		fmt.Fprintf(w, "created\t%s\n", day(x.Created))
		if x.NewBuckets != "" {
			fmt.Fprintf(w, "new buckets\t%s\n", x.NewBuckets)
		}
		if x.BytesMax > 0 {
			fmt.Fprintf(w, "limit\t%s\n", size(x.BytesMax))
		}
		if x.Closed {
			fmt.Fprintln(w, "closed\tyes")
		}
		if x.Description != "" {
			fmt.Fprintf(w, "description\t%s\n", x.Description)
		}
	})
}

// deleted tells that something is gone.
func (a *app) deleted(kind, name string) error {
	return a.show(map[string]string{"deleted": name}, func(w io.Writer) { fmt.Fprintf(w, "Deleted %s %s.\n", kind, name) })
}
