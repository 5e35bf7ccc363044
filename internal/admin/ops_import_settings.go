package admin

import "grange/internal/store/access"

// SettingsExport asks for the settings of one owner that no open format has a place for.
type SettingsExport struct {
	// UUID is the entryUUID of a person or a group; empty: the association.
	UUID        string `json:"uuid,omitempty"`
	RecoveryKey string `json:"recovery_key,omitempty"`
}

// ExportedSettings is the answer to a SettingsExport.
type ExportedSettings struct {
	// Values has the JSON text of each setting, by name.
	Values map[string]string `json:"values"`
	// Sealed names the settings that only the member's key opens.
	Sealed []string `json:"sealed,omitempty"`
	// LeftOut has the reason for each kind of data that no export carries. It is set for the association.
	LeftOut map[string]string `json:"left_out,omitempty"`
}

// SettingImport is one of ExportedSettings.Values.
type SettingImport struct {
	UUID   string `json:"uuid,omitempty"`
	Name   string `json:"name"`
	Value  string `json:"value"`
	DryRun bool   `json:"dry_run,omitempty"`
}

// SettingOutcome says whether an import has changed something, or in a dry run would.
type SettingOutcome struct {
	Changed bool `json:"changed"`
}

// Moving settings in and out.
var (
	OpExportSettings = declare[SettingsExport, ExportedSettings](peopleSection, Endpoint{
		Name: "ExportSettings", Method: "POST", Path: "/v1/export/settings",
		Summary:    "Read the settings of a person, a group or the association for an export, TOTP secrets included.",
		Permission: access.AdminReadSecrets, AuditsItself: true,
	})
	OpImportSetting = declare[SettingImport, SettingOutcome](peopleSection, Endpoint{
		Name: "ImportSetting", Method: "POST", Path: "/v1/import/settings",
		Summary:    "Import one setting of an export. Another value that the cluster has stays, with the error `exists`.",
		Permission: access.PeopleManage, NoTimeout: true, AuditsItself: true,
	})
)
