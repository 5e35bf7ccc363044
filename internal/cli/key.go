package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) keyCommand() *cobra.Command {
	return a.onNode(group("key", "Manage S3 access keys",
		a.keyCreateCommand(), a.keyImportCommand(), a.keyListCommand(), a.keyShowCommand(), a.keyUpdateCommand(),
		a.keyDeleteCommand()))
}

// keyFlags are what create and import share.
type keyFlags struct {
	admin.NewKey
	scope   []string
	expires string
}

func (k *keyFlags) add(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&k.Name, "name", "", "descriptive `NAME` of the key")
	f.StringVar(&k.Account, "account", "",
		"`ACCOUNT` that owns the key; created if missing (default: the key's name)")
	f.StringVar(&k.User, "user", "", "issue the key to this `USER` of the account, whose policies then apply")
	f.BoolVar(&k.CreateBuckets, "create-buckets", true,
		"allow creating buckets (off by default for narrowed keys and users' keys)")
	f.BoolVar(&k.Narrowed, "narrowed", false, "restrict the key to its --scope and the buckets that it creates")
	f.StringArrayVar(&k.scope, "scope", nil,
		"restrict the key to `BUCKET=RIGHTS`, from read,write,owner (repeatable)")
	f.StringVar(&k.expires, "expires", "",
		"expiry `TIME`, such as 2030-01-31T12:00:00Z, or a duration such as 720h")
}

// request is the key that the flags ask for.
func (k *keyFlags) request(c *cobra.Command) (admin.NewKey, error) {
	var err error
	if k.Scope, err = parseScope(k.scope); err != nil {
		return k.NewKey, err
	}
	if k.expires != "" {
		t, err := parseWhen(k.expires)
		if err != nil {
			return k.NewKey, err
		}
		k.Expires = &t
	}
	if (k.Narrowed || len(k.Scope) > 0 || k.User != "") && !c.Flags().Changed("create-buckets") {
		k.CreateBuckets = false
	}
	return k.NewKey, nil
}

func (a *app) keyCreateCommand() *cobra.Command {
	k := &keyFlags{}
	c := &cobra.Command{Use: "create", Short: "Create an access key and print its secret", Args: exactly()}
	k.add(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		n, err := k.request(c)
		if err != nil {
			return err
		}
		key, err := client.CreateKey(ctx, n)
		if err != nil {
			return err
		}
		return a.showKey(key)
	})
	return c
}

func (a *app) keyImportCommand() *cobra.Command {
	k := &keyFlags{}
	var secretFile string
	c := &cobra.Command{
		Use: "import --id ID --secret SECRET", Short: "Import an existing access key", Args: exactly(),
		Long: `Import an access key from another system. Any key format is accepted. Importing
the same key again changes nothing.`,
	}
	k.add(c)
	c.Flags().StringVar(&k.ID, "id", "", "access key `ID`")
	c.Flags().StringVar(&k.Secret, "secret", "",
		"`SECRET` of the key; visible to other users in the process list")
	c.Flags().StringVar(&secretFile, "secret-file", "", "read the secret from `FILE`")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		n, err := k.request(c)
		if err != nil {
			return err
		}
		if secretFile != "" {
			secret, err := a.readSecretWord(secretFile)
			if err != nil {
				return err
			}
			n.Secret = secret
		}
		if n.ID == "" || n.Secret == "" {
			return usage("--id and --secret (or --secret-file) are needed: they are the key")
		}
		key, err := client.ImportKey(ctx, n)
		if err != nil {
			return err
		}
		return a.showKey(key)
	})
	return c
}

func (a *app) keyListCommand() *cobra.Command {
	var account string
	c := &cobra.Command{
		Use: "list", Short: "List access keys", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			keys, err := c.Keys(ctx, account)
			if err != nil {
				return err
			}
			return a.show(admin.KeyList{Keys: keys}, func(w io.Writer) {
				fmt.Fprintln(w, "ID\tNAME\tACCOUNT\tSTATE\tRIGHTS")
				for _, k := range keys {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", k.ID, k.Name, k.Account, keyState(k), keyRights(k))
				}
			})
		}),
	}
	c.Flags().StringVar(&account, "account", "", "list only the keys of this `ACCOUNT`")
	return c
}

func (a *app) keyShowCommand() *cobra.Command {
	var secret bool
	c := &cobra.Command{
		Use: "show KEY", Short: "Show an access key", Args: exactly("KEY"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			key, err := c.Key(ctx, args[0], secret)
			if err != nil {
				return err
			}
			return a.showKey(key)
		}),
	}
	c.Flags().BoolVar(&secret, "secret", false, "include the secret")
	return c
}

func (a *app) keyUpdateCommand() *cobra.Command {
	var (
		name, expires                            string
		disable, createBuckets, narrowed, rotate bool
		scope                                    []string
	)
	c := &cobra.Command{Use: "update KEY", Short: "Update an access key or rotate its secret", Args: exactly("KEY")}
	f := c.Flags()
	f.StringVar(&name, "name", "", "descriptive `NAME` of the key")
	f.StringVar(&expires, "expires", "", "expiry `TIME`, a duration from now, or \"never\"")
	f.BoolVar(&disable, "disabled", false, "disable the key; --disabled=false enables it again")
	f.BoolVar(&createBuckets, "create-buckets", false, "allow creating buckets")
	f.BoolVar(&narrowed, "narrowed", false,
		"restrict the key to its scope; --narrowed=false drops the scope and allows the whole account")
	f.StringArrayVar(&scope, "scope", nil, "replace the scope with `BUCKET=RIGHTS` (repeatable)")
	f.BoolVar(&rotate, "rotate-secret", false, "generate and print a new secret; the old one stops working")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		ch := admin.KeyChange{RotateSecret: rotate}
		ifGiven(c, "name", &ch.Name, name)
		ifGiven(c, "disabled", &ch.Disabled, disable)
		ifGiven(c, "create-buckets", &ch.CreateBuckets, createBuckets)
		ifGiven(c, "narrowed", &ch.Narrowed, narrowed)
		if f.Changed("scope") {
			grants, err := parseScope(scope)
			if err != nil {
				return err
			}
			ch.Scope = &grants
		}
		if f.Changed("expires") {
			when, err := parseWhen(expires)
			if err != nil {
				return err
			}
			ch.Expires = &when
		}
		key, err := client.ChangeKey(ctx, args[0], ch)
		if err != nil {
			return err
		}
		return a.showKey(key)
	})
	return c
}

// ifGiven sets a field of a change when the flag was given.
func ifGiven[T any](c *cobra.Command, flag string, field **T, value T) {
	if c.Flags().Changed(flag) {
		*field = &value
	}
}

func (a *app) keyDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete KEY", Short: "Delete an access key and its grants", Args: exactly("KEY"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := c.DeleteKey(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("key", args[0])
		}),
	}
}

// parseScope reads BUCKET=RIGHT,RIGHT.
func parseScope(items []string) ([]admin.Grant, error) {
	grants := []admin.Grant{}
	for _, item := range items {
		bucket, rights, ok := strings.Cut(item, "=")
		if !ok || bucket == "" || rights == "" {
			return nil, usage("--scope %q: write BUCKET=RIGHTS, such as photos=read,write", item)
		}
		g := admin.Grant{Bucket: bucket}
		for r := range strings.SplitSeq(rights, ",") {
			g.Rights = append(g.Rights, admin.Right(r))
		}
		grants = append(grants, g)
	}
	return grants, nil
}

// parseWhen reads a time, a duration from now, or "never", which is the zero time.
func parseWhen(text string) (time.Time, error) {
	if text == "never" {
		return time.Time{}, nil
	}
	if d, err := time.ParseDuration(text); err == nil && d > 0 {
		return time.Now().Add(d).UTC(), nil
	}
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return t, usage("--expires %q: write a time like 2030-01-31T12:00:00Z, or a duration like 720h", text)
	}
	return t, nil
}

func (a *app) showKey(k admin.Key) error {
	return a.show(k, func(w io.Writer) {
		fmt.Fprintf(w, "key id\t%s\n", k.ID)
		if k.Secret != "" {
			fmt.Fprintf(w, "secret\t%s\n", k.Secret)
		}
		fmt.Fprintf(w, "name\t%s\n", k.Name)
		fmt.Fprintf(w, "account\t%s\n", k.Account)
		if k.User != "" {
			fmt.Fprintf(w, "user\t%s\n", k.User)
		}
		fmt.Fprintf(w, "created\t%s\n", day(k.Created))
		if k.Expires != nil {
			fmt.Fprintf(w, "expires\t%s\n", day(*k.Expires))
		}
		fmt.Fprintf(w, "state\t%s\n", keyState(k))
		fmt.Fprintf(w, "rights\t%s\n", keyRights(k))
	})
}

func keyState(k admin.Key) string {
	switch {
	case k.Disabled:
		return "disabled"
	case k.Expires != nil && k.Expires.Before(time.Now()):
		return "expired"
	}
	return "active"
}

func keyRights(k admin.Key) string {
	if k.User != "" {
		return "by the policies of user " + k.User
	}
	text := "all buckets of its account"
	if k.Narrowed {
		items := make([]string, len(k.Scope))
		for i, g := range k.Scope {
			items[i] = g.Bucket + "=" + rightsText(g.Rights)
		}
		text = "only " + strings.Join(items, " ")
		if len(items) == 0 {
			text = "no buckets"
		}
	}
	if k.CreateBuckets {
		text += ", may make buckets"
	}
	return text
}

func rightsText(rights []admin.Right) string {
	names := make([]string, len(rights))
	for i, r := range rights {
		names[i] = string(r)
	}
	return strings.Join(names, ",")
}
