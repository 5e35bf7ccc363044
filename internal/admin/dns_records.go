package admin

import "fmt"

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
