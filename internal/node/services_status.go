package node

import (
	"grange/internal/admin"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// serviceStatus lists the services that are set up, as far as this node's settings and its replica of the catalog tell.
func (n *node) serviceStatus(s *admin.Status) []health.ServiceStatus {
	atProviders, _ := n.providers.List() // an error has a finding of its own
	return health.NewServices(map[health.ServiceName]bool{
		health.StorageService:      true,
		health.ListenerService:     true,
		health.ReachabilityService: s.Whole != nil && s.Public.HasAddresses(),
		health.NameService:         n.c.DNSListen != config.Off || len(atProviders) > 0,
		health.CertificateService:  n.c.WebTLSListen != config.Off || n.cert != nil,
		health.MailService:         n.c.HasMail(),
		health.BackupService:       s.Backup != nil || s.BackupTarget != "",
		health.AlertService:        n.alerts.HasTargets(),
	})
}
