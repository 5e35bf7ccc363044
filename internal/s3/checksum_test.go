package s3_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/checksum"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	memkv "grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

func sumText(a checksum.Algorithm, content string) string {
	h := checksum.NewHasher(checksum.SetOf(a))
	_, _ = h.Write([]byte(content))
	return h.Sum(a).String()
}

func TestEveryChecksumOfS3IsVerifiedKeptAndShown(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	shown := map[string]string{"x-amz-checksum-mode": "ENABLED"}
	for _, a := range checksum.Algorithms() {
		t.Run(a.String(), func(t *testing.T) {
			right, wrong := sumText(a, "hello"), sumText(a, "other")
			kept := expect{status: 200, body: "hello", header: map[string]string{
				a.Header():            right,
				"x-amz-checksum-type": "FULL_OBJECT",
			}}
			put := query{method: "PUT", path: "/box/header", body: "hello", header: map[string]string{
				a.Header():                     right,
				"x-amz-sdk-checksum-algorithm": a.String(),
			}}
			expect{status: 200, header: kept.header}.check(t, w.do(put))
			kept.check(t, w.do(query{method: "GET", path: "/box/header", header: shown}))
			put.header = map[string]string{a.Header(): wrong}
			expect{status: 400, code: "BadDigest"}.check(t, w.do(put))
			put.header = map[string]string{a.Header(): "AAAA"}
			expect{status: 400, code: "InvalidRequest"}.check(t, w.do(put))

			trailer := func(sum string) query {
				return query{
					method: "PUT", path: "/box/trailer", body: "5\r\nhello\r\n0\r\n" + a.Header() + ":" + sum + "\r\n\r\n",
					header: map[string]string{
						"X-Amz-Content-Sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "X-Amz-Decoded-Content-Length": "5",
						"Content-Encoding": "aws-chunked", "X-Amz-Trailer": a.Header(),
					},
				}
			}
			expect{status: 200}.check(t, w.do(trailer(right)))
			kept.check(t, w.do(query{method: "GET", path: "/box/trailer", header: shown}))
			expect{status: 400, code: "BadDigest"}.check(t, w.do(trailer(wrong)))

			copied := w.must(query{
				method: "PUT", path: "/box/copy",
				header: map[string]string{"x-amz-copy-source": "/box/header"},
			})
			if got := copied.element("Checksum" + a.String()); got != right {
				t.Errorf("the copy has the checksum %q, want %q", got, right)
			}
		})
	}
}

func TestChecksumsOfMultipartUploads(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	for _, a := range checksum.Algorithms() {
		t.Run(a.String(), func(t *testing.T) {
			upload := w.start(t, "/box/key", map[string]string{"x-amz-checksum-algorithm": a.String()})
			right, wrong := sumText(a, "part"), sumText(a, "other")
			part := query{
				method: "PUT", path: partPath("/box/key", upload, 1), body: "part",
				header: map[string]string{a.Header(): wrong},
			}
			expect{status: 400, code: "BadDigest"}.check(t, w.do(part))
			part.header[a.Header()] = right
			expect{status: 200, header: part.header}.check(t, w.do(part))

			complete := func(sum string) query {
				return query{method: "POST", path: "/box/key?uploadId=" + upload, body: fmt.Sprintf(
					"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag><Checksum%[2]s>%s</Checksum%[2]s></Part></CompleteMultipartUpload>",
					etag("part"), a, sum)}
			}
			expect{status: 400, code: "InvalidPart"}.check(t, w.do(complete(wrong)))
			kind, err := checksum.MultipartType(a, checksum.Unspecified)
			if err != nil {
				t.Fatal(err)
			}
			one := checksum.NewHasher(checksum.SetOf(a))
			_, _ = one.Write([]byte("part"))
			whole, err := checksum.Multipart(a, kind, []checksum.Part{{Sum: one.Sum(a).Sum, Size: 4}})
			if err != nil {
				t.Fatal(err)
			}
			other := checksum.CRC32
			if a == other {
				other = checksum.SHA1
			}
			both := complete(right)
			both.header = map[string]string{a.Header(): whole.String(), other.Header(): sumText(other, "part")}
			expect{status: 400, code: "InvalidRequest"}.check(t, w.do(both))
			has := expect{status: 200, fields: map[string]string{
				"Checksum" + a.String(): whole.String(),
				"ChecksumType":          kind.String(),
			}}
			has.check(t, w.do(complete(right)))
			has.check(t, w.do(query{
				method: "GET", path: "/box/key?attributes",
				header: map[string]string{"x-amz-object-attributes": "Checksum"},
			}))
		})
	}
}

// What nobody here can compute was accepted once without a look, though the client relies on it.
func TestChecksumThatNobodyKnowsIsRefused(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	upload := w.start(t, "/box/key", nil)
	unknown := map[string]string{"x-amz-checksum-blake3": "AAAA"}
	refused := expect{status: 400, code: "InvalidRequest"}
	refused.check(t, w.do(query{method: "PUT", path: "/box/key", body: "x", header: unknown}))
	refused.check(t, w.do(query{method: "PUT", path: partPath("/box/key", upload, 1), body: "x", header: unknown}))
	refused.check(t, w.do(query{
		method: "PUT", path: "/box?tagging", body: "<Tagging><TagSet/></Tagging>",
		header: unknown,
	}))
	refused.check(t, w.do(query{
		method: "POST", path: "/box/new?uploads",
		header: map[string]string{"x-amz-checksum-algorithm": "BLAKE3"},
	}))
	expect{status: 404, code: "NoSuchKey"}.check(t, w.getObject("/box/key"))
}

// While older programs are in the cluster they would show a newer checksum under a wrong name. It is verified then, and
// not kept.
func TestNewChecksumsWaitForTheUpgrade(t *testing.T) {
	db := memkv.New()
	group := grouptest.New(db)
	group.Add(id.SystemGroup, catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)))
	upgrading := catalog.NewClient(group, db, nil)
	first := catalog.Node{ID: id.Node{1}, Zone: "here", Format: format.Current}
	if _, err := upgrading.Init(t.Context(), catalog.InitOptions{
		First: first, IndexGroups: 2,
		Format: format.One,
	}); err != nil {
		t.Fatal(err)
	}
	parts := storetest.New(t)
	parts.Catalog = upgrading
	parts.Store = parts.Beside(func(o *store.Options) { o.Catalog = upgrading })
	w := newWorldOn(t, parts)
	w.newBucket("box")
	put := func(content string) query {
		return query{
			method: "PUT", path: "/box/key", body: content,
			header: map[string]string{"x-amz-checksum-xxhash3": sumText(checksum.XXHash3, "hello")},
		}
	}
	expect{status: 400, code: "BadDigest"}.check(t, w.do(put("other")))
	expect{status: 200, header: map[string]string{
		"x-amz-checksum-crc64nvme": crc64Text("hello"),
		"x-amz-checksum-xxhash3":   "",
	}}.check(t, w.do(put("hello")))
	multipart := query{
		method: "POST", path: "/box/key?uploads",
		header: map[string]string{"x-amz-checksum-algorithm": "XXHASH3"},
	}
	expect{status: 501, code: "NotImplemented"}.check(t, w.do(multipart))
	if err := upgrading.RaiseFormat(t.Context(), format.Two); err != nil {
		t.Fatal(err)
	}
	expect{status: 200, header: map[string]string{"x-amz-checksum-xxhash3": sumText(checksum.XXHash3, "hello")}}.check(t,
		w.do(put("hello")))
	expect{status: 200}.check(t, w.do(multipart))
}

// The AWS SDK for JavaScript v3 signs a URL before there is a body, with the checksum of an empty one in the query. S3
// does not compare that one (aws/aws-sdk-go-v2#2610, localstack/localstack#12169); one that is signed as a header
// counts.
func TestChecksumInThePresignedQueryIsNotThatOfTheBody(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	c := w.minio(ownerKey, ownerSecret)
	presigned := func(extra url.Values, header http.Header) string {
		u, err := c.PresignHeader(t.Context(), "PUT", "box", "key", time.Minute, extra, header)
		if err != nil {
			t.Fatal(err)
		}
		return u.String()
	}
	put := func(address string, header http.Header) reply {
		r, err := http.NewRequestWithContext(t.Context(), "PUT", address, strings.NewReader("a photo"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = header
		return w.send(r)
	}
	empty := url.Values{
		"x-amz-checksum-crc32": {"AAAAAA=="}, "x-amz-sdk-checksum-algorithm": {"CRC32"},
		"x-id": {"PutObject"},
	}
	expect{status: 200}.check(t, put(presigned(empty, nil), http.Header{}))
	expect{status: 200, body: "a photo"}.check(t, w.getObject("/box/key"))
	signed := http.Header{"X-Amz-Checksum-Crc32": {"AAAAAA=="}}
	expect{status: 400, code: "BadDigest"}.check(t, put(presigned(nil, signed), signed))
	expect{status: 400, code: "BadDigest"}.check(t, put(presigned(empty, signed), http.Header{}))
}

// The AWS SDK for JavaScript v2 names x-amz-acl and metadata among the signed headers and gives them in the query
// (aws/aws-sdk-js#1804): who uploads has to send nothing but the body.
func TestSignedHeaderMayStandInThePresignedQuery(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	signed := http.Header{"X-Amz-Meta-Who": {"ada  l"}}
	u, err := w.minio(ownerKey, ownerSecret).PresignHeader(t.Context(), "PUT", "box", "key", time.Minute,
		url.Values{"x-amz-meta-who": {"ada  l"}}, signed)
	if err != nil {
		t.Fatal(err)
	}
	put := func(address string) reply {
		r, err := http.NewRequestWithContext(t.Context(), "PUT", address, strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		return w.send(r)
	}
	expect{status: 200}.check(t, put(u.String()))
	expect{status: 200, header: map[string]string{"X-Amz-Meta-Who": "ada  l"}}.check(t, w.getObject("/box/key"))
	expect{status: 403, code: "SignatureDoesNotMatch"}.check(t, put(strings.Replace(u.String(), "=ada", "=eve", 1)))
	expect{status: 403, code: "SignatureDoesNotMatch"}.check(t,
		put(strings.Replace(u.String(), "x-amz-meta-who=ada", "x-meta-who=ada", 1)))
}
