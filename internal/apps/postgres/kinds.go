package postgres

import (
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares PostgreSQL clusters.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "postgres", Title: "PostgreSQL clusters",
		Storage:      userdata.Storage{Settings: []db.Schema{clusters}},
		Export:       userdata.LeftOut("use pg_dump"),
		Rotation:     userdata.Secrets{passwordSecret},
		AfterRestore: resetAfterRestore, DrillBucket: drillRepository,
	})}
}
