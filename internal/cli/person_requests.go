package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) personRequestsCommand() *cobra.Command {
	var approve, dismiss string
	c := &cobra.Command{
		Use: "requests", Short: "List, approve or dismiss account requests", Args: exactly(),
		Long: `List the requests submitted on the console's /join page, which is enabled with
"grange person rules --requests". Approving a request prints an invitation link
for you to send.`,
	}
	c.Flags().StringVar(&approve, "approve", "", "create an invitation for the request with this `ID`")
	c.Flags().StringVar(&dismiss, "dismiss", "", "delete the request with this `ID`")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		switch {
		case approve != "" && dismiss != "":
			return usage("either --approve or --dismiss")
		case approve != "":
			i, err := client.ApprovePersonRequest(ctx, approve)
			if err != nil {
				return err
			}
			return a.showLink(admin.PersonLink{ID: i.ID, URL: i.URL, Ends: i.Ends}, i.Note+" joins at this address")
		case dismiss != "":
			if err := client.DismissPersonRequest(ctx, dismiss); err != nil {
				return err
			}
			return a.deleted("request", dismiss)
		}
		all, err := client.PersonRequests(ctx)
		if err != nil {
			return err
		}
		return a.show(admin.PersonRequestList{Requests: all}, func(w io.Writer) {
			fmt.Fprintln(w, "ID\tSINCE\tNAME\tE-MAIL\tWORDS")
			for _, one := range all {
				words := strings.Join(strings.Fields(one.Words), " ")
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", one.ID, day(one.Created), one.Title, one.Email, words)
			}
		})
	})
	return c
}
