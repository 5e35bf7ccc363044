package keyspace

import (
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares the keys of the etcd API.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "etcd-key", Title: "Keys of the etcd API",
		Storage: userdata.Storage{
			Settings: []db.Schema{leasedKeyspaces},
			Rows:     userdata.RowsIn(userdata.ClientBuckets, Partition, rootRow, keyRows, leaseKeyRows, chunkRows),
		},
		Export: userdata.LeftOut("read them with etcdctl"),
	})}
}
