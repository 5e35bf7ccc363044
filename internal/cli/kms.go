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
)

func (a *app) kmsCommand() *cobra.Command {
	return a.onNode(group("kms", "Manage what objects are encrypted with",
		group("key", "Manage keys by name, which clients ask for as for those of AWS KMS",
			a.kmsCreateCommand(), a.kmsListCommand(), a.kmsShowCommand(),
			a.kmsAccountCommand("grant", "Let an account write and read with a key", (*admin.Client).GrantKMSKey),
			a.kmsAccountCommand("revoke", "Take a key from an account, which then reads nothing that it encrypted",
				(*admin.Client).RevokeKMSKey),
			a.kmsChangeCommand("rotate", "Encrypt with a new version from now on; the others still open what they encrypted",
				admin.KMSKeyChange{Rotate: true}),
			a.kmsChangeCommand("disable", "Let a key neither encrypt nor decrypt until it is enabled",
				admin.KMSKeyChange{Disabled: new(true)}),
			a.kmsChangeCommand("enable", "Let a disabled key work again", admin.KMSKeyChange{Disabled: new(false)}),
			a.kmsDestroyCommand())))
}

func (a *app) kmsCreateCommand() *cobra.Command {
	var n admin.NewKMSKey
	c := &cobra.Command{
		Use: "create NAME", Short: "Make a key by name", Args: exactly("NAME"),
		Long: "Create draws a key, which the catalog keeps sealed under the first key of encryption_key_file. Only the " +
			"accounts that it is given to\n" +
			"can write and read with it. A name is given once, and stays taken when its key was destroyed.",
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			n.Name = args[0]
			k, err := c.CreateKMSKey(ctx, n)
			if err != nil {
				return err
			}
			return a.showKMSKey(k)
		}),
	}
	c.Flags().StringSliceVar(&n.Accounts, "account", nil, "`ACCOUNT` that may use the key, once for each")
	return c
}

func (a *app) kmsListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the keys, those that were destroyed included", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *admin.Client, _ []string) error {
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
		Use: "show KMSKEY", Short: "Show a key, and which buckets have it as their default", Args: exactly("KMSKEY"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
			k, err := c.ChangeKMSKey(ctx, args[0], ch)
			if err != nil {
				return err
			}
			return a.showKMSKey(k)
		}),
	}
}

func (a *app) kmsAccountCommand(
	name, short string, do func(*admin.Client, context.Context, string, string) (admin.KMSKey, error),
) *cobra.Command {
	return &cobra.Command{
		Use: name + " KMSKEY ACCOUNT", Short: short, Args: exactly("KMSKEY", "ACCOUNT"),
		RunE: a.called(func(ctx context.Context, c *admin.Client, args []string) error {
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
		Use: "destroy KMSKEY", Short: "Destroy a key, and with it for ever what it encrypted", Args: exactly("KMSKEY"),
		Long: "Destroy makes whatever the key encrypted unreadable at once and for ever, for everybody: all versions of " +
			"all objects, also those under\n" +
			"an Object Lock, whose records stay. It asks for the name of the key. Backups that were made before have the key, " +
			"until they are\n" +
			"forgotten: see docs/operate/encryption.md.",
	}
	c.Flags().StringVar(&confirmed, "confirm", "", "`NAME` of the key once more, instead of being asked")
	c.RunE = a.called(func(ctx context.Context, client *admin.Client, args []string) error {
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
