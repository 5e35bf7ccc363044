package console

import (
	"io"
	"net/url"
	"strconv"
	"strings"

	"grange/internal/admin"
	"grange/internal/store/access"
)

var dnsRoutes = []*route{
	page("/dns", access.AdminReadSettings, showDNSZones),
	form("/dns", "", access.PeopleManage, addDNSZone).afterLogin(),
	page("/dns/{zone}", access.AdminReadSettings, showDNSZone),
	form("/dns/{zone}", "add", access.PeopleManage, addDNSRecord).afterLogin(),
	form("/dns/{zone}", "remove", access.PeopleManage, removeDNSRecord).afterLogin(),
	form("/dns/{zone}", "dnssec", access.PeopleManage, setDNSSEC).afterLogin(),
	form("/dns/{zone}", "delete", access.PeopleManage, removeDNSZone).afterLogin(),
	page("/dns/{zone}/check", access.AdminReadSettings, showDNSDelegation),
	page("/dns/{zone}/export", access.AdminReadSettings, exportDNSZone),
	page("/dns/{zone}/import", access.PeopleManage, showDNSImport).afterLogin(),
	form("/dns/{zone}/import", "", access.PeopleManage, importDNSZone).afterLogin(),
}

func dnsZonePath(zone string) string { return "/dns/" + url.PathEscape(zone) }

func showDNSZones(c *call) error {
	zones, err := c.admin().DNSZones(c.ctx)
	if err != nil {
		return err
	}
	return c.show("ops-dns", zones)
}

func addDNSZone(c *call) error {
	z, err := c.admin().AddDNSZone(c.ctx, admin.DNSZoneRequest{Name: c.field("zone")})
	if err != nil {
		return err
	}
	return c.done("ops-saved", dnsZonePath(z.Name))
}

type dnsZonePage struct {
	admin.DNSZone
	Own, Computed, Replaced []admin.DNSRecord
	Types                   []string
}

func showDNSZone(c *call) error {
	z, err := c.admin().DNSZone(c.ctx, c.r.PathValue("zone"))
	if err != nil {
		return err
	}
	records, err := c.admin().DNSRecords(c.ctx, z.Name)
	if err != nil {
		return err
	}
	p := dnsZonePage{DNSZone: z, Types: strings.Fields("A AAAA CNAME MX TXT SRV CAA NS DS SSHFP TLSA HTTPS")}
	for _, r := range records {
		switch {
		case r.Purpose == "own":
			p.Own = append(p.Own, r)
		case r.Replaced:
			p.Replaced = append(p.Replaced, r)
		default:
			p.Computed = append(p.Computed, r)
		}
	}
	return c.show("ops-dns-zone", p)
}

func addDNSRecord(c *call) error {
	request := admin.DNSRecordRequest{
		Zone: c.r.PathValue("zone"), Name: c.field("name"), Type: c.field("type"), Value: c.field("value"),
	}
	if text := strings.TrimSpace(c.field("ttl")); text != "" {
		ttl, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			c.wrong = "ttl"
			return sentence("ops.number.wrong")
		}
		request.TTL = new(uint32(ttl))
	}
	if _, err := c.admin().AddDNSRecord(c.ctx, request); err != nil {
		return err
	}
	return c.done("ops-saved", dnsZonePath(request.Zone))
}

// removeDNSRecord takes the record as one field: its name, its type and its value, with spaces between them.
func removeDNSRecord(c *call) error {
	fields := strings.SplitN(c.field("record"), " ", 3)
	if len(fields) < 3 || fields[2] == "" {
		return errForm
	}
	request := admin.DNSRecordRequest{
		Zone: c.r.PathValue("zone"), Name: fields[0] + ".", Type: fields[1], Value: fields[2],
	}
	if _, err := c.admin().RemoveDNSRecords(c.ctx, request); err != nil {
		return err
	}
	return c.done("ops-deleted", dnsZonePath(request.Zone))
}

func setDNSSEC(c *call) error {
	z, err := c.admin().ChangeDNSZone(c.ctx, c.r.PathValue("zone"), admin.DNSZoneChange{
		DNSSEC: new(c.field("dnssec") != "off"),
	})
	if err != nil {
		return err
	}
	return c.done("ops-saved", dnsZonePath(z.Name))
}

func removeDNSZone(c *call) error {
	if err := c.typedName("confirm", c.r.PathValue("zone")); err != nil {
		return err
	}
	if err := c.admin().RemoveDNSZone(c.ctx, c.r.PathValue("zone")); err != nil {
		return err
	}
	return c.done("ops-deleted", "/dns")
}

func showDNSDelegation(c *call) error {
	d, err := c.admin().CheckDNSDelegation(c.ctx, c.r.PathValue("zone"))
	if err != nil {
		return err
	}
	return c.show("ops-dns-check", d)
}

func exportDNSZone(c *call) error {
	zone := c.r.PathValue("zone")
	file, err := c.admin().ExportDNSZone(c.ctx, zone)
	if err != nil {
		return err
	}
	return c.sendExport(zone+".zone", "text/dns", func(w io.Writer) error {
		_, err := io.WriteString(w, file.Text)
		return err
	})
}

type dnsImportPage struct {
	Zone    string
	Preview *admin.DNSChanges // nil before the file was sent
}

func showDNSImport(c *call) error {
	z, err := c.admin().DNSZone(c.ctx, c.r.PathValue("zone"))
	if err != nil {
		return err
	}
	return c.show("ops-dns-import", dnsImportPage{Zone: z.Name})
}

// importDNSZone shows what an import would change, and imports when that is confirmed.
func importDNSZone(c *call) error {
	zone, dryRun := c.r.PathValue("zone"), c.field("confirmed") == ""
	changes, err := c.admin().ImportDNSZone(c.ctx, zone, admin.DNSImport{File: []byte(c.field("file")), DryRun: dryRun})
	if err != nil {
		return err
	}
	if dryRun {
		return c.show("ops-dns-import", dnsImportPage{Zone: zone, Preview: &changes})
	}
	return c.done("ops-saved", dnsZonePath(zone))
}
