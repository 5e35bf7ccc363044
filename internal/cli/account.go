package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/node/config"
)

func (a *app) accountCommand() *cobra.Command {
	return a.onNode(group("account", "Manage accounts, which own buckets and keys",
		a.accountCreateCommand(), a.accountListCommand(), a.accountShowCommand(), a.accountRenameCommand(),
		a.accountNewBucketsCommand(), a.accountQuotaCommand(), a.accountDeleteCommand()))
}

func (a *app) accountCreateCommand() *cobra.Command {
	var n admin.NewAccount
	c := &cobra.Command{
		Use: "create NAME", Short: "Make an account", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			n.Name = args[0]
			account, err := c.CreateAccount(ctx, n)
			if err != nil {
				return err
			}
			return a.showAccount(account)
		}),
	}
	c.Flags().StringVar(&n.Description, "description", "", "`TEXT` for people")
	return c
}

func (a *app) accountListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the accounts", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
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
		Use: "show ACCOUNT", Short: "Show an account, by name or id", Args: exactly("ACCOUNT"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
		Use: "rename ACCOUNT NAME", Short: "Give an account another name", Args: exactly("ACCOUNT", "NAME"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
		Use: "new-buckets ACCOUNT open|closed|default", Short: "Say how open an account's buckets are when they are made",
		Long: "new-buckets says for one account what the setting s3.new_buckets says for all: with open, access control " +
			"lists count in its new buckets\n" +
			"and public access is not blocked, as on AWS before April 2023. default leaves it to the setting. Buckets that " +
			"are there stay as\nthey are.",
		Args: exactly("ACCOUNT", "open|closed|default"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
		Use: "quota ACCOUNT SIZE", Short: "Limit how much all buckets of an account hold together; 0 is no limit",
		Long: "quota counts all versions, parts and properties in all buckets, and the account's mail and calendars.\n" +
			"Writes through several nodes at the same moment can pass it a little: see docs/operate/quotas.md.",
		Args: exactly("ACCOUNT", "SIZE"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
		Use: "delete ACCOUNT", Short: "Delete an account that has neither buckets, keys nor users", Args: exactly("ACCOUNT"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
