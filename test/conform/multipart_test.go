//go:build conform

package conform

import (
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

const partMin = 5 << 20

// fullPart is a part of the least size, made once.
var fullPart = sync.OnceValue(func() string { return pattern(partMin) })

// upload is one in the making.
type upload struct {
	w     *world
	key   string
	id    *string
	parts []types.CompletedPart
}

func (w *world) begin(key string, change ...func(*s3.CreateMultipartUploadInput)) *upload {
	w.t.Helper()
	in := &s3.CreateMultipartUploadInput{Bucket: w.bucket(), Key: &key}
	for _, f := range change {
		f(in)
	}
	out, err := w.CreateMultipartUpload(w.ctx, in)
	w.ok(err)
	return &upload{w: w, key: key, id: out.UploadId}
}

// part uploads a part.
func (u *upload) part(number int32, content string, change ...func(*s3.UploadPartInput)) *s3.UploadPartOutput {
	u.w.t.Helper()
	out, err := u.tryPart(number, content, change...)
	u.w.ok(err)
	u.parts = append(u.parts, types.CompletedPart{
		PartNumber: &number, ETag: out.ETag, ChecksumCRC32: out.ChecksumCRC32, ChecksumCRC32C: out.ChecksumCRC32C,
		ChecksumSHA1: out.ChecksumSHA1, ChecksumSHA256: out.ChecksumSHA256, ChecksumCRC64NVME: out.ChecksumCRC64NVME,
	})
	return out
}

func (u *upload) tryPart(
	number int32, content string, change ...func(*s3.UploadPartInput),
) (*s3.UploadPartOutput, error) {
	in := &s3.UploadPartInput{
		Bucket: u.w.bucket(), Key: &u.key, UploadId: u.id, PartNumber: &number,
		Body: strings.NewReader(content),
	}
	for _, f := range change {
		f(in)
	}
	return u.w.UploadPart(u.w.ctx, in)
}

func (u *upload) complete(change ...func(*s3.CompleteMultipartUploadInput)) *s3.CompleteMultipartUploadOutput {
	u.w.t.Helper()
	out, err := u.tryComplete(change...)
	u.w.ok(err)
	return out
}

func (u *upload) tryComplete(
	change ...func(*s3.CompleteMultipartUploadInput)) (*s3.CompleteMultipartUploadOutput, error,
) {
	in := &s3.CompleteMultipartUploadInput{
		Bucket: u.w.bucket(), Key: &u.key, UploadId: u.id, MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts},
	}
	for _, f := range change {
		f(in)
	}
	return u.w.CompleteMultipartUpload(u.w.ctx, in)
}

func (u *upload) tryAbort() error {
	_, err := u.w.AbortMultipartUpload(u.w.ctx, &s3.AbortMultipartUploadInput{
		Bucket: u.w.bucket(), Key: &u.key,
		UploadId: u.id,
	})
	return err
}

// multipartETag is that of an object of parts.
func multipartETag(parts ...string) string {
	all := md5.New()
	for _, p := range parts {
		sum := md5.Sum([]byte(p))
		all.Write(sum[:])
	}
	return fmt.Sprintf(`"%s-%d"`, hex.EncodeToString(all.Sum(nil)), len(parts))
}

func TestMultipartUpload(t *testing.T) {
	behave(t, cases{
		"joins its parts, and its ETag tells their number": func(w *world) {
			u := w.begin("a")
			u.part(1, fullPart())
			u.part(2, "tail")
			out := u.complete()
			w.same("ETag", aws.ToString(out.ETag), multipartETag(fullPart(), "tail"))
			got := w.get("a")
			w.same("is the content", got.body == fullPart()+"tail", true)
			w.same("ETag of a get", aws.ToString(got.ETag), aws.ToString(out.ETag))
		},
		"of one small part": func(w *world) {
			u := w.begin("a")
			u.part(1, "small")
			u.complete()
			w.same("content", w.get("a").body, "small")
		},
		"of one empty part": func(w *world) {
			u := w.begin("a")
			u.part(1, "")
			u.complete()
			w.same("content", w.get("a").body, "")
		},
		"tells where the object is": func(w *world) {
			u := w.begin("a/b")
			u.part(1, "small")
			out := u.complete()
			w.same("answer", []string{aws.ToString(out.Bucket), aws.ToString(out.Key)}, []string{*w.bucket(), "a/b"})
			w.same("Location ends with the path", strings.HasSuffix(aws.ToString(out.Location), "/"+*w.bucket()+"/a/b") ||
				strings.HasSuffix(aws.ToString(out.Location), url.QueryEscape("a/b")), true)
		},
		"has the metadata of its creation": func(w *world) {
			u := w.begin("a", func(in *s3.CreateMultipartUploadInput) {
				in.Metadata, in.ContentType, in.Tagging = map[string]string{"m": "v"}, aws.String("text/x"), aws.String("k=v")
			})
			u.part(1, "small")
			u.complete()
			h := w.head("a")
			w.same("object", []any{h.Metadata, *h.ContentType, w.tags("a")}, []any{
				map[string]string{"m": "v"},
				"text/x",
				map[string]string{"k": "v"},
			})
		},
		"is not there before its completion": func(w *world) {
			u := w.begin("a")
			u.part(1, "small")
			_, err := w.tryGet("a")
			w.fails(err, 404, "NoSuchKey")
			got, _ := w.listV2(func(*s3.ListObjectsV2Input) {})
			w.same("keys", got.Keys, []string{})
		},
		"parts may come in any order and with gaps": func(w *world) {
			u := w.begin("a")
			u.part(10000, "tail")
			u.part(7, fullPart())
			u.parts[0], u.parts[1] = u.parts[1], u.parts[0]
			u.complete()
			w.same("is the content", w.get("a").body == fullPart()+"tail", true)
			second := w.get("a", func(in *s3.GetObjectInput) { in.PartNumber = new(int32(2)) })
			w.same("the second part", second.body, "tail")
		},
		"a part that is uploaded again counts once": func(w *world) {
			u := w.begin("a")
			u.part(1, "old")
			u.parts = nil
			u.part(1, "new")
			u.complete()
			w.same("content", w.get("a").body, "new")
		},
		"parts that are not named are left out": func(w *world) {
			u := w.begin("a")
			u.part(1, "kept")
			u.part(2, "left out")
			u.parts = u.parts[:1]
			u.complete()
			w.same("content", w.get("a").body, "kept")
		},
		"a part too small before the last is EntityTooSmall": func(w *world) {
			u := w.begin("a")
			u.part(1, "small")
			u.part(2, "tail")
			_, err := u.tryComplete()
			w.fails(err, 400, "EntityTooSmall")
		},
		"parts out of order are InvalidPartOrder": func(w *world) {
			u := w.begin("a")
			u.part(2, "two")
			u.part(1, "one")
			_, err := u.tryComplete()
			w.fails(err, 400, "InvalidPartOrder")
		},
		"the same part twice is InvalidPartOrder": func(w *world) {
			u := w.begin("a")
			u.part(1, fullPart())
			u.parts = append(u.parts, u.parts[0])
			_, err := u.tryComplete()
			w.fails(err, 400, "InvalidPartOrder")
		},
		"a part that is not there is InvalidPart": func(w *world) {
			u := w.begin("a")
			u.part(1, "one")
			u.parts[0].PartNumber = aws.Int32(2)
			_, err := u.tryComplete()
			w.fails(err, 400, "InvalidPart")
		},
		"a part with another ETag is InvalidPart": func(w *world) {
			u := w.begin("a")
			u.part(1, "one")
			u.parts[0].ETag = aws.String(quotedMD5("other"))
			_, err := u.tryComplete()
			w.fails(err, 400, "InvalidPart")
		},
		"no document is MalformedXML": func(w *world) {
			w.refused(w.send(request{method: "POST", path: "/a?uploadId=" + url.QueryEscape(*w.begin("a").id)}), 400,
				"MalformedXML")
		},
		"no part is MalformedXML": func(w *world) {
			u := w.begin("a")
			r := w.send(request{
				method: "POST", path: "/a?uploadId=" + url.QueryEscape(*u.id),
				body: "<CompleteMultipartUpload></CompleteMultipartUpload>",
			})
			w.refused(r, 400, "MalformedXML")
		},
		"a document that is none is MalformedXML": func(w *world) {
			u := w.begin("a")
			w.refused(w.send(request{method: "POST", path: "/a?uploadId=" + url.QueryEscape(*u.id), body: "<Complete"}), 400,
				"MalformedXML")
		},
		"ETags without quotes count": func(w *world) {
			u := w.begin("a")
			u.part(1, "one")
			u.parts[0].ETag = aws.String(strings.Trim(*u.parts[0].ETag, `"`))
			u.complete()
		},
		"part number 0 is InvalidArgument": func(w *world) {
			_, err := w.begin("a").tryPart(0, "x")
			w.fails(err, 400, "InvalidArgument")
		},
		"part number 10001 is InvalidArgument": func(w *world) {
			_, err := w.begin("a").tryPart(10001, "x")
			w.fails(err, 400, "InvalidArgument")
		},
		"a part of no upload is NoSuchUpload": func(w *world) {
			u := &upload{w: w, key: "a", id: aws.String("none")}
			_, err := u.tryPart(1, "x")
			w.fails(err, 404, "NoSuchUpload")
		},
		"a part of another key's upload is NoSuchUpload": func(w *world) {
			u := w.begin("a")
			u.key = "b"
			_, err := u.tryPart(1, "x")
			w.fails(err, 404, "NoSuchUpload")
		},
		"a part with a wrong Content-MD5 is BadDigest": func(w *world) {
			_, err := w.begin("a").tryPart(1, "x", func(in *s3.UploadPartInput) { in.ContentMD5 = base64MD5("other") })
			w.fails(err, 400, "BadDigest")
		},
		"completed twice gives the same answer": func(w *world) {
			u := w.begin("a")
			u.part(1, "one")
			first, second := u.complete(), u.complete()
			w.same("ETag", second.ETag, first.ETag)
		},
		"after its completion an abort leaves the object": func(w *world) {
			u := w.begin("a")
			u.part(1, "one")
			u.complete()
			_ = u.tryAbort() // AWS answers 204 or NoSuchUpload
			w.same("content", w.get("a").body, "one")
		},
		"an aborted one is NoSuchUpload": func(w *world) {
			u := w.begin("a")
			u.part(1, "one")
			w.ok(u.tryAbort())
			_, err := u.tryComplete()
			w.fails(err, 404, "NoSuchUpload")
			_, err = u.tryPart(2, "two")
			w.fails(err, 404, "NoSuchUpload")
			_, err = w.tryHead("a")
			w.fails(err, 404, "NotFound")
		},
		"an abort of none is NoSuchUpload": func(w *world) {
			w.fails((&upload{w: w, key: "a", id: aws.String("none")}).tryAbort(), 404, "NoSuchUpload")
		},
		"If-None-Match * completes where nothing is": func(w *world) {
			u := w.begin("a")
			u.part(1, "one")
			u.complete(func(in *s3.CompleteMultipartUploadInput) { in.IfNoneMatch = aws.String("*") })
		},
		"If-None-Match * is PreconditionFailed where something is": func(w *world) {
			w.put("a", "first")
			u := w.begin("a")
			u.part(1, "one")
			_, err := u.tryComplete(func(in *s3.CompleteMultipartUploadInput) { in.IfNoneMatch = aws.String("*") })
			w.fails(err, 412, "PreconditionFailed")
			w.same("content", w.get("a").body, "first")
		},
		"If-Match of the ETag replaces": func(w *world) {
			etag := w.put("a", "first").ETag
			u := w.begin("a")
			u.part(1, "one")
			u.complete(func(in *s3.CompleteMultipartUploadInput) { in.IfMatch = etag })
			w.same("content", w.get("a").body, "one")
		},
		"of two for one key the later completion counts": func(w *world) {
			first, second := w.begin("a"), w.begin("a")
			first.part(1, "first")
			second.part(1, "second")
			second.complete()
			first.complete()
			w.same("content", w.get("a").body, "first")
		},
		"makes a version": func(w *world) {
			w.versioned()
			old := w.put("a", "old").VersionId
			u := w.begin("a")
			u.part(1, "new")
			id := u.complete().VersionId
			w.same("new", w.get("a", ofVersion(id)).body, "new")
			w.same("old", w.get("a", ofVersion(old)).body, "old")
		},
		"partNumber reads one part": func(w *world) {
			u := w.begin("a")
			u.part(1, fullPart())
			u.part(2, "tail")
			u.complete()
			got := w.get("a", func(in *s3.GetObjectInput) { in.PartNumber = aws.Int32(2) })
			w.same("part", []any{got.body, aws.ToInt32(got.PartsCount), aws.ToString(got.ContentRange)},
				[]any{"tail", int32(2), fmt.Sprintf("bytes %d-%d/%d", partMin, partMin+3, partMin+4)})
			h := w.head("a", func(in *s3.HeadObjectInput) { in.PartNumber = aws.Int32(1) })
			w.same("head", []any{aws.ToInt64(h.ContentLength), aws.ToInt32(h.PartsCount)}, []any{int64(partMin), int32(2)})
			_, err := w.tryGet("a", func(in *s3.GetObjectInput) { in.PartNumber = aws.Int32(3) })
			w.fails(err, 416, "InvalidPartNumber")
		},
		"a range across two parts": func(w *world) {
			u := w.begin("a")
			u.part(1, fullPart())
			u.part(2, "tail")
			u.complete()
			got := w.get("a", func(in *s3.GetObjectInput) {
				in.Range = aws.String(fmt.Sprintf("bytes=%d-%d", partMin-2,
					partMin+1))
			})
			w.same("content", got.body, fullPart()[partMin-2:]+"ta")
		},
		"into no bucket is NoSuchBucket": func(w *world) {
			_, err := w.CreateMultipartUpload(w.ctx, &s3.CreateMultipartUploadInput{
				Bucket: aws.String(w.freshName()),
				Key:    aws.String("a"),
			})
			w.fails(err, 404, "NoSuchBucket")
		},
		"by another account is AccessDenied": func(w *world) {
			_, err := w.guest().CreateMultipartUpload(w.ctx, &s3.CreateMultipartUploadInput{
				Bucket: w.bucket(),
				Key:    aws.String("a"),
			})
			w.fails(err, 403, "AccessDenied")
		},
		"a bucket with only an upload can be deleted": func(w *world) {
			w.begin("a").part(1, "one")
			_, err := w.DeleteBucket(w.ctx, &s3.DeleteBucketInput{Bucket: w.bucket()})
			w.ok(err)
		},
		"a copy of its object is one object": func(w *world) {
			u := w.begin("a")
			u.part(1, fullPart())
			u.part(2, "tail")
			u.complete()
			w.copyTo("a", "b")
			w.same("is the content", w.get("b").body == fullPart()+"tail", true)
		},
	})
}

func TestUploadPartCopy(t *testing.T) {
	copyPart := func(u *upload, from string, change func(*s3.UploadPartCopyInput)) (*s3.UploadPartCopyOutput, error) {
		in := &s3.UploadPartCopyInput{
			Bucket: u.w.bucket(), Key: &u.key, UploadId: u.id, PartNumber: aws.Int32(1),
			CopySource: aws.String(*u.w.bucket() + "/" + from),
		}
		change(in)
		return u.w.UploadPartCopy(u.w.ctx, in)
	}
	whole := func(*s3.UploadPartCopyInput) {}
	done := func(u *upload, out *s3.UploadPartCopyOutput) {
		u.parts = []types.CompletedPart{{PartNumber: aws.Int32(1), ETag: out.CopyPartResult.ETag}}
		u.complete()
	}
	behave(t, cases{
		"takes a whole object": func(w *world) {
			w.put("a", "hello")
			u := w.begin("b")
			out, err := copyPart(u, "a", whole)
			w.ok(err)
			done(u, out)
			w.same("content", w.get("b").body, "hello")
		},
		"takes a range": func(w *world) {
			w.put("a", "0123456789")
			u := w.begin("b")
			out, err := copyPart(u, "a", func(in *s3.UploadPartCopyInput) { in.CopySourceRange = aws.String("bytes=2-5") })
			w.ok(err)
			done(u, out)
			w.same("content", w.get("b").body, "2345")
		},
		"takes one version": func(w *world) {
			w.versioned()
			first := *w.put("a", "first").VersionId
			w.put("a", "second")
			u := w.begin("b")
			out, err := copyPart(u, "a?versionId="+first, whole)
			w.ok(err)
			w.same("version", aws.ToString(out.CopySourceVersionId), first)
			done(u, out)
			w.same("content", w.get("b").body, "first")
		},
		"a range beyond the end is InvalidRange": func(w *world) {
			w.put("a", "hello")
			_, err := copyPart(w.begin("b"), "a",
				func(in *s3.UploadPartCopyInput) { in.CopySourceRange = aws.String("bytes=0-21") })
			code, status := codeOf(err)
			w.same("is one of AWS's two", code == "InvalidRange" && status == 416 || code == "InvalidArgument" && status == 400,
				true)
		},
		"a range that is none is InvalidArgument": func(w *world) {
			w.put("a", "hello")
			for _, r := range []string{"0-2", "bytes=2", "bytes=-2", "bytes=hello", "bytes=0-bar", "bytes=0-1,3-4"} {
				_, err := copyPart(w.begin("b"), "a", func(in *s3.UploadPartCopyInput) { in.CopySourceRange = &r })
				w.fails(err, 400, "InvalidArgument")
			}
		},
		"of what is not there is NoSuchKey": func(w *world) {
			_, err := copyPart(w.begin("b"), "none", whole)
			w.fails(err, 404, "NoSuchKey")
		},
		"of no upload is NoSuchUpload": func(w *world) {
			w.put("a", "hello")
			_, err := copyPart(&upload{w: w, key: "b", id: aws.String("none")}, "a", whole)
			w.fails(err, 404, "NoSuchUpload")
		},
		"If-Match of another ETag is PreconditionFailed": func(w *world) {
			w.put("a", "hello")
			_, err := copyPart(w.begin("b"), "a",
				func(in *s3.UploadPartCopyInput) { in.CopySourceIfMatch = aws.String(quotedMD5("x")) })
			w.fails(err, 412, "PreconditionFailed")
		},
		"of special characters": func(w *world) {
			w.put(" ü?versionId", "hello")
			u := w.begin("b")
			out, err := copyPart(u, "%20%C3%BC%3FversionId", whole)
			w.ok(err)
			done(u, out)
			w.same("content", w.get("b").body, "hello")
		},
	})
}

func TestListParts(t *testing.T) {
	parts := func(u *upload, change func(*s3.ListPartsInput)) (*s3.ListPartsOutput, error) {
		in := &s3.ListPartsInput{Bucket: u.w.bucket(), Key: &u.key, UploadId: u.id}
		change(in)
		return u.w.ListParts(u.w.ctx, in)
	}
	all := func(*s3.ListPartsInput) {}
	behave(t, cases{
		"shows numbers, sizes and ETags in order": func(w *world) {
			u := w.begin("a")
			u.part(3, "three")
			u.part(1, "one")
			out, err := parts(u, all)
			w.ok(err)
			w.same("parts", []any{*out.Parts[0].PartNumber, *out.Parts[0].Size, *out.Parts[0].ETag, *out.Parts[1].PartNumber},
				[]any{int32(1), int64(3), quotedMD5("one"), int32(3)})
		},
		"of an upload without is empty": func(w *world) {
			out, err := parts(w.begin("a"), all)
			w.ok(err)
			w.same("parts", len(out.Parts), 0)
		},
		"pages of one are complete": func(w *world) {
			u := w.begin("a")
			for n := range int32(3) {
				u.part(n+1, "x")
			}
			var numbers []int32
			var marker *string
			for range 5 {
				out, err := parts(u, func(in *s3.ListPartsInput) { in.MaxParts, in.PartNumberMarker = aws.Int32(1), marker })
				w.ok(err)
				for _, p := range out.Parts {
					numbers = append(numbers, *p.PartNumber)
				}
				if !aws.ToBool(out.IsTruncated) {
					break
				}
				marker = out.NextPartNumberMarker
			}
			w.same("numbers", numbers, []int32{1, 2, 3})
		},
		"of no upload is NoSuchUpload": func(w *world) {
			_, err := parts(&upload{w: w, key: "a", id: aws.String("none")}, all)
			w.fails(err, 404, "NoSuchUpload")
		},
		"tells the initiator, the owner and the class": func(w *world) {
			out, err := parts(w.begin("a"), all)
			w.ok(err)
			w.same("answer", []any{aws.ToString(out.Initiator.ID) != "", aws.ToString(out.Owner.ID) != "", out.StorageClass},
				[]any{true, true, types.StorageClassStandard})
		},
	})
}

func TestListMultipartUploads(t *testing.T) {
	uploads := func(w *world, change func(*s3.ListMultipartUploadsInput)) *s3.ListMultipartUploadsOutput {
		in := &s3.ListMultipartUploadsInput{Bucket: w.bucket()}
		change(in)
		out, err := w.ListMultipartUploads(w.ctx, in)
		w.ok(err)
		return out
	}
	names := func(out *s3.ListMultipartUploadsOutput) (list []string) {
		for _, u := range out.Uploads {
			list = append(list, *u.Key)
		}
		return list
	}
	all := func(*s3.ListMultipartUploadsInput) {}
	behave(t, cases{
		"shows uploads in the order of their keys": func(w *world) {
			w.begin("b")
			u := w.begin("a")
			out := uploads(w, all)
			w.same("keys", names(out), []string{"a", "b"})
			w.same("id", out.Uploads[0].UploadId, u.id)
		},
		"shows two of one key": func(w *world) {
			w.begin("a")
			w.begin("a")
			w.same("keys", names(uploads(w, all)), []string{"a", "a"})
		},
		"shows none that ended": func(w *world) {
			w.ok(w.begin("a").tryAbort())
			u := w.begin("b")
			u.part(1, "x")
			u.complete()
			w.same("number", len(uploads(w, all).Uploads), 0)
		},
		"a delimiter rolls up": func(w *world) {
			w.begin("a/1")
			w.begin("a/2")
			w.begin("b")
			out := uploads(w, func(in *s3.ListMultipartUploadsInput) { in.Delimiter = aws.String("/") })
			w.same("listing", []any{names(out), prefixes(out.CommonPrefixes)}, []any{[]string{"b"}, []string{"a/"}})
		},
		"a prefix shows only what has it": func(w *world) {
			w.begin("a/1")
			w.begin("b/1")
			w.same("keys", names(uploads(w, func(in *s3.ListMultipartUploadsInput) { in.Prefix = aws.String("b/") })),
				[]string{"b/1"})
		},
		"pages of one are complete": func(w *world) {
			for _, k := range []string{"a", "a", "b"} {
				w.begin(k)
			}
			var shown []string
			var key, id *string
			for range 5 {
				out := uploads(w, func(in *s3.ListMultipartUploadsInput) {
					in.MaxUploads, in.KeyMarker, in.UploadIdMarker = aws.Int32(1), key, id
				})
				shown = append(shown, names(out)...)
				if !aws.ToBool(out.IsTruncated) {
					break
				}
				key, id = out.NextKeyMarker, out.NextUploadIdMarker
			}
			w.same("keys", shown, []string{"a", "a", "b"})
		},
	})
}
