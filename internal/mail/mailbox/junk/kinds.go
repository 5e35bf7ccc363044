package junk

import "grange/internal/identity/userdata"

// Kinds declares the model of the spam filter.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "spam-model", Title: "What the spam filter has learned",
		Storage: userdata.Storage{
			Buckets: userdata.Bookkeeping(bucket), Rows: userdata.RowsIn(bucket, partition, modelTable),
		},
		Export: userdata.LeftOut("it learns again from the mail that members sort"),
	})}
}
