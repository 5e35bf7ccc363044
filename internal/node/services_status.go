package node

import (
	"grange/internal/admin"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// serviceStatus lists the services that are set up, as far as this node's settings and its replica of the catalog tell.
func (n *node) serviceStatus(s *admin.Status) []admin.ServiceStatus {
	atProviders, _ := n.providers.List() // an error has a finding of its own
	return health.NewServices(map[admin.ServiceName]bool{
		admin.StorageService:      true,
		admin.ListenerService:     true,
		admin.ReachabilityService: s.Whole != nil && s.Public.HasAddresses(),
		admin.NameService:         n.c.DNSListen != config.Off || len(atProviders) > 0,
		admin.CertificateService:  n.c.WebTLSListen != config.Off || n.cert != nil,
		admin.MailService:         n.c.HasMail(),
		admin.BackupService:       s.Backup != nil || s.BackupTarget != "",
		admin.AlertService:        n.alerts.HasTargets(),
	})
}
