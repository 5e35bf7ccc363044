package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
)

// Names in the data directory.
const (
	lockName     = "lock"
	keyName      = "node-key"
	identityName = "identity.json"
	metaName     = "meta"
	blocksName   = "blocks"
	tokenName    = "admin-token"
	runtimeName  = "runtime.json"
)

// DirError is the reason for which a data directory is refused, and what to do about it.
type DirError struct {
	Path   string
	Reason string
	Remedy string
}

// Error is one line for the operator.
func (e *DirError) Error() string {
	return fmt.Sprintf("data directory %s %s: %s", e.Path, e.Reason, e.Remedy)
}

// identity is who the node is, as the data directory keeps it in identity.json.
type identity struct {
	// Format is that of the cluster, as far as this node knows: programs that do not read it are refused.
	Format  uint32    `json:"format"`
	Node    string    `json:"node"`              // hash of the public key in node-key
	Cluster string    `json:"cluster,omitempty"` // 16 bytes in hexadecimal; empty until the node has joined or made one
	Created time.Time `json:"created"`
	// Ready says that the first start came to its end: from then on missing data is a fault and not a beginning.
	Ready bool `json:"ready"`
	// Disks are the block directories that the node has used.
	Disks []diskRecord `json:"disks,omitempty"`
	// Replica is the node's number in the system group; 0 for the node that made the cluster, until it is given one anew.
	Replica id.Replica `json:"replica,omitempty"`
	// KeyFile tells whether the directory was copied since: see keyFileMark.
	KeyFile string `json:"key_file,omitempty"`
	// Peers are the members that the node was told of when it joined, until its own catalog says more.
	Peers []membership.Peer `json:"peers,omitempty"`
	// EncryptionKeys are the ids of the keys that the node had at its last start, and KeyEpoch is as in
	// membership.SharedSettings. Both are written from format.Five on.
	EncryptionKeys []string `json:"encryption_keys,omitempty"`
	KeyEpoch       string   `json:"key_epoch,omitempty"`
}

type diskRecord struct {
	ID   string `json:"id"`
	Path string `json:"path"`
	// Draining says that the disk is to give its blocks to the others, and Drained that it has: then it need not be there
	// any more.
	Draining bool `json:"draining,omitempty"`
	Drained  bool `json:"drained,omitempty"`
}

// dataDir is the node's own directory, locked for this process.
type dataDir struct {
	path      string
	lock      *os.File
	identity  identity
	node      id.Node
	ring      *seal.Ring // seals the node's key; nil: it stands in the clear
	copied    bool       // since the node last used it
	keyFormat uint32     // the format of the cluster that settleKey has acted on; 0: none yet
	changes   sync.Mutex // of the identity, once the node's parts run
}

// openDataDir locks the directory and reads who the node is, or decides it at the first start. It refuses with a
// [DirError] what belongs to another node, to a newer program, or to a node whose identity is gone.
func openDataDir(path string, ring *seal.Ring) (*dataDir, error) {
	if err := makeDir(path); err != nil {
		return nil, &DirError{
			path, "cannot be made (" + err.Error() + ")",
			"make it for the user of grange, or name another with --data-dir",
		}
	}
	if err := closeDir(path); err != nil {
		return nil, err
	}
	lock, err := lockDir(path)
	if err != nil {
		return nil, err
	}
	d := &dataDir{path: path, lock: lock, ring: ring}
	if err := setStoreAside(path); err != nil {
		_ = lock.Close()
		return nil, &DirError{path, "has an unused store that cannot be moved (" + err.Error() + ")", "check the disk"}
	}
	if err := d.load(); err != nil {
		_ = lock.Close()
		return nil, err
	}
	mark := d.keyFileMark()
	d.copied = mark != "" && d.identity.KeyFile != "" && mark != d.identity.KeyFile
	if d.identity.Format < sealedKeyFormat {
		return d, nil // the cluster's format is not known yet: keepFormat settles the key
	}
	if err := d.settleKey(); err != nil {
		_ = lock.Close()
		return nil, &DirError{
			path, "has a " + keyName + " that cannot be sealed (" + err.Error() + ")",
			"check the disk and the rights of the file",
		}
	}
	return d, nil
}

// closeDir keeps other users of the machine out of a directory with data, whoever made it.
func closeDir(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	if err := os.Chmod(path, 0o700); err != nil {
		return &DirError{path, "is open to other users (" + err.Error() + ")", "say \"chmod 700\" as its owner"}
	}
	return nil
}

// lockDir takes the lock that keeps a second process out. The kernel gives it back when the process ends, however it
// does.
func lockDir(path string) (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(path, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, &DirError{
			path, "cannot be used (" + err.Error() + ")",
			"give it to the user of grange, or name another with --data-dir",
		}
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = lock.Close()
		return nil, &DirError{
			path, "is in use by another grange",
			"stop that one first, or name another directory with --data-dir",
		}
	}
	return lock, nil
}

func (d *dataDir) load() error {
	raw, err := os.ReadFile(d.file(identityName))
	if errors.Is(err, fs.ErrNotExist) {
		return d.create()
	}
	if err != nil {
		return &DirError{d.path, "cannot be read (" + err.Error() + ")", "check the disk and the rights of the file"}
	}
	if err := json.Unmarshal(raw, &d.identity); err != nil {
		return &DirError{d.path, "has a damaged " + identityName, "restore that file from a backup"}
	}
	return d.check()
}

// create makes an identity. The key is written first: a crash in between leaves a directory that is still new.
func (d *dataDir) create() error {
	if err := d.mustBeNew(); err != nil {
		return err
	}
	key, err := d.readKey()
	if errors.Is(err, fs.ErrNotExist) {
		key, err = d.createKey()
	}
	if err != nil {
		return err
	}
	d.node = nodeOf(key)
	d.identity = identity{Format: format.One, Node: d.node.String(), Created: time.Now().UTC()}
	return d.save()
}

// mustBeNew refuses a directory that holds data and no identity: to begin anew there could bury what is there.
func (d *dataDir) mustBeNew() error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch name := e.Name(); {
		case name == lockName, name == keyName, name == tokenName, name == "lost+found":
		case strings.HasPrefix(name, "."), strings.HasSuffix(name, ".toml"):
		case name == metaName, name == blocksName:
			return &DirError{
				d.path, "holds data but no " + identityName,
				"restore that file from a backup, or name an empty directory to begin anew",
			}
		default:
			return &DirError{
				d.path, fmt.Sprintf("is not empty (%s) and not grange's", name),
				"name an empty directory with --data-dir",
			}
		}
	}
	return nil
}

// check compares what the identity says with what is there.
func (d *dataDir) check() error {
	if d.identity.Format > format.Current {
		return &DirError{d.path, fmt.Sprintf("has format %d, newer than this program's %d", d.identity.Format,
			format.Current), "start it with the newer grange"}
	}
	key, err := d.readKey()
	if err != nil {
		return &DirError{
			d.path, "has no readable " + keyName + " (" + err.Error() + ")",
			"set encryption_key_file as it was, or restore that file from a backup",
		}
	}
	d.node = nodeOf(key)
	if d.identity.Node != d.node.String() {
		return &DirError{d.path, "belongs to node " + d.identity.Node + ", but its " + keyName + " is that of " +
			d.node.String(), "restore the key of this directory's node"}
	}
	if _, err := os.Stat(d.file(metaName)); d.identity.Ready && errors.Is(err, fs.ErrNotExist) {
		return &DirError{
			d.path, "has lost its metadata (" + metaName + " is missing)",
			"mount the disk that holds it; restore it if that disk is dead",
		}
	}
	return nil
}

func (d *dataDir) file(name string) string { return filepath.Join(d.path, name) }

func (d *dataDir) save() error {
	raw, err := json.MarshalIndent(d.identity, "", "  ")
	if err != nil {
		return err
	}
	return writeFile(d.file(identityName), append(raw, '\n'), 0o600)
}

// joined keeps what the node was told when it joined a cluster. From then on its metadata must be there.
func (d *dataDir) joined(w membership.Welcome) error {
	d.changes.Lock()
	defer d.changes.Unlock()
	d.identity.Cluster, d.identity.Replica, d.identity.Peers = hex.EncodeToString(w.Cluster[:]), w.Replica, w.Peers
	return d.save()
}

// systemReplica is the node's number in the system group; 0 for the first of the node that made the cluster.
func (d *dataDir) systemReplica() id.Replica {
	d.changes.Lock()
	defer d.changes.Unlock()
	return d.identity.Replica
}

// cluster is the cluster that the node belongs to; false while it has none.
func (d *dataDir) cluster() (c [16]byte, ok bool) {
	raw, err := hex.DecodeString(d.identity.Cluster)
	return c, err == nil && copy(c[:], raw) == len(c)
}

// join keeps the cluster that the node belongs to, and refuses another one than before.
func (d *dataDir) join(cluster [16]byte) error {
	text := hex.EncodeToString(cluster[:])
	if d.identity.Cluster == text {
		return nil
	}
	if d.identity.Cluster != "" {
		return &DirError{
			d.path, "belongs to cluster " + d.identity.Cluster + ", but its metadata to " + text,
			"restore the metadata of this directory's node",
		}
	}
	d.identity.Cluster = text
	return d.save()
}

// expectedDisks are the disks that must be there.
func (d *dataDir) expectedDisks() ([]disk.Disk, error) {
	disks := make([]disk.Disk, 0, len(d.identity.Disks))
	for _, r := range d.identity.Disks {
		if r.Drained {
			continue
		}
		diskID, err := disk.ParseID(r.ID)
		if err != nil {
			return nil, &DirError{d.path, "has a damaged " + identityName, "restore that file from a backup"}
		}
		disks = append(disks, disk.Disk{ID: diskID, Path: r.Path})
	}
	return disks, nil
}

// remember keeps the disks that the node uses now, and that its first start is behind it.
func (d *dataDir) remember(disks []disk.Disk) error {
	d.changes.Lock()
	defer d.changes.Unlock()
	records := make([]diskRecord, 0, len(disks))
	for _, k := range disks {
		now := diskRecord{ID: k.ID.String(), Path: k.Path}
		if i := slices.IndexFunc(d.identity.Disks, func(r diskRecord) bool { return r.ID == now.ID }); i >= 0 {
			now.Draining, now.Drained = d.identity.Disks[i].Draining, d.identity.Disks[i].Drained
		}
		records = append(records, now)
	}
	d.identity.Disks, d.identity.Ready = records, true
	return d.save()
}

// raiseFormat keeps older programs from starting here once the cluster has a format that they do not read.
func (d *dataDir) raiseFormat(cluster uint32) error {
	d.changes.Lock()
	defer d.changes.Unlock()
	if cluster <= d.identity.Format {
		return nil
	}
	before := d.identity.Format
	d.identity.Format = cluster
	err := d.save()
	if err != nil {
		d.identity.Format = before // so that the next call tries again
	}
	return err
}

// close gives the directory back.
func (d *dataDir) close() error {
	// Closing alone is not enough: a child that is just being started still holds a copy of the descriptor.
	return errors.Join(unix.Flock(int(d.lock.Fd()), unix.LOCK_UN), d.lock.Close())
}

const (
	plainKey      = "PRIVATE KEY"       // PKCS #8, RFC 5958
	sealedKey     = "GRANGE SEALED KEY" // the same within seal.Ring's SealSecret
	sealedKeyUsed = "node key"          // where it lies
)

func (d *dataDir) createKey() (ed25519.PrivateKey, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	return key, d.writeKey(key, d.ring != nil)
}

func (d *dataDir) writeKey(key ed25519.PrivateKey, sealed bool) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	b := pem.Block{Type: plainKey, Bytes: der}
	if sealed {
		b = pem.Block{Type: sealedKey, Bytes: d.ring.SealSecret(der, sealedKeyUsed)}
	}
	return writeFile(d.file(keyName), pem.EncodeToMemory(&b), 0o600)
}

func (d *dataDir) readKey() (ed25519.PrivateKey, error) {
	raw, err := os.ReadFile(d.file(keyName))
	if err != nil {
		return nil, err
	}
	b, _ := pem.Decode(raw)
	if b == nil {
		return nil, fmt.Errorf("%s is not PEM", keyName)
	}
	if b.Type == sealedKey {
		if d.ring == nil {
			return nil, errors.New("it is sealed, and encryption_key_file is not set")
		}
		if b.Bytes, err = d.ring.OpenSecret(b.Bytes, sealedKeyUsed); err != nil {
			return nil, fmt.Errorf("it is sealed with another encryption_key_file: %w", err)
		}
	}
	parsed, err := x509.ParsePKCS8PrivateKey(b.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", keyName, err)
	}
	key, ok := parsed.(ed25519.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s is not an Ed25519 key", keyName)
	}
	return key, nil
}

// nodeOf names the node that has the key: the beginning of the SHA-256 of its public key.
func nodeOf(key ed25519.PrivateKey) (n id.Node) {
	sum := sha256.Sum256(key.Public().(ed25519.PublicKey))
	copy(n[:], sum[:])
	return n
}
