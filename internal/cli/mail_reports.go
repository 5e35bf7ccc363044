package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/mail/mta"
)

func (a *app) mailTestCommand() *cobra.Command {
	var test mta.TestRequest
	c := &cobra.Command{
		Use: "test ADDRESS", Short: "Send a test message and show the SMTP dialogue", Args: exactly("ADDRESS"),
		Long: `Send a test message through the mail queue and the real outbound route, and show
the SMTP dialogue without credentials. The command waits up to 20 seconds for
the first attempt. It ends with code 0 if the other server has accepted the
message, 1 if it was refused, and 5 if it is still queued.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			test.To = args[0]
			result, err := c.TestMail(ctx, test)
			if err != nil {
				return err
			}
			if err := a.show(result, func(w io.Writer) { writeMailTest(w, result) }); err != nil {
				return err
			}
			return mailTestError(result)
		}),
	}
	c.Flags().StringVar(&test.Domain, "domain", "",
		"send from this `DOMAIN`, by its route (default: the association's first)")
	return c
}

func writeMailTest(w io.Writer, r admin.MailTestResult) {
	for _, line := range r.Dialogue {
		fmt.Fprintln(w, line)
	}
	if r.Step == mta.Sent {
		fmt.Fprintf(w, "The message was %s.\nLook whether it has arrived, also in the junk folder.\n", r.Words)
	}
}

// mailTestError is nil for a message that was accepted.
func mailTestError(r admin.MailTestResult) error {
	switch r.Step {
	case mta.Sent:
		return nil
	case mta.Failed:
		return errors.New("the message was " + r.Words)
	default:
		return &admin.Error{Code: admin.Unavailable, Message: fmt.Sprintf(
			"the message is queued and %s; \"grange mail trace %s\" follows it",
			cmp.Or(r.Words, "its first attempt has not ended"), r.ID)}
	}
}

func (a *app) mailReportsCommand() *cobra.Command {
	var days int
	c := &cobra.Command{
		Use: "reports [DOMAIN]", Short: "Show what other providers report about DMARC and TLS", Args: optional("DOMAIN"),
		Long: `Sum up the DMARC aggregate reports and TLS reports that other providers have
sent: who sends mail in the name of your domains, and whether secure connections
to your servers work. Reports are kept for 30 days.`,
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) error {
			all, err := c.MailReports(ctx, cmp.Or(args...), strconv.Itoa(days))
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) { writeMailReports(w, all, days) })
		}),
	}
	c.Flags().IntVar(&days, "days", 7, "sum up the reports that came in the last `NUMBER` days")
	return c
}

func writeMailReports(w io.Writer, all []admin.MailReport, days int) {
	if len(all) == 0 {
		fmt.Fprintf(w, "No report came in the last %s. Providers send one a day, once the DNS records of\n"+
			"\"grange mail check\" are published and they have exchanged mail with you.\n", counted(int64(days), "day"))
	}
	for _, r := range all {
		fmt.Fprintf(w, "%s.\n", r.Words)
		for _, detail := range r.DetailWords {
			fmt.Fprintf(w, "    %s.\n", detail)
		}
	}
}
