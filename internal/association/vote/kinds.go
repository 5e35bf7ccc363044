package vote

import (
	"context"
	"slices"

	"grange/internal/association"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
)

// Kinds declares assemblies and their votes.
func (s Service) Kinds() userdata.Kinds {
	root := userdata.Opaque("root")
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "vote", Title: "Assemblies and votes",
		Storage: userdata.Storage{Rows: slices.Concat(
			userdata.RowsIn(association.Bucket, listPartition, seriesTable, root),
			userdata.RowsIn(association.Bucket, partitions,
				sittingTable, rollTable, minutesTable, voteTable, ballotTable, deputyTable, mixTable))},
		Grants:   userdata.NotApplicable("a proxy holds for one assembly, whose page shows it"),
		Download: userdata.DownloadFunc(s.download), Export: userdata.ExportedTo("association/"),
		Erase: association.KeptByAssociation,
	})}
}

func (s Service) download(ctx context.Context, a *userdata.Archive) error {
	if used, err := s.Affairs.Used(ctx); !used {
		return err
	}
	p, err := people.Snapshot{View: a.Owner.Catalog}.Person(a.Owner.ID)
	if err != nil {
		return err
	}
	parts, err := s.parts(ctx, p)
	if err != nil {
		return err
	}
	return a.AddJSON("votes.json", parts)
}
