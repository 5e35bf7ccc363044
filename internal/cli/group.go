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

func (a *app) groupCommand() *cobra.Command {
	return a.onNode(group("group", "Manage groups of people",
		a.groupCreateCommand(), a.groupListCommand(), a.groupShowCommand(), a.groupUpdateCommand(), a.groupAddCommand(),
		a.groupRemoveCommand(), a.handOverCommand("group"), a.groupDeleteCommand()))
}

func (a *app) groupCreateCommand() *cobra.Command {
	var n admin.NewPeopleGroup
	c := &cobra.Command{
		Use: "create NAME", Short: "Create a group", Args: exactly("NAME"),
	}
	f := c.Flags()
	f.StringVar(&n.Title, "title", "", "display `NAME`, such as \"The choir\"")
	f.StringVar(&n.Description, "description", "", "free-form `TEXT` that describes the group")
	f.BoolVar(&n.Account, "account", false, "give the group an account, so that it can own buckets and sites")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		n.Name = args[0]
		g, err := client.CreatePeopleGroup(ctx, n)
		if err != nil {
			return err
		}
		return a.showGroup(g)
	})
	return c
}

func (a *app) groupUpdateCommand() *cobra.Command {
	var title, description string
	var change admin.PeopleGroupChange
	c := &cobra.Command{
		Use: "update GROUP", Short: "Update a group's display name, or give it an account", Args: exactly("GROUP"),
	}
	f := c.Flags()
	f.StringVar(&title, "title", "", "display `NAME`")
	f.StringVar(&description, "description", "", "free-form `TEXT` that describes the group")
	f.BoolVar(&change.Account, "account", false, "give the group an account, so that it can own buckets and sites")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if f.Changed("title") {
			change.Title = &title
		}
		if f.Changed("description") {
			change.Description = &description
		}
		if change == (admin.PeopleGroupChange{}) {
			return usage("nothing to change: see \"%s --help\"", c.CommandPath())
		}
		g, err := client.ChangePeopleGroup(ctx, args[0], change)
		if err != nil {
			return err
		}
		return a.showGroup(g)
	})
	return c
}

func (a *app) showGroup(g admin.PeopleGroup) error {
	return a.show(g, func(w io.Writer) {
		fmt.Fprintf(w, "group\t%s\n", g.Name)
		for _, row := range []struct{ name, value string }{{"name", g.Title}, {"description", g.Description}} {
			if row.value != "" {
				fmt.Fprintf(w, "%s\t%s\n", row.name, row.value)
			}
		}
		members := make([]string, 0, len(g.Members))
		for _, m := range g.Members {
			if slices.Contains(g.Managers, m) {
				m += " (looks after it)"
			}
			members = append(members, m)
		}
		fmt.Fprintf(w, "members\t%s\n", strings.Join(members, ", "))
	})
}

func (a *app) groupListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List groups", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			groups, err := c.PeopleGroups(ctx)
			if err != nil {
				return err
			}
			return a.show(admin.PeopleGroupList{Groups: groups}, func(w io.Writer) {
				fmt.Fprintln(w, "NAME\tTITLE\tMEMBERS\tDESCRIPTION")
				for _, g := range groups {
					fmt.Fprintf(w, "%s\t%s\t%d\t%s\n", g.Name, g.Title, g.Count, g.Description)
				}
			})
		}),
	}
}

func (a *app) groupShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show GROUP", Short: "Show a group and its members", Args: exactly("GROUP"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			g, err := c.PeopleGroup(ctx, args[0])
			if err != nil {
				return err
			}
			return a.showGroup(g)
		}),
	}
}

func (a *app) groupAddCommand() *cobra.Command {
	var m admin.PeopleMember
	c := &cobra.Command{
		Use: "add GROUP PERSON", Short: "Add a person to a group", Args: exactly("GROUP", "PERSON"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := c.AddMember(ctx, args[0], args[1], m); err != nil {
				return err
			}
			if !m.Manager { // she may have been one
				defer a.tellLeftBehind(ctx, c, args[1])
			}
			g, err := c.PeopleGroup(ctx, args[0])
			if err != nil {
				return err
			}
			return a.showGroup(g)
		}),
	}
	c.Flags().BoolVar(&m.Manager, "manager", false, "make the person a manager, who can invite and remove members")
	return c
}

func (a *app) groupRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove GROUP PERSON", Short: "Remove a person from a group", Args: exactly("GROUP", "PERSON"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			if err := c.RemoveMember(ctx, args[0], args[1]); err != nil {
				return err
			}
			defer a.tellLeftBehind(ctx, c, args[1])
			g, err := c.PeopleGroup(ctx, args[0])
			if err != nil {
				return err
			}
			return a.showGroup(g)
		}),
	}
}

func (a *app) groupDeleteCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "delete GROUP", Short: "Delete an empty group", Args: exactly("GROUP"),
		Long: `Delete a group that has no members. If it still has data or addresses, give them
a new owner with "grange group hand-over" first, or delete them with --erase.`,
	}
	erase := c.Flags().Bool("erase", false, "permanently delete the group's files, mail, calendars, sites and addresses")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		remove := client.DeletePeopleGroup
		if *erase {
			remove = client.ErasePeopleGroup
		}
		if err := remove(ctx, args[0]); err != nil {
			return err
		}
		defer a.printHoldings(ctx, client, "group", args[0], notErased)
		return a.deleted("group", args[0])
	})
	return c
}
