//go:build conform

package conform

import (
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"grange/internal/admin/adminclient"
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
	admin := adminclient.New("http://"+w.d.nodes[0].admin, adminToken)
	_, err = admin.RunWorker(w.ctx, "trash", "")
	w.ok(err)
	w.eventually("the bucket has file ids", func() bool {
		b, err := admin.Bucket(w.ctx, w.name)
		w.ok(err)
		return b.FileIDs
	})
	_, err = w.DeleteBucketLifecycle(w.ctx, &s3.DeleteBucketLifecycleInput{Bucket: &w.name})
	w.ok(err)
}
