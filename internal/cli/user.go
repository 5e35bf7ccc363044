package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/textfile"
)

func (a *app) userCommand() *cobra.Command {
	return a.onNode(identityGroup("user", "Manage an account's S3 (IAM) users and their policies",
		a.userCreateCommand(), a.userListCommand(), a.userShowCommand(), a.userDeleteCommand(),
		group("policy", "Manage a user's IAM policies", a.userPolicyPutCommand(), a.userPolicyGetCommand(),
			a.userPolicyDeleteCommand())))
}

// ofAccount lets a command speak to the node about users of the account that its flag names.
func (a *app) ofAccount(
	c *cobra.Command, f func(ctx context.Context, c *adminclient.Client, account string, args []string) error,
) *cobra.Command {
	var account string
	c.Flags().StringVar(&account, "account", "", "`ACCOUNT` that the user belongs to (required)")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if account == "" {
			return usage(`--account ACCOUNT is missing: an S3 user belongs to one; for members, see "grange person"`)
		}
		return f(ctx, client, account, args)
	})
	return c
}

func (a *app) userCreateCommand() *cobra.Command {
	return a.ofAccount(&cobra.Command{
		Use: "create NAME", Short: "Create an S3 user with no permissions", Args: exactly("NAME"),
	}, func(ctx context.Context, c *adminclient.Client, account string, args []string) error {
		u, err := c.CreateUser(ctx, account, admin.NewUser{Name: args[0]})
		if err != nil {
			return err
		}
		return a.showUser(u)
	})
}

func (a *app) userListCommand() *cobra.Command {
	return a.ofAccount(&cobra.Command{
		Use: "list", Short: "List an account's users", Args: exactly(),
	}, func(ctx context.Context, c *adminclient.Client, account string, _ []string) error {
		users, err := c.Users(ctx, account)
		if err != nil {
			return err
		}
		return a.show(admin.UserList{Users: users}, func(w io.Writer) {
			fmt.Fprintln(w, "NAME\tCREATED\tPOLICIES")
			for _, u := range users {
				fmt.Fprintf(w, "%s\t%s\t%s\n", u.Name, day(u.Created), strings.Join(u.Policies, " "))
			}
		})
	})
}

func (a *app) userShowCommand() *cobra.Command {
	return a.ofAccount(&cobra.Command{
		Use: "show USER", Short: "Show a user with its policies and keys", Args: exactly("USER"),
	}, func(ctx context.Context, c *adminclient.Client, account string, args []string) error {
		u, err := c.User(ctx, account, args[0])
		if err != nil {
			return err
		}
		return a.showUser(u)
	})
}

func (a *app) userDeleteCommand() *cobra.Command {
	return a.ofAccount(&cobra.Command{
		Use: "delete USER", Short: "Delete a user that has no access keys, along with its policies", Args: exactly("USER"),
	}, func(ctx context.Context, c *adminclient.Client, account string, args []string) error {
		if err := c.DeleteUser(ctx, account, args[0]); err != nil {
			return err
		}
		return a.deleted("user", args[0])
	})
}

func (a *app) userPolicyPutCommand() *cobra.Command {
	return a.ofAccount(&cobra.Command{
		Use: "put USER POLICY FILE", Short: "Create or replace a user's policy",
		Args: exactly("USER", "POLICY", "FILE"),
		Long: `Create or replace a user's policy from FILE, or from standard input with "-".
The policy is in the AWS IAM language and has no principal. It applies to all of
the user's keys immediately.`,
	}, func(ctx context.Context, c *adminclient.Client, account string, args []string) error {
		document, err := a.readPolicy(args[2])
		if err != nil {
			return err
		}
		u, err := c.PutUserPolicy(ctx, account, args[0], args[1], document)
		if err != nil {
			return err
		}
		return a.showUser(u)
	})
}

func (a *app) readPolicy(file string) (json.RawMessage, error) {
	read := func() ([]byte, error) { return textfile.Read(file) }
	if file == "-" {
		read = func() ([]byte, error) { return textfile.ReadAll(a.in) }
	}
	document, err := read()
	if err != nil {
		return nil, fmt.Errorf("read the policy: %w", err)
	}
	if !json.Valid(document) {
		return nil, usage("%s is not JSON", file)
	}
	return document, nil
}

func (a *app) userPolicyGetCommand() *cobra.Command {
	return a.ofAccount(&cobra.Command{
		Use: "get USER POLICY", Short: "Print a user's policy", Args: exactly("USER", "POLICY"),
	}, func(ctx context.Context, c *adminclient.Client, account string, args []string) error {
		document, err := c.UserPolicy(ctx, account, args[0], args[1])
		if err != nil {
			return err
		}
		return a.show(document, func(w io.Writer) { fmt.Fprintln(w, string(document)) })
	})
}

func (a *app) userPolicyDeleteCommand() *cobra.Command {
	return a.ofAccount(&cobra.Command{
		Use: "delete USER POLICY", Short: "Delete a user's policy", Args: exactly("USER", "POLICY"),
	}, func(ctx context.Context, c *adminclient.Client, account string, args []string) error {
		if err := c.DeleteUserPolicy(ctx, account, args[0], args[1]); err != nil {
			return err
		}
		return a.deleted("policy", args[1])
	})
}

func (a *app) showUser(u admin.User) error {
	return a.show(u, func(w io.Writer) {
		fmt.Fprintf(w, "user\t%s\n", u.Name)
		fmt.Fprintf(w, "account\t%s\n", u.Account)
		fmt.Fprintf(w, "arn\t%s\n", u.ARN)
		fmt.Fprintf(w, "created\t%s\n", day(u.Created))
		fmt.Fprintf(w, "policies\t%s\n", orNone(u.Policies))
		if len(u.Keys) > 0 {
			fmt.Fprintf(w, "keys\t%s\n", strings.Join(u.Keys, " "))
		}
	})
}

func orNone(names []string) string {
	if len(names) == 0 {
		return "none: the user may do nothing"
	}
	return strings.Join(names, " ")
}
