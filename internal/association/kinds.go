package association

import (
	"context"
	"slices"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Bucket has the association's records.
const Bucket userdata.BucketPattern = bucketName

// KeptByAssociation is the answer to an erasure of the records that outlast an account.
const KeptByAssociation userdata.NotApplicable = "the association has to keep its records; its officers delete them"

// Kinds declares offices, the register and circles.
func (s *Service) Kinds() userdata.Kinds {
	const exported userdata.ExportedTo = "association/"
	return userdata.Kinds{
		userdata.ClusterKind(userdata.Kind{
			Name: "office", Title: "The association's profile and officers",
			Storage:  userdata.Storage{Settings: []db.Schema{associationSetting}},
			Holdings: userdata.HoldingsFunc(s.officeHoldings), Export: exported,
			Erase: userdata.EraseFunc(s.eraseOffices), Rotation: userdata.NoSecrets,
		}),
		userdata.ClusterKind(userdata.Kind{
			Name: "register", Title: "The member register",
			Storage: userdata.Storage{Rows: slices.Concat(userdata.RowsIn(Bucket, "", userdata.Opaque("root")),
				userdata.RowsIn(Bucket, Affairs, partyTable, personTable, layoutTable, looseTable, lockedTable, journalTable))},
			Download: userdata.DownloadFunc(s.downloadMembership), Export: exported, Erase: KeptByAssociation,
		}),
		userdata.ClusterKind(userdata.Kind{
			Name: "circle", Title: "Circles and their decisions",
			Storage: userdata.Storage{Rows: userdata.RowsIn(Bucket, Affairs, circleTable, noteTable)},
			Export:  exported, Erase: KeptByAssociation,
		}),
	}
}

// downloadMembership also works while the association's pages are turned off, since that deletes nothing.
func (s *Service) downloadMembership(ctx context.Context, a *userdata.Archive) error {
	if used, err := s.Used(ctx); !used {
		return err
	}
	parties, err := s.PartiesOf(ctx, a.Owner.ID)
	if err != nil || len(parties) == 0 {
		return err
	}
	return a.AddJSON("membership.json", parties)
}

// officeHoldings lists the offices that no other active person holds.
func (s *Service) officeHoldings(_ context.Context, o userdata.Owner) (all []userdata.Holding, _ error) {
	settings, _, err := s.settingsIn(o.Catalog)
	if err != nil {
		return nil, err
	}
	for _, office := range Offices {
		other, err := people.Snapshot{View: o.Catalog}.FirstActive(settings.Officers[office], o.ID)
		if err != nil {
			return nil, err
		}
		if other == "" && slices.Contains(settings.Officers[office], o.ID) {
			all = append(all, userdata.Holding{
				Type: userdata.Office, ID: string(office), Name: string(office), NeedsPerson: true,
				HandOver: func(ctx context.Context, by people.Actor, to userdata.Owner) error {
					return s.Appoint(ctx, by, &people.Person{ID: to.ID, Name: to.Name}, office, true)
				},
			})
		}
	}
	return all, nil
}

func (s *Service) eraseOffices(ctx context.Context, by people.Actor, o userdata.Owner) error {
	settings, _, err := s.settingsIn(o.Catalog)
	for _, office := range Offices {
		if err == nil && slices.Contains(settings.Officers[office], o.ID) {
			err = s.Appoint(ctx, by, &people.Person{ID: o.ID, Name: o.Name}, office, false)
		}
	}
	return err
}
