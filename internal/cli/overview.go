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
	"grange/internal/lib/textfile"
)

var (
	serviceWords = map[admin.Service]string{
		admin.ServiceGoesOn: "All requests go on.",
		admin.ServicePartly: "Some content cannot be read or written.",
		admin.ServiceWaits:  "Requests wait until the nodes that are down are back.",
		admin.ServiceStops:  "Requests stop until \"grange recover\", or a restore.",
	}
	contentWords = map[admin.Content]string{
		admin.ContentSafe:     "Nothing is lost.",
		admin.ContentUnproven: "Something may be lost: the others have not proven that they have everything.",
		admin.ContentAway:     "Something is left only on nodes that are down, and what they missed may be lost.",
		admin.ContentLost:     "CONTENT IS LOST, unless a backup has it.",
	}
)

func (a *app) layoutWhatIfCommand() *cobra.Command {
	return &cobra.Command{
		Use: "what-if", Short: "Show the effect of losing each zone or node", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			all, err := c.WhatIf(ctx)
			if err != nil {
				return err
			}
			return a.show(all, func(w io.Writer) {
				if len(all.Down) > 0 {
					fmt.Fprintf(w, "Down already: %s.\n", strings.Join(all.Down, ", "))
				}
				for _, l := range slices.Concat(all.Zones, all.Nodes) {
					what := "zone"
					if l.Node != "" {
						what = "node"
					}
					fmt.Fprintf(w, "Without %s %s: %s %s Copies within reach: %d", what, l.Name, contentWords[l.Content],
						serviceWords[l.Service], l.Copies)
					for _, f := range l.Fewer {
						fmt.Fprintf(w, ", and %d in %d of the buckets", f.Copies, f.Buckets)
					}
					fmt.Fprintln(w, ".")
				}
			})
		}),
	}
}

func (a *app) bucketSettingCommand() *cobra.Command {
	var file string
	var remove bool
	c := &cobra.Command{
		Use: "setting BUCKET SETTING", Short: "Show or set a bucket's policy, lifecycle or other configuration",
		Long: fmt.Sprintf(`Show or set a bucket's S3 configuration without an access key. The policy is
JSON; the other documents are XML.

SETTING is one of %v.`, admin.Settings),
		Args: exactly("BUCKET", "SETTING"),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, args []string) (err error) {
			bucket, name := args[0], admin.Setting(args[1])
			var document []byte
			if file != "" {
				if document, err = textfile.Read(file); err != nil {
					return err
				}
				if len(document) == 0 {
					return usage("the file is empty: --remove removes a setting")
				}
			}
			if file != "" || remove {
				if err := c.SetBucketSetting(ctx, bucket, name, admin.BucketSetting{Document: string(document)}); err != nil {
					return err
				}
			}
			s, err := c.BucketSetting(ctx, bucket, name)
			if err != nil {
				return err
			}
			return a.show(s, func(w io.Writer) { fmt.Fprintln(w, s.Document) })
		}),
	}
	c.Flags().StringVar(&file, "set", "", "replace the configuration with the document in `FILE`")
	c.Flags().BoolVar(&remove, "remove", false, "delete the configuration")
	c.MarkFlagsMutuallyExclusive("set", "remove")
	return c
}
