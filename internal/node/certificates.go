package node

import (
	"crypto/x509"
	"fmt"

	"grange/internal/lib/textfile"
	"grange/internal/node/config"
	"grange/internal/node/endpoints"
	"grange/internal/web/certificates"
)

// openCertificates makes what has the certificates of sites and other programs. A node that does not speak TLS with
// visitors orders none, and only tells how they are.
func (n *node) openCertificates() error {
	o := certificates.Options{
		Catalog: n.catalog, Serves: n.certificateNames().Serves, Own: n.cert.Present, Now: n.clocks.Unconfirmed,
	}
	if n.c.WebTLSListen == config.Off {
		n.certificates = certificates.New(o)
		return nil
	}
	o.Email, o.Directory, o.Profile = n.c.ACMEEmail, n.c.ACMEDirectory, n.c.ACMEProfile
	o.Addresses, o.Events, o.Logger = n.ownAddresses().MemberAddresses, n.observer.CertificateEvents(), n.log
	o.Zones = n.dns
	if n.c.ACMECAFile != "" {
		more, err := textfile.Read(n.c.ACMECAFile)
		if err != nil {
			return fmt.Errorf("read acme.ca_file: %w", err)
		}
		if o.Roots, err = x509.SystemCertPool(); err != nil {
			o.Roots = x509.NewCertPool()
		}
		if !o.Roots.AppendCertsFromPEM(more) {
			return fmt.Errorf("acme.ca_file %s has no certificate: it must be in PEM", n.c.ACMECAFile)
		}
	}
	if o.Wildcards = n.c.ACMEWildcards; len(o.Wildcards) > 0 {
		server, err := readUpdateServer(n.c.ACMENameserver, n.c.ACMENameserverKeyFile)
		if err != nil {
			return fmt.Errorf("read acme.nameserver_key_file: %w", err)
		}
		o.DNS = server
	}
	n.certificates = certificates.New(o)
	n.run("certificates", n.certificates.Run)
	return nil
}

func (n *node) certificateNames() endpoints.CertificateNames {
	return endpoints.CertificateNames{
		Directory: n.urls, Routes: n.routes.Router, Zones: n.dns, Sites: n.sites, IsMailName: n.isMailName,
	}
}
