package node

import (
	"cmp"
	"context"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/crypto/ssh"

	"grange/internal/console"
	"grange/internal/files/sftp"
)

// sftpService has people's files for those who publish by SFTP.
func (n *node) sftpService() service {
	return service{
		name: "sftp", address: n.c.SFTPListen, scheme: "sftp", patience: sftp.LoginTime,
		connections: n.budget.connections, strangers: n.budget.strangers / 8,
		start: func(f *frontend) server {
			operations := prometheus.NewCounterVec(prometheus.CounterOpts{
				Name: "grange_sftp_operations_total", Help: "SFTP operations that asked the store, by operation and result.",
			}, []string{"operation", "result"})
			n.metrics.registry.MustRegister(operations)
			return sftp.New(sftp.Options{
				People: n.people, Files: n.files, Catalog: n.catalog, Logger: f.log,
				SessionsMax: int(n.budget.bodies / sftp.SessionBytes),
				Ended:       func(operation, result string) { operations.WithLabelValues(operation, result).Inc() },
			})
		},
	}
}

// membersDevices is where the members' devices find their files, calendars and contacts.
func (n *node) membersDevices() console.Devices {
	d := console.Devices{DAV: n.davURL()}
	for _, f := range n.frontends {
		if f.name == "sftp" {
			host, port, _ := net.SplitHostPort(reachable(f.listener.Addr())) // it has both
			d.SFTPHost, d.SFTPPort = cmp.Or(n.c.DAVDomain, n.c.ConsoleDomain, host), port
		}
	}
	d.HostKey = func(ctx context.Context) (string, error) {
		key, err := sftp.HostKey(ctx, n.catalog)
		if err != nil {
			return "", err
		}
		return ssh.FingerprintSHA256(key.PublicKey()), nil
	}
	return d
}
