//go:build conform

package conform

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

func TestCreateBucket(t *testing.T) {
	refusesName := func(name string) func(*world) {
		return func(w *world) { w.refused(w.sendTo("/"+name, request{method: "PUT"}), 400, "InvalidBucketName") }
	}
	takesName := func(name string) func(*world) {
		return func(w *world) {
			// Both deployments are used by one behaviour each, so the name is free.
			_, err := w.CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: &name})
			w.ok(err)
			_, err = w.DeleteBucket(w.ctx, &s3.DeleteBucketInput{Bucket: &name})
			w.ok(err)
		}
	}
	behave(t, cases{
		"the answer names the place of the bucket": func(w *world) {
			name := w.freshName()
			out, err := w.CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: &name})
			w.ok(err)
			w.same("Location", aws.ToString(out.Location), "/"+name)
		},
		"one's own bucket again succeeds in us-east-1": func(w *world) {
			_, err := w.CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: w.bucket()})
			w.same("error", err, nil)
		},
		"one's own bucket again is BucketAlreadyOwnedByYou in another region": func(w *world) {
			_, err := w.CreateBucket(w.ctx, &s3.CreateBucketInput{
				Bucket: w.bucket(),
				CreateBucketConfiguration: &types.CreateBucketConfiguration{
					LocationConstraint: types.BucketLocationConstraintEuCentral1,
				},
			})
			w.fails(err, 409, "BucketAlreadyOwnedByYou")
		},
		"a bucket of another account is BucketAlreadyExists": func(w *world) {
			_, err := w.guest().CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: w.bucket()})
			w.fails(err, 409, "BucketAlreadyExists")
		},
		"without a key is AccessDenied": func(w *world) {
			name := w.freshName()
			_, err := w.anonymous().CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: &name})
			w.fails(err, 403, "AccessDenied")
		},
		"a location constraint is taken": func(w *world) {
			w.bucket(func(in *s3.CreateBucketInput) {
				in.CreateBucketConfiguration = &types.CreateBucketConfiguration{
					LocationConstraint: types.BucketLocationConstraintEuCentral1,
				}
			})
		},
		"a document that is no XML is MalformedXML": func(w *world) {
			w.refused(w.sendTo("/"+w.freshName(), request{method: "PUT", body: "<CreateBucketConfiguration"}), 400,
				"MalformedXML")
		},
		"a name of two characters is refused":         refusesName("ab"),
		"a name of 64 characters is refused":          refusesName(strings.Repeat("a", 64)),
		"a name with a capital is refused":            refusesName("Conform-box"),
		"a name with an underscore is refused":        refusesName("conform_box"),
		"a name that begins with a hyphen is refused": refusesName("-conform"),
		"a name that ends with a hyphen is refused":   refusesName("conform-"),
		"a name that begins with a dot is refused":    refusesName(".conform"),
		"a name with two dots in a row is refused":    refusesName("con..form"),
		"a name like an IPv4 address is refused":      refusesName("192.168.5.4"),
		"a name that begins with xn-- is refused":     refusesName("xn--conform"),
		"a name that ends with -s3alias is refused":   refusesName("conform-s3alias"),
		"a name with a blank is refused":              refusesName("con%20form"),
		"a name of three characters is taken":         takesName("c0n"),
		"a name of 63 characters is taken":            takesName(strings.Repeat("c", 63)),
		"a name with a dot between letters is taken":  takesName("conform.box.example"),
		"a name of digits only is taken":              takesName("1234567890"),
		"the ownership of the new bucket can be given": func(w *world) {
			w.bucket(func(in *s3.CreateBucketInput) { in.ObjectOwnership = types.ObjectOwnershipObjectWriter })
			out, err := w.GetBucketOwnershipControls(w.ctx, &s3.GetBucketOwnershipControlsInput{Bucket: w.bucket()})
			w.ok(err)
			w.same("ownership", out.OwnershipControls.Rules[0].ObjectOwnership, types.ObjectOwnershipObjectWriter)
		},
		"a bucket with Object Lock has versioning": func(w *world) {
			w.bucket(func(in *s3.CreateBucketInput) { in.ObjectLockEnabledForBucket = aws.Bool(true) })
			out, err := w.GetBucketVersioning(w.ctx, &s3.GetBucketVersioningInput{Bucket: w.bucket()})
			w.ok(err)
			w.same("versioning", out.Status, types.BucketVersioningStatusEnabled)
		},
	})
}

func TestDeleteBucket(t *testing.T) {
	remove := func(w *world) error {
		_, err := w.DeleteBucket(w.ctx, &s3.DeleteBucketInput{Bucket: w.bucket()})
		return err
	}
	behave(t, cases{
		"an empty bucket is gone at once": func(w *world) {
			w.ok(remove(w))
			_, err := w.HeadBucket(w.ctx, &s3.HeadBucketInput{Bucket: w.bucket()})
			w.fails(err, 404, "NotFound")
		},
		"twice is NoSuchBucket": func(w *world) {
			w.ok(remove(w))
			w.fails(remove(w), 404, "NoSuchBucket")
		},
		"with an object is BucketNotEmpty": func(w *world) {
			w.put("a", "a")
			w.fails(remove(w), 409, "BucketNotEmpty")
		},
		"with a version under a delete marker is BucketNotEmpty": func(w *world) {
			w.versioned()
			w.put("a", "a")
			w.remove("a")
			w.fails(remove(w), 409, "BucketNotEmpty")
		},
		"with only a delete marker is BucketNotEmpty": func(w *world) {
			w.versioned()
			w.remove("a")
			w.fails(remove(w), 409, "BucketNotEmpty")
		},
		"after its last object went it works": func(w *world) {
			w.put("a", "a")
			w.remove("a")
			w.ok(remove(w))
		},
		"of another account is AccessDenied": func(w *world) {
			_, err := w.guest().DeleteBucket(w.ctx, &s3.DeleteBucketInput{Bucket: w.bucket()})
			w.fails(err, 403, "AccessDenied")
		},
		"the name is free again": func(w *world) {
			w.put("old", "old")
			w.remove("old")
			w.ok(remove(w))
			_, err := w.CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: w.bucket()})
			w.ok(err)
			_, err = w.tryGet("old")
			w.fails(err, 404, "NoSuchKey")
		},
		"what was configured is gone with it": func(w *world) {
			w.versioned()
			w.ok(remove(w))
			_, err := w.CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: w.bucket()})
			w.ok(err)
			out, err := w.GetBucketVersioning(w.ctx, &s3.GetBucketVersioningInput{Bucket: w.bucket()})
			w.ok(err)
			w.same("versioning", out.Status, types.BucketVersioningStatus(""))
		},
		"an object into a deleted bucket is NoSuchBucket": func(w *world) {
			w.ok(remove(w))
			_, err := w.tryPut("a", "a")
			w.fails(err, 404, "NoSuchBucket")
		},
	})
}

func TestHeadBucket(t *testing.T) {
	behave(t, cases{
		"tells the region": func(w *world) {
			out, err := w.HeadBucket(w.ctx, &s3.HeadBucketInput{Bucket: w.bucket()})
			w.ok(err)
			w.same("BucketRegion", aws.ToString(out.BucketRegion), region)
		},
		"one that is not there is 404 without a document": func(w *world) {
			r := w.sendTo("/"+w.freshName(), request{method: "HEAD"})
			w.same("status and body", []any{r.status, r.body}, []any{404, ""})
		},
		"one of another account is 403": func(w *world) {
			_, err := w.guest().HeadBucket(w.ctx, &s3.HeadBucketInput{Bucket: w.bucket()})
			w.fails(err, 403, "Forbidden")
		},
		"without a key is 403": func(w *world) {
			_, err := w.anonymous().HeadBucket(w.ctx, &s3.HeadBucketInput{Bucket: w.bucket()})
			w.fails(err, 403, "Forbidden")
		},
	})
}

func TestListBuckets(t *testing.T) {
	names := func(out *s3.ListBucketsOutput) (list []string) {
		for _, b := range out.Buckets {
			list = append(list, aws.ToString(b.Name))
		}
		return list
	}
	behave(t, cases{
		"shows a bucket right after its making": func(w *world) {
			out, err := w.ListBuckets(w.ctx, &s3.ListBucketsInput{Prefix: w.bucket()})
			w.ok(err)
			w.same("names", names(out), []string{*w.bucket()})
		},
		"shows when a bucket was made, and its region": func(w *world) {
			out, err := w.ListBuckets(w.ctx, &s3.ListBucketsInput{Prefix: w.bucket()})
			w.ok(err)
			w.same("has a date", out.Buckets[0].CreationDate != nil, true)
			w.same("region", aws.ToString(out.Buckets[0].BucketRegion), region)
		},
		"pages by a token until the end": func(w *world) {
			stem := w.freshName()
			for _, end := range []string{"-a", "-b", "-c"} {
				_, err := w.CreateBucket(w.ctx, &s3.CreateBucketInput{Bucket: aws.String(stem + end)})
				w.ok(err)
			}
			first, err := w.ListBuckets(w.ctx, &s3.ListBucketsInput{Prefix: &stem, MaxBuckets: aws.Int32(2)})
			w.ok(err)
			w.same("first page", names(first), []string{stem + "-a", stem + "-b"})
			second, err := w.ListBuckets(w.ctx, &s3.ListBucketsInput{
				Prefix: &stem, MaxBuckets: aws.Int32(2),
				ContinuationToken: first.ContinuationToken,
			})
			w.ok(err)
			w.same("second page", names(second), []string{stem + "-c"})
			w.same("there is more", second.ContinuationToken != nil, false)
		},
		"shows no bucket of another account": func(w *world) {
			out, err := w.guest().ListBuckets(w.ctx, &s3.ListBucketsInput{Prefix: w.bucket()})
			w.ok(err)
			w.same("names", len(out.Buckets), 0)
		},
		"without a key is AccessDenied": func(w *world) {
			_, err := w.anonymous().ListBuckets(w.ctx, &s3.ListBucketsInput{})
			w.fails(err, 403, "AccessDenied")
		},
		"tells the owner": func(w *world) {
			out, err := w.ListBuckets(w.ctx, &s3.ListBucketsInput{})
			w.ok(err)
			w.same("has an owner", aws.ToString(out.Owner.ID) != "", true)
		},
	})
}

func TestGetBucketLocation(t *testing.T) {
	behave(t, cases{
		"of us-east-1 is empty": func(w *world) {
			out, err := w.GetBucketLocation(w.ctx, &s3.GetBucketLocationInput{Bucket: w.bucket()})
			w.ok(err)
			w.same("LocationConstraint", string(out.LocationConstraint), "")
		},
		"of no bucket is NoSuchBucket": func(w *world) {
			_, err := w.GetBucketLocation(w.ctx, &s3.GetBucketLocationInput{Bucket: aws.String(w.freshName())})
			w.fails(err, 404, "NoSuchBucket")
		},
	})
}
