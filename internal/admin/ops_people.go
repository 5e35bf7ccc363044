package admin

import (
	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

var peopleSection = &apiSection{title: "People and groups"}

// People and groups.
var (
	OpPeople = declare[NoBody, PersonList](peopleSection, Endpoint{
		Name: "People", Method: "GET", Path: "/v1/people", Query: []string{"after", "max", "prefix"},
		Summary:    "List people by name.",
		Permission: access.PeopleManage,
	})
	OpCreatePerson = declare[NewPerson, Person](peopleSection, Endpoint{
		Name: "CreatePerson", Method: "POST", Path: "/v1/people",
		Summary:    "Create a person.",
		Permission: access.PeopleManage,
	})
	OpPerson = declare[NoBody, Person](peopleSection, Endpoint{
		Name: "Person", Method: "GET", Path: "/v1/people/{person}",
		Summary:    "Get a person by name or ID.",
		Permission: access.PeopleManage,
	})
	OpPersonOverview = declare[NoBody, PersonOverview](peopleSection, Endpoint{
		Name: "PersonOverview", Method: "GET", Path: "/v1/people/{person}/overview",
		Summary:    "Get a person's mail addresses, sites, usage, quota and sent volume.",
		Permission: access.PeopleManage,
	})
	OpChangePerson = declare[PersonChange, Person](peopleSection, Endpoint{
		Name: "ChangePerson", Method: "PATCH", Path: "/v1/people/{person}",
		Summary:    "Update, suspend or reinstate a person.",
		Permission: access.PeopleManage,
	})
	OpErasePerson = declare[NoBody, NoBody](peopleSection, Endpoint{
		Name: "ErasePerson", Method: "DELETE", Path: "/v1/people/{person}",
		Summary:    "Erase a former member and their data before the retention period ends.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpRecoverPerson = declare[RecoverPerson, PersonLink](peopleSection, Endpoint{
		Name: "RecoverPerson", Method: "POST", Path: "/v1/people/{person}/recover",
		Summary:    "Create an account recovery link.",
		Permission: access.PeopleManage,
	})
	OpExportPerson = declare[NoBody, RawBody](peopleSection, Endpoint{
		Name: "ExportPerson", Method: "GET", Path: "/v1/people/{person}/export",
		Summary:    "Export all of a person's data as a ZIP archive.",
		Permission: access.PeopleManage, NoTimeout: true,
		Discloses: audit.PersonExported,
	})
	OpPersonGrants = declare[NoBody, PersonGrantList](peopleSection, Endpoint{
		Name: "PersonGrants", Method: "GET", Path: "/v1/people/{person}/grants",
		Summary:    "List the access that a person has issued: links, forwards, keys and tokens.",
		Permission: access.PeopleManage,
	})
	OpRevokePersonGrants = declare[PersonGrantChoice, PersonGrantList](peopleSection, Endpoint{
		Name: "RevokePersonGrants", Method: "POST", Path: "/v1/people/{person}/grants/revoke",
		Summary:    "Revoke access that a person has issued, and list what was revoked.",
		Permission: access.PeopleManage,
	})
	OpAdoptPersonGrant = declare[NoBody, NoBody](peopleSection, Endpoint{
		Name: "AdoptPersonGrant", Method: "POST", Path: "/v1/people/{person}/grants/{grant}/adopt",
		Summary:    "Keep a mail forward active regardless of its issuer's permissions.",
		Permission: access.PeopleManage,
	})
	OpPeopleGroups = declare[NoBody, PeopleGroupList](peopleSection, Endpoint{
		Name: "PeopleGroups", Method: "GET", Path: "/v1/groups",
		Summary:    "List groups by name.",
		Permission: access.PeopleManage,
	})
	OpCreatePeopleGroup = declare[NewPeopleGroup, PeopleGroup](peopleSection, Endpoint{
		Name: "CreatePeopleGroup", Method: "POST", Path: "/v1/groups",
		Summary:    "Create a group.",
		Permission: access.PeopleManage,
	})
	OpPeopleGroup = declare[NoBody, PeopleGroup](peopleSection, Endpoint{
		Name: "PeopleGroup", Method: "GET", Path: "/v1/groups/{group}",
		Summary:    "Get a group and its members.",
		Permission: access.PeopleManage,
	})
	OpChangePeopleGroup = declare[PeopleGroupChange, PeopleGroup](peopleSection, Endpoint{
		Name: "ChangePeopleGroup", Method: "PATCH", Path: "/v1/groups/{group}",
		Summary:    "Update a group, or give it an account.",
		Permission: access.PeopleManage,
	})
	OpDeletePeopleGroup = declare[NoBody, NoBody](peopleSection, Endpoint{
		Name: "DeletePeopleGroup", Method: "DELETE", Path: "/v1/groups/{group}",
		Summary:    "Delete a group that has neither members nor data.",
		Permission: access.PeopleManage,
	})
	OpErasePeopleGroup = declare[NoBody, NoBody](peopleSection, Endpoint{
		Name: "ErasePeopleGroup", Method: "POST", Path: "/v1/groups/{group}/erase",
		Summary:    "Delete a group that has no members, with all its data.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpHoldings = declare[NoBody, HoldingList](peopleSection, Endpoint{
		Name: "Holdings", Method: "GET", Path: "/v1/holdings/{owner}",
		Summary:    "List what others lose when a person leaves or a group is deleted.",
		Permission: access.PeopleManage,
	})
	OpHandOver = declare[HandOver, HoldingList](peopleSection, Endpoint{
		Name: "HandOver", Method: "POST", Path: "/v1/holdings/{owner}/hand-over",
		Summary:    "Give holdings of a closed account or an empty group to a new owner.",
		Permission: access.PeopleManage, NoTimeout: true,
	})
	OpAddMember = declare[PeopleMember, NoBody](peopleSection, Endpoint{
		Name: "AddMember", Method: "PUT", Path: "/v1/groups/{group}/members/{person}",
		Summary:    "Add a person to a group.",
		Permission: access.PeopleManage,
	})
	OpRemoveMember = declare[NoBody, NoBody](peopleSection, Endpoint{
		Name: "RemoveMember", Method: "DELETE", Path: "/v1/groups/{group}/members/{person}",
		Summary:    "Remove a person from a group.",
		Permission: access.PeopleManage,
	})
	OpPersonInvitations = declare[NoBody, PersonInvitationList](peopleSection, Endpoint{
		Name: "PersonInvitations", Method: "GET", Path: "/v1/people-invitations",
		Summary:    "List the invitations for new members, newest first.",
		Permission: access.PeopleManage,
	})
	OpInvitePerson = declare[NewPersonInvitation, PersonInvitation](peopleSection, Endpoint{
		Name: "InvitePerson", Method: "POST", Path: "/v1/people-invitations",
		Summary:    "Create an invitation link for a new member.",
		Permission: access.PeopleManage,
	})
	OpRevokePersonInvitation = declare[NoBody, NoBody](peopleSection, Endpoint{
		Name: "RevokePersonInvitation", Method: "DELETE", Path: "/v1/people-invitations/{invitation}",
		Summary:    "Revoke an unused invitation.",
		Permission: access.PeopleManage,
	})
	OpPersonRequests = declare[NoBody, PersonRequestList](peopleSection, Endpoint{
		Name: "PersonRequests", Method: "GET", Path: "/v1/people-requests",
		Summary:    "List the pending membership requests, newest first.",
		Permission: access.PeopleManage,
	})
	OpApprovePersonRequest = declare[NoBody, PersonInvitation](peopleSection, Endpoint{
		Name: "ApprovePersonRequest", Method: "POST", Path: "/v1/people-requests/{request}/approve",
		Summary:    "Approve a membership request, and return an invitation link.",
		Permission: access.PeopleManage,
	})
	OpDismissPersonRequest = declare[NoBody, NoBody](peopleSection, Endpoint{
		Name: "DismissPersonRequest", Method: "DELETE", Path: "/v1/people-requests/{request}",
		Summary:    "Dismiss a membership request.",
		Permission: access.PeopleManage,
	})
	OpPeopleRules = declare[NoBody, PeopleRules](peopleSection, Endpoint{
		Name: "PeopleRules", Method: "GET", Path: "/v1/people-rules",
		Summary:    "Get the membership policy: invitations, quota, mail addresses, retention and requests.",
		Permission: access.PeopleManage,
	})
	OpChangePeopleRules = declare[PeopleRules, PeopleRules](peopleSection, Endpoint{
		Name: "ChangePeopleRules", Method: "PATCH", Path: "/v1/people-rules",
		Summary:    "Update the membership policy.",
		Permission: access.PeopleManage,
	})
	OpCreateRecoveryKey = declare[NoBody, RecoveryKey](peopleSection, Endpoint{
		Name: "CreateRecoveryKey", Method: "POST", Path: "/v1/recovery-key",
		Summary:    "Generate the association's recovery key. No node stores the private key.",
		Permission: access.PeopleManage,
	})
	OpJournal = declare[NoBody, Journal](peopleSection, Endpoint{
		Name: "Journal", Method: "GET", Path: "/v1/journal", Query: []string{"after", "max", "person"},
		Summary:    "Read the audit log, newest entry first.",
		Permission: access.PeopleManage,
	})
)

var oidcSection = &apiSection{title: "OIDC clients"}

// OIDC clients.
var (
	OpLoginClients = declare[NoBody, LoginClientList](oidcSection, Endpoint{
		Name: "LoginClients", Method: "GET", Path: "/v1/login-clients",
		Summary:    "List the OIDC clients.",
		Permission: access.PeopleManage,
	})
	OpCreateLoginClient = declare[NewLoginClient, LoginClient](oidcSection, Endpoint{
		Name: "CreateLoginClient", Method: "POST", Path: "/v1/login-clients",
		Summary:    "Register an OIDC client.",
		Permission: access.PeopleManage,
	})
	OpLoginClient = declare[NoBody, LoginClient](oidcSection, Endpoint{
		Name: "LoginClient", Method: "GET", Path: "/v1/login-clients/{client}",
		Summary:    "Get an OIDC client by name or client ID.",
		Permission: access.PeopleManage,
	})
	OpRenewLoginClient = declare[NoBody, LoginClient](oidcSection, Endpoint{
		Name: "RenewLoginClient", Method: "POST", Path: "/v1/login-clients/{client}/secret",
		Summary:    "Rotate an OIDC client's secret. The old secret stops working.",
		Permission: access.PeopleManage,
	})
	OpDeleteLoginClient = declare[NoBody, NoBody](oidcSection, Endpoint{
		Name: "DeleteLoginClient", Method: "DELETE", Path: "/v1/login-clients/{client}",
		Summary:    "Delete an OIDC client.",
		Permission: access.PeopleManage,
	})
)
