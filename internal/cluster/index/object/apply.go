// Package object is the data model of S3's objects in an index group: which versions every key of a bucket has, where
// their content is, and which multipart uploads are in progress.
//
// [Apply] carries out commands, such as [Put] and [CompleteUpload]; a [View] answers. Package index gives it both, and
// package engine has what it shares with other data models.
//
// Conditions, quotas and the existence of parts are decided when a command is applied and nowhere else. A command
// touches no more rows than its own size, the 10,000 parts of one upload, or a constant. Times come with commands, are
// for people, and order nothing; versions are ordered by Seq, the order of the log.
//
// What a bucket wants told of its changes (see [SetNotification]) is written to the engine's outbox in the same step:
// no accepted command lacks its event, and no refused one has any.
package object

import (
	"cmp"
	"fmt"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// change is one command on its way in its bucket.
type change struct {
	rows
	tx     *engine.Tx
	bucket id.Bucket
	state  *engine.BucketState // of bucket

	notification *indexpb.Notification // of bucket; nil: not read yet
	wishes       []NotificationRule    // those of notification: a command may make a thousand changes
	locks        []FileLock            // of bucket, in force; nil: not read yet, or there are none

	salt      uint64 // the command's random number, for the ids of files and folders
	treeSteps int    // see spend
}

// Apply carries out a command about objects.
func Apply(tx *engine.Tx, cmd *indexpb.Command) (*indexpb.Result, error) {
	switch k := cmd.GetKind().(type) {
	case *indexpb.Command_Put:
		return inBucket(tx, k.Put, (*change).put)
	case *indexpb.Command_Delete:
		return inBucket(tx, k.Delete, (*change).delete)
	case *indexpb.Command_DeleteMany:
		return inBucket(tx, k.DeleteMany, (*change).deleteMany)
	case *indexpb.Command_ChangeMany:
		return inBucket(tx, k.ChangeMany, (*change).changeMany)
	case *indexpb.Command_CreateUpload:
		return inBucket(tx, k.CreateUpload, (*change).createUpload)
	case *indexpb.Command_PutPart:
		return inBucket(tx, k.PutPart, (*change).putPart)
	case *indexpb.Command_CompleteUpload:
		return inBucket(tx, k.CompleteUpload, (*change).completeUpload)
	case *indexpb.Command_AbortUpload:
		return inBucket(tx, k.AbortUpload, (*change).abortUpload)
	case *indexpb.Command_SetVersioning:
		return inBucket(tx, k.SetVersioning, (*change).setVersioning)
	case *indexpb.Command_SetLockRule:
		return inBucket(tx, k.SetLockRule, (*change).setLockRule)
	case *indexpb.Command_SetTags:
		return inBucket(tx, k.SetTags, (*change).setTags)
	case *indexpb.Command_SetAcl:
		return inBucket(tx, k.SetAcl, (*change).setACL)
	case *indexpb.Command_SetRetention:
		return inBucket(tx, k.SetRetention, (*change).setRetention)
	case *indexpb.Command_SetHold:
		return inBucket(tx, k.SetHold, (*change).setHold)
	case *indexpb.Command_Expire:
		return inBucket(tx, k.Expire, (*change).expire)
	case *indexpb.Command_SetNotification:
		return inBucket(tx, k.SetNotification, (*change).setNotification)
	case *indexpb.Command_BeginImport:
		return inBucket(tx, k.BeginImport, (*change).beginImport)
	case *indexpb.Command_Import:
		return inBucket(tx, k.Import, (*change).importAll)
	case *indexpb.Command_LockFile:
		return inBucket(tx, k.LockFile, (*change).lockFile)
	case *indexpb.Command_UnlockFiles:
		return inBucket(tx, k.UnlockFiles, (*change).unlockFiles)
	case *indexpb.Command_SetProperties:
		return inBucket(tx, k.SetProperties, (*change).setProperties)
	case *indexpb.Command_Rewrap:
		return inBucket(tx, k.Rewrap, (*change).rewrap)
	case *indexpb.Command_ConvertToTree:
		return inBucket(tx, k.ConvertToTree, (*change).convertToTree)
	case *indexpb.Command_Move:
		return inBucket(tx, k.Move, (*change).move)
	case *indexpb.Command_DeleteFolder:
		return inBucket(tx, k.DeleteFolder, (*change).deleteFolder)
	case *indexpb.Command_Undelete:
		return inBucket(tx, k.Undelete, (*change).undelete)
	case *indexpb.Command_ImportFolders:
		return inBucket(tx, k.ImportFolders, (*change).importFolders)
	default:
		return nil, fmt.Errorf("%w: command of unknown kind", engine.ErrFormat)
	}
}

// inBucket runs a command on its bucket, unless that was deleted.
func inBucket[P interface{ GetBucket() uint64 }](
	tx *engine.Tx, p P, run func(*change, P) (*indexpb.Result, error),
) (*indexpb.Result, error) {
	return tx.WithBucket(id.Bucket(p.GetBucket()), func() (*indexpb.Result, error) {
		c := &change{rows: rows{engine.View{Rows: tx.Rows}}, tx: tx, bucket: tx.Bucket(), state: tx.State()}
		result, err := run(c, p)
		if err == nil && result.GetCode() == uint32(engine.OK) && c.locks != nil && int64(len(c.locks)) < c.state.FileLocks {
			err = c.dropFileLocks(nil) // some have ended
		}
		if err == nil && c.state.Tree.Stage == engine.Tree {
			c.state.Tree.JournalStart = cmp.Or(c.state.Tree.JournalStart, tx.Time(), tx.Made)
			err = c.countHistory()
		}
		return result, err
	})
}

// Empty tells whether a bucket holds no version.
func Empty(s *engine.BucketState) bool { return s.Versions == 0 }

// End drops the uploads, the file locks and the notification of a bucket that is empty and is being deleted.
func End(tx *engine.Tx) error {
	s, tables := tx.State(), []byte{tableUpload, tablePart}
	if s.FileLocks > 0 {
		s.FileLocks, tables = 0, append(tables, tableFileLock)
	}
	if s.Tree.Stage != engine.Flat { // the root, and folders whose versions a restore did not find
		tables = append(tables, tableFolder, tableTreeVersion, tableNode, tableJournal)
	}
	for _, table := range tables {
		prefix := tx.InBucket(table, tx.Bucket())
		if err := tx.DeleteRange(prefix, kv.PrefixEnd(prefix)); err != nil {
			return err
		}
	}
	if s.Uploads > 0 {
		if err := tx.Queue(&indexpb.Release{Kind: indexpb.Release_BUCKET, Bucket: uint64(tx.Bucket())}); err != nil {
			return err
		}
	}
	s.Uploads, s.UploadBytes, s.Notifies = 0, 0, false
	return tx.Delete(tx.InBucket(tableNotification, tx.Bucket()))
}

// wrote is the answer of a command that wrote or removed the version.
func (c *change) wrote(rec *indexpb.Record, latest bool) *indexpb.Result {
	versioned := c.state.Versioning != engine.Unversioned
	return &indexpb.Result{Code: uint32(engine.OK), Latest: latest, Versioned: versioned, Version: &indexpb.Record{
		Seq: rec.Seq, Random: rec.Random, Null: rec.Null, DeleteMarker: rec.DeleteMarker, Size: rec.Size, Etag: rec.Etag,
		Modified: rec.Modified, Checksum: rec.Checksum, Parts: rec.Parts, Upload: rec.Upload, File: rec.File,
	}}
}
