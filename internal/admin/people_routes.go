package admin

import (
	"net/http"

	"grange/internal/store/access"
)

// peopleRoutes are the routes about the members of the association.
func (s *Server) peopleRoutes() []route {
	person, group := "/v1/people/{person}", "/v1/groups/{group}"
	invitation, program := "/v1/people-invitations/{invitation}", "/v1/login-clients/{client}"
	request, manage := "/v1/people-requests/{request}", access.PeopleManage
	return []route{
		{
			"GET", "/v1/people", manage, "List people by name.",
			[]string{"after", "max", "prefix"},
			nil,
			PersonList{},
			s.listPeople, nil,
		},
		{"POST", "/v1/people", manage, "Make a person.", nil, NewPerson{}, Person{}, s.createPerson, nil},
		{"GET", person, manage, "Look up a person by name or id.", nil, nil, Person{}, s.getPerson, nil},
		{
			"PATCH", person, manage, "Change a person, keep her from everything, or let her again.", nil,
			PersonChange{},
			Person{},
			s.changePerson, nil,
		},
		{
			"DELETE", person, manage, "Erase somebody who has left, with all that is hers, before the time.", nil, nil, nil,
			s.erasePerson, nil,
		},
		{
			"POST", person + "/recover", manage, "Make a link by which a person gets in again.", nil,
			RecoverPerson{},
			PersonLink{},
			s.recoverPerson, nil,
		},
		{
			"GET", person + "/export", manage, "Everything about a person, as a ZIP archive.", nil, nil, nil, nil,
			http.HandlerFunc(s.exportPerson),
		},
		{
			"GET", person + "/grants", manage, "List a person's standing grants: links, forwards, keys and tokens.", nil, nil,
			PersonGrantList{},
			s.listPersonGrants, nil,
		},
		{
			"POST", person + "/grants/revoke", manage, "Revoke standing grants of a person, and list those revoked.", nil,
			PersonGrantChoice{},
			PersonGrantList{},
			s.revokePersonGrants, nil,
		},
		{
			"POST", person + "/grants/{grant}/adopt", manage, "Keep a forward working without its issuer's rights.", nil, nil,
			nil, s.adoptPersonGrant, nil,
		},

		{"GET", "/v1/groups", manage, "List groups of people by name.", nil, nil, PeopleGroupList{}, s.listGroups, nil},
		{"POST", "/v1/groups", manage, "Make a group of people.", nil, NewPeopleGroup{}, PeopleGroup{}, s.createGroup, nil},
		{"GET", group, manage, "Look up a group with its members.", nil, nil, PeopleGroup{}, s.getGroup, nil},
		{"DELETE", group, manage, "Delete a group without members.", nil, nil, nil, s.deleteGroup, nil},
		{
			"PUT", group + "/members/{person}", manage, "Make a person a member of a group.", nil,
			PeopleMember{},
			nil,
			s.addMember, nil,
		},
		{
			"DELETE",
			group + "/members/{person}",
			manage,
			"Take a person out of a group.",
			nil,
			nil,
			nil,
			s.removeMember,
			nil,
		},

		{
			"GET", "/v1/people-invitations", manage, "List invitations of new people, the latest first.", nil, nil,
			PersonInvitationList{},
			s.listPersonInvitations, nil,
		},
		{
			"POST", "/v1/people-invitations", manage, "Invite somebody new by a link.", nil,
			NewPersonInvitation{},
			PersonInvitation{},
			s.invitePerson, nil,
		},
		{
			"DELETE",
			invitation,
			manage,
			"End an invitation that nobody has used.",
			nil,
			nil,
			nil,
			s.revokePersonInvitation,
			nil,
		},
		{
			"GET", "/v1/people-requests", manage, "List who asks to become a member, the latest first.", nil, nil,
			PersonRequestList{},
			s.listPersonRequests, nil,
		},
		{
			"POST", request + "/approve", manage, "Answer a request with an invitation, by a link.", nil, nil,
			PersonInvitation{},
			s.approvePersonRequest, nil,
		},
		{"DELETE", request, manage, "Forget a request.", nil, nil, nil, s.dismissPersonRequest, nil},
		{
			"GET", "/v1/login-clients", manage, "List the programs that log people in here.", nil, nil,
			LoginClientList{},
			s.listLoginClients, nil,
		},
		{
			"POST", "/v1/login-clients", manage, "Let a program log people in here.", nil,
			NewLoginClient{},
			LoginClient{},
			s.createLoginClient, nil,
		},
		{
			"GET", program, manage, "Look up such a program by name or client id.", nil, nil,
			LoginClient{},
			s.getLoginClient, nil,
		},
		{
			"POST", program + "/secret", manage, "Draw another secret for it; the one before holds no more.", nil, nil,
			LoginClient{},
			s.renewLoginClient, nil,
		},
		{"DELETE", program, manage, "Let it log nobody in any more.", nil, nil, nil, s.deleteLoginClient, nil},
		{
			"GET", "/v1/people-rules", manage, "What the association has agreed on about its members.", nil, nil,
			PeopleRules{},
			s.getPeopleRules, nil,
		},
		{
			"PATCH", "/v1/people-rules", manage, "Change that.", nil, PeopleRules{}, PeopleRules{}, s.changePeopleRules, nil,
		},
		{
			"POST", "/v1/recovery-key", manage, "Draw the recovery key of the association, which no machine keeps.", nil, nil,
			RecoveryKey{},
			s.createRecoveryKey, nil,
		},
		{
			"GET", "/v1/journal", manage, "Read the journal of rights, the latest entry first.",
			[]string{"after", "max", "person"},
			nil,
			Journal{},
			s.readJournal, nil,
		},
	}
}
