package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) generationCommand() *cobra.Command {
	return a.onNode(group("generation", "Tell clients that the cluster went back in time",
		&cobra.Command{
			Use: "show", Short: "Show the history generation and disabled share links", Args: exactly(),
			RunE: a.showGeneration((*adminclient.Client).Generation),
		},
		&cobra.Command{
			Use: "raise", Short: "Raise the history generation", Args: exactly(),
			Long: `Raise the history generation after starting the whole cluster from old disk
images, before clients can connect. Sync apps then upload what the server lacks,
and mail and calendar clients resynchronize. "grange restore" and
"grange recover" raise it automatically.`,
			RunE: a.showGeneration((*adminclient.Client).RaiseGeneration),
		},
		&cobra.Command{
			Use: "prune-links", Short: "Delete the share links that an earlier restore disabled", Args: exactly(),
			RunE: a.showGeneration((*adminclient.Client).PruneLinks),
		}))
}

func (a *app) showGeneration(
	call func(*adminclient.Client, context.Context) (admin.Generation, error),
) func(*cobra.Command, []string) error {
	return a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
		g, err := call(c, ctx)
		if err != nil {
			return err
		}
		return a.show(g, func(w io.Writer) {
			fmt.Fprintf(w, "history generation: %d\n", g.Number)
			for _, maker := range slices.Sorted(maps.Keys(g.DisabledLinks)) {
				fmt.Fprintf(w, "disabled share links of %s: %d\n", maker, g.DisabledLinks[maker])
			}
		})
	})
}
