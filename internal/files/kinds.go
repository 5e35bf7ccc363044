package files

import (
	"context"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/netx/cors"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/accesslog"
	"grange/internal/store/db"
	"grange/internal/store/lifecycle"
)

// Kinds declares files, the access to them, and the state of sync apps.
func (f *Files) Kinds() userdata.Kinds {
	const withBucket userdata.NotApplicable = "it goes with its bucket"
	const byBucket userdata.LeftOut = `"grange restore --bucket" has them`
	return userdata.Kinds{
		{
			Name: "share", Title: "Shares of files and folders, the names of top-level folders, and members' access to them",
			Storage:  userdata.Storage{Settings: []db.Schema{sharerHints}, Documents: []string{folderDocument}},
			Holdings: userdata.HoldingsFunc(f.shareHoldings), Grants: people.IssuedGrants(f.shareGrants),
			Download: people.InGrantsFile,
			Export:   userdata.LeftOut("an import grants no access in a member's name; owners and managers share again"),
			Restore:  userdata.RevokedStays, Erase: userdata.EraseFunc(f.eraseShares), Rotation: userdata.NoSecrets,
		},
		{
			Name: "file", Title: "Files",
			Storage: userdata.Storage{
				Buckets: &userdata.Buckets{Pattern: userdata.ClientBuckets, Service: "files, sites, S3 and K2V"},
			},
			Holdings: userdata.HoldingsFunc(f.bucketHoldings), Grants: userdata.NoAccess,
			Download: userdata.DownloadFunc(f.downloadFiles), Export: userdata.ExportedTo("buckets/"),
			Restore: userdata.Restorer{Part: "files", From: userdata.ClientBuckets, Run: f.restoreFiles},
			Erase:   userdata.WithAccount,
		},
		{
			Name: "file-version", Title: "Earlier versions of files, and the trash",
			Holdings: withBucket, Grants: userdata.NoAccess,
			Download: userdata.LeftOut("restore those that you need first"),
			Export:   userdata.LeftOut("only the latest version of each file is exported"),
			Restore:  byBucket, Erase: userdata.WithAccount,
		},
		{
			Name: "k2v-item", Title: "K2V items",
			Storage:  userdata.Storage{Rows: userdata.RowsIn(userdata.ClientBuckets, "", userdata.Opaque(""))},
			Holdings: withBucket, Grants: userdata.NoAccess,
			Download: userdata.LeftOut("read them with the program that stored them"),
			Export:   userdata.ExportedTo("buckets/"), Restore: byBucket, Erase: userdata.WithAccount,
		},
		{
			Name: "bucket-settings", Title: "S3 policies, ACLs and other settings of buckets",
			Storage: userdata.Storage{
				Settings: []db.Schema{userdata.Opaque("new_buckets/")},
				Documents: []string{
					access.PolicyDocument, access.ACLDocument, access.OwnershipDocument, access.PublicAccessBlockDocument,
					store.EncryptionDocument, lifecycle.Document, cors.Document, accesslog.Document, "tagging",
				},
			},
			Holdings: withBucket, Grants: people.IssuedGrants(f.bucketGrants),
			Download: userdata.LeftOut("read them with an S3 client"),
			Export:   userdata.PartlyExported("S3 access logging and event notifications"),
			Restore:  byBucket, Erase: userdata.EraseFunc(f.closeBuckets),
		},
		{
			Name: "share-link", Title: "Share links",
			Storage:  userdata.Storage{Rows: userdata.RowsIn(linksBucket, "", storedLinks)},
			Holdings: userdata.NotApplicable("a link ends with its maker's rights, since she knows its secret"),
			Grants:   people.IssuedGrants(f.linkGrants), Download: people.InGrantsFile,
			Export:  userdata.LeftOut("they lead to this cluster"),
			Restore: userdata.RevokedStays, Erase: userdata.EraseFunc(f.eraseLinks),
		},
		{
			Name: "file-star", Title: "Stars on files and folders",
			Storage: userdata.Storage{
				Buckets: &userdata.Buckets{Pattern: starsBucket}, Rows: userdata.RowsIn(starsBucket, "", storedStars),
			},
			Holdings: userdata.Private, Grants: userdata.NoAccess,
			Download: userdata.LeftOut("they name files by ids that only this cluster knows"),
			Export:   userdata.LeftOut("they name files by ids that only this cluster knows"),
			Restore:  userdata.LeftOut("restored files are copies with new ids"), Erase: userdata.EraseFunc(f.eraseStars),
		},
		{
			Name: "mount-name", Title: "The paths of folders in drives and sync apps",
			Storage:  userdata.Storage{Settings: []db.Schema{mountPages}},
			Holdings: userdata.Private, Grants: userdata.NoAccess, Download: userdata.Reproducible,
			Export: userdata.LeftOut("set up sync apps anew"), Restore: userdata.NotApplicable("no name is ever dropped"),
			Erase: userdata.EraseFunc(func(ctx context.Context, _ people.Actor, o userdata.Owner) error {
				return f.EraseMounts(ctx, o.ID)
			}),
			Rotation: userdata.NoSecrets,
		},
		userdata.TransientKind("sync-state", "The state of sync apps", userdata.Storage{
			Buckets: &userdata.Buckets{Pattern: syncBuckets, Service: "other services", IsUnused: userdata.AlwaysUnused},
			Rows:    userdata.RowsIn(syncBuckets, "", userdata.Opaque("change/"), userdata.Opaque("id/"), seenRecords),
		}, userdata.WithAccount),
		userdata.TransientKind("file-move", "Unfinished moves of files", userdata.Storage{
			Buckets: &userdata.Buckets{Pattern: moveJobsBucket},
			Rows:    userdata.RowsIn(moveJobsBucket, "", moveJobs, movePages),
		}, userdata.EraseFunc(f.eraseMoves)),
		userdata.TransientKind("upload-chunk", "Unfinished uploads",
			userdata.Storage{Buckets: &userdata.Buckets{Pattern: chunksBucket}}, userdata.EraseFunc(f.eraseChunks)),
	}
}

const syncBuckets = store.ServicePrefix + "sync-"
