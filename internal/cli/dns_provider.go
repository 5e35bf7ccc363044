package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
	"grange/internal/dns/dnsprovider"
	"grange/internal/dns/dnsprovider/backend"
)

func (a *app) dnsProviderCommand() *cobra.Command {
	return group("provider", "Keep records up to date at an external DNS provider",
		a.dnsProviderAddCommand(), a.dnsProviderPlanCommand(), a.dnsProviderApplyCommand(), a.dnsProviderListCommand(),
		a.dnsProviderRemoveCommand())
}

func (a *app) dnsProviderAddCommand() *cobra.Command {
	var settings dnsprovider.ZoneSettings
	var credentialsFile string
	c := &cobra.Command{
		Use: "add PROVIDER NAME", Short: "Store a zone's provider credentials and show a dry run",
		Args: exactly("PROVIDER", "NAME"),
		Long: `Store the credentials for a zone and show a dry run. No record changes until you
run "grange dns provider apply".

PROVIDER is cloudflare, desec, gandi, hetzner, ovh or rfc2136. For a zone that
is delegated to the cluster, gandi-glue and ovh-glue update only its glue
records.`,
	}
	f := c.Flags()
	f.StringVar(&credentialsFile, "credentials-file", "",
		"read the API token, OVH keys or TSIG key from `FILE` (\"-\" for standard input)")
	f.StringVar(&settings.Endpoint, "endpoint", "", "custom API `URL`, or HOST:PORT for rfc2136")
	f.BoolVar(&settings.Replace, "replace", false, "replace the credentials of a zone that already uses this provider")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) (err error) {
		if credentialsFile == "" {
			return usage("name the file with the credentials: --credentials-file FILE")
		}
		if settings.Credentials, err = a.readSecretText(credentialsFile); err != nil {
			return fmt.Errorf("read the credentials: %w", err)
		}
		settings.Kind = backend.Kind(args[0])
		settings.Zone = args[1]
		plan, err := client.AddDNSProvider(ctx, settings)
		if err != nil {
			return err
		}
		return a.show(plan, func(w io.Writer) {
			if settings.Replace {
				fmt.Fprintf(w, "The credentials for %s are replaced.\n", plan.Zone)
				return
			}
			writeDryRun(w, plan, dnsprovider.PlanChoices{})
		})
	})
	return c
}

func addPlanFlags(c *cobra.Command, choices *dnsprovider.PlanChoices) {
	c.Flags().StringArrayVar(&choices.Adopt, "adopt", nil,
		"overwrite the existing records of a `CONFLICT`, such as example.org/MX or \"all\" (repeatable)")
	c.Flags().BoolVar(&choices.Prune, "prune", false, "delete the records that the plan lists as held")
}

func (a *app) dnsProviderPlanCommand() *cobra.Command {
	var choices dnsprovider.PlanChoices
	c := &cobra.Command{
		Use: "plan DOMAIN", Short: "Show what \"apply\" would change", Args: exactly("DOMAIN"),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			plan, err := client.PlanDNSProvider(ctx, args[0], choices)
			if err != nil {
				return err
			}
			return a.show(plan, func(w io.Writer) { writeDryRun(w, plan, choices) })
		}),
	}
	addPlanFlags(c, &choices)
	return c
}

func writeDryRun(w io.Writer, plan dnsprovider.ZonePlan, choices dnsprovider.PlanChoices) {
	writePlan(w, plan)
	fmt.Fprintf(w, "\nThis was a dry run. To carry it out: grange dns provider apply %s", plan.Zone)
	for _, id := range choices.Adopt {
		fmt.Fprintf(w, " --adopt '%s'", id)
	}
	if choices.Prune {
		fmt.Fprint(w, " --prune")
	}
	fmt.Fprintln(w)
}

func writePlan(w io.Writer, plan dnsprovider.ZonePlan) {
	row := func(first string, r dnsprovider.ZoneRecord) {
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", first, r.Name, r.TTL, r.Type, r.Data)
	}
	if len(plan.Changes) == 0 {
		fmt.Fprintf(w, "There is nothing to change in %s.\n", plan.Zone)
	} else {
		fmt.Fprintln(w, "CHANGE\tNAME\tTTL\tTYPE\tDATA")
	}
	for _, c := range plan.Changes {
		row(string(c.Action), c.Record)
	}
	if len(plan.Conflicts) > 0 {
		fmt.Fprintln(w, "\nThese foreign records are in the way of the cluster's. --adopt CONFLICT replaces them.")
		fmt.Fprintln(w, "CONFLICT\tNAME\tTTL\tTYPE\tDATA")
	}
	for _, c := range plan.Conflicts {
		for _, r := range c.Records {
			row(c.ID, r)
		}
	}
	if len(plan.Held) > 0 {
		fmt.Fprintln(w, "\nThe cluster has no use for these records, and keeps them until --prune.")
	}
	for _, r := range plan.Held {
		row("held", r)
	}
	for _, warning := range plan.Warnings {
		fmt.Fprintf(w, "\n%s\n", warning)
	}
}

func (a *app) dnsProviderApplyCommand() *cobra.Command {
	var choices dnsprovider.PlanChoices
	c := &cobra.Command{
		Use: "apply DOMAIN", Short: "Apply the plan and keep the zone up to date", Args: exactly("DOMAIN"),
		Long: `Apply the plan, wait until the records are written, and keep the zone up to date
from then on. Deleted records are printed; save the output if you may need to
restore them.`,
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			plan, err := client.ApplyDNSProvider(ctx, args[0], choices)
			if err != nil {
				return err
			}
			outcome := awaitSync(ctx, client, plan.Zone)
			return cmp.Or(a.show(plan, func(w io.Writer) {
				writePlan(w, plan)
				if outcome == nil {
					fmt.Fprintf(w, "\nApplied. The cluster keeps its records in %s current.\n", plan.Zone)
				}
			}), outcome)
		}),
	}
	addPlanFlags(c, &choices)
	return c
}

const (
	providerSyncWait = 3 * time.Minute
	providerSyncPoll = 500 * time.Millisecond
)

// awaitSync waits for the outcome of the first sync after an apply.
func awaitSync(ctx context.Context, client *adminclient.Client, zone string) error {
	timeout := time.After(providerSyncWait)
	for {
		zones, err := client.DNSProviders(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(zones, func(z dnsprovider.ZoneStatus) bool { return z.Zone == zone })
		switch {
		case i < 0:
			return fmt.Errorf("the provider of %s was removed meanwhile", zone)
		case zones[i].State == dnsprovider.Failing:
			return fmt.Errorf("not all records are written, and the cluster keeps trying: %s", zones[i].Error)
		case zones[i].State == dnsprovider.InSync || zones[i].State == dnsprovider.InConflict:
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout:
			return fmt.Errorf("%s is still being written: see \"grange dns provider list\"", zone)
		case <-time.After(providerSyncPoll):
		}
	}
}

func (a *app) dnsProviderListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List provider-hosted zones and their status", Args: exactly(),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
			zones, err := client.DNSProviders(ctx)
			if err != nil {
				return err
			}
			return a.show(zones, func(w io.Writer) {
				fmt.Fprintln(w, "ZONE\tPROVIDER\tSTATE\tCHANGED\tNOTE")
				for _, z := range zones {
					changed := "-"
					if !z.Changed.IsZero() {
						changed = day(z.Changed)
					}
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", z.Zone, z.Kind, z.State, changed, providerNote(z))
				}
			})
		}),
	}
}

func providerNote(z dnsprovider.ZoneStatus) string {
	switch {
	case z.Error != "":
		return z.Error
	case z.Conflicts > 0:
		return counted(int64(z.Conflicts), "conflict") + ", first " + z.FirstConflict
	case !z.HasFailover():
		return fmt.Sprintf("no failover: the minimum TTL is %d s", z.MinTTL)
	case z.Held > 0:
		return counted(int64(z.Held), "held record")
	default:
		return "-"
	}
}

func (a *app) dnsProviderRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "remove DOMAIN",
		Short: "Stop updating a zone at its provider, leaving the records in place", Args: exactly("DOMAIN"),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			if err := client.RemoveDNSProvider(ctx, args[0]); err != nil {
				return err
			}
			return a.deleted("provider", args[0])
		}),
	}
}
