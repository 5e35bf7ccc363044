package admin

import (
	"grange/internal/mail/lists"
	"grange/internal/store/access"
)

var listsSection = &apiSection{title: "Mailing lists"}

// Mailing lists. A list is named by its address. Package lists writes the audit log.
var (
	OpMailingLists = declare[NoBody, []MailingList](listsSection, Endpoint{
		Name: "MailingLists", Method: "GET", Path: "/v1/lists",
		Summary:    "List the mailing lists.",
		Permission: access.PeopleManage,
	})
	OpCreateMailingList = declare[MailingList, MailingList](listsSection, Endpoint{
		Name: "CreateMailingList", Method: "POST", Path: "/v1/lists",
		Summary:    "Create a mailing list.",
		Permission: access.PeopleManage,
	})
	OpMailingList = declare[NoBody, MailingList](listsSection, Endpoint{
		Name: "MailingList", Method: "GET", Path: "/v1/lists/{list}",
		Summary:    "Get a mailing list's settings.",
		Permission: access.PeopleManage,
	})
	OpChangeMailingList = declare[ListSettings, MailingList](listsSection, Endpoint{
		Name: "ChangeMailingList", Method: "PATCH", Path: "/v1/lists/{list}",
		Summary:    "Update a mailing list's settings.",
		Permission: access.PeopleManage,
	})
	OpDeleteMailingList = declare[NoBody, NoBody](listsSection, Endpoint{
		Name: "DeleteMailingList", Method: "DELETE", Path: "/v1/lists/{list}",
		Summary:    "Delete a mailing list with its subscribers and its archive.",
		Permission: access.PeopleManage,
	})
	OpListSubscribers = declare[NoBody, []ListSubscriber](listsSection, Endpoint{
		Name: "ListSubscribers", Method: "GET", Path: "/v1/lists/{list}/subscribers",
		Summary:    "List the subscribers of a mailing list.",
		Permission: access.PeopleManage,
	})
	OpAddListSubscribers = declare[NewListSubscribers, lists.AddResult](listsSection, Endpoint{
		Name: "AddListSubscribers", Method: "POST", Path: "/v1/lists/{list}/subscribers",
		Summary:    "Add subscribers without mailing them. Existing ones and those who unsubscribed stay as they are.",
		Permission: access.PeopleManage,
	})
	OpRemoveListSubscribers = declare[ListAddresses, NoBody](listsSection, Endpoint{
		Name: "RemoveListSubscribers", Method: "POST", Path: "/v1/lists/{list}/unsubscribe",
		Summary:    "Remove subscribers from a mailing list.",
		Permission: access.PeopleManage,
	})
	OpChangeListSubscriber = declare[lists.Delivery, NoBody](listsSection, Endpoint{
		Name: "ChangeListSubscriber", Method: "PATCH", Path: "/v1/lists/{list}/subscribers/{address}",
		Summary:    "Switch a subscriber to or from digests, or pause, resume or approve the subscription.",
		Permission: access.PeopleManage,
	})
	OpListExclusions = declare[NoBody, []lists.Exclusion](listsSection, Endpoint{
		Name: "ListExclusions", Method: "GET", Path: "/v1/lists/{list}/exclusions",
		Summary:    "List the members who have unsubscribed from a mailing list, or were removed although it follows them.",
		Permission: access.PeopleManage,
	})
	OpAddListExclusions = declare[NewListExclusions, lists.ExcludeResult](listsSection, Endpoint{
		Name: "AddListExclusions", Method: "POST", Path: "/v1/lists/{list}/exclusions",
		Summary:    "Keep members off a mailing list that follows their group or the register. Subscribed ones stay.",
		Permission: access.PeopleManage,
	})
	OpHeldListMessages = declare[NoBody, []*lists.HeldMessage](listsSection, Endpoint{
		Name: "HeldListMessages", Method: "GET", Path: "/v1/lists/{list}/held",
		Summary:    "List the messages that wait for a moderator.",
		Permission: access.PeopleManage,
	})
	OpHeldListMessage = declare[NoBody, RawBody](listsSection, Endpoint{
		Name: "HeldListMessage", Method: "GET", Path: "/v1/lists/{list}/held/{id}",
		Summary:    "Download a message that waits for a moderator.",
		Permission: access.PeopleManage, NoTimeout: true,
		AuditsItself: true,
	})
	OpModerateListMessage = declare[ListDecision, NoBody](listsSection, Endpoint{
		Name: "ModerateListMessage", Method: "POST", Path: "/v1/lists/{list}/held/{id}",
		Summary:    "Approve, reject or discard a held message.",
		Permission: access.PeopleManage,
	})
	OpListArchive = declare[NoBody, ListArchivePage](listsSection, Endpoint{
		Name: "ListArchive", Method: "GET", Path: "/v1/lists/{list}/archive", Query: []string{"after"},
		Summary:    "List up to 1,000 archived messages of a mailing list, the oldest first.",
		Permission: access.PeopleManage,
	})
	OpImportListMessage = declare[NoBody, ListImportResult](listsSection, Endpoint{
		Name: "ImportListMessage", Method: "POST", Path: "/v1/lists/{list}/archive", Query: []string{"date"},
		Summary:    "Add the message in the body to the archive, once for its Message-ID. The date is in RFC 3339.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpArchivedListMessage = declare[NoBody, RawBody](listsSection, Endpoint{
		Name: "ArchivedListMessage", Method: "GET", Path: "/v1/lists/{list}/archive/{id}",
		Summary:    "Download an archived message.",
		Permission: access.PeopleManage, NoTimeout: true,
		AuditsItself: true,
	})
	OpDeleteArchivedListMessage = declare[NoBody, NoBody](listsSection, Endpoint{
		Name: "DeleteArchivedListMessage", Method: "DELETE", Path: "/v1/lists/{list}/archive/{id}",
		Summary:    "Delete a message from the archive.",
		Permission: access.PeopleManage,
	})
)
