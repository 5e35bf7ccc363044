package notify

import (
	"slices"
	"strings"

	"grange/internal/cluster/index/object"
)

// events are the names that a configuration may use (S3: "Supported event types for SQS, SNS, and Lambda"). Those that
// Grange has no occasion for can be configured as well, and do not happen.
var events = []string{
	"s3:ObjectCreated:*", object.EventPut, object.EventPost, object.EventCopy, object.EventComplete,
	"s3:ObjectRemoved:*", object.EventDelete, object.EventMarker,
	"s3:LifecycleExpiration:*", object.EventExpired, object.EventExpiredMarker,
	"s3:ObjectTagging:*", object.EventTagged, object.EventUntagged,
	object.EventACL,
	"s3:ObjectRestore:*", "s3:ObjectRestore:Post", "s3:ObjectRestore:Completed", "s3:ObjectRestore:Delete",
	"s3:Replication:*", "s3:Replication:OperationFailedReplication", "s3:Replication:OperationNotTracked",
	"s3:Replication:OperationMissedThreshold", "s3:Replication:OperationReplicatedAfterThreshold",
	"s3:ReducedRedundancyLostObject", "s3:LifecycleTransition", "s3:IntelligentTiering",
}

// IsEvent tells whether a configuration may name the event.
func IsEvent(name string) bool { return slices.Contains(events, name) }

// Ambiguous tells whether two rules want the same event of the same key told to one target, which S3 refuses. To two
// targets it may be told: here is nothing behind a target that would pass it on to several.
func Ambiguous(a, b *object.NotificationRule) bool {
	return a.Target == b.Target && oneBegins(a.Prefix, b.Prefix) && oneEnds(a.Suffix, b.Suffix) &&
		slices.ContainsFunc(a.Events, func(e string) bool {
			return slices.ContainsFunc(b.Events, func(f string) bool {
				return object.EventMatches(e, f) ||
					object.EventMatches(f, e)
			})
		})
}

func oneBegins(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

func oneEnds(a, b string) bool { return strings.HasSuffix(a, b) || strings.HasSuffix(b, a) }
