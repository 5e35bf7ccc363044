package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

// handOverCommand makes the command for a person or a group. noun is the parent command.
func (a *app) handOverCommand(noun string) *cobra.Command {
	var choice admin.HandOver
	argument := strings.ToUpper(noun)
	c := &cobra.Command{
		Use: "hand-over " + argument, Short: "List what others would lose with a " + noun + ", or give it a new owner",
		Args: exactly(argument),
		Long: `Without --to, list the shared folders, calendars, sites, mailing lists and roles
that are lost when a person's account is closed or a group is deleted.

With --to, hand them over. Close the account, or empty the group, first. If the
command is interrupted, repeat it. See docs/operate/departures.md.`,
	}
	c.Flags().StringVar(&choice.To, "to", "", "`NAME` of the person or group that takes over")
	c.Flags().StringArrayVar(&choice.IDs, "only", nil, "hand over only the item with this `ID` (repeatable)")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		if choice.To == "" {
			if len(choice.IDs) > 0 {
				return usage("--only needs --to")
			}
			l, err := client.Holdings(ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(l, func(w io.Writer) { writeHoldings(w, l) })
		}
		defer a.printHoldings(ctx, client, noun, args[0], "These were not handed over:")
		l, err := client.HandOver(ctx, args[0], choice)
		if err != nil {
			return err
		}
		return a.show(l, func(w io.Writer) {
			fmt.Fprintf(w, "Handed over to %s: %d\n", choice.To, len(l.Holdings))
			for _, h := range l.Holdings {
				fmt.Fprintf(w, "%s\t%q\n", h.Type, h.Name)
			}
		})
	})
	return c
}

func writeHoldings(w io.Writer, l admin.HoldingList) {
	fmt.Fprintln(w, "ID\tTYPE\tNAME\tUSED BY\tGOES TO")
	for _, h := range l.Holdings {
		users, recipient := h.Users, "person or group"
		if h.Public {
			users = append(users, "the public")
		}
		if !h.Transferable {
			recipient = "nobody"
		} else if h.NeedsPerson {
			recipient = "person"
		}
		fmt.Fprintf(w, "%s\t%s\t%q\t%s\t%s\n", h.ID, h.Type, h.Name, or(strings.Join(users, ", ")), recipient)
	}
}

// printHoldings lists an owner's holdings on standard error after a change, and so never fails the command.
func (a *app) printHoldings(ctx context.Context, client *adminclient.Client, noun, owner, heading string) {
	l, err := client.Holdings(ctx, owner)
	if refusal, ok := errors.AsType[*admin.Error](err); err != nil && (!ok || refusal.Code != admin.NotFound) {
		fmt.Fprintf(a.err, "What is left of %s could not be listed: %v\n", owner, err)
	}
	if len(l.Holdings) == 0 {
		return
	}
	fmt.Fprintf(a.err, "\n%s\n\n", heading)
	_ = tabulated(a.err, func(w io.Writer) { writeHoldings(w, l) }) // standard error has failed
	fmt.Fprintf(a.err, "\nTo give them a new owner: grange %s hand-over %s --to NAME [--only ID]\n", noun, owner)
}

// notErased introduces what an erasure had to leave.
const notErased = "These stay, because Object Lock protects them or others use them:"
