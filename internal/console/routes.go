package console

import (
	"net/http"
	"slices"

	"grange/internal/identity/auth"
	"grange/internal/store/access"
)

// route is a page, or a form of one.
type route struct {
	method string
	path   string // as net/http writes patterns
	do     string // which form of the page; "": the only one, or the page itself
	handle func(*call) error
	// action is what it takes. It is about the person or group that the path names, else about who asks.
	action access.Action
	public bool // it takes nothing
	// fresh: a login of some minutes ago is too old for it.
	fresh bool
	// streams: see transfer.
	streams bool
}

func page(path string, action access.Action, handle func(*call) error) *route {
	return &route{method: http.MethodGet, path: path, action: action, handle: handle}
}

func form(path, do string, action access.Action, handle func(*call) error) *route {
	return &route{method: http.MethodPost, path: path, do: do, action: action, handle: handle}
}

// forAll lets anybody have it.
func (r *route) forAll() *route {
	r.public = true
	return r
}

// afterLogin asks for the password again, if the login is older than freshFor.
func (r *route) afterLogin() *route {
	r.fresh = true
	return r
}

// name is how logs and metrics call it.
func (r *route) name() string {
	if r == nil {
		return ""
	}
	if r.do != "" {
		return r.method + " " + r.path + "?do=" + r.do
	}
	return r.method + " " + r.path
}

// routes is every page and form that there is. What is not in this table cannot be asked for.
var routes = slices.Concat(
	doorRoutes, accountRoutes, grantRoutes, recoveryKeyRoutes, thingsRoutes, webmailRoutes,
	resetRoutes, calendarRoutes, contactRoutes, affairsRoutes, togetherRoutes, administratorRoutes, operatorRoutes,
)

// doorRoutes are for people who have not logged in.
var doorRoutes = []*route{
	page("/{$}", "", showStart).forAll(),
	form("/language", "", "", setLanguage).forAll(),
	page("/login", "", showLogin).forAll(),
	form("/login", "", "", logIn).forAll(),
	form("/login", "passkey", "", logInByPasskey).forAll(),
	page("/login/passkey", "", askPasskey).forAll(),
	page("/login/code", "", showCode).forAll(),
	form("/login/code", "", "", confirmCode).forAll(),
	page("/logout", "", showLogout).forAll(),
	form("/logout", "", "", logOut).forAll(),
	page("/join", "", showRequest).forAll(),
	form("/join", "", "", request).forAll(),
	page("/join/{code}", "", showJoin).forAll(),
	form("/join/{code}", "", "", join).forAll(),
	page("/join/{code}/name", "", checkName).forAll(),
	page("/recover", "", showRecover).forAll(),
	form("/recover", "", "", recoverByCode).forAll(),
	page("/recover/{code}", "", showRecoverByLink).forAll(),
	form("/recover/{code}", "", "", recoverByLink).forAll(),
}

// accountRoutes are about who asks.
var accountRoutes = []*route{
	page("/account", access.PeopleReadPerson, showAccount),
	form("/account", "", access.PeopleChangePerson, changeAccount),
	form("/account", "ask-confirmation", access.PeopleChangePerson, askEmailConfirmation),
	form("/account", "confirm", access.PeopleChangePerson, confirmEmail),
	page("/account/security", access.PeopleReadPerson, showSecurity),
	form("/account/security", "log-out", access.PeopleChangePerson, endSession),
	form("/account/security", "log-out-everywhere", access.PeopleChangePerson, endSessions),
	form("/account/security", "delete-passkey", access.PeopleChangePerson, deletePasskey).afterLogin(),
	form("/account/security", "reopen", access.PeopleChangePerson, reopen).afterLogin(),
	form("/account/security", "codes-off", access.PeopleChangePerson, codesOff).afterLogin(),
	page("/.well-known/change-password", access.PeopleReadPerson, leadToPassword), // where password managers look
	page("/account/security/password", access.PeopleReadPerson, showPassword),
	form("/account/security/password", "", access.PeopleChangePerson, changePassword), // it asks for the present one
	page("/account/security/codes", access.PeopleChangePerson, showCodes).afterLogin(),
	form("/account/security/codes", "", access.PeopleChangePerson, codesOn).afterLogin(),
	page("/account/security/passkey", access.PeopleChangePerson, showPasskey).afterLogin(),
	form("/account/security/passkey", "", access.PeopleChangePerson, addPasskey).afterLogin(),
	page("/account/security/passkey/question", access.PeopleChangePerson, newPasskey).afterLogin(),
	page("/account/security/recovery", access.PeopleChangePerson, showNewRecovery).afterLogin(),
	form("/account/security/recovery", "", access.PeopleChangePerson, newRecovery).afterLogin(),
	page("/account/programs", access.PeopleReadPerson, showPrograms),
	page("/account/programs/new", access.PeopleChangePerson, showNewProgram).afterLogin(),
	form("/account/programs/new", "", access.PeopleChangePerson, createAppPassword).afterLogin(),
	form("/account/programs", "delete", access.PeopleChangePerson, deleteAppPassword).afterLogin(),
	page("/account/journal", access.PeopleReadPerson, showOwnJournal),
	page(auth.PassPath, access.PeopleReadPerson, pass),
	page("/account/data", access.PeopleReadPerson, showData).afterLogin(),
	form("/account/data", "", access.PeopleReadPerson, downloadData).afterLogin(),
}

// togetherRoutes are about groups, and about people who are not here yet.
var togetherRoutes = []*route{
	page("/groups", access.PeopleReadGroups, showGroups),
	form("/groups", "", access.PeopleManage, createGroup),
	page("/groups/{group}", access.PeopleManageGroup, showGroup),
	form("/groups/{group}", "", access.PeopleManageGroup, updateGroup),
	form("/groups/{group}", "add", access.PeopleManageGroup, addMember),
	form("/groups/{group}", "take-out", access.PeopleManageGroup, takeOutMember),
	form("/groups/{group}", "delete", access.PeopleManage, deleteGroup),
	page("/invitations", access.PeopleInvite, showInvitations),
	form("/invitations", "", access.PeopleInvite, invite),
	form("/invitations", "revoke", access.PeopleInvite, revoke),
	form("/invitations", "approve", access.PeopleInvite, approve),
	form("/invitations", "dismiss", access.PeopleInvite, dismiss),
}

// administratorRoutes are for who looks after everybody.
var administratorRoutes = []*route{
	page("/people", access.PeopleManage, showPeople),
	page("/people/{person}", access.PeopleManage, showPerson),
	form("/people/{person}", "suspend", access.PeopleManage, suspend),
	form("/people/{person}", "let-in", access.PeopleManage, letIn).afterLogin(),
	form("/people/{person}", "confirm", access.PeopleManage, confirmPerson),
	form("/people/{person}", "rename", access.PeopleManage, renamePerson).afterLogin(),
	page("/people/{person}/close", access.PeopleManage, showClose).afterLogin(),
	form("/people/{person}/close", "", access.PeopleManage, closePerson).afterLogin(),
	page("/people/{person}/link", access.PeopleManage, showRecoveryLink).afterLogin(),
	form("/people/{person}/link", "", access.PeopleManage, makeRecoveryLink).afterLogin(),
	page("/programs", access.PeopleManage, showClients),
	page("/programs/new", access.PeopleManage, showNewClient).afterLogin(),
	form("/programs/new", "", access.PeopleManage, createClient).afterLogin(),
	form("/programs/new", "recipe", access.PeopleManage, createClientByRecipe).afterLogin(),
	page("/programs/{program}", access.PeopleManage, showClient).afterLogin(),
	form("/programs/{program}", "", access.PeopleManage, updateClient).afterLogin(),
	form("/programs/{program}", "secret", access.PeopleManage, renewClientSecret).afterLogin(),
	form("/programs/{program}", "delete", access.PeopleManage, deleteClient).afterLogin(),
	page("/association", access.PeopleManage, showAssociation),
	form("/association", "", access.PeopleManage, changeRules),
	page("/association/key", access.PeopleManage, showNewAssociationKey).afterLogin(),
	form("/association/key", "", access.PeopleManage, newAssociationKey).afterLogin(),
	page("/journal", access.PeopleManage, showJournal),
}

// mux finds the routes of a path.
func (s *Server) mux() *http.ServeMux {
	paths := map[string][]*route{"/": nil}
	for _, r := range routes {
		if s.o.Admin != nil || !slices.Contains(operatorRoutes, r) {
			paths[r.path] = append(paths[r.path], r)
		}
	}
	m := http.NewServeMux()
	for path, among := range paths {
		m.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, among) })
	}
	m.Handle("GET "+assetsPath, s.assets)
	m.HandleFunc("GET "+pingPath, s.ping)
	return m
}

// choose finds what a request is for among the routes of its path. The query of a page may name a form, since its
// address does after the form was refused.
func choose(among []*route, r *http.Request) *route {
	method, do := r.Method, ""
	switch method {
	case http.MethodHead:
		method = http.MethodGet
	case http.MethodPost:
		do = r.URL.Query().Get("do")
	}
	i := slices.IndexFunc(among, func(one *route) bool { return one.method == method && one.do == do })
	if i < 0 {
		return nil
	}
	return among[i]
}

// pageOf is the page that a form stands on.
func pageOf(r *route) *route {
	i := slices.IndexFunc(routes, func(one *route) bool { return one.method == http.MethodGet && one.path == r.path })
	if i < 0 {
		return nil
	}
	return routes[i]
}
