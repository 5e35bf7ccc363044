package node

import (
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/mail/mta"
	"grange/internal/netx/route"
	"grange/internal/web/hostname"
	"grange/internal/web/site"
)

// hostnames is the registry of the names of all services.
func (n *node) hostnames() hostname.Registry {
	own := []string{n.c.K2VDomain, n.c.DAVDomain}
	if n.c.ConsoleDomain != "" {
		own = append(own, n.c.ConsoleDomain, n.contentHost())
	}
	return hostname.Registry{
		hostname.Fixed(hostname.Service, own...), hostname.Subtrees(hostname.Service, n.c.S3RootDomains...),
		hostname.Fixed(hostname.MailServer, n.c.MailHost), mta.NameHolders, site.DomainHolders, routeHolders,
	}
}

// routeHolders is the hostname.Source of the routes of the reverse proxy.
func routeHolders(v catalog.View, name string) (all []hostname.Holder, _ error) {
	uses := [2]hostname.Use{hostname.Route, hostname.Wildcard}
	for i, host := range route.Names(name) {
		_, err := v.Setting(route.Setting(host))
		if err == nil {
			all = append(all, hostname.Holder{Name: name, Use: uses[i]})
		} else if !errors.Is(err, catalog.ErrNotFound) {
			return nil, err
		}
	}
	return all, nil
}
