package clusterconfig

import (
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares the cluster-wide settings.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "cluster-settings", Title: "Cluster-wide settings",
		Storage: userdata.Storage{Settings: []db.Schema{configSetting}},
		Export:  userdata.ClusterConfiguration,
	})}
}
