package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/dns/dnszone"
	"grange/internal/dns/dnszone/zonefile"
)

func (a *app) dnsRecordCommand() *cobra.Command {
	return group("record", "Manage custom DNS records", a.dnsRecordAddCommand(), a.dnsRecordListCommand(),
		a.dnsRecordRemoveCommand())
}

// atLeast checks the named arguments of a command that takes more.
func atLeast(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		return exactly(names...)(c, args[:min(len(args), len(names))])
	}
}

// dnsRecordRequest reads NAME TYPE [VALUE...]. The shell has removed the quotes around the last word of a CAA value.
func dnsRecordRequest(args []string) admin.DNSRecordRequest {
	value := slices.Clone(args[2:])
	if strings.EqualFold(args[1], "CAA") && len(value) == 3 && !strings.HasPrefix(value[2], `"`) {
		value[2] = `"` + value[2] + `"`
	}
	return admin.DNSRecordRequest{Name: args[0], Type: args[1], Value: strings.Join(value, " ")}
}

func (a *app) dnsRecordAddCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "add NAME TYPE VALUE...", Short: "Add a custom record", Args: atLeast("NAME", "TYPE", "VALUE"),
		Long: `Add a record to the zone that contains NAME. Use fully qualified names. A custom
record overrides the generated records of the same name and type.`,
	}
	ttl := c.Flags().Uint32("ttl", zonefile.DefaultTTL, "time to live in `SECONDS`")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		request := dnsRecordRequest(args)
		request.TTL = ttl
		changes, err := client.AddDNSRecord(ctx, request)
		return a.showDNSChanges(&changes, false, err)
	})
	return c
}

func (a *app) dnsRecordRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove DOMAIN TYPE [VALUE...]", Short: "Remove one custom record, or all of a name and type",
		Args: atLeast("DOMAIN", "TYPE"),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			changes, err := client.RemoveDNSRecords(ctx, dnsRecordRequest(args))
			return a.showDNSChanges(&changes, false, err)
		}),
	}
}

func ownDNSRecords(all []admin.DNSRecord) []admin.DNSRecord {
	return slices.DeleteFunc(all, func(r admin.DNSRecord) bool { return r.Purpose != string(dnszone.Own) })
}

func (a *app) dnsRecordListCommand() *cobra.Command {
	c := &cobra.Command{Use: "list DOMAIN", Short: "List a zone's records", Args: exactly("DOMAIN")}
	ownOnly := c.Flags().Bool("own", false, "list only custom records")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		records, err := client.DNSRecords(ctx, args[0])
		if err != nil {
			return err
		}
		if *ownOnly {
			records = ownDNSRecords(records)
		}
		return a.show(records, func(w io.Writer) {
			fmt.Fprintln(w, "NAME\tTYPE\tTTL\tFOR\tVALUE")
			for _, r := range records {
				if r.Replaced {
					r.Purpose += " (replaced)"
				}
				fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", r.Name, r.Type, r.TTL, r.Purpose, r.Value)
			}
		})
	})
	return c
}

func (a *app) showDNSChanges(changes *admin.DNSChanges, dryRun bool, err error) error {
	if err != nil {
		return err
	}
	return a.show(changes, func(w io.Writer) {
		for _, r := range changes.Removed {
			fmt.Fprintln(w, "-", r)
		}
		for _, r := range changes.Added {
			fmt.Fprintln(w, "+", r)
		}
		computed := 0
		for _, s := range changes.Skipped {
			if s.Reason == zonefile.Computed {
				computed++
			} else {
				fmt.Fprintf(w, "line %d: skipped %s %s: %s\n", s.Line, s.Name, s.Type, s.Reason)
			}
		}
		if computed > 0 {
			fmt.Fprintf(w, "skipped %s that Grange computes\n", counted(int64(computed), "record"))
		}
		writeDNSRecords(w, "Own records replace these, which Grange would publish and keep up to date:", changes.Replaced)
		if dryRun {
			fmt.Fprintln(w, "\nThis was a dry run: nothing has changed.")
		} else if len(changes.Added)+len(changes.Removed) == 0 {
			fmt.Fprintln(w, "Nothing has changed.")
		}
	})
}

func (a *app) dnsZoneImportCommand() *cobra.Command {
	var request admin.DNSImport
	c := &cobra.Command{
		Use: "import DOMAIN FILE", Short: "Import custom records from a zone file", Args: exactly("DOMAIN", "FILE"),
		Long: `Import a zone file as exported by BIND and most DNS providers. Use "-" to read
standard input. SOA, apex NS and DNSSEC records are skipped. If a line is
invalid, the command reports it and changes nothing.`,
	}
	c.Flags().BoolVar(&request.Replace, "replace", false, "delete custom records that are not in the file")
	c.Flags().BoolVar(&request.DryRun, "dry-run", false, "show the changes without making them")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) (err error) {
		if request.File, err = a.readZoneFile(args[1]); err != nil {
			return err
		}
		changes, err := client.ImportDNSZone(ctx, args[0], request)
		return a.showDNSChanges(&changes, request.DryRun, err)
	})
	return c
}

// readZoneFile reads a file or standard input, and one byte past the limit, so that the node refuses a larger one.
func (a *app) readZoneFile(path string) ([]byte, error) {
	in := a.in
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }()
		in = file
	}
	return io.ReadAll(io.LimitReader(in, zonefile.MaxBytes+1))
}

func (a *app) dnsZoneExportCommand() *cobra.Command {
	return &cobra.Command{
		Use: "export DOMAIN", Short: "Export a zone as a zone file", Args: exactly("DOMAIN"),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			file, err := client.ExportDNSZone(ctx, args[0])
			if err != nil {
				return err
			}
			if a.json {
				return a.show(file, nil)
			}
			_, err = io.WriteString(a.out, file.Text)
			return err
		}),
	}
}
