package lint

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// tier is one floor of the house. A package belongs to it with all that is below its directory.
type tier struct {
	name     string
	packages string // from the root of the module, or from internal/
	// apart: the packages do not know each other.
	apart bool
	// callsStore: of what is below the store, the packages use the vocabulary only.
	callsStore bool
}

// house is docs/architecture.md as a table, from the top. Imports point down only: what is needed from above comes as
// an option, an interface or an event, and internal/node connects the two.
var house = []tier{
	{name: "commands", packages: "cmd test"},
	{name: "wiring", packages: "node inspect bench"},
	{name: "settings", packages: "config"},
	{
		name: "frontends", packages: "api/s3 api/sts api/k2v api/admin api/web api/console api/oidc api/ldap api/imap " +
			"api/smtp api/lmtp api/jmap api/managesieve api/autoconfig api/dav api/sftp api/nameserver",
		apart: true, callsStore: true,
	},
	{
		name:       "what frontends share",
		packages:   "api/tcpserver api/sigv4 api/identity api/content api/exchange api/longpoll",
		callsStore: true,
	},
	{
		name:       "services",
		packages:   "site files people mailbox mta calendar association backup alert hostname dnszone dnsprovider",
		callsStore: true,
	},
	{name: "the store", packages: "store"},
	{
		name:     "what works with the parts",
		packages: "access replica kms notify cluster repair surplus certificates",
		apart:    true,
	},
	{name: "parts", packages: "catalog index block layout worker reach", apart: true},
	{name: "consensus and addresses", packages: "raftgroup address"},
	{name: "keys, values and messages", packages: "kv transport"},
	{
		name: "ground", packages: "id format checksum seal trace admission accesslog cors website lifecycle ballast " +
			"handover s3sign lint watch route history password pdf phrase dnscheck message spool imapwire panics " +
			"contentline ical vcard textfile redact portmap proxyprotocol quorum",
	},
}

// vocabulary are the packages below the store whose plain types frontends and services speak in, besides the ground.
const vocabulary = "access kms notify catalog index layout"

// doors are the imports that go through a wall, each with its reason.
var doors = map[string]string{
	"index block":    "an index names blocks by their addresses; where they are is not its business",
	"catalog layout": "the catalog keeps the role that a layout gives a node",
	"backup cluster": "a backup holds the cluster's own state, too",
	"backup kv":      "a repository is written and read without any store",

	"api/console api/admin": "the console is a client of the admin API, as the command line is: one API, the same rights",
}

// forTests are packages that only tests use: the twins in memory, the suites and the simulated world.
func forTests(pkg string) bool {
	return strings.HasSuffix(pkg, "test") || strings.HasSuffix(pkg, "/mem") || under(pkg, "sim") || under(pkg, "test")
}

func under(pkg, dir string) bool { return pkg == dir || strings.HasPrefix(pkg, dir+"/") }

// standing finds the floor of a package, counted from the top, and the directory by which it stands there; -1: none.
func standing(pkg string) (floor int, dir string) {
	for i, t := range house {
		for d := range strings.FieldsSeq(t.packages) {
			if under(pkg, d) {
				return i, d
			}
		}
	}
	return -1, ""
}

// modelOf is the data model of the index to which a package belongs; "": none.
func modelOf(pkg string) string {
	for _, model := range []string{"index/object", "index/item"} {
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
	case modelOf(to) != "" && modelOf(to) != modelOf(from) && under(from, "index") && from != "index":
		return "data models do not know each other, and the engine knows none: package index puts them together"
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
		"cmd/grange node": true, "node api/s3": true, "api/s3 store": true, "api/k2v api/identity": true,
		"api/s3/postpolicy api/s3": true, "api/k2v index/item": true, "api/k2v id": true, "mailbox store": true,
		"replica raftgroup": true, "index block": true, "index index/item": true, "index/item index/engine": true,

		"api/k2v api/s3": false, "api/identity api/s3": false, "api/s3 kv": false, "api/s3 replica": false,
		"api/s3 config": false, "mailbox api/imap": false, "mailbox raftgroup": false, "store node": false,
		"store api/s3": false, "catalog index": false, "index block/disk": false, "kv raftgroup": false,
		"repair cluster": false, "id kv": false, "index/item index/object": false, "index/engine index/item": false,
	}
	for pair, may := range cases {
		from, to, _ := strings.Cut(pair, " ")
		if why := wall(from, to); (why == "") != may {
			t.Errorf("%s: %q", pair, why)
		}
	}
}
