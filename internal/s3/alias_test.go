package s3_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"grange/internal/cluster/catalog"
	"grange/internal/s3"
)

func (a *accessWorld) bucket(name string) *catalog.Bucket {
	a.t.Helper()
	b, err := a.Store.Bucket(a.t.Context(), name)
	if err != nil {
		a.t.Fatal(err)
	}
	return b
}

func (a *accessWorld) addAlias(bucket, name, key string) {
	a.t.Helper()
	if err := a.Catalog.AddAlias(a.t.Context(), a.bucket(bucket).ID, catalog.Alias{Name: name, Key: key}); err != nil {
		a.t.Fatal(err)
	}
}

func (a *accessWorld) grant(bucket, key string, rights catalog.Rights) {
	a.t.Helper()
	if err := a.Catalog.Grant(a.t.Context(), a.bucket(bucket).ID, key, rights); err != nil {
		a.t.Fatal(err)
	}
}

// bucketNames lists the buckets that a key sees, one page for each.
func (a *accessWorld) bucketNames(key string) string {
	var names []string
	for path := "GET /?max-buckets=1"; ; {
		r := a.by(key, path)
		for _, m := range regexp.MustCompile(`<Name>(.*?)</Name>`).FindAllStringSubmatch(r.body, -1) {
			names = append(names, m[1])
		}
		token := r.element("ContinuationToken")
		if token == "" {
			return strings.Join(names, " ")
		}
		path = "GET /?max-buckets=1&continuation-token=" + strings.ReplaceAll(token, "=", "%3D")
	}
}

func TestAliasesNameTheSameBucket(t *testing.T) {
	a := newAccessWorld(t)
	a.newBucket("other")
	unnamed := catalog.NewUnnamedBucket()
	a.newBucket(unnamed)
	a.putObject("/"+unnamed+"/mine", "x")
	a.addAlias("box", "crate", "")
	a.addAlias(unnamed, "other", "AKPART")
	a.grant("box", "AKPART", catalog.Read)
	a.grant(unnamed, "AKPART", catalog.AllRights)
	a.put("Deny * GetObject box/tagged")

	if got, want := a.bucketNames("AKPART"), "box crate other"; got != want {
		t.Errorf("buckets of the narrowed key: got %q, want %q", got, want)
	}
	if got, want := a.bucketNames(""), "box crate other "+unnamed; got != want {
		t.Errorf("buckets of the account: got %q, want %q", got, want)
	}
	if got := a.bucketNames("AKBOB"); got != "" {
		t.Errorf("another account sees %q", got)
	}
	if got := a.by("AKPART", "GET /crate").element("Name"); got != "crate" {
		t.Errorf("the listing is of %q", got)
	}
	a.check(t, []step{
		{"AKPART", "GET /crate/k", nil, "200"},
		{"AKPART", "GET /" + a.bucket("box").HexID() + "/k", nil, "200"},
		{"AKPART", "GET /crate/tagged", nil, refused}, // the policy holds under every name
		{"AKBOB", "GET /crate/k", nil, refused},
		{"AKPART", "GET /other/mine", nil, "200"},
		{"", "GET /other/mine", nil, "404 NoSuchKey"},
		{"AKPART", "PUT /other/copy", []string{"x-amz-copy-source: /crate/k"}, "200"},
		{"AKBOB", "PUT /crate", nil, "409 BucketAlreadyExists"},
		{"", "PUT /crate", nil, "409 BucketAlreadyOwnedByYou"},
		{"AKPART", "DELETE /other", nil, "409 BucketNotEmpty"},
		{"AKPART", "DELETE /crate", nil, refused},
		{"", "DELETE /box", nil, "400 InvalidRequest"},
		{"", "DELETE /crate", nil, "204"},
		{"", "GET /crate/k", nil, "404 NoSuchBucket"},
		{"", "GET /box/k", nil, "200"},
	})
}

func TestCreatingOwnBucketAgain(t *testing.T) {
	const owned = "409 BucketAlreadyOwnedByYou"
	const legacy = "<CreateBucketConfiguration><LocationConstraint>us-east-1</LocationConstraint>" +
		"</CreateBucketConfiguration>"
	a := newAccessWorld(t)
	a.addKey("AKMAKER", "secret", catalog.KeyOptions{Account: "owner", Narrowed: true, CreateBuckets: true})
	a.check(t, []step{
		{"", "PUT /box", nil, owned},
		{"", "PUT /box", []string{legacy}, "200"},
		{"", "GET /box/k", nil, "200"},
		{"", "PUT /box", []string{legacy, "x-amz-bucket-object-lock-enabled: true"}, owned},
		{"AKBOB", "PUT /box", []string{legacy}, "409 BucketAlreadyExists"},
		{"AKMAKER", "PUT /box", []string{legacy}, owned},
		{"AKPART", "PUT /box", []string{legacy}, refused},
	})
	a.grant("box", "AKPART", catalog.Write)
	a.check(t, []step{{"AKPART", "PUT /box", nil, owned}, {"AKPART", "PUT /new", nil, refused}})
	a.addAlias("box", strings.Repeat("ab", 32), "")
	a.check(t, []step{{"AKPART", "PUT /box", nil, "200"}})
	a.open()
	a.lists("ObjectWriter")
	a.check(t, []step{{"", "PUT /box?acl", []string{"x-amz-acl: public-read"}, "200"}, {"", "PUT /box", nil, owned}})

	w := newWorld(t, func(o *s3.Options) { o.Region = "us-east-1" })
	w.newBucket("box")
	if err := w.minio(ownerKey, ownerSecret).MakeBucket(t.Context(), "box", minio.MakeBucketOptions{}); err != nil {
		t.Errorf("a client that signs for us-east-1: %v", err)
	}
}

func TestMissingKeyIs404ForWhoeverMayList(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	a.lists("ObjectWriter")
	a.check(t, []step{
		{"-", "GET /box/gone", nil, refused},
		{"", "PUT /box?acl", []string{"x-amz-acl: public-read"}, "200"},
		{"-", "GET /box/gone", nil, "404 NoSuchKey"},
		{"-", "HEAD /box/gone", nil, "404"},
		{"-", "GET /box/k", nil, refused},
		{"", "PUT /box?acl", []string{"x-amz-acl: private"}, "200"},
		{"AKBOB", "PUT /bobs", nil, "200"},
		{"AKBOB", "PUT /bobs/k", []string{"x-amz-copy-source: /box/gone"}, refused},
	})
	a.lists("BucketOwnerEnforced")
	a.put("Allow BOB ListBucket box", "Deny * GetObject box/secret/*")
	a.check(t, []step{
		{"AKBOB", "GET /box/gone", nil, "404 NoSuchKey"},
		{"AKBOB", "GET /box/k", nil, refused},
		{"AKBOB", "GET /box/secret/gone", nil, refused},
		{"AKBOB", "PUT /bobs/k", []string{"x-amz-copy-source: /box/gone"}, "404 NoSuchKey"},
		{"AKBOB", "PUT /bobs/k", []string{"x-amz-copy-source: /box/k"}, refused},
	})
}

func TestAnonymousFormWritesToPublicBucket(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	a.lists("ObjectWriter")
	form := browserForm{fields: []string{"key=foo.txt", "acl=public-read"}, conds: "-", file: "bar"}
	a.check(t, []step{{"", "PUT /box?acl", []string{"x-amz-acl: public-read"}, "200"}})
	expect{status: 403, code: "AccessDenied"}.check(t, a.post("box", form))
	a.check(t, []step{{"", "PUT /box?acl", []string{"x-amz-acl: public-read-write"}, "200"}})
	expect{status: 204}.check(t, a.post("box", form))
	a.check(t, []step{
		{"-", "GET /box/foo.txt", nil, "200"},
		{"-", "PUT /box/k?acl", []string{"x-amz-acl: public-read"}, refused},
		{"-", "GET /box/k", nil, refused},
	})
	a.put("Deny * PutObjectAcl box/*")
	expect{status: 403, code: "AccessDenied"}.check(t, a.post("box", form))
}

func TestPartsWithGapsAreReadByPosition(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	path := "/box/k?uploadId=" + w.must(query{method: "POST", path: "/box/k?uploads"}).element("UploadId")
	complete := "<CompleteMultipartUpload>"
	for _, part := range [][2]string{{"2", strings.Repeat("x", 5<<20)}, {"7", "tail"}} {
		etag := w.putObject(path+"&partNumber="+part[0], part[1]).header.Get("ETag")
		complete += "<Part><PartNumber>" + part[0] + "</PartNumber><ETag>" + etag + "</ETag></Part>"
	}
	w.must(query{method: "POST", path: path, body: complete + "</CompleteMultipartUpload>"})
	if got := w.getObject("/box/k?partNumber=1"); len(got.body) != 5<<20 {
		t.Errorf("part 1: status %d, %d bytes", got.status, len(got.body))
	}
	if got := w.getObject("/box/k?partNumber=2"); got.body != "tail" {
		t.Errorf("part 2: status %d, %d bytes", got.status, len(got.body))
	}
	expect{status: 416, code: "InvalidPartNumber"}.check(t, w.getObject("/box/k?partNumber=7"))
	header := map[string]string{"x-amz-object-attributes": "ObjectParts"}
	if got := w.must(query{method: "GET", path: "/box/k?attributes", header: header}); got.element("PartNumber") != "1" {
		t.Errorf("attributes: %s", got.body)
	}
}
