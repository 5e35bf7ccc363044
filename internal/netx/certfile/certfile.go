// Package certfile serves a TLS certificate from a pair of files, and reloads it when they change.
package certfile

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"grange/internal/lib/textfile"
)

// Pair is a pair of files that may be replaced while the node runs.
type Pair struct {
	CertFile, keyFile string
	log               *slog.Logger

	mu struct {
		sync.Mutex
		loaded   *tls.Certificate
		modified time.Time // of the certificate's file when it was loaded
		checked  time.Time
	}
}

// recheck is how often the files are looked at.
const recheck = 10 * time.Second

// Open loads the pair; nil when none is configured.
func Open(certFile, keyFile string, log *slog.Logger) (*Pair, error) {
	if certFile == "" {
		return nil, nil //nolint:nilnil // no certificate is a valid configuration
	}
	c := &Pair{CertFile: certFile, keyFile: keyFile, log: log}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.loadLocked(); err != nil {
		return nil, fmt.Errorf("load the certificate: %w; check tls.cert_file and tls.key_file", err)
	}
	return c, nil
}

// Get is the present certificate. A new pair that cannot be loaded leaves the old one in place.
func (c *Pair) Get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.mu.checked) > recheck {
		if err := c.loadLocked(); err != nil {
			c.log.LogAttrs(context.Background(), slog.LevelWarn, "new certificate cannot be used", slog.Any("error", err))
		}
	}
	return c.mu.loaded, nil
}

func (c *Pair) loadLocked() error {
	c.mu.checked = time.Now()
	info, err := os.Stat(c.CertFile)
	if err != nil {
		return err
	}
	if c.mu.loaded != nil && info.ModTime().Equal(c.mu.modified) {
		return nil
	}
	chain, err := textfile.Read(c.CertFile)
	if err != nil {
		return err
	}
	key, err := textfile.ReadSecret(c.keyFile)
	if err != nil {
		return fmt.Errorf("tls.key_file: %w", err)
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return err
	}
	c.mu.loaded, c.mu.modified = &pair, info.ModTime()
	return nil
}

// Present is the operator's certificate; nil: there is none.
func (c *Pair) Present() *tls.Certificate {
	if c == nil {
		return nil
	}
	loaded, _ := c.Get(nil)
	return loaded
}
