package lint

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// areas are the folders below internal/, from the top. A package imports only from its own area and from later ones.
const areas = "lint cli migrate node console admin ops dns association calendar mail files apps s3 web identity " +
	"netx store cluster raft lib"

// tier is one layer across the areas. A package belongs to the tier that lists its nearest directory.
type tier struct {
	name     string
	packages string // from the root of the module, or from internal/
	// apart: the packages do not know each other.
	apart bool
	// callsStore: of what is below the store, the packages use the vocabulary only.
	callsStore bool
}

// house is docs/develop/architecture.md as a table, from the top. Imports point down only: what is needed from above
// comes as an option, an interface or an event, and internal/node connects the two.
var house = []tier{
	{name: "commands", packages: "cmd cli test"},
	{name: "clients of the admin API", packages: "migrate"},
	{
		name: "wiring",
		packages: "node admin/clusteradmin admin/backupadmin admin/workeradmin admin/historyadmin ops/keyrotation " +
			"ops/inspect ops/bench admin/upgradeadmin",
	},
	{name: "settings", packages: "node/config"},
	{
		name: "frontends", packages: "s3 s3/sts s3/k2v admin web/static console identity/oidc identity/ldap " +
			"mail/imap mail/smtp mail/jmap mail/managesieve mail/autoconfig calendar/caldav files/webdav files/sftp " +
			"files/wopi files/nextcloud dns/nameserver apps/etcd",
		apart: true, callsStore: true,
	},
	{name: "probes", packages: "ops/readiness ops/reachability"},
	{name: "diagnosis", packages: "ops/health"},
	{
		name: "what frontends share",
		packages: "netx/frontend netx/tcpserver netx/sigv4 netx/content netx/exchange netx/longpoll identity/auth " +
			"files/dav",
		callsStore: true,
	},
	{
		name: "services",
		packages: "web/site web/hostname files identity/people mail/mailbox mail/mta calendar association ops/backup " +
			"ops/alert dns/dnszone dns/dnsprovider identity/audit identity/notify netx/webpush mail/lists identity/applogin " +
			"apps/keyspace apps/clusterca apps/lease apps/postgres apps/runner apps/volume identity/userdata " +
			"apps/recipe apps/application apps/apphost web/certificates ops/secrets identity/abuse ops/takedown",
		callsStore: true,
	},
	{name: "the store", packages: "store"},
	{
		name: "protocols between nodes",
		packages: "web/upstream cluster/join cluster/keyfile cluster/localgroups cluster/peers " +
			"cluster/relay cluster/clock cluster/diskspace cluster/discovery cluster/recovery cluster/scrub",
	},
	{
		name: "what works with the parts",
		packages: "store/access store/kms store/notify cluster/replica cluster/membership cluster/repair " +
			"cluster/rebalance",
		apart: true,
	},
	{
		name:     "parts",
		packages: "cluster/catalog cluster/index cluster/block cluster/layout cluster/reach lib/worker",
		apart:    true,
	},
	{name: "consensus and addresses", packages: "raft/raftgroup raft/address"},
	{name: "keys, values and messages", packages: "lib/kv raft/transport"},
	{
		name: "ground", packages: "docs lib lint netx/certfile store/accesslog store/lifecycle netx/cors netx/s3sign " +
			"netx/route netx/dnscheck netx/portmap netx/proxyprotocol web/website web/proxy ops/timeseries identity/password " +
			"identity/ldapclient mail/message mail/imapwire calendar/contentline calendar/ical calendar/vcard",
	},
}

// vocabulary are the packages below the store whose plain types frontends and services speak in, besides the ground.
const vocabulary = "store/access store/kms store/notify cluster/catalog cluster/index cluster/layout"

// doors are the imports that go through a wall, each with its reason.
var doors = map[string]string{
	"cluster/index cluster/block":    "an index names blocks by their addresses; where they are is not its business",
	"cluster/catalog cluster/layout": "the catalog keeps the role that a layout gives a node",
	"ops/backup cluster/membership":  "a backup holds the cluster's own state, too",
	"ops/backup lib/kv":              "a repository is written and read without any store",

	"console admin": "the console is a client of the admin API, as the command line is: one API, the same rights",

	"console admin/adminclient": "the same; the console never imports the server",
}

// forTests are packages that only tests use: the twins in memory, the suites and the simulated world.
func forTests(pkg string) bool {
	return strings.HasSuffix(pkg, "test") || strings.HasSuffix(pkg, "/mem") || under(pkg, "cluster/sim") ||
		under(pkg, "test")
}

func under(pkg, dir string) bool { return pkg == dir || strings.HasPrefix(pkg, dir+"/") }

// standing finds the floor of a package, counted from the top, and the directory by which it stands there; -1: none.
func standing(pkg string) (floor int, dir string) {
	floor = -1
	for i, t := range house {
		for d := range strings.FieldsSeq(t.packages) {
			if under(pkg, d) && len(d) > len(dir) {
				floor, dir = i, d
			}
		}
	}
	return floor, dir
}

// areaOf is the position of a package's area in areas; -1 outside internal/.
func areaOf(pkg string) int {
	area, _, _ := strings.Cut(pkg, "/")
	return slices.Index(strings.Fields(areas), area)
}

// modelOf is the data model of the index to which a package belongs; "": none.
func modelOf(pkg string) string {
	for _, model := range []string{"cluster/index/object", "cluster/index/item"} {
		if under(pkg, model) {
			return model
		}
	}
	return ""
}

// wall tells why a package may not import another one, and what is better; "" if it may.
func wall(from, to string) string {
	above, home := standing(from)
	below, dir := standing(to)
	store, _ := standing("store")
	speaks := below == len(house)-1 || slices.Contains(strings.Fields(vocabulary), dir)
	switch {
	case areaOf(to) >= 0 && areaOf(to) < areaOf(from):
		return "areas import only from the areas below them: move what both need down"
	case modelOf(to) != "" && modelOf(to) != modelOf(from) && strings.HasPrefix(from, "cluster/index/"):
		return "data models do not know each other, and the engine knows none: package index puts them together"
	case strings.HasPrefix(from, "console/") && under(to, "console") && !under(to, "console/shell"):
		return "the console's applications know the shell only: move it there, or let package console pass a function"
	case below < 0 || home == dir || doors[home+" "+to] != "":
		return ""
	case below < above:
		return "imports point down only: take it as an option or an interface, or offer an event, and let node connect them"
	case below == above && house[above].apart:
		return house[above].name + " do not know each other: move what both need one floor down, or let node connect them"
	case house[above].callsStore && below > store && !speaks:
		return house[above].name + " call the store, and never touch what is below it"
	default:
		return ""
	}
}

func TestImportsPointDown(t *testing.T) {
	for _, f := range goFiles(t) {
		from := strings.TrimPrefix(filepath.ToSlash(filepath.Dir(f.path)), "internal/")
		if f.isTest() || forTests(from) || under(from, "tools") {
			continue
		}
		if floor, _ := standing(from); floor < 0 {
			t.Errorf("%s stands on no floor <- please add it to the house in internal/lint/walls_test.go", from)
			continue
		}
		for _, spec := range f.syntax.Imports {
			path, _ := strconv.Unquote(spec.Path.Value)
			to, ours := strings.CutPrefix(strings.TrimPrefix(path, "grange/internal/"), "grange/")
			ours = ours || strings.HasPrefix(path, "grange/internal/")
			switch {
			case path == "testing" || ours && forTests(to):
				t.Errorf("%s imports %s <- tests stay out of the product: put it into a _test.go file", f.path, path)
			case ours:
				if why := wall(from, to); why != "" {
					t.Errorf("%s imports %s <- %s", f.path, path, why)
				}
			}
		}
	}
}

// The walls themselves, each by an import that somebody may be tempted to write.
func TestWalls(t *testing.T) {
	cases := map[string]bool{ // whether it may be
		"cli node": true, "node s3": true, "s3 store": true, "s3/k2v identity/auth": true, "s3/postpolicy s3": true,
		"s3/k2v cluster/index/item": true, "s3/k2v lib/id": true, "mail/mailbox store": true,
		"cluster/replica raft/raftgroup": true, "cluster/index cluster/block": true,
		"cluster/index cluster/index/item": true, "cluster/index/item cluster/index/engine": true,
		"console console/webmail": true, "console/webmail console/shell/spaces": true,

		"s3/k2v s3": false, "identity/auth s3": false, "s3 lib/kv": false, "s3 cluster/replica": false,
		"s3 node/config": false, "mail/mailbox mail/imap": false, "mail/mailbox raft/raftgroup": false,
		"store node": false, "store s3": false, "cluster/catalog cluster/index": false,
		"cluster/index cluster/block/disk": false, "lib/kv raft/raftgroup": false, "lib/id lib/kv": false,
		"cluster/repair cluster/membership": false, "cluster/index/item cluster/index/object": false,
		"cluster/index/engine cluster/index/item": false, "identity/auth web/proxy": false,
		"mail/mta calendar": false, "console/webmail console/calendar": false, "console/shell console/files": false,
		"console/files console": false, "console admin/adminserver": false,
	}
	for pair, may := range cases {
		from, to, _ := strings.Cut(pair, " ")
		if why := wall(from, to); (why == "") != may {
			t.Errorf("%s: %q", pair, why)
		}
	}
}
