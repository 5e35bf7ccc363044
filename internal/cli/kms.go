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
)

func (a *app) kmsCommand() *cobra.Command {
	return a.onNode(group("kms", "Manage server-side encryption with KMS keys (SSE-KMS)",
		group("key", "Manage KMS keys",
			a.kmsCreateCommand(), a.kmsListCommand(), a.kmsShowCommand(),
			a.kmsAccountCommand("grant", "Allow an account to use a KMS key", (*adminclient.Client).GrantKMSKey),
			a.kmsAccountCommand("revoke", "Revoke an account's access to a KMS key and the objects encrypted with it",
				(*adminclient.Client).RevokeKMSKey),
			a.kmsChangeCommand("rotate", "Rotate a KMS key; earlier versions still decrypt",
				admin.KMSKeyChange{Rotate: true}),
			a.kmsChangeCommand("disable", "Disable a KMS key for both encryption and decryption",
				admin.KMSKeyChange{Disabled: new(true)}),
			a.kmsChangeCommand("enable", "Enable a disabled KMS key", admin.KMSKeyChange{Disabled: new(false)}),
			a.kmsDestroyCommand())))
}

func (a *app) kmsCreateCommand() *cobra.Command {
	var n admin.NewKMSKey
	c := &cobra.Command{
		Use: "create NAME", Short: "Create a KMS key", Args: exactly("NAME"),
		Long: `Generate a KMS key. The cluster stores it encrypted with the first key in
encryption_key_file. Only accounts that are granted the key can read and write
with it. A name cannot be reused, even after its key is destroyed.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			n.Name = args[0]
			k, err := c.CreateKMSKey(ctx, n)
			if err != nil {
				return err
			}
			return a.showKMSKey(k)
		}),
	}
	c.Flags().StringSliceVar(&n.Accounts, "account", nil, "`ACCOUNT` that may use the key (repeatable)")
	return c
}

func (a *app) kmsListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List KMS keys, including destroyed ones", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			keys, err := c.KMSKeys(ctx)
			if err != nil {
				return err
			}
			return a.show(admin.KMSKeyList{Keys: keys}, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tSTATE\tVERSIONS\tACCOUNTS")
				for _, k := range keys {
					fmt.Fprintf(w, "%s\t%s\t%d\t%s\n", k.Name, k.State, k.Versions, strings.Join(k.Accounts, ", "))
				}
			})
		}),
	}
}

func (a *app) kmsShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show KMSKEY", Short: "Show a KMS key and the buckets that use it by default", Args: exactly("KMSKEY"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			k, err := c.KMSKey(ctx, args[0])
			if err != nil {
				return err
			}
			return a.showKMSKey(k)
		}),
	}
}

func (a *app) kmsChangeCommand(name, short string, ch admin.KMSKeyChange) *cobra.Command {
	return &cobra.Command{
		Use: name + " KMSKEY", Short: short, Args: exactly("KMSKEY"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			k, err := c.ChangeKMSKey(ctx, args[0], ch)
			if err != nil {
				return err
			}
			return a.showKMSKey(k)
		}),
	}
}

func (a *app) kmsAccountCommand(
	name, short string, do func(*adminclient.Client, context.Context, string, string) (admin.KMSKey, error),
) *cobra.Command {
	return &cobra.Command{
		Use: name + " KMSKEY ACCOUNT", Short: short, Args: exactly("KMSKEY", "ACCOUNT"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			k, err := do(c, ctx, args[0], args[1])
			if err != nil {
				return err
			}
			return a.showKMSKey(k)
		}),
	}
}

func (a *app) kmsDestroyCommand() *cobra.Command {
	var confirmed string
	c := &cobra.Command{
		Use:   "destroy KMSKEY",
		Short: "Destroy a KMS key, making its objects permanently unreadable", Args: exactly("KMSKEY"),
		Long: `Destroy a KMS key. Every object version encrypted with it becomes unreadable
immediately and permanently, including versions under Object Lock, whose
metadata remains. You are asked to type the key's name.

Earlier backups contain the key until they are removed; see
docs/operate/kms.md.`,
	}
	c.Flags().StringVar(&confirmed, "confirm", "", "confirm with the key's `NAME` instead of a prompt")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		k, err := client.KMSKey(ctx, args[0])
		if err != nil {
			return err
		}
		if confirmed == "" {
			if confirmed, err = a.askForName(k); err != nil {
				return err
			}
		}
		if confirmed != k.Name {
			return errNotConfirmed
		}
		if k, err = client.DestroyKMSKey(ctx, k.Name); err != nil {
			return err
		}
		return a.showKMSKey(k)
	})
	return c
}

// askForName tells what destroying a key means, and asks for its name.
func (a *app) askForName(k admin.KMSKey) (string, error) {
	if !a.terminal {
		return "", usage("there is no terminal to ask on: say --confirm %s", k.Name)
	}
	fmt.Fprintf(a.err, "Whatever the key %s encrypted is lost for ever when it is destroyed. \n"+
		"Backups that were made before have it still, until they are forgotten.\n", k.Name)
	if len(k.Buckets) > 0 {
		fmt.Fprintf(a.err, "It is the default of %s: writes there fail until they get another one.\n",
			strings.Join(k.Buckets, ", "))
	}
	fmt.Fprint(a.err, "To destroy it, type its name: ")
	answer, err := bufio.NewReader(a.in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	if answer = strings.TrimSpace(answer); answer == "" {
		return "", errNotConfirmed
	}
	return answer, nil
}

func (a *app) showKMSKey(k admin.KMSKey) error {
	return a.show(k, func(w io.Writer) {
		fmt.Fprintf(w, "key\t%s\narn\t%s\nstate\t%s\ncreated\t%s\n", k.Name, k.ARN, k.State, day(k.Created))
		if k.Gone != nil {
			fmt.Fprintf(w, "destroyed\t%s\n", day(*k.Gone))
		}
		if k.Rotated != nil {
			fmt.Fprintf(w, "rotated\t%s, %d versions\n", day(*k.Rotated), k.Versions)
		}
		if accounts := strings.Join(k.Accounts, ", "); accounts != "" {
			fmt.Fprintf(w, "accounts\t%s\n", accounts)
		} else {
			fmt.Fprintf(w, "accounts\tnone: \"grange kms key grant %s ACCOUNT\" lets one use it\n", k.Name)
		}
		if len(k.Buckets) > 0 {
			fmt.Fprintf(w, "default of\t%s\n", strings.Join(k.Buckets, ", "))
		}
	})
}
