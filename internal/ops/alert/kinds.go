package alert

import (
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares alerts and their targets.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "alert", Title: "Alerts and their targets",
		Storage:  userdata.Storage{Settings: []db.Schema{entrySetting, targetSetting}},
		Export:   userdata.ClusterConfiguration,
		Rotation: "a target is removed, and added with its new secret",
	})}
}
