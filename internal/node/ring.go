package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"grange/internal/lib/seal"
	"grange/internal/lib/textfile"
)

// openRing reads the keys that objects are encrypted with, if the node was given some.
func (n *node) openRing(ctx context.Context) error {
	path := n.c.EncryptionKeyFile
	if path == "" || n.awaitsKeyFile() {
		return nil
	}
	raw, err := textfile.ReadSecret(path)
	if err != nil {
		return fmt.Errorf("read the keys to encrypt with: %w; check encryption_key_file", err)
	}
	if err := n.apartFromData(path); err != nil {
		return err
	}
	ring, err := seal.ParseRing(raw)
	if err != nil {
		return fmt.Errorf("read the keys to encrypt with: %s: %w; write one key per line, as \"openssl rand -base64 32\" "+
			"prints them", path, err)
	}
	if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o007 != 0 {
		n.log.LogAttrs(ctx, slog.LevelWarn, "every user of this machine can read the keys that objects are encrypted with",
			slog.String("encryption_key_file", path))
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "objects are encrypted", slog.String("key", ring.IDs()[0].String()),
		slog.Int("older_keys", len(ring.IDs())-1))
	n.ring = ring
	return nil
}

// apartFromData refuses a key file that lies where the data lies, also by way of links: a disk that is stolen or thrown
// away would bring its key along.
func (n *node) apartFromData(path string) error {
	dirs := []string{n.c.DataDir}
	for _, d := range n.c.BlockDirs {
		dirs = append(dirs, d.Path)
	}
	file, err := realPath(path)
	if err != nil {
		return fmt.Errorf("find the keys to encrypt with: %w; check encryption_key_file", err)
	}
	for _, dir := range dirs {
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
