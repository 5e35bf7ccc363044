package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) personGrantsCommand() *cobra.Command {
	var choice admin.PersonGrantChoice
	var adopt string
	c := &cobra.Command{
		Use: "grants PERSON", Short: "List or revoke a person's links, forwards, keys and tokens",
		Args: exactly("PERSON"),
		Long: `List the long-lived access that a person has issued: links, mail forwards, keys
and tokens. A grant is paused while its issuer lacks the permissions for it. It
resumes if they are restored, unless it has been revoked.`,
	}
	f := c.Flags()
	f.StringArrayVar(&choice.IDs, "revoke", nil, "revoke the grant with this `ID` (repeatable)")
	f.BoolVar(&choice.Lapsed, "revoke-paused", false, "revoke all paused grants")
	f.BoolVar(&choice.All, "revoke-all", false, "revoke all of the person's grants")
	f.StringVar(&adopt, "adopt", "", "keep the mail forward with this `ID` working independently of its issuer")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if adopt != "" {
			if err := client.AdoptPersonGrant(ctx, args[0], adopt); err != nil {
				return err
			}
		}
		if len(choice.IDs) == 0 && !choice.Lapsed && !choice.All {
			l, err := client.PersonGrants(ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(l, func(w io.Writer) { writeGrants(w, l.Grants, grantState) })
		}
		l, err := client.RevokePersonGrants(ctx, args[0], choice)
		if err != nil {
			return err
		}
		return a.show(l, func(w io.Writer) { writeGrants(w, l.Grants, func(admin.PersonGrant) string { return "revoked" }) })
	})
	return c
}

func grantState(g admin.PersonGrant) string {
	if g.Lapsed {
		return "paused"
	}
	return "active"
}

func writeGrants(w io.Writer, grants []admin.PersonGrant, state func(admin.PersonGrant) string) {
	fmt.Fprintln(w, "ID\tKIND\tSTATE\tGROUPS\tNAME")
	for _, g := range grants {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", g.ID, g.Kind, state(g), strings.Join(g.Groups, " "), g.Name)
	}
}

// tellLeftBehind lists the paused grants of a person who has just lost rights. It writes to standard error, and never
// fails the command: the change has been made.
func (a *app) tellLeftBehind(ctx context.Context, client *adminclient.Client, person string) {
	l, err := client.PersonGrants(ctx, person)
	if err != nil {
		fmt.Fprintf(a.err, "What %s leaves behind could not be listed: %v\n", person, err)
		return
	}
	paused := slices.DeleteFunc(l.Grants, func(g admin.PersonGrant) bool { return !g.Lapsed })
	if len(paused) == 0 {
		return
	}
	fmt.Fprintf(a.err, "\n%s leaves these behind. They are paused, and work again if the rights come back:\n\n", person)
	_ = tabulated(a.err, func(w io.Writer) { writeGrants(w, paused, grantState) }) // nobody is left to tell
	fmt.Fprintf(a.err, "\nTo end them for good: grange person grants %s --revoke-paused\n", person)
	if slices.ContainsFunc(paused, func(g admin.PersonGrant) bool { return g.Adoptable }) {
		fmt.Fprintf(a.err, "To keep a forward working: grange person grants %s --adopt ID\n", person)
	}
}
