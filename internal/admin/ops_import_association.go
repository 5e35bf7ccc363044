package admin

import (
	"grange/internal/store/access"
)

// Exporting and restoring the association's affairs. These operations take the admin token.
var (
	OpExportAffairs = declare[NoBody, RawBody](associationSection, Endpoint{
		Name: "ExportAffairs", Method: "GET", Path: "/v1/association/export",
		Summary:    "Export the register, the books, the results of votes and their documents as a tar stream.",
		Permission: access.PeopleManage, NoTimeout: true,
		AuditsItself: true,
	})
	OpRestoreAffairs = declare[AffairsRecords, AffairsResults](associationSection, Endpoint{
		Name: "RestoreAffairs", Method: "POST", Path: "/v1/association/restore",
		Summary:    "Add the records of an export that the cluster lacks. Repeating the request is safe.",
		Permission: access.PeopleManage,
	})
	OpRestoreDocument = declare[NoBody, RawBody](associationSection, Endpoint{
		Name: "RestoreDocument", Method: "PUT", Path: "/v1/association/restore/documents", Query: []string{"year_end"},
		Summary:    "Store the request body as a locked document of the financial year that ends on a day.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpRestoreNoteDocument = declare[NoBody, RawBody](associationSection, Endpoint{
		Name: "RestoreNoteDocument", Method: "POST", Path: "/v1/association/restore/note-documents",
		Summary:    "Store the request body as the document of a note that is restored within a day, and return its ID.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
)

// AffairsRecords are lines of an export's records.jsonl.
type AffairsRecords struct {
	// Records are at most archive.MaxBatch.
	Records []JSONObject `json:"records"`
	// DryRun stores nothing.
	DryRun bool `json:"dry_run,omitempty"`
}

// AffairsResults has a result for each record.
type AffairsResults struct {
	Results []AffairsResult `json:"results"`
}

// AffairsResult tells what became of a record.
type AffairsResult struct {
	// Added is false for a record that was there already, or was refused.
	Added bool `json:"added,omitempty"`
	// Refusal is why the record is not restored; "": it is.
	Refusal string `json:"refusal,omitempty"`
	// Unknown are the people and groups that the record names and the cluster lacks. It is restored without them.
	Unknown []string `json:"unknown,omitempty"`
	// MissingDocuments are the SHA-256 of the record's documents that have to be stored before it.
	MissingDocuments []string `json:"missing_documents,omitempty"`
}
