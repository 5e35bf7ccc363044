package node

import (
	"context"
	"encoding/binary"

	"grange/internal/apps/clusterca"
	"grange/internal/apps/etcd"
	"grange/internal/apps/keyspace"
	"grange/internal/netx/frontend"
	"grange/internal/node/config"
)

// etcdService is the configuration store of other programs.
func (n *node) etcdService() frontend.Service {
	return frontend.Service{
		Name: "etcd", Address: n.c.EtcdListen, Scheme: "http", Patience: etcd.LoginTimeout, Stage: frontend.ConsensusStage,
		Connections: n.budget.connections, Strangers: n.budget.strangers / 2,
		Start: func(f *frontend.Frontend) frontend.Server {
			api := etcd.New(etcd.Options{
				Store: n.store, Keyspaces: n.keyspaces, ClientURLs: n.c.EtcdClientURLs, Region: n.c.Region,
				ClusterID: binary.BigEndian.Uint64(n.cluster.ID[:]), MemberID: binary.BigEndian.Uint64(n.dir.Node[:]),
				MaxRequests: n.budget.requests, MaxStreams: n.budget.passed, Memory: n.budget.documents,
				Logger: f.Log, CallEnded: n.observer.EtcdCalls(),
			})
			n.observer.WatchEtcdStreams(api.Streams)
			hosts := n.c.EtcdHosts()
			for _, ip := range n.c.PublicIPs() {
				hosts = append(hosts, ip.String())
			}
			issuer := clusterca.NewIssuer(n.catalog, n.cert.Present, hosts)
			return api.Listen(f, n.readiness.RefuseIfExpelled(n.withLocalS3(api)), issuer.GetCertificate)
		},
	}
}

// startKeyspaces starts the expiry of etcd leases, if this node serves the etcd API.
func (n *node) startKeyspaces(context.Context) error {
	if n.c.EtcdListen == config.Off {
		return nil
	}
	n.keyspaces = keyspace.New(keyspace.Options{
		Store: n.store, Catalog: n.catalog, MajorityLost: n.quorum.Lost, LeaseExpired: n.observer.EtcdLeaseExpiries(),
		Logger: n.log,
	})
	n.run("etcd leases", n.keyspaces.Run)
	return nil
}

func (n *node) clusterCA(ctx context.Context) (string, error) {
	return clusterca.CertificatePEM(ctx, n.catalog)
}
