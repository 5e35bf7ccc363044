package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/miekg/dns"

	"grange/internal/dns/dnszone"
	"grange/internal/dns/dnszone/zonefile"
)

// DNSRecord is a record of a zone.
type DNSRecord struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Value string `json:"value"` // as in a zone file
	TTL   uint32 `json:"ttl"`
	// Purpose is "own", or what Grange computes it for: "web", "mail", "calendars", "certificates" or "name-servers".
	Purpose string `json:"purpose,omitempty"`
	// Replaced: it is not published, because an own record takes its place.
	Replaced bool `json:"replaced,omitempty"`
}

// String is the record as a line of a zone file.
func (r DNSRecord) String() string {
	return fmt.Sprintf("%s. %d IN %s %s", r.Name, r.TTL, r.Type, r.Value)
}

// DNSRecordRequest names an own record.
type DNSRecordRequest struct {
	// Zone is optional. With it, Name may also be relative, or "@".
	Zone string `json:"zone,omitempty"`
	Name string `json:"name"`
	Type string `json:"type"`
	// Value is as in a zone file, but host names are always fully qualified, and a TXT value needs no quotes.
	Value string `json:"value,omitempty"`
	// TTL is in seconds, 3600 by default.
	TTL *uint32 `json:"ttl,omitempty"`
}

// DNSZoneFile is a zone in the syntax of RFC 1035.
type DNSZoneFile struct {
	Text string `json:"text"`
}

// DNSImport is a zone file to import.
type DNSImport struct {
	// File is the file as it was saved, in UTF-8 or UTF-16.
	File []byte `json:"file"`
	// Replace removes the own records that the file does not have.
	Replace bool `json:"replace,omitempty"`
	DryRun  bool `json:"dry_run,omitempty"`
}

// DNSChanges is what a change of own records did.
type DNSChanges struct {
	Added   []DNSRecord `json:"added"`
	Removed []DNSRecord `json:"removed"`
	// Replaced are computed records that are not published, because own records take their place.
	Replaced []DNSRecord `json:"replaced"`
	// Skipped are the records of a zone file that were not imported.
	Skipped []DNSSkipped `json:"skipped"`
}

// DNSSkipped is a record of a zone file that was not imported.
type DNSSkipped struct {
	Line   int    `json:"line"`
	Name   string `json:"name"`
	Type   string `json:"type"`
	Reason string `json:"reason"`
}

func dnsRecordOf(rr dns.RR) DNSRecord {
	h := rr.Header()
	return DNSRecord{
		Name: strings.TrimSuffix(h.Name, "."), Type: dns.Type(h.Rrtype).String(), Value: zonefile.Value(rr), TTL: h.Ttl,
	}
}

func dnsRecordsOf(records []dns.RR) []DNSRecord {
	all := []DNSRecord{}
	for _, rr := range records {
		all = append(all, dnsRecordOf(rr))
	}
	return all
}

func zoneRecordsOf(records []dnszone.Record) []DNSRecord {
	all := []DNSRecord{}
	for _, r := range records {
		one := dnsRecordOf(r.RR)
		one.Purpose = string(r.Purpose)
		one.Replaced = r.Replaced
		all = append(all, one)
	}
	return all
}

func dnsChangesOf(r *dnszone.ImportResult) DNSChanges {
	changes := DNSChanges{
		Added: dnsRecordsOf(r.Added), Removed: dnsRecordsOf(r.Removed), Replaced: zoneRecordsOf(r.Replaced),
		Skipped: []DNSSkipped{},
	}
	for _, e := range r.Skipped {
		skipped := dnsRecordOf(e.Record)
		changes.Skipped = append(changes.Skipped, DNSSkipped{e.Line, skipped.Name, skipped.Type, e.Skipped})
	}
	return changes
}

func (s *Server) listDNSRecords(r *http.Request) (any, error) {
	records, err := s.o.Zones.Records(r.Context(), r.PathValue("zone"))
	return zoneRecordsOf(records), err
}

func (s *Server) addDNSRecord(r *http.Request) (any, error) {
	in, err := body[DNSRecordRequest](r)
	if err != nil {
		return nil, err
	}
	added, replaced, err := s.o.Zones.AddRecord(r.Context(), operator(r), dnszone.RecordText(in))
	if err != nil {
		return nil, err
	}
	return dnsChangesOf(&dnszone.ImportResult{Added: []dns.RR{added}, Replaced: replaced}), nil
}

func (s *Server) removeDNSRecords(r *http.Request) (any, error) {
	in, err := body[DNSRecordRequest](r)
	if err != nil {
		return nil, err
	}
	removed, err := s.o.Zones.RemoveRecords(r.Context(), operator(r), dnszone.RecordText(in))
	return dnsChangesOf(&dnszone.ImportResult{Removed: removed}), err
}

func (s *Server) exportDNSZone(r *http.Request) (any, error) {
	text, err := s.o.Zones.Export(r.Context(), r.PathValue("zone"))
	return DNSZoneFile{text}, err
}

func (s *Server) importDNSZone(r *http.Request) (any, error) {
	in, err := body[DNSImport](r)
	if err != nil {
		return nil, err
	}
	options := dnszone.ImportOptions{Replace: in.Replace, DryRun: in.DryRun}
	result, err := s.o.Zones.Import(r.Context(), operator(r), r.PathValue("zone"), in.File, options)
	if err != nil {
		return nil, err
	}
	return dnsChangesOf(result), nil
}

// DNSRecords lists the own and the computed records of a zone.
func (c *Client) DNSRecords(ctx context.Context, zone string) (out []DNSRecord, err error) {
	return out, c.call(ctx, http.MethodGet, dnsZonePath(zone)+"/records", nil, nil, &out)
}

// AddDNSRecord adds an own record.
func (c *Client) AddDNSRecord(ctx context.Context, r DNSRecordRequest) (out DNSChanges, err error) {
	return out, c.call(ctx, http.MethodPost, "/v1/dns/records", nil, r, &out)
}

// RemoveDNSRecords removes an own record, or without a value all of a name and type.
func (c *Client) RemoveDNSRecords(ctx context.Context, r DNSRecordRequest) (out DNSChanges, err error) {
	return out, c.call(ctx, http.MethodPost, "/v1/dns/records/remove", nil, r, &out)
}

// ExportDNSZone exports a zone as a zone file.
func (c *Client) ExportDNSZone(ctx context.Context, zone string) (out DNSZoneFile, err error) {
	return out, c.call(ctx, http.MethodGet, dnsZonePath(zone)+"/file", nil, nil, &out)
}

// ImportDNSZone imports a zone file.
func (c *Client) ImportDNSZone(ctx context.Context, zone string, file DNSImport) (out DNSChanges, err error) {
	return out, c.call(ctx, http.MethodPost, dnsZonePath(zone)+"/import", nil, file, &out)
}
