package directory

import (
	"slices"

	"grange/internal/console/shell"
	"grange/internal/store/access"
)

var routes = slices.Concat(togetherRoutes, administratorRoutes, grantRoutes, memberRoutes, overviewRoutes)

// togetherRoutes are about groups, and about people who are not here yet.
var togetherRoutes = []*route{
	shell.Page("/groups", access.PeopleReadGroups, showGroups),
	shell.Form("/groups", "", access.PeopleManage, createGroup),
	shell.Page("/groups/{group}", access.PeopleManageGroup, showGroup),
	shell.Form("/groups/{group}", "", access.PeopleManageGroup, updateGroup),
	shell.Form("/groups/{group}", "add", access.PeopleManageGroup, addMember),
	shell.Form("/groups/{group}", "take-out", access.PeopleManageGroup, takeOutMember),
	shell.Form("/groups/{group}", "delete", access.PeopleManage, deleteGroup),
	shell.Page("/groups/{group}/delete", access.PeopleManage, showDeleteGroup).AfterLogin(),
	shell.Form("/groups/{group}/delete", "", access.PeopleManage, handOverAndDeleteGroup).AfterLogin(),
	shell.Page("/invitations", access.PeopleInvite, showInvitations),
	shell.Form("/invitations", "", access.PeopleInvite, invite),
	shell.Form("/invitations", "revoke", access.PeopleInvite, revoke),
	shell.Form("/invitations", "approve", access.PeopleInvite, approve),
	shell.Form("/invitations", "dismiss", access.PeopleInvite, dismiss),
}

// administratorRoutes are for who looks after everybody.
var administratorRoutes = []*route{
	shell.Page("/people", access.PeopleManage, showPeople),
	shell.Page("/people/{person}", access.PeopleManage, showPerson),
	shell.Form("/people/{person}", "suspend", access.PeopleManage, suspend),
	shell.Form("/people/{person}", "let-in", access.PeopleManage, letIn).AfterLogin(),
	shell.Form("/people/{person}", "confirm", access.PeopleManage, confirmPerson),
	shell.Form("/people/{person}", "rename", access.PeopleManage, renamePerson).AfterLogin(),
	shell.Page("/people/{person}/close", access.PeopleManage, showClose).AfterLogin(),
	shell.Form("/people/{person}/close", "", access.PeopleManage, closePerson).AfterLogin(),
	shell.Page("/people/{person}/link", access.PeopleManage, showRecoveryLink).AfterLogin(),
	shell.Form("/people/{person}/link", "", access.PeopleManage, makeRecoveryLink).AfterLogin(),
	shell.Page("/programs", access.PeopleManage, showClients),
	shell.Page("/programs/new", access.PeopleManage, showNewClient).AfterLogin(),
	shell.Form("/programs/new", "", access.PeopleManage, createClient).AfterLogin(),
	shell.Form("/programs/new", "recipe", access.PeopleManage, createClientByRecipe).AfterLogin(),
	shell.Page("/programs/{program}", access.PeopleManage, showClient).AfterLogin(),
	shell.Form("/programs/{program}", "", access.PeopleManage, updateClient).AfterLogin(),
	shell.Form("/programs/{program}", "secret", access.PeopleManage, renewClientSecret).AfterLogin(),
	shell.Form("/programs/{program}", "delete", access.PeopleManage, deleteClient).AfterLogin(),
	shell.Page("/association", access.PeopleManage, showAssociation),
	shell.Form("/association", "", access.PeopleManage, changeRules),
	shell.Page("/association/key", access.PeopleManage, showNewAssociationKey).AfterLogin(),
	shell.Form("/association/key", "", access.PeopleManage, newAssociationKey).AfterLogin(),
}
