package help

import (
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares whom members can ask.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "help-contact", Title: "The contact on the help page",
		Storage: userdata.Storage{Settings: []db.Schema{contactSetting}},
		Export:  userdata.ClusterConfiguration,
	})}
}
