package replica

import (
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
)

// What must be known of single questions and commands stands here.

// ofContent tells questions about content. It belongs to a version that was found before: it must stay readable as long
// as the state in which that was found is kept, whatever the catalog says meanwhile.
func ofContent(q index.Query) bool {
	switch q.(type) {
	case object.PayloadQuery, object.PartPayloadQuery, index.EpochQuery:
		return true
	default:
		return false
	}
}

// wantsState tells whether more questions about the same state will follow.
func wantsState(q index.Query, a *index.Answer) bool {
	switch q := q.(type) {
	case object.VersionQuery:
		return q.Content > 0 && !a.Whole()
	case object.ExportQuery:
		return q.Hold
	default:
		return false
	}
}

// isRepeated tells refusals after which the blocks of a command are put again, and so is the command.
func isRepeated(c engine.Code) bool { return c == engine.EpochTooOld || c == engine.OldLayout }

// mayBeOutdated tells refusals that a newer catalog may turn into a success: a bucket that was deleted may have been
// made anew, and who was not allowed to remove what is locked may be so now.
func mayBeOutdated(c engine.Code) bool { return c == engine.BucketSealed || c == engine.Locked }
