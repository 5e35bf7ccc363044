package admin

import (
	"time"

	"grange/internal/apps/application"
	"grange/internal/store/access"
)

// AppRollback asks for the state before an application's last change.
type AppRollback struct {
	// KeepData starts the earlier release on the present data.
	KeepData bool `json:"keep_data,omitempty"`
}

// AppRestore asks for an application's data as it was at a time.
type AppRestore struct {
	Time time.Time `json:"time"`
}

// Applications of "grange app". A change goes on after its request has been answered: see the application's status.
var (
	OpApps = declare[NoBody, application.Overview](appsSection, Endpoint{
		Name: "Apps", Method: "GET", Path: "/v1/apps",
		Summary:    "List the applications, the shipped recipes, and the machines that run applications.",
		Permission: access.AdminReadSettings,
	})
	OpInstallApp = declare[application.InstallOptions, application.Status](appsSection, Endpoint{
		Name: "InstallApp", Method: "POST", Path: "/v1/apps",
		Summary:    "Begin or repeat the installation of an application.",
		Permission: access.AdminManageKeys, AuditsItself: true,
	})
	OpApp = declare[NoBody, application.Status](appsSection, Endpoint{
		Name: "App", Method: "GET", Path: "/v1/apps/{app}",
		Summary:    "Get an application's status.",
		Permission: access.AdminReadSettings,
	})
	OpAppLog = declare[NoBody, application.Log](appsSection, Endpoint{
		Name: "AppLog", Method: "GET", Path: "/v1/apps/{app}/log", Query: []string{"site", "lines"},
		Summary:    "Get the end of an application's log at a node or zone. The default is where it runs.",
		Permission: access.AdminReadSecrets, AuditsItself: true,
	})
	OpUpgradeApp = declare[application.Source, application.Status](appsSection, Endpoint{
		Name: "UpgradeApp", Method: "POST", Path: "/v1/apps/{app}/upgrade",
		Summary:    "Begin an upgrade, which is reverted if the application does not pass its probes.",
		Permission: access.AdminManageKeys, AuditsItself: true,
	})
	OpRollBackApp = declare[AppRollback, application.Status](appsSection, Endpoint{
		Name: "RollBackApp", Method: "POST", Path: "/v1/apps/{app}/rollback",
		Summary:    "Begin the return to the release and the data from before the last change.",
		Permission: access.AdminManageKeys, AuditsItself: true,
	})
	OpRestoreApp = declare[AppRestore, application.Status](appsSection, Endpoint{
		Name: "RestoreApp", Method: "POST", Path: "/v1/apps/{app}/restore",
		Summary:    "Begin the return of an application's data to a time.",
		Permission: access.AdminManageKeys, AuditsItself: true,
	})
	OpRemoveApp = declare[NoBody, NoBody](appsSection, Endpoint{
		Name: "RemoveApp", Method: "DELETE", Path: "/v1/apps/{app}", Query: []string{"delete_data"},
		Summary:    "Stop and remove an application. Its data stays, unless delete_data repeats its name.",
		Permission: access.AdminManageKeys, AuditsItself: true, NoTimeout: true,
	})
)

// What the machines that run applications call.
var (
	OpSyncAppAgent = declare[application.AgentReport, application.AgentOrders](appsSection, Endpoint{
		Name: "SyncAppAgent", Method: "POST", Path: "/v1/app-agent",
		Summary:    "Report how far this node's machine is, and get the applications that it should prepare.",
		Permission: access.AdminReadSecrets, NeedsNodeToken: true,
	})
	OpAppAssignment = declare[NoBody, application.Assignment](appsSection, Endpoint{
		Name: "AppAssignment", Method: "GET", Path: "/v1/apps/{app}/assignment", Query: []string{"fresh"},
		Summary:    "Get all that starts an application, with its secrets. It is linearizable if fresh is true.",
		Permission: access.AdminReadSecrets, NeedsNodeToken: true,
	})
	OpAdvanceApp = declare[application.Progress, NoBody](appsSection, Endpoint{
		Name: "AdvanceApp", Method: "POST", Path: "/v1/apps/{app}/progress",
		Summary:    "Report the end of a phase of an application's change, or of its first start.",
		Permission: access.AdminManageKeys, NeedsNodeToken: true,
	})
	OpPinAppImage = declare[application.Pin, NoBody](appsSection, Endpoint{
		Name: "PinAppImage", Method: "POST", Path: "/v1/apps/{app}/images",
		Summary:    "Report the digest of an application's image. The first report counts.",
		Permission: access.AdminManageKeys, NeedsNodeToken: true,
	})
	OpPutAppImage = declare[RawBody, NoBody](appsSection, Endpoint{
		Name: "PutAppImage", Method: "PUT", Path: "/v1/apps/{app}/images/{digest}",
		Summary:    "Store the OCI archive of a local image.",
		Permission: access.AdminManageKeys, NeedsNodeToken: true, NoTimeout: true,
	})
	OpGetAppImage = declare[NoBody, RawBody](appsSection, Endpoint{
		Name: "GetAppImage", Method: "GET", Path: "/v1/apps/{app}/images/{digest}",
		Summary:    "Get the OCI archive of a local image.",
		Permission: access.AdminReadSecrets, NeedsNodeToken: true, NoTimeout: true,
	})
)
