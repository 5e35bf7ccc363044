package admin

import "grange/internal/store/access"

// Moving people and groups in and out.
var (
	OpImportGroups = declare[GroupImport, ImportResultList](peopleSection, Endpoint{
		Name: "ImportGroups", Method: "POST", Path: "/v1/import/groups",
		Summary:    "Create or update groups from another directory.",
		Permission: access.PeopleManage,
	})
	OpImportPeople = declare[PersonImport, ImportResultList](peopleSection, Endpoint{
		Name: "ImportPeople", Method: "POST", Path: "/v1/import/people",
		Summary:    "Create or update people from another directory, with their password hashes and memberships.",
		Permission: access.PeopleManage,
	})
	OpSendFirstLink = declare[FirstLinkRequest, FirstLinkResult](peopleSection, Endpoint{
		Name: "SendFirstLink", Method: "POST", Path: "/v1/people/{person}/first-link",
		Summary:    "Mail an imported person without a password a link to choose one, unless that was done before.",
		Permission: access.PeopleManage,
	})
	OpExportDirectory = declare[DirectoryPageRequest, DirectoryPage](peopleSection, Endpoint{
		Name: "ExportDirectory", Method: "POST", Path: "/v1/export/people",
		Summary:      "List people and groups in the form that an import takes, optionally with password hashes.",
		Permission:   access.PeopleManage,
		AuditsItself: true,
	})
)
