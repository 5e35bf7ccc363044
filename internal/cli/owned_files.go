package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Commands often run as root and the node as a user of its own, so the files that they write for it need an owner.

// ownLike gives a file the owner and the group of another. Only root can; other users' files stay their own.
func ownLike(model fs.FileInfo, chown func(uid, gid int) error) error {
	stat, ok := model.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 {
		return nil
	}
	return chown(int(stat.Uid), int(stat.Gid))
}

// createSecretFile writes a new file that only the owner of the data directory can read, and makes its directory if
// needed. Without a data directory the owner is that of the file's directory. It never replaces a file.
func createSecretFile(path string, content []byte, dataDir string) error {
	return writeSecretFile(path, content, dataDir, os.Link)
}

// writeSecretFile is createSecretFile with the call that gives the complete file its name.
func writeSecretFile(path string, content []byte, dataDir string, publish func(from, to string) error) error {
	dir := filepath.Dir(path)
	_, missing := os.Stat(dir)
	if err := errors.Join(os.MkdirAll(filepath.Dir(dir), 0o755), os.MkdirAll(dir, 0o700)); err != nil {
		return fmt.Errorf("make the directory of %s: %w", path, err)
	}
	owner, err := os.Stat(dataDir)
	if err != nil {
		owner, err = os.Stat(dir)
	}
	if err == nil && missing != nil {
		err = ownLike(owner, func(uid, gid int) error { return os.Lchown(dir, uid, gid) })
	}
	if err == nil {
		err = writeDurably(path, content, 0o600, owner, publish)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// writeDurably writes a file under a temporary name, publishes it, and syncs both. owner may be nil.
func writeDurably(
	path string, content []byte, mode fs.FileMode, owner fs.FileInfo, publish func(from, to string) error,
) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".new-"+filepath.Base(path)+"-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }() // it is gone after a rename
	_, err = f.Write(content)
	if err == nil && owner != nil {
		err = ownLike(owner, f.Chown)
	}
	if err := errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := publish(f.Name(), path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
