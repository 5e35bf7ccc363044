// Package keyfile reads the cluster's encryption keys from a node's key file, and stores those that a joining node is
// sent. It refuses a file that lies with the data.
package keyfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"grange/internal/cluster/diskspace"
	"grange/internal/lib/atomicfile"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/lib/textfile"
)

// Name is what a key file in Location.DefaultDir is called.
const Name = "encryption-keys"

// Location is where a node's key file is, and where it must not be.
type Location struct {
	// Path is the setting encryption_key_file; empty: it is not set.
	Path string
	// DefaultDir takes the keys that a node is sent if Path is empty; empty: there is none.
	DefaultDir string
	// DataDirs are the data directory and the block directories.
	DataDirs []string
}

// Missing reports that there is no file at Path.
func (l Location) Missing() bool {
	_, err := os.Lstat(l.Path)
	return errors.Is(err, fs.ErrNotExist)
}

// Read reads the keys that objects are encrypted with from Path.
func (l Location) Read(ctx context.Context, log *slog.Logger) (*seal.Ring, error) {
	path := l.Path
	raw, err := textfile.ReadSecret(path)
	if err != nil {
		return nil, fmt.Errorf("read the keys to encrypt with: %w; check encryption_key_file", err)
	}
	if err := l.apartFromData(path); err != nil {
		return nil, err
	}
	ring, err := seal.ParseRing(raw)
	if err != nil {
		return nil,
			fmt.Errorf("read the keys to encrypt with: %s: %w; write one key per line, as \"openssl rand -base64 32\" "+
				"prints them", path, err)
	}
	if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o007 != 0 {
		log.LogAttrs(ctx, slog.LevelWarn, "every user of this machine can read the keys that objects are encrypted with",
			slog.String("encryption_key_file", path))
	}
	log.LogAttrs(ctx, slog.LevelInfo, "objects are encrypted", slog.String("key", ring.IDs()[0].String()),
		slog.Int("older_keys", len(ring.IDs())-1))
	return ring, nil
}

// Place is the file in which a joining node would store the cluster's keys.
func (l Location) Place() (string, error) {
	path := l.Path
	if path == "" && l.DefaultDir == "" {
		return "", errors.New("there is neither a settings file nor a home directory")
	}
	if path == "" {
		path = filepath.Join(l.DefaultDir, Name)
	}
	parent := diskspace.NearestExisting(filepath.Dir(path))
	if err := unix.Access(parent, unix.W_OK); err != nil {
		return "", fmt.Errorf("write into %s: %w", parent, err)
	}
	return path, l.apartFromData(parent)
}

// Store writes the keys that came with a welcome, and returns the file. It overwrites no other keys.
func (l Location) Store(text []byte, self id.Node) (string, error) {
	if _, err := seal.ParseRing(text); err != nil {
		return "", err
	}
	path, err := l.Place()
	if err != nil {
		return "", err
	}
	if old, err := os.ReadFile(path); !errors.Is(err, fs.ErrNotExist) && !bytes.Equal(old, text) {
		path += "-" + self.Short() // the file is that of another cluster's node on this machine
	}
	if err := atomicfile.MakeDir(filepath.Dir(path)); err != nil {
		return "", err
	}
	return path, atomicfile.Write(path, text, 0o600)
}

// apartFromData refuses a key file that lies where the data lies, also by way of links: a disk that is stolen or thrown
// away would bring its key along.
func (l Location) apartFromData(path string) error {
	file, err := realPath(path)
	if err != nil {
		return fmt.Errorf("find the keys to encrypt with: %w; check encryption_key_file", err)
	}
	for _, dir := range l.DataDirs {
		real, err := realPath(dir)
		if err != nil {
			continue // it is made, or refused, when it is opened; nothing can lie in it yet
		}
		rel, err := filepath.Rel(real, file)
		if err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator)) {
			return fmt.Errorf("encryption_key_file %s lies in %s: keep it outside, keys that lie with what they encrypt "+
				"protect nothing", path, dir)
		}
	}
	return nil
}

// realPath is an absolute path without links.
func realPath(path string) (string, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(abs)
}
