package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"grange/internal/lib/atomicfile"
	"grange/internal/node/config"
)

// BackupsName is the folder in which a node remembers what the targets of its backups hold. It can be removed while the
// node is down.
const BackupsName = "backups"

// A package starts the node when it is installed, so a machine that is to join has made a store of its own by then.
// That store is moved into a folder of the data directory, and nothing of it is deleted.
const (
	// ReplaceMarkName holds the name of that folder from the decision until the move is complete.
	ReplaceMarkName = ".replace-store"
	ReplacedPrefix  = ".unused-store-"
)

// isReplacedStore reports whether an entry of the data directory is such a folder. The directory is then known to be
// grange's, whatever else has been put there since the first start.
func isReplacedStore(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), ReplacedPrefix) }

// setStoreAside carries out what ReplaceStore decided. It may be interrupted at any point, and goes on at the next
// start. The caller holds the directory's lock.
func setStoreAside(dir string) error {
	mark := filepath.Join(dir, ReplaceMarkName)
	name, err := os.ReadFile(mark)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	folder := filepath.Join(dir, filepath.Base(string(name)))
	if err := atomicfile.MakeDir(folder); err != nil {
		return err
	}
	for _, entry := range []string{
		MetaName, BlocksName, BackupsName, KeyName, RuntimeName, ReachabilityName, config.ClusterCopyName, IdentityName,
	} {
		err := os.Rename(filepath.Join(dir, entry), filepath.Join(folder, entry))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := errors.Join(atomicfile.SyncDir(folder), atomicfile.SyncDir(dir)); err != nil {
		return err
	}
	if err := os.Remove(mark); err != nil {
		return err
	}
	return atomicfile.SyncDir(dir)
}
