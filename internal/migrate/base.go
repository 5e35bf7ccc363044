package migrate

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"grange/internal/lib/textfile"
)

// Base is the directory of a plan file, against which the plan's relative paths are resolved.
type Base string

// Path resolves a path of the plan.
func (b Base) Path(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(string(b), path)
}

// ReadSecret returns the password or token in a file that the plan names, such as in password_file. Secrets never
// stand in the plan itself.
func (b Base) ReadSecret(path string) (string, error) {
	if path == "" {
		return "", errors.New("no file is named")
	}
	resolved := b.Path(path)
	if _, err := os.Stat(resolved); errors.Is(err, os.ErrNotExist) && filepath.Dir(path) == "." {
		// The value may be the secret itself, so it is not repeated.
		return "", fmt.Errorf("there is no such file in %s: name a file that holds the secret", b)
	}
	text, err := textfile.ReadSecret(resolved)
	if err != nil {
		return "", err
	}
	secret := strings.Trim(string(text), "\n")
	if strings.TrimSpace(secret) == "" {
		return "", fmt.Errorf("%s is empty", resolved)
	}
	return secret, nil
}

// Security holds the settings that every source on the network has. A source's Config embeds it.
type Security struct {
	// CAFile has the certificates, in PEM, that the source's certificate is checked against instead of the system's.
	CAFile string `toml:"ca_file,omitempty"`
	// AllowPlaintext permits a connection without TLS to a host other than this machine.
	AllowPlaintext bool `toml:"allow_plaintext,omitempty"`
}

// TLSConfig returns the client configuration for the source.
func (s Security) TLSConfig(base Base) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.CAFile == "" {
		return config, nil
	}
	pem, err := textfile.Read(base.Path(s.CAFile))
	if err != nil {
		return nil, fmt.Errorf("ca_file: %w", err)
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("ca_file: %s has no certificate in PEM", s.CAFile)
	}
	return config, nil
}

// CheckPlaintext returns an error unless credentials may be sent to host, which has no port, without TLS.
func (s Security) CheckPlaintext(host string) error {
	address, err := netip.ParseAddr(host)
	if s.AllowPlaintext || host == "localhost" || err == nil && address.IsLoopback() {
		return nil
	}
	return fmt.Errorf("the connection to %s would not be encrypted: use TLS, or set allow_plaintext = true", host)
}
