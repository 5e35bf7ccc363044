package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/apps/apphost"
	"grange/internal/node/config"
)

const (
	etcdSetting = "etcd.listen"
	etcdAddress = "127.0.0.1:2379"
)

func (a *app) appMachine() (m apphost.Machine, err error) {
	if a.adminURL != "" || a.getenv("GRANGE_ADMIN") != "" {
		return m, usage("this command works with the node on this machine, not with --admin")
	}
	settings, err := a.settings()
	if err != nil {
		return m, err
	}
	if m.DataDir, err = filepath.Abs(settings.DataDir); err != nil {
		return m, err
	}
	if m.Program, err = os.Executable(); err != nil {
		return m, fmt.Errorf("find this program: %w", err)
	}
	return m, m.Check()
}

func (a *app) appEnableCommand() *cobra.Command {
	return &cobra.Command{
		Use: "enable", Short: "Let this machine run applications", Args: exactly(),
		Long: `Let this machine run the applications that the cluster's operators install. It
needs root. The command installs Podman, PostgreSQL, Patroni and pgBackRest with
APT, and starts the unit grange-apps. If the cluster has no etcd API yet, it turns
that on and restarts the nodes one at a time.`,
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
			machine, err := a.appMachine()
			if err != nil {
				return err
			}
			if _, err := client.Apps(ctx); err != nil { // before the machine is changed
				return err
			}
			if missing := apphost.MissingPackages(); len(missing) > 0 {
				fmt.Fprintf(a.err, "Installing %s.\n", strings.Join(missing, ", "))
				if err := apphost.InstallPackages(ctx, missing); err != nil {
					return err
				}
			}
			if err := a.enableEtcd(ctx, client); err != nil {
				return fmt.Errorf("turn the etcd API on: %w", err)
			}
			if err := machine.Enable(ctx); err != nil {
				return err
			}
			return a.show(map[string]bool{"enabled": true}, func(w io.Writer) {
				fmt.Fprintln(w, `This machine runs applications. See "grange app list" for what can be installed.`)
			})
		}),
	}
}

// enableEtcd gives the cluster the API that Patroni needs, unless this node has it.
func (a *app) enableEtcd(ctx context.Context, client *adminclient.Client) error {
	all, err := client.ClusterConfig(ctx)
	if err != nil {
		return err
	}
	self := all.Nodes[0]
	if setting := self.Settings[etcdSetting]; setting.Value == config.Off {
		if setting.Origin != "default" {
			return fmt.Errorf("this node has %s = %q from its %s", etcdSetting, config.Off, setting.Origin)
		}
		change := admin.ConfigChange{Set: map[string]string{etcdSetting: etcdAddress}}
		if _, err := client.ChangeConfig(ctx, change); err != nil {
			return err
		}
	} else if !slices.Contains(self.Restart, etcdSetting) {
		return nil
	}
	fmt.Fprintln(a.err, "Restarting the nodes one at a time, for the etcd API.")
	_, _, err = a.applyConfig(ctx, client)
	return err
}

func (a *app) appDisableCommand() *cobra.Command {
	return &cobra.Command{
		Use: "disable", Short: "Stop running applications on this machine", Args: exactly(),
		Long: `Stop the applications here, so that their standbys take over, and delete their
images. It needs root. PostgreSQL keeps running: see "grange postgres remove-member".`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.uid != 0 {
				return usage("only root can change what a machine runs: use sudo")
			}
			if err := apphost.Disable(cmd.Context()); err != nil {
				return err
			}
			return a.show(map[string]bool{"enabled": false},
				func(w io.Writer) { fmt.Fprintln(w, "This machine runs no applications.") })
		},
	}
}

// connectForApps looks for the node at each call, and keeps one client for as long as its address and token stay.
func (a *app) connectForApps() apphost.Connect {
	var mu sync.Mutex
	var last *adminclient.Client
	return func() (apphost.Node, error) {
		next, err := a.client()
		if err != nil {
			return nil, err
		}
		mu.Lock()
		defer mu.Unlock()
		if last == nil || !last.Equal(next) {
			last = next
		}
		return last, nil
	}
}

// appUnitCommand is the main process of a systemd unit.
func (a *app) appUnitCommand(use, short string, args cobra.PositionalArgs,
	run func(context.Context, apphost.Machine, *slog.Logger, []string) error,
) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: args,
		RunE: func(cmd *cobra.Command, args []string) error {
			machine, err := a.appMachine()
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return run(ctx, machine, slog.New(slog.NewTextHandler(a.err, nil)), args)
		},
	}
}

func (a *app) appAgentCommand() *cobra.Command {
	return a.appUnitCommand("agent", "Prepare this machine for all applications (run by systemd)", exactly(),
		func(ctx context.Context, machine apphost.Machine, log *slog.Logger, _ []string) error {
			return (&apphost.Agent{Machine: machine, Connect: a.connectForApps(), Logger: log}).Run(ctx)
		})
}

func (a *app) appSuperviseCommand() *cobra.Command {
	return a.appUnitCommand("supervise NAME", "Run one application when its turn comes (run by systemd)", exactly("NAME"),
		func(ctx context.Context, machine apphost.Machine, log *slog.Logger, args []string) error {
			supervisor := &apphost.Supervisor{
				Program: machine.Program, Name: args[0], Connect: a.connectForApps(), Leases: &nodeLeases{connect: a.client},
				S3Endpoint: a.localS3Endpoint, Logger: log,
			}
			return supervisor.Run(ctx)
		})
}
