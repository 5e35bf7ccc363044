package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/diskspace"
	"grange/internal/cluster/membership"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/atomicfile"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/datadir"
)

// KeyFileName is what a key file in config.Loaded.KeyDir is called.
const KeyFileName = "encryption-keys"

// inviter is what this node tells those that join by its invitations.
func (n *node) inviter() membership.Inviter {
	return membership.Inviter{
		Settings: n.sharedSettings(), SharesKeys: n.sharesKeys, ReleaseKeys: n.releaseKeys,
		ClusterValues: func(v catalog.View) (map[string]string, error) {
			values, _, err := clusterconfig.ReadValues(v)
			return values, err
		},
	}
}

// sharesKeys reports cluster.share_key. The cluster's value is taken from v, so that turning it off holds at once.
func (n *node) sharesKeys(v catalog.View) bool {
	if n.o.Loaded.Origin("cluster.share_key").Local() {
		return n.c.ShareKey
	}
	values, _, err := clusterconfig.ReadValues(v)
	return err == nil && values["cluster.share_key"] == "true"
}

// releaseKeys returns the text of the key file, once the audit log says who gets it.
func (n *node) releaseKeys(ctx context.Context, to id.Node, a membership.Applicant) ([]byte, error) {
	if n.state.Err() != nil {
		return nil, membership.ErrWaiting // the audit log is not open, and the applicant asks again
	}
	entry := audit.Entry{Action: audit.MachineGivenKeys, Name: a.Name, Detail: to.String()}
	if err := n.people.AuditLog().Record(ctx, people.Actor{Name: "node " + n.dir.Node.Short()}, entry); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the encryption keys are not sent yet: the audit log cannot be written",
			slog.String("node", to.Short()), slog.Any("error", err))
		return nil, membership.ErrWaiting
	}
	n.log.LogAttrs(ctx, slog.LevelWarn, "the encryption keys were sent to a node that was accepted",
		slog.String("node", to.Short()), slog.String("address", a.Address))
	return n.ring.FileText(), nil
}

// awaitsKeyFile reports that encryption_key_file does not exist on a node that has yet to join, and may get it then.
func (n *node) awaitsKeyFile() bool {
	if _, err := os.Lstat(n.c.EncryptionKeyFile); n.c.Join == "" || !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	var known datadir.Identity
	raw, err := os.ReadFile(filepath.Join(n.c.DataDir, datadir.IdentityName))
	return errors.Is(err, fs.ErrNotExist) || err == nil && json.Unmarshal(raw, &known) == nil && known.Cluster == ""
}

// placeForKeys is the file in which a joining node would store the cluster's keys.
func (n *node) placeForKeys() (string, error) {
	path := n.c.EncryptionKeyFile
	if path == "" && n.o.Loaded.KeyDir() == "" {
		return "", errors.New("there is neither a settings file nor a home directory")
	}
	if path == "" {
		path = filepath.Join(n.o.Loaded.KeyDir(), KeyFileName)
	}
	parent := diskspace.NearestExisting(filepath.Dir(path))
	if err := unix.Access(parent, unix.W_OK); err != nil {
		return "", fmt.Errorf("write into %s: %w", parent, err)
	}
	return path, n.apartFromData(parent)
}

// storeKeys writes the keys that came with a welcome, and returns the file. It overwrites no other keys.
func (n *node) storeKeys(text []byte) (string, error) {
	if _, err := seal.ParseRing(text); err != nil {
		return "", err
	}
	path, err := n.placeForKeys()
	if err != nil {
		return "", err
	}
	if old, err := os.ReadFile(path); !errors.Is(err, fs.ErrNotExist) && !bytes.Equal(old, text) {
		path += "-" + n.dir.Node.Short() // the file is that of another cluster's node on this machine
	}
	if err := atomicfile.MakeDir(filepath.Dir(path)); err != nil {
		return "", err
	}
	return path, atomicfile.Write(path, text, 0o600)
}

// takeWelcome stores the keys and the cluster-wide settings of a welcome, and reports whether the node has to start
// again to use them. It comes before the node records that it has joined: after a crash it asks again.
func (n *node) takeWelcome(ctx context.Context, w membership.Welcome) (restart bool, err error) {
	c := n.configCopy
	if len(w.Keys) > 0 && n.ring == nil {
		path, err := n.storeKeys(w.Keys)
		if err != nil {
			return false, fmt.Errorf("join: store the cluster's encryption keys: %w", err)
		}
		if err := c.StoreKeyFile(path); err != nil {
			return false, err
		}
		n.log.LogAttrs(ctx, slog.LevelWarn, "the cluster's encryption keys were stored", slog.String("file", path))
	}
	if err := c.StoreValues(ctx, w.Values); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the cluster-wide settings cannot be used on this node", slog.Any("error", err))
	}
	next, err := c.Next()
	if err != nil {
		return false, err
	}
	return n.ring == nil && next.EncryptionKeyFile != "" || len(n.c.RestartNeeded(&next.Config)) > 0, nil
}
