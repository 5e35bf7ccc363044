package admin

import (
	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

var associationSection = &apiSection{title: "Accounting and member register"}

// Accounting and member register.
//
// These operations are meant for the admin token. A person also needs an office, which package association checks.
var (
	OpImportBooks = declare[CSVFile, ImportedLines](associationSection, Endpoint{
		Name: "ImportBooks", Method: "POST", Path: "/v1/association/books", Query: []string{"account"},
		Summary:    "Import bookkeeping entries from a table (date, text, amount, category) atomically.",
		Permission: access.PeopleManage,
	})
	OpPreviewBooks = declare[CSVFile, TablePreview](associationSection, Endpoint{
		Name: "PreviewBooks", Method: "POST", Path: "/v1/association/books/preview", Query: []string{"account"},
		Summary:    "Show how a table of bookkeeping entries is read, without importing it.",
		Permission: access.PeopleManage,
	})
	OpBalance = declare[NoBody, Balance](associationSection, Endpoint{
		Name: "Balance", Method: "GET", Path: "/v1/association/books", Query: []string{"year"},
		Summary:    "Get a year's income statement and balance sheet. The default is the current year.",
		Permission: access.PeopleManage,
	})
	OpExportBooks = declare[NoBody, ExportedFile](associationSection, Endpoint{
		Name: "ExportBooks", Method: "GET", Path: "/v1/association/books/export",
		Query:      []string{"year", "format", "spreadsheet"},
		Summary:    "Export a year's bookkeeping entries.",
		Permission: access.PeopleManage,
		Discloses:  audit.AffairsExported,
	})
	OpReverseEntry = declare[NoBody, Reversal](associationSection, Endpoint{
		Name: "ReverseEntry", Method: "POST", Path: "/v1/association/books/reverse", Query: []string{"entry"},
		Summary:    "Cancel a bookkeeping entry with a reversing entry. Repeating the request is safe.",
		Permission: access.PeopleManage,
	})
	OpCloseYear = declare[NoBody, Balance](associationSection, Endpoint{
		Name: "CloseYear", Method: "POST", Path: "/v1/association/books/close", Query: []string{"year"},
		Summary:    "Close a financial year permanently.",
		Permission: access.PeopleManage,
	})
	OpImportMembers = declare[CSVFile, ImportedLines](associationSection, Endpoint{
		Name: "ImportMembers", Method: "POST", Path: "/v1/association/members",
		Summary:    "Add and update entries of the member register from a table (CSV, xlsx or ods).",
		Permission: access.PeopleManage,
	})
	OpPreviewMembers = declare[CSVFile, TablePreview](associationSection, Endpoint{
		Name: "PreviewMembers", Method: "POST", Path: "/v1/association/members/preview",
		Summary:    "Show how a member list is read and what it would change, without importing it.",
		Permission: access.PeopleManage,
	})
	OpExportMembers = declare[NoBody, ExportedFile](associationSection, Endpoint{
		Name: "ExportMembers", Method: "GET", Path: "/v1/association/members", Query: []string{"spreadsheet"},
		Summary:    "Export the member register as CSV.",
		Permission: access.PeopleManage,
		Discloses:  audit.AffairsExported,
	})
)
