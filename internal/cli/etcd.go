package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin/adminclient"
)

func (a *app) etcdCommand() *cobra.Command {
	return a.onNode(group("etcd", "Set up clients of the etcd API", &cobra.Command{
		Use: "ca", Short: "Print the certificate of the cluster's CA, for TLS clients", Args: exactly(),
		RunE: a.called(func(ctx context.Context, c *adminclient.Client, _ []string) error {
			ca, err := c.GetEtcdCA(ctx)
			if err != nil {
				return err
			}
			return a.show(ca, func(w io.Writer) { fmt.Fprint(w, ca.Certificate) })
		}),
	}))
}
