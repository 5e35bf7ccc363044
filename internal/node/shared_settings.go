package node

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"grange/internal/admin"
	"grange/internal/cluster/membership"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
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
	return &membership.SharedSettings{Keys: datadir.KeyIDs(n.ring), KeyEpoch: n.dir.KeyEpoch(), Values: values}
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

// memberSettings are the shared settings of every member that is not blocked, by node id. The value is nil for a node
// that did not answer or runs an older program.
type memberSettings map[string]*membership.SharedSettings

// askSettings asks all members for their shared settings.
func (n *node) askSettings(ctx context.Context) memberSettings {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s := n.members.State()
	all := memberSettings{n.dir.Node.String(): n.sharedSettings()}
	var mu sync.Mutex
	var wait sync.WaitGroup
	for member := range s.Nodes {
		if member == n.dir.Node || s.Expelled(member) {
			continue
		}
		wait.Go(func() {
			settings := n.askNode(ctx, member, false).own.Settings
			mu.Lock()
			defer mu.Unlock()
			all[member.String()] = settings
		})
	}
	wait.Wait()
	return all
}

// answered lists the ids of the nodes whose settings are known, sorted.
func (m memberSettings) answered() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(node string) bool { return m[node] == nil })
}

// keyFindings names each node that cannot decrypt what another one writes.
func (m memberSettings) keyFindings() (all []admin.Finding) {
	nodes := m.answered()
	for _, node := range nodes {
		if i := slices.IndexFunc(nodes, func(other string) bool { return !m[node].CanRead(m[other]) }); i >= 0 {
			f := health.Found(admin.Degraded, "key-missing", m[nodes[i]].WriteKey(), health.ShortID(nodes[i]))
			f.Node = node
			all = append(all, f.Advise("do.same-key"))
		}
	}
	return all
}

// warnings names each setting on which two nodes disagree, once.
func (m memberSettings) warnings() (all []admin.Finding) {
	nodes, seen := m.answered(), map[string]bool{}
	for i, node := range nodes {
		for _, other := range nodes[i+1:] {
			for _, name := range m[node].Differences(m[other]) {
				if !seen[name] {
					all = append(all, health.Found(admin.Healthy, "setting-differs", name,
						strconv.Quote(m[node].Values[name]), health.ShortID(node),
						strconv.Quote(m[other].Values[name]), health.ShortID(other)).About(name).Advise("do.same-setting"))
				}
				seen[name] = true
			}
		}
	}
	return all
}

// shortIDs joins the ids of nodes for a sentence.
func shortIDs(nodes []string) string {
	short := make([]string, len(nodes))
	for i, node := range nodes {
		short[i] = health.ShortID(node)
	}
	return strings.Join(short, ", ")
}
