package datadir

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"grange/internal/lib/atomicfile"
	"grange/internal/lib/textfile"
	"grange/internal/node/config"
)

// ErrNotRunning reports a data directory in which no node runs.
var ErrNotRunning = errors.New("node: not running")

// Runtime is where a running node can be reached.
type Runtime struct {
	Admin    string            `json:"admin"`    // URL
	S3       string            `json:"s3"`       // URL; empty: off
	Services map[string]string `json:"services"` // URLs of all services that are on, by name
	PID      int               `json:"pid"`
	Started  time.Time         `json:"started"`
}

// ReadRuntime tells where the node of a data directory can be reached; ErrNotRunning if it was stopped. After a crash
// the answer is that of the node that crashed.
func ReadRuntime(dataDir string) (r Runtime, err error) {
	raw, err := os.ReadFile(filepath.Join(dataDir, RuntimeName))
	if errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("%w in %s: start it with \"grange server\", or name another with --data-dir or --admin",
			ErrNotRunning, dataDir)
	}
	if err != nil {
		return r, fmt.Errorf("find the node: %w", err)
	}
	if err := json.Unmarshal(raw, &r); err != nil {
		return r, fmt.Errorf("find the node: %s: %w", filepath.Join(dataDir, RuntimeName), err)
	}
	return r, nil
}

// WriteRuntime writes what ReadRuntime reads.
func (d *Dir) WriteRuntime(r Runtime) error {
	raw, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.Write(d.File(RuntimeName), append(raw, '\n'), 0o644)
}

// ReadToken is the admin token that the settings name: that of the environment, of the file, or of the data directory.
func ReadToken(l *config.Loaded) (string, error) {
	if l.AdminToken != "" {
		return l.AdminToken, nil
	}
	path := l.AdminTokenFile
	if path == "" {
		path = filepath.Join(l.DataDir, TokenName)
	}
	raw, err := textfile.ReadSecret(path)
	if err != nil {
		return "", fmt.Errorf("read the admin token: %w; give it with --admin-token-file or GRANGE_ADMIN_TOKEN", err)
	}
	token := strings.TrimSpace(string(raw))
	if token == "" {
		return "", fmt.Errorf("the admin token in %s is empty: write one into it, or remove the file to have one made", path)
	}
	return token, nil
}

// EnsureToken is ReadToken, and makes the token of the data directory when there is none.
func (d *Dir) EnsureToken(l *config.Loaded) (string, error) {
	if l.AdminToken == "" && l.AdminTokenFile == "" {
		if _, err := os.Stat(d.File(TokenName)); errors.Is(err, fs.ErrNotExist) {
			if err := atomicfile.Write(d.File(TokenName), []byte(rand.Text()+"\n"), 0o600); err != nil {
				return "", err
			}
		}
	}
	return ReadToken(l)
}
