package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ClusterCopyName is the file in the data directory that holds the [ClusterCopy].
const ClusterCopyName = "cluster-settings.json"

const clusterCopyVersion = 1

// ClusterCopy is what a node has received from its cluster. It is read at a start, which therefore needs no majority.
type ClusterCopy struct {
	// Values are the cluster-wide settings by path, as [Config.Text] writes them.
	Values map[string]string `json:"values,omitempty"`
	// KeyFile is where the node has stored the encryption keys that it was given when it joined.
	KeyFile string `json:"key_file,omitempty"`
}

type clusterCopyFile struct {
	Version int `json:"version"`
	ClusterCopy
}

// Encode returns the content of the file.
func (c ClusterCopy) Encode() []byte {
	raw, _ := json.MarshalIndent(clusterCopyFile{clusterCopyVersion, c}, "", "  ") // strings always encode
	return append(raw, '\n')
}

// readClusterCopy returns an empty copy where there is none, and to users who may not look into the data directory.
func readClusterCopy(dataDir string) (ClusterCopy, error) {
	path := filepath.Join(dataDir, ClusterCopyName)
	raw, err := os.ReadFile(path)
	if dataDir == "" || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return ClusterCopy{}, nil
	}
	if errors.Is(err, fs.ErrPermission) {
		if _, closed := os.Stat(path); closed != nil {
			return ClusterCopy{}, nil //nolint:nilerr // a node with such a directory is refused when it opens it
		}
	}
	var file clusterCopyFile
	if err == nil {
		err = json.Unmarshal(raw, &file)
	}
	if err == nil && file.Version != clusterCopyVersion {
		err = fmt.Errorf("it has version %d, this program knows %d", file.Version, clusterCopyVersion)
	}
	if err != nil {
		return ClusterCopy{}, fmt.Errorf("config: read %s: %w; remove it, and the node fetches the cluster's settings "+
			"again. If the node was given its keys when it joined, set encryption_key_file", path, err)
	}
	return file.ClusterCopy, nil
}

// Reload returns what the next start would load. With stored, it takes that in the place of the data directory's copy.
func (l *Loaded) Reload(stored *ClusterCopy) (*Loaded, error) {
	if info, err := os.Stat(l.File); err == nil && !info.Mode().IsRegular() { // a pipe can be read only once
		return l.withCopy(stored)
	}
	sources := l.sources
	sources.Cluster = stored
	return Load(sources)
}

// withCopy is WithCluster, for the data directory's copy if stored is nil.
func (l *Loaded) withCopy(stored *ClusterCopy) (*Loaded, error) {
	if stored != nil {
		return l.WithCluster(*stored)
	}
	read, err := readClusterCopy(l.DataDir)
	if err != nil {
		return nil, err
	}
	return l.WithCluster(read)
}

// KeyDir is the directory for keys that the program stores itself: "keys" beside the settings file, else beside where
// the user's settings would be. It is empty if there is no such place.
func (l *Loaded) KeyDir() string {
	getenv := lookup(l.sources.Environ)
	info, err := os.Stat(l.File)
	switch {
	case err == nil && info.Mode().IsRegular():
		return KeyDirBeside(l.File)
	case getenv("XDG_CONFIG_HOME") != "":
		return filepath.Join(getenv("XDG_CONFIG_HOME"), "grange", "keys")
	case l.sources.UID == 0 || getenv("STATE_DIRECTORY") != "":
		return KeyDirBeside(SystemFile)
	case getenv("HOME") != "":
		return filepath.Join(getenv("HOME"), ".config", "grange", "keys")
	}
	return ""
}

// KeyDirBeside is the directory for keys that goes with a settings file.
func KeyDirBeside(file string) string {
	dir := filepath.Join(filepath.Dir(file), "keys")
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return dir
}
