package node

import (
	"context"
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/join"
	"grange/internal/cluster/keyfile"
	"grange/internal/cluster/membership"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/datadir"
)

// keyFile is where the keys that objects are encrypted with are.
func (n *node) keyFile() keyfile.Location {
	l := keyfile.Location{Path: n.c.EncryptionKeyFile, DefaultDir: n.o.Loaded.KeyDir(), DataDirs: []string{n.c.DataDir}}
	for _, d := range n.c.BlockDirs {
		l.DataDirs = append(l.DataDirs, d.Path)
	}
	return l
}

// openRing reads the encryption keys, if the node was given some. A node that has yet to join may get its file then.
func (n *node) openRing(ctx context.Context) (err error) {
	file := n.keyFile()
	if file.Path == "" || n.c.Join != "" && file.Missing() && datadir.HasYetToJoin(n.c.DataDir) {
		return nil
	}
	n.ring, err = file.Read(ctx, n.log)
	return err
}

// joinCluster asks the cluster of the invitation to let this node in, at its first start.
func (n *node) joinCluster(ctx context.Context) error {
	restart, err := join.Run(ctx, join.Options{
		Token: n.c.Join, AskToken: n.o.AskToken, Self: n.dir.Node, Dir: n.dir, HasKeys: n.ring != nil,
		KeyFile: n.keyFile(), Settings: n.configCopy, State: n.state, Logger: n.log,
		Applicant: func() membership.Applicant {
			return membership.Applicant{
				Name: n.proposedName(), Address: n.endpoint.Address(), Role: membership.ProposedRole(n.storage.Role()),
				Program: Version(), Settings: n.sharedSettings(),
			}
		},
		NeedsRestart: func() (bool, error) {
			next, err := n.configCopy.Next()
			if err != nil {
				return false, err
			}
			return n.ring == nil && next.EncryptionKeyFile != "" || len(n.c.RestartNeeded(&next.Config)) > 0, nil
		},
	})
	switch {
	case errors.Is(err, join.ErrOtherCluster):
		return &datadir.Error{
			Path: n.dir.Path, Reason: "belongs to another cluster than the invitation",
			Remedy: "start without --join, or name an empty directory with --data-dir",
		}
	case restart:
		return ErrRestart
	default:
		return err
	}
}

func (n *node) proposedName() string { return join.ProposeName(n.c.Name, n.c.Zone) }

// sharedSettings are this node's settings that must agree with those of the others.
func (n *node) sharedSettings() *membership.SharedSettings {
	return &membership.SharedSettings{
		Keys: seal.KeyIDs(n.ring), KeyEpoch: n.dir.KeyEpoch(), Values: clusterconfig.SharedValues(&n.c),
	}
}

// inviter is what this node tells those that join by its invitations.
func (n *node) inviter() membership.Inviter {
	sharing := join.KeySharing{
		Ring: n.ring, State: n.state, Logger: n.log,
		Audit: func(ctx context.Context, to id.Node, a membership.Applicant) error {
			entry := audit.Entry{Action: audit.MachineGivenKeys, Name: a.Name, Detail: to.String()}
			return n.people.AuditLog().Record(ctx, people.Actor{Name: "node " + n.dir.Node.Short()}, entry)
		},
	}
	return membership.Inviter{
		Settings: n.sharedSettings(), SharesKeys: n.configCopy.SharesKeys, ReleaseKeys: sharing.ReleaseKeys,
		ClusterValues: func(v catalog.View) (map[string]string, error) {
			values, _, err := clusterconfig.ReadValues(v)
			return values, err
		},
	}
}
