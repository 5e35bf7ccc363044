package admin

import (
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/store/access"
)

// Moving mail in and out.
var (
	OpImportMailFolders = declare[MailImportFolders, mailbox.ImportState](mailSection, Endpoint{
		Name: "ImportMailFolders", Method: "POST", Path: "/v1/import/mail/folders",
		Summary:    "Link the folders of a source to a mailbox, or get how far they are imported.",
		Permission: access.PeopleManage,
	})
	OpImportedMail = declare[NoBody, mailbox.ImportRecords](mailSection, Endpoint{
		Name: "ImportedMail", Method: "GET", Path: "/v1/import/mail/folders/{link}",
		Query:      []string{"person", "group", "from", "open"},
		Summary:    "List the messages that were imported into a folder. With open=true, checksum those that can be opened.",
		Permission: access.PeopleManage,
	})
	OpImportMailMessages = declare[NoBody, mailbox.ImportResult](mailSection, Endpoint{
		Name: "ImportMailMessages", Method: "POST", Path: "/v1/import/mail/messages",
		Summary:    "Import a batch of messages. The body is a line of JSON, followed by their contents.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpUpdateImportedMail = declare[MailImportUpdate, mailbox.UpdateResult](mailSection, Endpoint{
		Name: "UpdateImportedMail", Method: "POST", Path: "/v1/import/mail/changes",
		Summary:    "Apply a source's flag changes and expunges to imported messages.",
		Permission: access.PeopleManage,
	})
	OpImportMailRules = declare[MailRuleImport, filter.ScriptOutcome](mailSection, Endpoint{
		Name: "ImportMailRules", Method: "POST", Path: "/v1/import/mail/rules",
		Summary:    "Import the webmail's rules and automatic reply of a mailbox.",
		Permission: access.PeopleManage,
	})
	OpImportMailScripts = declare[MailScriptImport, []filter.ScriptOutcome](mailSection, Endpoint{
		Name: "ImportMailScripts", Method: "POST", Path: "/v1/import/mail/scripts",
		Summary:    "Import the Sieve scripts of a mailbox.",
		Permission: access.PeopleManage,
	})
	OpMailScripts = declare[NoBody, MailScripts](mailSection, Endpoint{
		Name: "MailScripts", Method: "GET", Path: "/v1/export/mail/scripts", Query: []string{"person", "group"},
		Summary:      "Get the Sieve scripts of a mailbox.",
		Permission:   access.PeopleManage,
		AuditsItself: true,
	})
	OpExportMailbox = declare[MailExport, RawBody](mailSection, Endpoint{
		Name: "ExportMailbox", Method: "POST", Path: "/v1/export/mail",
		Summary:    "Stream a mailbox that is a group's, in escrow, or open to the recovery key.",
		Permission: access.PeopleManage, NoTimeout: true,
		AuditsItself: true,
	})
	OpExportMailSignature = declare[MailExport, MailSignature](mailSection, Endpoint{
		Name: "ExportMailSignature", Method: "POST", Path: "/v1/export/mail/signature",
		Summary:      "Read the signature of a mailbox that is in escrow, or open to the recovery key.",
		Permission:   access.PeopleManage,
		AuditsItself: true,
	})
	OpImportMailSignature = declare[MailSignatureImport, MailSignatureOutcome](mailSection, Endpoint{
		Name: "ImportMailSignature", Method: "POST", Path: "/v1/import/mail/signature",
		Summary:    "Import the signature of a mailbox that has never had one.",
		Permission: access.PeopleManage,
	})
	OpMailCutovers = declare[NoBody, []MailCutover](mailSection, Endpoint{
		Name: "MailCutovers", Method: "GET", Path: "/v1/mail/cutover",
		Summary:    "List the domains that are being cut over, with the mailboxes that are still at the old server.",
		Permission: access.PeopleManage,
	})
	OpChangeMailCutover = declare[MailCutoverChange, NoBody](mailSection, Endpoint{
		Name: "ChangeMailCutover", Method: "POST", Path: "/v1/mail/cutover",
		Summary:    "Begin or end the cut-over of mail domains, or switch mailboxes.",
		Permission: access.PeopleManage,
	})
)
