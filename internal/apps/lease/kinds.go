package lease

import (
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares leases.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "lease", Title: "Leases and replicated directories of applications",
		Storage: userdata.Storage{
			Settings: []db.Schema{records, directories, lastToken},
			Rows:     userdata.RowsIn(systemBucket, "", renewals, standbys),
		},
		Export: userdata.LeftOut("copy the files of each directory"),
	})}
}
