package dnszone

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/identity/audit"
	"grange/internal/lib/id"
	"grange/internal/store"
)

func TestBadZonesAndRecordsAreRefused(t *testing.T) {
	w := newWorld(t)
	for name, want := range map[string]string{
		"Example.ORG.": "exists already", "org": "not a domain name", "https://example.net": "not a domain name",
		"*.example.net": "not a domain name", "192.0.2.1": "not a domain name", "a..b": "not a domain name",
		strings.Repeat("long.", 30) + "org": "at most",
	} {
		_, err := w.AddZone(t.Context(), operator, name, ZoneOptions{})
		w.wantRefusal(err, want)
	}
	w.add("www.example.org CNAME example.org")
	for line, want := range map[string]string{
		"www A 192.0.2.9": "write the full name", "www.example.org A 192.0.2.9": "must be the only record",
		"x.example.org WHAT y": "not a record type", "example.org NS ns.example.net": "Grange writes the NS",
	} {
		_, _, err := w.AddRecord(t.Context(), operator, typed(line))
		w.wantRefusal(err, want)
	}
	w.wantRefusal(w.RemoveZone(t.Context(), operator, "example.org"), "name servers of example.site")
}

func TestARemovedZoneLeavesNothingButItsAuditLog(t *testing.T) {
	w := newWorld(t)
	w.add("x.example.site TXT secret")
	w.Must(w.RemoveZone(t.Context(), operator, "example.site"))
	w.want("blog.example.site A")
	journal, err := w.People.AuditLog().Read(t.Context(), "", "", 2)
	w.Must(err)
	if e := journal.Entries; e[0].Action != audit.DNSZoneRemoved || e[1].Detail != `+ x.example.site TXT "secret"` {
		t.Errorf("the audit log has %+v", e)
	}
	w.addZone("example.site")
	w.want("x.example.site TXT")
}

func TestAnImportChangesAllOrNothing(t *testing.T) {
	w := newWorld(t)
	w.add("www.example.org A 192.0.2.9")
	load := func(file string, o ImportOptions) (*ImportResult, error) {
		return w.Import(t.Context(), operator, "example.org", []byte(file), o)
	}
	const good = "@ NS ns.example.net.\nftp A 192.0.2.8\n@ MX 5 old.example.net.\n"
	_, err := load(good+"www CNAME ftp\n", ImportOptions{})
	w.wantRefusal(err, "line 4: www.example.org has a record of type A")
	_, err = load(good+"$GENERATE 1-3000 h$ A 192.0.2.1\n", ImportOptions{})
	w.wantRefusal(err, "at most 64 KiB")
	_, err = load("; nothing\n", ImportOptions{Replace: true})
	w.wantRefusal(err, "no records")
	r, err := load(good, ImportOptions{DryRun: true, Replace: true})
	w.Must(err)
	if got := fmt.Sprint(len(r.Added), len(r.Removed), len(r.Skipped), len(r.Replaced)); got != "2 1 1 4" {
		t.Errorf("added, removed, skipped and replaced: %s", got)
	}
	w.want("ftp.example.org A")
	w.want("www.example.org A", "192.0.2.9")

	_, err = load(good, ImportOptions{})
	w.Must(err)
	w.want("example.org MX", "5 old.example.net.")
	w.want("www.example.org A", "192.0.2.9")
}

func TestImportingAnExportDoesNotFreezeTheSites(t *testing.T) {
	w := newWorld(t)
	w.add("x.example.site TXT a; \"b\" é", "shop.example.site CNAME example.net")
	file, err := w.Export(t.Context(), "example.site")
	w.Must(err)
	r, err := w.Import(t.Context(), operator, "example.site", []byte(file), ImportOptions{Replace: true})
	w.Must(err)
	if len(r.Added)+len(r.Removed) > 0 || !strings.Contains(file, "192.0.2.2") {
		t.Errorf("added %v and removed %v by\n%s", r.Added, r.Removed, file)
	}
}

func TestASerialNumberStandsForOneContent(t *testing.T) {
	w := newWorld(t)
	transfer := func() (serial uint32, text string) {
		w.Must(w.Refresh())
		z, err := w.Transfer("example.org.")
		w.Must(err)
		return z.SOA().Serial, fmt.Sprint(z.Records())
	}
	w.Must(w.maintain(t.Context()))
	first, text := transfer()
	w.changeSites(func(a *Addresses) { a.Web = addresses("192.0.2.77") })
	w.Must(w.Refresh())
	if serial, again := transfer(); serial != first || again != text {
		t.Errorf("before the leader numbered the change, the serial %d has\n%s", serial, again)
	}
	for what, change := range map[string]func(){
		"a site": func() { w.changeSites(func(a *Addresses) { a.Mail = addresses("192.0.2.78") }) },
		"a record": func() {
			w.add("x.example.org TXT y")
			if _, err := w.Transfer("example.org."); err == nil {
				t.Error("a new record was transferred under the old serial")
			}
		},
		"a new history generation": func() { w.Must(store.RaiseGeneration(t.Context(), w.Catalog)) },
		"new signatures": func() {
			w.Must(w.ChangeZone(t.Context(), operator, "example.org", ZoneChange{DNSSEC: new(true)}))
			w.Must(w.maintain(t.Context()))
			first, _ = transfer()
			w.Pass(24 * time.Hour)
		},
	} {
		change()
		w.Must(w.maintain(t.Context()))
		serial, _ := transfer()
		w.Must(w.maintain(t.Context()))
		if still, _ := transfer(); serial <= first || still != serial {
			t.Errorf("%s: the serial went from %d to %d and %d", what, first, serial, still)
		}
		first = serial
	}
}

func TestASecondaryIsNotifiedAndLosesItsKey(t *testing.T) {
	w := newWorld(t)
	conn, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	w.Must(err)
	address := netip.MustParseAddrPort(conn.LocalAddr().String())
	added, err := w.AddSecondary(t.Context(), operator, "example.org", "NS.example.net", []netip.AddrPort{address})
	w.Must(err)
	serials := make(chan uint32, maxNotifyAttempts)
	secondary := dns.Server{
		PacketConn: conn, TsigSecret: map[string]string{"ns.example.net.": added.Secret},
		Handler: dns.HandlerFunc(func(out dns.ResponseWriter, m *dns.Msg) {
			if m.Opcode == dns.OpcodeNotify && m.IsTsig() != nil && out.TsigStatus() == nil {
				serials <- m.Answer[0].(*dns.SOA).Serial
			}
			out.WriteMsg(new(dns.Msg).SetReply(m))
		}),
	}
	go secondary.ActivateAndServe()
	defer conn.Close()
	w.Must(w.maintain(t.Context()))
	w.want("example.org NS", "ns-north-1.example.org.", "ns-south.example.org.", "ns.example.net.")
	w.Must(w.notify(t.Context()))
	if got, want := <-serials, w.Current()["example.org."].SOA().Serial; got != want {
		t.Errorf("notified of %d, want %d", got, want)
	}

	z, err := w.Zone(t.Context(), "example.org")
	w.Must(err)
	secret, _ := w.TransferSecret("example.org.", "ns.example.net.")
	if _, other := w.TransferSecret("example.site.", "ns.example.net."); other || secret != added.Secret ||
		z.Secondaries[0].Secret != "" {
		t.Error("the key should open its own zone only, and not be listed")
	}
	w.Must(w.RemoveSecondary(t.Context(), operator, "example.org", "ns.example.net"))
	if _, ok := w.TransferSecret("example.org.", "ns.example.net."); ok {
		t.Error("the key outlives its secondary")
	}
}

func TestAGatewayCanStoreOnlyChallenges(t *testing.T) {
	for _, prefix := range []string{
		zonePrefix, recordsSetting.Prefix, statusSetting.Prefix, profileSetting.Prefix, challengeSetting.Prefix,
	} {
		command, err := proto.Marshal(&catalogpb.Command{
			Change: &catalogpb.Command_SetSetting{SetSetting: &catalogpb.SetSetting{Name: prefix + "example.org"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := catalog.OnlyServes(id.Node{1}, command); (err == nil) != (prefix == challengeSetting.Prefix) {
			t.Errorf("%s: %v", prefix, err)
		}
	}
}
