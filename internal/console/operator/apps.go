package operator

import (
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/apps/application"
	"grange/internal/console/shell"
	"grange/internal/store/access"
)

var appRoutes = []*route{
	shell.Page("/applications/install/{recipe}", access.AdminManageKeys, showAppInstallation).AfterLogin(),
	shell.Form("/applications/install/{recipe}", "", access.AdminManageKeys, installApp).AfterLogin(),
	shell.Page("/applications/app/{app}", access.AdminReadSettings, showApp),
	shell.Page("/applications/app/{app}/log", access.AdminReadSecrets, showAppLog).AfterLogin(),
	shell.Form("/applications/app/{app}", "upgrade", access.AdminManageKeys, upgradeApp).AfterLogin(),
	shell.Form("/applications/app/{app}", "rollback", access.AdminManageKeys, rollBackApp).AfterLogin(),
	shell.Form("/applications/app/{app}", "restore", access.AdminManageKeys, restoreApp).AfterLogin(),
	shell.Form("/applications/app/{app}", "remove", access.AdminManageKeys, removeApp).AfterLogin(),
}

func appPath(name string) string { return "/applications/app/" + name }

func showAppInstallation(c *request) error {
	overview, err := c.admin().Apps(c.Ctx)
	if err != nil {
		return err
	}
	for _, recipe := range overview.Recipes {
		if recipe.Name == c.HTTP.PathValue("recipe") {
			return c.Show("ops-app-install", recipe)
		}
	}
	return &admin.Error{Code: admin.NotFound, Message: "there is no such recipe"}
}

func installApp(c *request) error {
	status, err := c.admin().InstallApp(c.Ctx, application.InstallOptions{
		Name: strings.TrimSpace(c.Field("name")), Host: strings.TrimSpace(c.Field("host")),
		Source: application.Source{Recipe: c.HTTP.PathValue("recipe")},
	})
	if err != nil {
		return err
	}
	return c.Done("ops-app-begun", appPath(status.Name))
}

func showApp(c *request) error {
	status, err := c.admin().App(c.Ctx, c.HTTP.PathValue("app"))
	if err != nil {
		return err
	}
	return c.Show("ops-app", status)
}

type appLogPage struct {
	Name string
	application.Log
}

func showAppLog(c *request) error {
	name := c.HTTP.PathValue("app")
	log, err := c.admin().AppLog(c.Ctx, name, c.HTTP.URL.Query().Get("site"), "200")
	if err != nil {
		return err
	}
	return c.Show("ops-app-log", appLogPage{name, log})
}

// appChangeBegun ends a form whose change goes on in the background.
func (c *request) appChangeBegun(status application.Status, err error) error {
	if err != nil {
		return err
	}
	return c.Done("ops-app-begun", appPath(status.Name))
}

func upgradeApp(c *request) error {
	var source application.Source
	if image := strings.TrimSpace(c.Field("image")); image != "" {
		source.Images = map[string]string{"": image}
	}
	return c.appChangeBegun(c.admin().UpgradeApp(c.Ctx, c.HTTP.PathValue("app"), source))
}

func rollBackApp(c *request) error {
	name := c.HTTP.PathValue("app")
	if err := c.ConfirmName("confirm-rollback", name); err != nil {
		return err
	}
	return c.appChangeBegun(c.admin().RollBackApp(c.Ctx, name, admin.AppRollback{KeepData: c.Field("keep-data") != ""}))
}

func restoreApp(c *request) error {
	name := c.HTTP.PathValue("app")
	if err := c.ConfirmName("confirm-restore", name); err != nil {
		return err
	}
	at, _ := time.Parse(time.RFC3339, c.Field("time")) // the API refuses the zero time
	return c.appChangeBegun(c.admin().RestoreApp(c.Ctx, name, admin.AppRestore{Time: at}))
}

func removeApp(c *request) error {
	name := c.HTTP.PathValue("app")
	if err := c.ConfirmName("confirm-remove", name); err != nil {
		return err
	}
	confirmed := ""
	if c.Field("delete-data") != "" {
		confirmed = name
	}
	if err := c.admin().RemoveApp(c.Ctx, name, confirmed); err != nil {
		return err
	}
	return c.Done("ops-app-removed", "/applications")
}
