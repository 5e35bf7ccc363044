package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/apps/application"
	"grange/internal/apps/recipe"
	"grange/internal/lib/textfile"
)

func (a *app) applicationCommand() *cobra.Command {
	return a.onNode(group("app", "Install and manage applications such as a chat or a forge",
		a.appEnableCommand(), a.appInstallCommand(), a.appListCommand(), a.appStatusCommand(), a.appLogsCommand(),
		a.appUpgradeCommand(), a.appRollbackCommand(), a.appRestoreCommand(), a.appRemoveCommand(),
		a.appRecipeCommand(), a.appDisableCommand(), a.appAgentCommand(), a.appSuperviseCommand()))
}

const appImageHelp = "run `IMAGE` in place of the recipe's, or CONTAINER=IMAGE; localhost/… is on this machine"

// appSource reads a recipe's name or file, and the values of --image.
func appSource(recipeName string, images []string) (application.Source, error) {
	source := application.Source{Recipe: recipeName, Images: map[string]string{}}
	for _, image := range images {
		container, name, isNamed := strings.Cut(image, "=")
		if !isNamed {
			container = ""
			name = image
		}
		source.Images[container] = name
	}
	if !strings.ContainsAny(recipeName, "./") {
		return source, nil
	}
	text, err := textfile.Read(recipeName)
	if err != nil {
		return source, err
	}
	if _, err := recipe.Parse(string(text)); err != nil {
		return source, usage("%s: %w", recipeName, err)
	}
	source.Recipe = ""
	source.RecipeText = string(text)
	return source, nil
}

func (a *app) appInstallCommand() *cobra.Command {
	var o application.InstallOptions
	var images, secrets []string
	c := &cobra.Command{
		Use: "install RECIPE --host NAME", Short: "Install an application on all enabled machines", Args: exactly("RECIPE"),
		Long: `Install an application with its database, directory, routes, login and mail
account, and wait until it answers. RECIPE is a name from "grange app list", or
the path of a file such as ./wiki.toml.

The installation goes on if this command is interrupted. Repeat the command after
a failure. To bring back an application that was removed with its data kept, give
its name as RECIPE: it returns with the version that last ran.`,
	}
	flags := c.Flags()
	flags.StringVar(&o.Host, "host", "", "the application's host `NAME`, which cannot be changed later")
	flags.StringVar(&o.Name, "name", "", "call the application `NAME` (default: that of the recipe)")
	flags.StringArrayVar(&images, "image", nil, appImageHelp)
	flags.StringVar(&o.Postgres, "postgres", "", "keep the database in `CLUSTER` (default: the only one, or main)")
	flags.StringVar(&o.Database, "database", "", "call the database and its user `NAME` (default: the application's)")
	flags.BoolVar(&o.Adopt, "adopt", false, `take over the data and routes of "grange run" and "grange postgres"`)
	flags.StringArrayVar(&secrets, "secret", nil, "read one of the recipe's secrets from a file, as `NAME=FILE`")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) (err error) {
		if o.Host == "" {
			return usage("--host is missing: give a name such as chat.example.org")
		}
		if o.Source, err = appSource(args[0], images); err != nil {
			return err
		}
		if o.Secrets, err = readAppSecrets(secrets); err != nil {
			return err
		}
		if o.Name == "" {
			o.Name = strings.TrimSuffix(filepath.Base(args[0]), filepath.Ext(args[0]))
		}
		status, err := client.InstallApp(ctx, o)
		if err != nil {
			return err
		}
		return a.followApp(ctx, client, status, "installation")
	})
	return c
}

func readAppSecrets(pairs []string) (map[string]string, error) {
	secrets := map[string]string{}
	for _, pair := range pairs {
		name, path, found := strings.Cut(pair, "=")
		if !found {
			return nil, usage("write --secret as NAME=FILE")
		}
		secret, err := textfile.ReadSecret(path)
		if err != nil {
			return nil, fmt.Errorf("read the secret %s: %w", name, err)
		}
		secrets[name] = strings.TrimSpace(string(secret))
	}
	return secrets, nil
}

func (a *app) appUpgradeCommand() *cobra.Command {
	var recipeName string
	var images []string
	c := &cobra.Command{
		Use: "upgrade NAME", Short: "Change an application to a newer recipe or image", Args: exactly("NAME"),
		Long: `Change an application to the recipe that this version of Grange ships, or to
another recipe or image. It keeps running until each standby has the images. Then
it is stopped, a snapshot is taken, and the new version is started. If that does
not pass its health probe, the old version and its data come back.`,
	}
	c.Flags().StringVar(&recipeName, "recipe", "", "change to `RECIPE`, a name or the path of a file")
	c.Flags().StringArrayVar(&images, "image", nil, appImageHelp)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		source, err := appSource(recipeName, images)
		if err != nil {
			return err
		}
		status, err := client.UpgradeApp(ctx, args[0], source)
		if err != nil {
			return err
		}
		return a.followApp(ctx, client, status, "upgrade")
	})
	return c
}

const appConfirmHelp = "repeat the application's `NAME`"

func (a *app) appRollbackCommand() *cobra.Command {
	var o admin.AppRollback
	var confirm string
	c := &cobra.Command{
		Use: "rollback NAME", Short: "Undo an application's last upgrade, rollback or restore", Args: exactly("NAME"),
		Long: `Return to the version and the data from before the last change. What members have
written since then is set aside for 14 days: a second rollback brings it back.`,
	}
	c.Flags().BoolVar(&o.KeepData, "keep-data", false, "start the earlier version on the present data")
	c.Flags().StringVar(&confirm, "confirm", "", appConfirmHelp)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if !o.KeepData && confirm != args[0] {
			return usage("this sets aside all that was written since the last change: add --confirm %s, or --keep-data",
				args[0])
		}
		status, err := client.RollBackApp(ctx, args[0], o)
		if err != nil {
			return err
		}
		return a.followApp(ctx, client, status, "rollback")
	})
	return c
}

func (a *app) appRestoreCommand() *cobra.Command {
	var moment, confirm string
	c := &cobra.Command{
		Use: "restore NAME --time TIME --confirm NAME", Short: "Return an application's data to an earlier time",
		Args: exactly("NAME"),
		Long: `Return an application's directory and database to the last snapshot until a time.
"grange app status" lists the snapshots. The present data is set aside for 14 days,
and "grange app rollback" brings it back.`,
	}
	c.Flags().StringVar(&moment, "time", "", "restore up to `TIME`, in RFC 3339")
	c.Flags().StringVar(&confirm, "confirm", "", appConfirmHelp)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		at, err := time.Parse(time.RFC3339, moment)
		if err != nil {
			return usage("--time needs a date, a time and a time zone, such as 2027-03-14T09:30:00+01:00")
		}
		if confirm != args[0] {
			return usage("this sets aside all that was written since then: add --confirm %s", args[0])
		}
		status, err := client.RestoreApp(ctx, args[0], admin.AppRestore{Time: at})
		if err != nil {
			return err
		}
		return a.followApp(ctx, client, status, "restore")
	})
	return c
}

func (a *app) appRemoveCommand() *cobra.Command {
	var deleteData bool
	var confirm string
	c := &cobra.Command{
		Use: "remove NAME", Short: "Stop and remove an application, and keep its data", Args: exactly("NAME"),
		Long: `Stop an application, and remove its routes and mail account. Its database,
directory, secrets and login stay for "grange app install", until you run this
command with --delete-data. Backups keep their copies until they expire.`,
	}
	c.Flags().BoolVar(&deleteData, "delete-data", false, "also delete the database, the directory and the secrets")
	c.Flags().StringVar(&confirm, "confirm", "", appConfirmHelp)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		outcome := "Its data is kept. To delete that too, run this command again with --delete-data."
		confirmed := ""
		if deleteData {
			if confirm != args[0] {
				return usage("this cannot be undone: add --confirm %s", args[0])
			}
			outcome = `Its data is being deleted, and "grange app list" shows it until then.`
			confirmed = confirm
		}
		if err := client.RemoveApp(ctx, args[0], confirmed); err != nil {
			return err
		}
		return a.show(map[string]any{"removed": args[0], "delete_data": deleteData},
			func(w io.Writer) { fmt.Fprintf(w, "Removed %s. %s\n", args[0], outcome) })
	})
	return c
}

func (a *app) appRecipeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "recipe RECIPE", Short: "Print a recipe, or check a file", Args: exactly("RECIPE"),
		Long: `Print a recipe that comes with Grange, as a start for one of your own, or else the
recipe of the application with that name. Given the path of a file, check that and
print its first mistake.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			source, err := appSource(args[0], nil)
			if err != nil {
				return err
			}
			if source.Recipe == "" {
				return a.show(map[string]bool{"valid": true}, func(w io.Writer) { fmt.Fprintln(w, args[0], "is valid.") })
			}
			text, found := recipe.Shipped(args[0])
			if !found {
				text, found = a.installedRecipe(cmd.Context(), args[0])
			}
			if !found {
				return usage("there is no recipe %q: choose one of %s", args[0], strings.Join(recipe.Names(), ", "))
			}
			if a.json {
				return a.show(map[string]string{"text": text}, nil)
			}
			_, err = io.WriteString(a.out, text)
			return err
		},
	}
}

// installedRecipe returns the cluster's copy of an application's recipe, if a node answers and has that application.
func (a *app) installedRecipe(ctx context.Context, name string) (text string, found bool) {
	client, err := a.client()
	if err != nil {
		return "", false
	}
	assignment, err := client.AppAssignment(ctx, name, "true")
	if err != nil {
		return "", false
	}
	return assignment.Record.Current.Recipe, true
}
