package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
)

func (a *app) clockCommand() *cobra.Command {
	return a.onNode(group("clock", "Manage the cluster's time", &cobra.Command{
		Use: "confirm", Short: "Confirm the time after a leap of the clock or a long downtime", Args: exactly(),
		Long: `Confirm the time after a leap of the clock or a long downtime.

Check the date of the machines first. Whatever has expired by that date is then deleted permanently.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			confirmed, err := c.ConfirmTime(ctx)
			if err != nil {
				return err
			}
			return a.show(confirmed, func(w io.Writer) {
				fmt.Fprintf(w, "The time is confirmed: %s UTC.\n", confirmed.Time.Format(time.DateTime))
			})
		}),
	}))
}
