package node

import (
	"time"

	"grange/internal/ops/health"
)

// certificateFileFindings tell that clients refuse the certificate, or soon will.
func (n *node) certificateFileFindings(now time.Time) []health.Finding {
	c := n.cert
	if c == nil {
		return nil
	}
	loaded, _ := c.Get(nil)
	return health.CheckCertificateFile(c.CertFile, loaded.Leaf.NotAfter, now)
}
