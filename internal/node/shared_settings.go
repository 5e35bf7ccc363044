package node

import (
	"context"
	"log/slog"
	"sync"

	"grange/internal/cluster/membership"
	"grange/internal/lib/seal"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// sharedSettings are this node's settings that must agree with those of the others.
func (n *node) sharedSettings() *membership.SharedSettings {
	c := &n.c
	values := map[string]string{"alert.delay": c.AlertDelay.String()}
	for _, s := range []struct {
		name, value string
		on          bool
	}{
		{"s3.region", c.Region, c.S3Listen != config.Off},
		{"ldap.base", c.LDAPBase, c.LDAPListen != config.Off || c.LDAPTLSListen != config.Off},
		{"mail.host", c.MailHost, c.HasMail()},
		{"web.domain", c.WebDomain, c.WebListen != config.Off || c.WebTLSListen != config.Off},
		{"console.domain", c.ConsoleDomain, c.ConsoleDomain != "" || c.ConsoleListen != config.Off},
		{"dav.domain", c.DAVDomain, c.DAVDomain != ""},
		{"acme.email", c.ACMEEmail, c.WebTLSListen != config.Off},
	} {
		if s.on {
			values[s.name] = s.value
		}
	}
	return &membership.SharedSettings{Keys: seal.KeyIDs(n.ring), KeyEpoch: n.dir.KeyEpoch(), Values: values}
}

// warnOfDifferences logs the settings in which a node that has just joined differs from the one that invited it.
func (n *node) warnOfDifferences(ctx context.Context, inviter *membership.SharedSettings) {
	if inviter == nil {
		return
	}
	own := n.sharedSettings()
	for _, name := range own.Differences(inviter) {
		n.log.LogAttrs(ctx, slog.LevelWarn, "a setting differs from the cluster's: give all nodes the same",
			slog.String("setting", name), slog.String("here", own.Values[name]),
			slog.String("cluster", inviter.Values[name]))
	}
}

// askSettings asks all members for their shared settings.
func (n *node) askSettings(ctx context.Context) health.MemberSettings {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s := n.members.State()
	all := health.MemberSettings{n.dir.Node.String(): n.sharedSettings()}
	var mu sync.Mutex
	var wait sync.WaitGroup
	for member := range s.Nodes {
		if member == n.dir.Node || s.Expelled(member) {
			continue
		}
		wait.Go(func() {
			settings := n.askNode(ctx, member, false).Report.Settings
			mu.Lock()
			defer mu.Unlock()
			all[member.String()] = settings
		})
	}
	wait.Wait()
	return all
}
