package adminserver

import (
	"net/http"
	"strings"

	"github.com/miekg/dns"

	"grange/internal/admin"
	"grange/internal/dns/dnszone"
	"grange/internal/dns/dnszone/zonefile"
)

func dnsRecordOf(rr dns.RR) admin.DNSRecord {
	h := rr.Header()
	return admin.DNSRecord{
		Name: strings.TrimSuffix(h.Name, "."), Type: dns.Type(h.Rrtype).String(), Value: zonefile.Value(rr), TTL: h.Ttl,
	}
}

func dnsRecordsOf(records []dns.RR) []admin.DNSRecord {
	all := []admin.DNSRecord{}
	for _, rr := range records {
		all = append(all, dnsRecordOf(rr))
	}
	return all
}

func zoneRecordsOf(records []dnszone.Record) []admin.DNSRecord {
	all := []admin.DNSRecord{}
	for _, r := range records {
		one := dnsRecordOf(r.RR)
		one.Purpose = string(r.Purpose)
		one.Replaced = r.Replaced
		all = append(all, one)
	}
	return all
}

func dnsChangesOf(r *dnszone.ImportResult) admin.DNSChanges {
	changes := admin.DNSChanges{
		Added: dnsRecordsOf(r.Added), Removed: dnsRecordsOf(r.Removed), Replaced: zoneRecordsOf(r.Replaced),
		Skipped: []admin.DNSSkipped{},
	}
	for _, e := range r.Skipped {
		skipped := dnsRecordOf(e.Record)
		changes.Skipped = append(changes.Skipped,
			admin.DNSSkipped{Line: e.Line, Name: skipped.Name, Type: skipped.Type, Reason: e.Skipped})
	}
	return changes
}

func (s *Server) listDNSRecords(r *http.Request) ([]admin.DNSRecord, error) {
	records, err := s.o.Zones.Records(r.Context(), r.PathValue("zone"))
	return zoneRecordsOf(records), err
}

func (s *Server) addDNSRecord(r *http.Request, in admin.DNSRecordRequest) (admin.DNSChanges, error) {
	added, replaced, err := s.o.Zones.AddRecord(r.Context(), operator(r), dnszone.RecordText(in))
	if err != nil {
		return admin.DNSChanges{}, err
	}
	return dnsChangesOf(&dnszone.ImportResult{Added: []dns.RR{added}, Replaced: replaced}), nil
}

func (s *Server) removeDNSRecords(r *http.Request, in admin.DNSRecordRequest) (admin.DNSChanges, error) {
	removed, err := s.o.Zones.RemoveRecords(r.Context(), operator(r), dnszone.RecordText(in))
	return dnsChangesOf(&dnszone.ImportResult{Removed: removed}), err
}

func (s *Server) exportDNSZone(r *http.Request) (admin.DNSZoneFile, error) {
	text, err := s.o.Zones.Export(r.Context(), r.PathValue("zone"))
	return admin.DNSZoneFile{Text: text}, err
}

func (s *Server) importDNSZone(r *http.Request, in admin.DNSImport) (admin.DNSChanges, error) {
	options := dnszone.ImportOptions{Replace: in.Replace, DryRun: in.DryRun}
	result, err := s.o.Zones.Import(r.Context(), operator(r), r.PathValue("zone"), in.File, options)
	if err != nil {
		return admin.DNSChanges{}, err
	}
	return dnsChangesOf(result), nil
}
