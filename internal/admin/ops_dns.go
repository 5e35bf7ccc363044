package admin

import (
	"grange/internal/dns/dnsprovider"
	"grange/internal/store/access"
)

var dnsSection = &apiSection{title: "DNS and reachability"}

// DNS and reachability.
//
// Whoever sets MX records or proves names to a certificate authority can read people's future mail, so changes need
// PeopleManage. Package dnsprovider bounds the operations that read a zone from its provider.
var (
	OpDNS = declare[NoBody, DNS](dnsSection, Endpoint{
		Name: "DNS", Method: "GET", Path: "/v1/dns",
		Summary:    "List the host names that should resolve to the cluster, and its public addresses.",
		Permission: access.AdminReadCluster,
	})
	OpReachability = declare[NoBody, Reachability](dnsSection, Endpoint{
		Name: "Reachability", Method: "GET", Path: "/v1/reachability",
		Summary:    "List each node's public addresses and ports, as last probed from other zones. Needs no quorum.",
		Permission: access.AdminReadCluster,
	})
	OpCheckReachability = declare[NoBody, Reachability](dnsSection, Endpoint{
		Name: "CheckReachability", Method: "POST", Path: "/v1/reachability/check",
		Summary:    "Probe all public ports from other zones now, and return the result.",
		Permission: access.AdminReadCluster,
	})
	OpDNSZones = declare[NoBody, []DNSZone](dnsSection, Endpoint{
		Name: "DNSZones", Method: "GET", Path: "/v1/dns/zones",
		Summary:    "List the DNS zones for which the cluster is authoritative.",
		Permission: access.AdminReadSettings,
	})
	OpAddDNSZone = declare[DNSZoneRequest, DNSZone](dnsSection, Endpoint{
		Name: "AddDNSZone", Method: "POST", Path: "/v1/dns/zones",
		Summary:    "Add a DNS zone.",
		Permission: access.PeopleManage,
	})
	OpDNSZone = declare[NoBody, DNSZone](dnsSection, Endpoint{
		Name: "DNSZone", Method: "GET", Path: "/v1/dns/zones/{zone}",
		Summary:    "Get a DNS zone and its delegation records.",
		Permission: access.AdminReadSettings,
	})
	OpChangeDNSZone = declare[DNSZoneChange, DNSZone](dnsSection, Endpoint{
		Name: "ChangeDNSZone", Method: "PATCH", Path: "/v1/dns/zones/{zone}",
		Summary:    "Enable or disable DNSSEC, or rename the name servers.",
		Permission: access.PeopleManage,
	})
	OpRemoveDNSZone = declare[NoBody, NoBody](dnsSection, Endpoint{
		Name: "RemoveDNSZone", Method: "DELETE", Path: "/v1/dns/zones/{zone}",
		Summary:    "Remove a DNS zone with its custom records and keys.",
		Permission: access.PeopleManage,
	})
	OpCheckDNSDelegation = declare[NoBody, DNSDelegation](dnsSection, Endpoint{
		Name: "CheckDNSDelegation", Method: "GET", Path: "/v1/dns/zones/{zone}/delegation",
		Summary:    "Check a DNS zone's delegation in the parent zone.",
		Permission: access.AdminReadSettings,
	})
	OpAddDNSSecondary = declare[DNSSecondary, DNSTransferKey](dnsSection, Endpoint{
		Name: "AddDNSSecondary", Method: "POST", Path: "/v1/dns/zones/{zone}/secondaries",
		Summary:    "Allow zone transfers to a secondary name server, and return its TSIG key.",
		Permission: access.PeopleManage,
	})
	OpRemoveDNSSecondary = declare[NoBody, NoBody](dnsSection, Endpoint{
		Name: "RemoveDNSSecondary", Method: "DELETE", Path: "/v1/dns/zones/{zone}/secondaries/{host}",
		Summary:    "Remove a secondary name server and revoke its TSIG key.",
		Permission: access.PeopleManage,
	})
	OpDNSRecords = declare[NoBody, []DNSRecord](dnsSection, Endpoint{
		Name: "DNSRecords", Method: "GET", Path: "/v1/dns/zones/{zone}/records",
		Summary:    "List a DNS zone's custom and generated records.",
		Permission: access.AdminReadSettings,
	})
	OpExportDNSZone = declare[NoBody, DNSZoneFile](dnsSection, Endpoint{
		Name: "ExportDNSZone", Method: "GET", Path: "/v1/dns/zones/{zone}/file",
		Summary:    "Export a DNS zone as a zone file.",
		Permission: access.AdminReadSettings,
	})
	OpImportDNSZone = declare[DNSImport, DNSChanges](dnsSection, Endpoint{
		Name: "ImportDNSZone", Method: "POST", Path: "/v1/dns/zones/{zone}/import",
		Summary:    "Import the records of a zone file atomically.",
		Permission: access.PeopleManage,
	})
	OpAddDNSRecord = declare[DNSRecordRequest, DNSChanges](dnsSection, Endpoint{
		Name: "AddDNSRecord", Method: "POST", Path: "/v1/dns/records",
		Summary:    "Add a custom DNS record.",
		Permission: access.PeopleManage,
	})
	OpRemoveDNSRecords = declare[DNSRecordRequest, DNSChanges](dnsSection, Endpoint{
		Name: "RemoveDNSRecords", Method: "POST", Path: "/v1/dns/records/remove",
		Summary:    "Remove a custom DNS record. Without a value, remove all records of the name and type.",
		Permission: access.PeopleManage,
	})
	OpDNSProviders = declare[NoBody, []dnsprovider.ZoneStatus](dnsSection, Endpoint{
		Name: "DNSProviders", Method: "GET", Path: "/v1/dns/providers",
		Summary:    "List the zones that are hosted at DNS providers.",
		Permission: access.AdminReadSettings,
	})
	OpAddDNSProvider = declare[dnsprovider.ZoneSettings, dnsprovider.ZonePlan](dnsSection, Endpoint{
		Name: "AddDNSProvider", Method: "POST", Path: "/v1/dns/providers",
		Summary: "Store the credentials for a zone at a DNS provider, and return the planned changes. No record is " +
			"changed.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpPlanDNSProvider = declare[NoBody, dnsprovider.ZonePlan](dnsSection, Endpoint{
		Name: "PlanDNSProvider", Method: "GET", Path: "/v1/dns/providers/{zone}/plan", Query: []string{"adopt", "prune"},
		Summary:    "Preview the changes at the DNS provider. adopt may be repeated.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpApplyDNSProvider = declare[dnsprovider.PlanChoices, dnsprovider.ZonePlan](dnsSection, Endpoint{
		Name: "ApplyDNSProvider", Method: "POST", Path: "/v1/dns/providers/{zone}/apply",
		Summary:    "Start synchronizing a zone with its DNS provider. The state is \"syncing\" until the plan is applied.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpRemoveDNSProvider = declare[NoBody, NoBody](dnsSection, Endpoint{
		Name: "RemoveDNSProvider", Method: "DELETE", Path: "/v1/dns/providers/{zone}",
		Summary:    "Stop managing a zone at its DNS provider. The records stay there.",
		Permission: access.PeopleManage,
	})
)
