package node

import (
	"context"
	"slices"

	"grange/internal/admin/adminserver"
	"grange/internal/admin/upgradeadmin"
	"grange/internal/apps/clusterca"
	"grange/internal/apps/keyspace"
	"grange/internal/apps/lease"
	"grange/internal/apps/postgres"
	"grange/internal/association/books"
	"grange/internal/association/vote"
	"grange/internal/console/help"
	"grange/internal/dns/dnsprovider"
	"grange/internal/files/sftp"
	"grange/internal/identity/applogin"
	"grange/internal/identity/oidc"
	"grange/internal/identity/userdata"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/mailbox/junk"
	"grange/internal/mail/mailbox/migrate"
	"grange/internal/node/clusterconfig"
	"grange/internal/ops/alert"
	"grange/internal/ops/backup"
	"grange/internal/ops/keyrotation"
	"grange/internal/ops/secrets"
	"grange/internal/store/db"
)

// Kinds describes all kinds of stored data. The functions in it belong to no running node, and must not be called.
func Kinds() userdata.Kinds { return new(node).kinds() }

// declareKinds has the duties cover every kind, also those of the services that are off on this node.
func (n *node) declareKinds(context.Context) error {
	n.people.SetKinds(n.kinds())
	return nil
}

// kinds lists all kinds. A hand-over follows this order: a group gets its manager before its shares, and an address
// moves before the mail is copied.
func (n *node) kinds() userdata.Kinds {
	return slices.Concat(
		n.people.Kinds(), n.notifications.Kinds(), applogin.Kinds(),
		oidc.Kinds(oidc.Options{People: n.people, Store: n.store, Catalog: n.catalog, Now: n.clocks.NowOrLocal}),
		n.mta.Kinds(n.mailboxes), n.mailboxes.Kinds(migrate.WriteMboxes), filter.Kinds(n.mailboxes), migrate.Kinds(),
		n.mailPush.Kinds(n.mailboxes), junk.Kinds(), n.lists.Kinds(),
		n.calendars.Kinds(), n.push.Kinds(),
		n.files.Kinds(), n.files.SearchIndexes().Kinds(), n.thumbnails.Kinds(), sftp.Kinds(), n.sites.Kinds(),
		n.abuseBlocks.Kinds(),
		n.affairs.Kinds(), books.Kinds(), vote.New(n.affairs).Kinds(), help.Kinds(),
		n.certificates.Kinds(), n.dns.Kinds(), dnsprovider.Kinds(), adminserver.Kinds(n.store),
		clusterca.Kinds(), keyspace.Kinds(), lease.Kinds(), postgres.Kinds(), n.apps.Kinds(),
		alert.Kinds(), backup.Kinds(), keyrotation.Kinds(), clusterconfig.Kinds(), secrets.Kinds(),
		userdata.Kinds{clusterState},
	)
}

// clusterState is what the packages below the data layer keep in the catalog.
var clusterState = userdata.ClusterKind(userdata.Kind{
	Name: "cluster-state", Title: "Nodes and their layout",
	Storage: userdata.Storage{Settings: append([]db.Schema{
		userdata.Opaque("cluster/"), userdata.Opaque("expelled/"), userdata.Opaque("invitation/"),
		userdata.Opaque("applicant/"),
	}, upgradeadmin.Settings()...)},
	Export: userdata.ClusterConfiguration,
	Rotation: userdata.Secrets{{
		Name: "node-admin-tokens", Title: "each node's own token for the admin API",
		Manual: "Where an operator who has left could read the file admin-token, or where nodes share one token, " +
			"delete the file or change the setting, and restart the node.",
	}},
})
