//go:build conform

package conform

import (
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"grange/internal/store"
)

// convertToTree gives the world's bucket the lifecycle rule of a trash, by which the node takes it for a member's
// folder, until it has file ids. So the bucket is then as new, without versioning.
func (w *world) convertToTree() {
	w.t.Helper()
	_, err := w.PutBucketLifecycleConfiguration(w.ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket: &w.name, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
			ID: aws.String(store.TrashRule), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{},
			NoncurrentVersionExpiration: &types.NoncurrentVersionExpiration{NoncurrentDays: aws.Int32(30)},
		}}},
	})
	w.ok(err)
	for deadline := time.Now().Add(time.Minute); ; {
		_, err := w.d.nodes[0].grange("worker", "run", "trash")
		w.ok(err)
		shown, err := w.d.nodes[0].grange("bucket", "show", w.name, "--json")
		w.ok(err)
		if strings.Contains(shown, `"file_ids": true`) {
			break
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("the bucket has no file ids after a minute: %s", shown)
		}
	}
	_, err = w.DeleteBucketLifecycle(w.ctx, &s3.DeleteBucketLifecycleInput{Bucket: &w.name})
	w.ok(err)
}
