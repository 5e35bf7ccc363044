//go:build cluster

package cluster

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/test/aged"
	"grange/test/cluster/fleet"
	"grange/test/internet"
)

var onlySteps = flag.String("cluster.steps", "", "the steps of TestTenYears or TestApplications, as a pattern")

// hosting is an association after its first evening.
type hosting struct {
	*eveningReader
	sites    map[string]*internet.Site
	machines map[string]*debianMachine // by site
	clients  *attachedClients
	past     *aged.Association
	remote   *agedRemote
	bought   int // machines after the first three
}

const passphraseFlag = " --passphrase-file /etc/grange/backup-passphrase"

// The evening's page, and then the manual's runbooks, typed word for word on machines with systemd behind NAT.
func TestTenYears(t *testing.T) {
	sideBySide(t, normalLoad)
	h := typeTheEvening(t)
	h.clients = attachClients(h.eveningReader, h.machines["lyon"])
	h.past, h.remote = loadAgedAssociation(h)
	h.checkAll()
	for _, step := range []struct {
		name    string
		isShort bool
		take    func()
	}{
		{"dead disk", true, h.loseDisk},
		{"new machines", false, h.replaceEachMachine},
		{"new address", false, h.changeAddress},
		{"new domain", false, h.changeDomain},
		{"wrong clock", false, h.leapClocks},
		{"stolen node", false, h.loseMachineToThief},
		{"upgrade", false, h.upgrade},
		{"total loss", false, h.loseEverything},
	} {
		if *onlySteps != "" && !regexp.MustCompile(*onlySteps).MatchString(step.name) ||
			*onlySteps == "" && !step.isShort && !runsLongPart(t, step.name) {
			continue
		}
		began := time.Now()
		t.Logf("── %s", step.name)
		step.take()
		h.checkAll()
		t.Logf("── %s took %.0f s", step.name, time.Since(began).Seconds())
	}
}

// checkAll wants a clean status on each machine, working clients, everybody with the rights of the model, and a new
// backup that passes its drill.
func (h *hosting) checkAll() {
	h.t.Helper()
	for _, site := range siteNames {
		h.machines[site].repeatLine("grange status --check")
	}
	h.clients.use()
	h.remote.host.Store(h.machines["lyon"].host)
	h.past.Check()
	h.machines["lyon"].repeatLine("grange backup /mnt/backup/grange" + passphraseFlag) // a scheduled one may be running
	drill := runbookLines(h.t, "backup.md", "Restore drill", "/mnt/usb", "/mnt/backup")[0]
	h.machines["lyon"].repeatLine(drill)
}

// nodeOf returns the id of a machine's node, and whether that leads the catalog.
func nodeOf(m *debianMachine) (id string, leadsCatalog bool) {
	var status struct {
		Node   string
		Groups []struct {
			ID     int
			Leader bool
		}
	}
	out, _ := m.try("grange status --json", "") // it may report problems
	must(m.t, json.Unmarshal([]byte(out), &status))
	for _, g := range status.Groups {
		leadsCatalog = leadsCatalog || g.ID == 1 && g.Leader
	}
	return status.Node, leadsCatalog
}

func (h *hosting) loseDisk() {
	m := h.machines["nantes"]
	const own, added = `{path = "/var/lib/grange/blocks"}`, `, {path = "/mnt/disk1/grange"}`
	m.run(`mkdir /mnt/disk1; mount -t tmpfs -o mode=755 disk1 /mnt/disk1; install -d -o grange /mnt/disk1/grange
		sed -i '1i block_dirs = [`+own+added+`]' /etc/grange/grange.toml
		grange node restart
		mkdir film; head -c 20000000 /dev/urandom >film/index.html
		grange site create film --account ada; grange site deploy film film`, "")
	m.repeatLine("find /mnt/disk1/grange -type f -size +500k | grep -q .")
	m.run(`rm -r /mnt/disk1/grange; umount -l /mnt/disk1; sed -i 's|`+added+`||' /etc/grange/grange.toml`, "")

	disk := ""
	for _, line := range runbookLines(h.t, "disks.md", "Failed disk") {
		if strings.Contains(line, "DISK") {
			m.refuses(strings.ReplaceAll(line, "DISK", "ffffffff"), "", `\A.*ffffffff.*\n\z`)
		}
		out := m.typeLine(strings.ReplaceAll(line, "DISK", disk), "")
		if found := regexp.MustCompile(`(?m)^([0-9a-f]{8,}) .*/mnt/disk1`).FindStringSubmatch(out); found != nil {
			disk = found[1]
		}
		if strings.Contains(line, "DISK") {
			m.refuses(strings.ReplaceAll(line, "DISK", disk), "", `\A.*`+disk+`.*\n\z`)
		}
	}
	m.repeatLine("grange status --check")
	m.repeatLine("du -sm /var/lib/grange/blocks | awk '{ exit $1 < 19 }'")
}

// buyMachine puts a new machine in the place of a site's old one, and moves the backup disk to it.
func (h *hosting) buyMachine(name string) *debianMachine {
	site, old := h.sites[name], h.machines[name]
	host := site.AddMachine()
	site.Router.Firewall("flush chain inet router prerouting")
	site.Forward(host, forwardedPorts...)
	must(h.t, os.Rename(old.host.Dir+"/mnt", host.Dir+"/mnt"))
	h.bought++
	h.machines[name] = newDebianMachine(h.t, h.w, host, fmt.Sprintf("%s%d", name, h.bought))
	return h.machines[name]
}

// follower is a machine of another site that does not lead the catalog. A new node then knows the leader only by its
// private address.
func (h *hosting) follower(except string) (found *debianMachine) {
	h.w.Await("one of the other two leads", func() error {
		others := slices.DeleteFunc(slices.Clone(siteNames), func(name string) bool { return name == except })
		for i, name := range others {
			if _, leads := nodeOf(h.machines[name]); leads {
				h.t.Logf("%s leads the catalog", name)
				found = h.machines[others[1-i]]
				return nil
			}
		}
		return errors.New("neither does")
	})
	return found
}

// replaceNode types the runbook for a site whose machine is gone.
func (h *hosting) replaceNode(site, node string) {
	member, fresh, token := h.follower(site), h.buyMachine(site), ""
	for _, line := range runbookLines(h.t, "cluster.md", "Replace or remove a node", "NODE", node, "ZONE", site) {
		switch {
		case strings.Contains(line, "on the new machine"):
			fresh.typeLine(line, token+"\n")
		case strings.Contains(line, "node invite"):
			token = invitation.FindString(member.typeLine(line, ""))
		case strings.Contains(line, "node forget"):
			member.changesNothing(strings.Replace(line, node, "nantse", 1), "nantse")
			member.repeatLine(line)
			member.changesNothing(line, node)
		default:
			member.typeLine(line, "y\n")
		}
	}
}

func (h *hosting) replaceEachMachine() {
	passphrase := h.machines["lyon"].run("cat /etc/grange/backup-passphrase", "")
	for _, site := range siteNames {
		node, _ := nodeOf(h.machines[site])
		h.machines[site].powerOff()
		h.replaceNode(site, node[:8])
		if site == "lyon" {
			h.scheduleBackups(passphrase)
		}
		h.machines[site].repeatLine("grange status --check")
	}
}

// scheduleBackups has the new machine of the first site write to the old backup disk.
func (h *hosting) scheduleBackups(passphrase string) {
	m := h.machines["lyon"]
	m.repeatLine("grange status | grep 'schedule default does not run'")
	m.run("cat >/etc/grange/backup-passphrase", passphrase)
	m.typeLine("grange backup schedule /mnt/backup/grange"+passphraseFlag, "")
}

func (h *hosting) changeAddress() {
	site, m := h.sites["lyon"], h.machines["lille"]
	site.ChangeAddress()
	m.repeatLine("grange status | grep 'records for the DNS zone .* are out of date'")
	for _, zone := range []string{"example.org", "example.site"} {
		line := runbookLines(h.t, "reachability.md", "When a site's address changes", "example.org", zone)[0]
		out, _ := m.try(line, "") // it fails if there is something to change
		h.t.Log(out)
		h.register(out)
	}
	h.w.RestartResolver() // the old glue expires
	m.repeatLine("! grange status | grep 'no other node can connect'")
}

func (h *hosting) changeDomain() {
	m := h.machines["lille"]
	lines := runbookLines(h.t, "change-domain.md", "Rename the domain", "example.net", "example.com")
	m.changesNothing(strings.Replace(lines[1], "example.org", "exmaple.org", 1), "exmaple.org")
	m.typeLine(lines[0], "")
	out, err := m.try(lines[1], "")
	if h.t.Log(out); err == nil {
		h.t.Fatal("the domain was switched before its delegation")
	}
	h.register(out)
	h.t.Log(m.repeatLine(lines[1]))
	m.changesNothing(lines[1], "example.com")
	h.w.Await("the member is at the new domain", func() error {
		_, err := h.clients.curl("--user", "milo@example.com:"+miloPassword, "imaps://mail.example.com/INBOX?ALL")
		return err
	})
}

// leapClocks puts all machines a year ahead, and back. The clocks are those of the nodes' processes.
func (h *hosting) leapClocks() {
	var clocks []func(time.Duration) error
	for _, site := range siteNames {
		set, err := fleet.ShiftClock(h.machines[site].nodePID())
		must(h.t, err)
		must(h.t, set(365*24*time.Hour))
		clocks = append(clocks, set)
	}
	h.t.Log(h.machines["lyon"].repeatLine("grange status | grep 'the clock has leapt'"))
	for _, set := range clocks {
		must(h.t, set(0))
	}
	for _, m := range h.machines {
		if strings.Contains(m.log(), "the node hangs") {
			h.t.Errorf("%s has taken the leap for a hang", m.host.Name)
		}
	}
}

// publicKeys are those that visitors are shown: of the certificates at each site, and of the ID tokens.
func (h *hosting) publicKeys(sites ...string) (keys []string, err error) {
	for _, site := range sites {
		for _, name := range []string{"example.org:443", "mail.example.org:993", "blog.example.site:443"} {
			host, port, _ := strings.Cut(name, ":")
			key, err := h.clients.run("sh", "-c", `openssl s_client -connect "$0" -servername "$1" </dev/null 2>/dev/null |
				openssl x509 -noout -pubkey`, h.sites[site].Address.String()+":"+port, host)
			if err != nil {
				return nil, err
			}
			keys = append(keys, name+" "+key)
		}
	}
	published, err := h.clients.publishedKeys()
	for _, key := range published.Keys {
		keys = append(keys, "OIDC "+key.KeyID)
	}
	return keys, err
}

func (h *hosting) loseMachineToThief() {
	stolen, m := h.machines["nantes"], h.machines["lille"]
	node, _ := nodeOf(stolen)
	known, err := h.publicKeys("nantes")
	must(h.t, err)
	h.sites["nantes"].Cut()
	lines := runbookLines(h.t, "stolen-node.md", "Stolen or compromised node", "NODE", node[:8])
	m.typeLine(lines[0], "y\n")
	m.changesNothing(lines[0]+" --yes", "already")
	wantIn(h.t, m.typeLine(lines[1], "y\n"), "less than an hour old", "certificates revoke --force")
	// An order may fail while resolvers wait for the stolen name server.
	out, _ := m.try("grange dns certificates revoke --force --all", "")
	h.t.Log(out)
	m.repeatLine(`grange dns certificates | awk '$2 == "revoked" { print $1 }' | xargs -rn1 grange dns certificates renew`)

	h.sites["nantes"].Router.Firewall("flush chain inet router prerouting")
	h.sites["nantes"].Restore() // the thief turns it on behind a router of his own
	stolen.repeatLine("grange status | grep -q expelled")
	stolen.refuses("grange person create mallory", "")
	h.w.Await("no key that the thief has is in use", func() error {
		keys, err := h.publicKeys("lyon", "lille")
		if i := slices.IndexFunc(keys, func(key string) bool { return slices.Contains(known, key) }); i >= 0 {
			return fmt.Errorf("still in use: %s", keys[i])
		}
		return err
	})
	wantIn(h.t, fmt.Sprint(h.clients.refreshWiki()), "invalid_grant")
	h.w.Await("the member logs in to the wiki again", h.clients.logInToWiki)
	stolen.powerOff()
	h.replaceNode("nantes", node[:8])
}

// upgrade publishes a new version on a site of the cluster, and installs it on all machines at once.
func (h *hosting) upgrade() {
	deb, err := buildPackage("1.1")
	must(h.t, err)
	first := h.machines["lyon"]
	const sign = `export GNUPGHOME="$(mktemp -d)"; trap 'gpgconf --kill gpg-agent; rm -r "$GNUPGHOME"' EXIT
		gpg --batch --passphrase "" --quick-generate-key test@localhost ed25519 sign never
		(cd "$0" && sha256sum grange_* >SHA256SUMS)
		SIGNING_KEY=test@localhost APT_REPOSITORY="$1/repository" ../../scripts/sign-release "$0"`
	out, err := exec.CommandContext(h.t.Context(), "sh", "-ec", sign, filepath.Dir(deb), first.host.Dir).CombinedOutput()
	if err != nil {
		h.t.Fatalf("sign the release: %v\n%s", err, out)
	}
	first.run("grange site create apt --account ada; grange site deploy repository apt", "")
	for _, site := range siteNames {
		m := h.machines[site]
		m.typeLine(strings.Join(runbook(h.t, "upgrade.md", "Add the APT repository",
			"apt.example.org", "apt.example.site"), "\n"), "")
		m.repeatLine("grange status | grep -F 1.1")
	}
	for _, site := range siteNames {
		h.machines[site].typeLine(runbook(h.t, "upgrade.md", "Upgrade by hand")[0], "")
	}
	for upgraded := 1; upgraded <= len(siteNames); upgraded++ {
		h.w.Await("one more node runs the new version", func() error {
			count := 0
			for _, m := range h.machines {
				if _, err := m.try(`grange status | grep -E '^version +1\.1$'`, ""); err == nil {
					count++
				}
			}
			if count > upgraded {
				h.t.Fatal("two nodes have restarted at once")
			}
			if count < upgraded {
				return fmt.Errorf("%d do", count)
			}
			return nil
		})
		h.clients.use()
	}
}

func (h *hosting) loseEverything() {
	passphrase := h.machines["lyon"].run("cat /etc/grange/backup-passphrase", "")
	for _, site := range siteNames {
		h.machines[site].powerOff()
	}
	first := h.buyMachine("lyon")
	first.run("install -D -m 600 /dev/stdin /etc/grange/backup-passphrase", passphrase)
	for _, line := range runbookLines(h.t, "disaster-recovery.md", "Total loss", "/mnt/usb", "/mnt/backup",
		"ZONE", "lyon", "ADDRESS", h.sites["lyon"].Address.String()) {
		first.typeLine(line, "")
	}
	for _, site := range siteNames[1:] {
		m, token := h.buyMachine(site), invitation.FindString(first.typeLine("grange node invite", ""))
		m.run("apt install ./grange_*.deb", "")
		m.typeLine("grange setup --zone "+site+" --join -", token+"\n")
	}
	first.typeLine("grange layout apply", "y\n")
	must(h.t, os.RemoveAll(h.w.Visitor.Dir+"/mail")) // mbsync wants a new Maildir, as the manual says
}
