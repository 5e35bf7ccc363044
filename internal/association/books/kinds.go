package books

import (
	"grange/internal/association"
	"grange/internal/identity/userdata"
)

// Kinds declares the books.
func Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "books", Title: "The association's books",
		Storage: userdata.Storage{
			Rows: userdata.RowsIn(association.Bucket, association.Affairs, yearTable, pageTable),
		},
		Export: userdata.ExportedTo("association/"),
	})}
}
