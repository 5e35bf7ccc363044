package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/textfile"
)

// certificate is a pair of files that may be replaced while the node runs.
type certificate struct {
	certFile, keyFile string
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

// openCertificate loads the pair; nil when none is configured.
func openCertificate(certFile, keyFile string, log *slog.Logger) (*certificate, error) {
	if certFile == "" {
		return nil, nil //nolint:nilnil // no certificate is a valid configuration
	}
	c := &certificate{certFile: certFile, keyFile: keyFile, log: log}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.loadLocked(); err != nil {
		return nil, fmt.Errorf("load the certificate: %w; check tls.cert_file and tls.key_file", err)
	}
	return c, nil
}

// get is the present certificate. A new pair that cannot be loaded leaves the old one in place.
func (c *certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.mu.checked) > recheck {
		if err := c.loadLocked(); err != nil {
			c.log.LogAttrs(context.Background(), slog.LevelWarn, "new certificate cannot be used", slog.Any("error", err))
		}
	}
	return c.mu.loaded, nil
}

// certificateLeft is how long before its end a certificate is a problem. Those that live for days are renewed sooner.
const certificateLeft = 48 * time.Hour

// findings tell that clients refuse the certificate, or soon will.
func (c *certificate) findings(now time.Time) []admin.Finding {
	if c == nil {
		return nil
	}
	loaded, _ := c.get(nil)
	end := loaded.Leaf.NotAfter
	switch {
	case now.After(end):
		return []admin.Finding{admin.Found(admin.Critical, "certificate-file.expired", c.certFile,
			end.Format(time.DateOnly)).About(c.certFile).Advise("do.renew")}
	case end.Sub(now) < certificateLeft:
		return []admin.Finding{admin.Found(admin.Degraded, "certificate-file.expires", c.certFile,
			end.UTC().Format("2006-01-02 15:04 MST")).About(c.certFile).Advise("do.renew")}
	}
	return nil
}

func (c *certificate) loadLocked() error {
	c.mu.checked = time.Now()
	info, err := os.Stat(c.certFile)
	if err != nil {
		return err
	}
	if c.mu.loaded != nil && info.ModTime().Equal(c.mu.modified) {
		return nil
	}
	chain, err := textfile.Read(c.certFile)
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
