package s3_test

import (
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

// TestPoliciesOfUsers asks as the owner's user guest, whose policies say everything there is to say: the bucket has
// none.
func TestPoliciesOfUsers(t *testing.T) {
	a := newAccessWorld(t)
	owner, err := id.ParseAccount(a.owner)
	if err != nil {
		t.Fatal(err)
	}
	a.putObject("/box/home/guest/k", "own")
	statement := func(effect, actions, resources, condition string) string {
		s := `{"Effect":"` + effect + `","Action":` + quoted(actions, "s3:") + `,"Resource":` +
			quoted(resources, "arn:aws:s3:::")
		if condition != "" {
			s += `,"Condition":` + condition
		}
		return s + "}"
	}
	remove := func(keys ...string) string {
		return "<Delete><Object><Key>" + strings.Join(keys, "</Key></Object><Object><Key>") + "</Key></Object></Delete>"
	}
	cases := map[string]struct {
		policy []string
		steps  []step
	}{
		"nothing": {nil, []step{
			{"AKGUEST", "GET /box/k", nil, refused},
			{"AKGUEST", "GET /", nil, refused},
			{"AKGUEST", "PUT /newbox", nil, refused},
		}},
		"a home": {[]string{
			statement("Allow", "*", "box/home/${aws:username}/*", ""),
			statement("Allow", "ListBucket", "box", `{"StringLike":{"s3:prefix":"home/${aws:username}/*"}}`),
		}, []step{
			{"AKGUEST", "GET /box/home/guest/k", nil, "200"},
			{"AKGUEST", "PUT /box/home/guest/new", []string{"x"}, "200"},
			{"AKGUEST", "GET /box/k", nil, refused},
			{"AKGUEST", "GET /box?prefix=home/guest/", nil, "200"},
			{"AKGUEST", "GET /box?prefix=home/", nil, refused},
			{"AKGUEST", "GET /box", nil, refused},
		}},
		"a tag that the object has": {[]string{statement("Allow", "GetObject,PutObject", "box/*",
			`{"StringEquals":{"s3:ExistingObjectTag/kind":"open"}}`), statement("Allow", "PutObject", "box/copy", "")}, []step{
			{"AKGUEST", "GET /box/tagged", nil, "200"},
			{"AKGUEST", "GET /box/k", nil, refused},
			{"AKGUEST", "PUT /box/copy", []string{"x-amz-copy-source: box/k", "x-amz-tagging-directive: REPLACE"}, refused},
			{"AKGUEST", "PUT /box/copy", []string{"x-amz-copy-source: box/tagged", "x-amz-tagging-directive: REPLACE"}, "200"},
		}},
		"a tag that the document gives": {[]string{statement("Allow", "PutObjectTagging", "box/*",
			`{"StringEquals":{"s3:RequestObjectTag/a":"1"}}`)}, []step{
			{"AKGUEST", "PUT /box/k?tagging", []string{tagging("a=1")}, "200"},
			{"AKGUEST", "PUT /box/k?tagging", []string{tagging("a=2")}, refused},
		}},
		"a bucket of one's own name": {[]string{
			statement("Allow", "CreateBucket,DeleteBucket", "${aws:username}-*", ""),
			statement("Allow", "ListAllMyBuckets", "*", ""),
		}, []step{
			{"AKGUEST", "PUT /other-box", nil, refused},
			{"AKGUEST", "PUT /guest-box", nil, "200"},
			{"AKGUEST", "GET /", nil, "200"},
			{"", "GET /guest-box", nil, "200"}, // it is the account's
			{"AKGUEST", "GET /guest-box", nil, refused},
			{"AKGUEST", "DELETE /guest-box", nil, "204"},
			{"AKGUEST", "PUT /guest-locked", []string{"x-amz-bucket-object-lock-enabled: true"}, refused},
			{"AKGUEST", "PUT /guest-lists", []string{"x-amz-object-ownership: ObjectWriter"}, refused},
		}},
		"a bucket with a lock": {[]string{statement("Allow",
			"CreateBucket,PutBucketObjectLockConfiguration,PutBucketVersioning", "guest-*", "")}, []step{
			{"AKGUEST", "PUT /guest-lock", []string{"x-amz-bucket-object-lock-enabled: true"}, "200"},
			{"AKGUEST", "PUT /guest-lock", []string{"x-amz-bucket-object-lock-enabled: true"}, "409 BucketAlreadyOwnedByYou"},
			{"", "GET /guest-lock?object-lock", nil, "200"},
		}},
		"the policy of a bucket": {[]string{statement("Allow", "PutBucketPolicy", "box", "")}, []step{
			{"AKGUEST", "PUT /box?policy", []string{a.policy("Deny * * box,box/*")}, "204"},
			// now it is denied; the account itself never is
			{"AKGUEST", "PUT /box?policy", []string{a.policy("Allow OWNER * box")}, refused},
			{"", "DELETE /box?policy", nil, "204"},
		}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a.userPolicy(owner, "guest", `{"Version":"2012-10-17","Statement":[`+
				strings.Join(append(c.policy, statement("Deny", "RestoreObject", "*", "")), ",")+`]}`)
			a.check(t, c.steps)
		})
	}
	t.Run("each key of a deletion", func(t *testing.T) {
		a.putObject("/box/home/guest/old", "x")
		a.userPolicy(owner, "guest", `{"Statement":[`+statement("Allow", "DeleteObject", "box/home/*", "")+`]}`)
		body := remove("home/guest/old", "k")
		r := a.by("AKGUEST", "POST /box?delete", body, "Content-MD5: "+md5Text(body))
		if r.status != 200 || !strings.Contains(r.body, "<Deleted><Key>home/guest/old</Key>") ||
			!strings.Contains(r.body, "<Error><Key>k</Key><Code>AccessDenied</Code>") {
			t.Errorf("got %d %s", r.status, r.body)
		}
	})
}

// TestInitiatorOfAnUploadMayAbortIt: also when its policies speak of PutObject only (S3: "Multipart upload API and
// permissions").
func TestInitiatorOfAnUploadMayAbortIt(t *testing.T) {
	a := newAccessWorld(t)
	owner, err := id.ParseAccount(a.owner)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.Catalog.CreateUser(t.Context(), owner, "other"); err != nil {
		t.Fatal(err)
	}
	if _, _, err := a.Catalog.ImportKey(t.Context(), "AKOTHERUSER", "secret",
		catalog.KeyOptions{Account: "owner", User: "other"}); err != nil {
		t.Fatal(err)
	}
	const puts = `{"Effect":"Allow","Action":"s3:PutObject","Resource":"arn:aws:s3:::box/*"}`
	for _, user := range []string{"guest", "other"} {
		a.userPolicy(owner, user, `{"Statement":[`+puts+`]}`)
	}
	begin := func() string {
		r := a.by("AKGUEST", "POST /box/new?uploads", "")
		expect{status: 200}.check(t, r)
		return "/box/new?uploadId=" + r.element("UploadId")
	}
	upload := begin()
	a.check(t, []step{
		{"AKOTHERUSER", "GET " + upload, nil, refused},
		{"AKOTHERUSER", "DELETE " + upload, nil, refused},
		{"AKBOB", "DELETE " + upload, nil, refused},
		{"AKGUEST", "GET " + upload, nil, "200"},
		{"AKGUEST", "DELETE " + upload, nil, "204"},
		{"AKGUEST", "DELETE " + upload, nil, refused},
		{"", "DELETE " + begin(), nil, "204"},
	})
	a.userPolicy(owner, "guest", `{"Statement":[`+puts+
		`,{"Effect":"Deny","Action":"s3:AbortMultipartUpload","Resource":"*"}]}`)
	a.check(t, []step{{"AKGUEST", "DELETE " + begin(), nil, refused}})
}
