package node

import (
	"time"

	"grange/internal/admin"
	"grange/internal/ops/health"
)

// certificateLeft is how long before its end a certificate is a problem. Those that live for days are renewed sooner.
const certificateLeft = 48 * time.Hour

// certificateFileFindings tell that clients refuse the certificate, or soon will.
func (n *node) certificateFileFindings(now time.Time) []admin.Finding {
	c := n.cert
	if c == nil {
		return nil
	}
	loaded, _ := c.Get(nil)
	end := loaded.Leaf.NotAfter
	switch {
	case now.After(end):
		return []admin.Finding{health.Found(admin.Critical, "certificate-file.expired", c.CertFile,
			end.Format(time.DateOnly)).About(c.CertFile).Advise("do.renew")}
	case end.Sub(now) < certificateLeft:
		return []admin.Finding{health.Found(admin.Degraded, "certificate-file.expires", c.CertFile,
			end.UTC().Format("2006-01-02 15:04 MST")).About(c.CertFile).Advise("do.renew")}
	}
	return nil
}
