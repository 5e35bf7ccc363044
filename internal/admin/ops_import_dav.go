package admin

import (
	"grange/internal/calendar"
	"grange/internal/files"
	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

var davMigrationSection = &apiSection{title: "Migration of calendars, contacts and files"}

// Migration of calendars, contacts and files. The services write the audit log.
var (
	OpImportCollection = declare[calendar.MigrationBatch, calendar.MigrationReport](davMigrationSection, Endpoint{
		Name: "ImportCollection", Method: "POST", Path: "/v1/import/collections",
		Summary: "Copy a batch of events or contacts into a calendar or address book, with its properties and shares. " +
			"No invitations are sent, and changes made in the cluster are kept.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpExportCollections = declare[CollectionsExport, []calendar.ExportedCollection](davMigrationSection, Endpoint{
		Name: "ExportCollections", Method: "POST", Path: "/v1/export/collections",
		Summary:    "List the calendars and address books of a person or a group, with their properties and shares.",
		Permission: access.PeopleManage, NoTimeout: true,
		Discloses: audit.CalendarsListed,
	})
	OpExportCollectionPage = declare[CollectionPageExport, calendar.ObjectPage](davMigrationSection, Endpoint{
		Name: "ExportCollectionPage", Method: "POST", Path: "/v1/export/collections/objects",
		Summary:    "Read a page of events or contacts. A sealed collection needs an escrowed key or the recovery key.",
		Permission: access.PeopleManage, NoTimeout: true,
		AuditsItself: true,
	})
	OpExportAttachment = declare[AttachmentExport, ExportedAttachment](davMigrationSection, Endpoint{
		Name: "ExportAttachment", Method: "POST", Path: "/v1/export/collections/attachment",
		Summary:    "Read an event's attachment.",
		Permission: access.PeopleManage,
		Discloses:  audit.CalendarsListed,
	})
	OpExportPolls = declare[PollsExport, []calendar.ExportedPoll](davMigrationSection, Endpoint{
		Name: "ExportPolls", Method: "POST", Path: "/v1/export/polls",
		Summary:      "Read a person's date polls with their answers, without their links.",
		Permission:   access.PeopleManage,
		AuditsItself: true,
	})
	OpImportPoll = declare[calendar.PollMigration, calendar.MigrationResult](davMigrationSection, Endpoint{
		Name: "ImportPoll", Method: "POST", Path: "/v1/import/polls",
		Summary:    "Copy an exported date poll, with a new link. One that was copied before is left as it is.",
		Permission: access.PeopleManage,
	})
	OpImportFiles = declare[FilesImport, []files.MigrationResult](davMigrationSection, Endpoint{
		Name: "ImportFiles", Method: "POST", Path: "/v1/import/files",
		Summary: "Compare a batch of files with a member's bucket, create the folders and empty files, and remove what " +
			"is gone from the source. Other files that are reported as created or updated still need their content.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpImportFile = declare[FileImport, files.MigrationResult](davMigrationSection, Endpoint{
		Name: "ImportFile", Method: "POST", Path: "/v1/import/files/content",
		Summary:    "Store a file with its date. The body is one line of JSON, then the content.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpImportedFiles = declare[ImportedFilesQuery, ImportedFiles](davMigrationSection, Endpoint{
		Name: "ImportedFiles", Method: "POST", Path: "/v1/import/files/list",
		Summary:    "List the paths that came from one source and were not changed since.",
		Permission: access.PeopleManage,
	})
)
