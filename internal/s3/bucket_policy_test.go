package s3_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"grange/internal/store/access"
)

func TestBucketPolicyFromPutToDelete(t *testing.T) {
	a := newAccessWorld(t)
	text := a.policy("Allow BOB GetObject box/*") + "\n"
	a.check(t, []step{
		{request: "GET /box?policy", want: "404 NoSuchBucketPolicy"},
		{request: "GET /box?policyStatus", want: "404 NoSuchBucketPolicy"},
	})
	expect{status: 204}.check(t, a.by("", "PUT /box?policy", text))
	expect{status: 200, body: text, header: map[string]string{"Content-Type": "application/json"}}.check(t,
		a.by("", "GET /box?policy"))
	expect{status: 200, fields: map[string]string{"IsPublic": "false"}}.check(t, a.by("", "GET /box?policyStatus"))
	a.check(t, []step{
		{"AKBOB", "GET /box/k", nil, "200"},
		{"", "DELETE /box?policy", nil, "204"},
		{"", "GET /box?policy", nil, "404 NoSuchBucketPolicy"},
		{"", "DELETE /box?policy", nil, "204"},
		{"AKBOB", "GET /box/k", nil, refused},
	})
}

func TestPoliciesThatAreNoneAreRefusedAndLeaveTheOldOne(t *testing.T) {
	a := newAccessWorld(t)
	a.put("Allow BOB GetObject box/*")
	cases := map[string]struct{ policy, code, message string }{
		"no body": {"", "MissingRequestBodyError", ""},
		"no JSON": {
			"hello", "MalformedPolicy",
			"Policies must be valid JSON and the first byte must be '{'",
		},
		"too long": {
			a.policy("Allow BOB GetObject box/*") + strings.Repeat(" ", 20<<10), "MalformedPolicy",
			"",
		},
		"another bucket": {
			a.policy("Allow BOB GetObject boxes/*"), "MalformedPolicy",
			"Policy has invalid resource",
		},
		"an action that never was": {
			a.policy("Allow BOB GetNothing box/*"), "MalformedPolicy",
			"Policy has invalid action",
		},
		"an account that never was": {
			a.policy("Allow " + strings.Repeat("f", 64) + " GetObject box/*"), "MalformedPolicy",
			"Invalid principal in policy",
		},
		"a condition of another": {
			a.policy(`Allow BOB GetObject box/* {"StringEquals":{"s3:prefix":"a"}}`),
			"MalformedPolicy", "Conditions do not apply to combination of actions and resources in statement",
		},
		"an action without resource": {
			a.policy("Allow BOB ListBucket box/*"), "MalformedPolicy",
			"Action does not apply to any resource(s) in statement",
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			e := expect{status: 400, code: c.code}
			if c.message != "" {
				e.fields = map[string]string{"Message": strings.ReplaceAll(c.message, "'", "'")}
			}
			e.check(t, a.by("", "PUT /box?policy", c.policy))
		})
	}
	a.check(t, []step{{"AKBOB", "GET /box/k", nil, "200"}})
}

func TestEveryActionOfOursCanStandInAPolicy(t *testing.T) {
	a := newAccessWorld(t)
	for action, level := range access.Vocabulary {
		if level != 0 {
			a.put("Deny BOB " + strings.TrimPrefix(action, "s3:") + " box,box/*")
		}
	}
}

func TestPolicyOpensABucketToOtherAccounts(t *testing.T) {
	a := newAccessWorld(t)
	a.must(query{method: "PUT", path: "/other"})
	a.put("Allow BOB GetObject,PutObject,DeleteObject box/pub/*", "Allow BOB ListBucket box",
		"Allow USERANN DeleteObject box/k",
		"Deny BOB DeleteObject box/pub/k")
	a.check(t, []step{
		{"AKBOB", "GET /box/pub/k", nil, "200"},
		{"AKBOB", "HEAD /box/pub/k", nil, "200"},
		{"AKBOB", "HEAD /box", nil, "200"},
		{"AKBOB", "GET /box/pub/none", nil, "404 NoSuchKey"},
		{"AKBOB", "GET /box/k", nil, refused},
		{"AKBOB", "PUT /box/pub/new", []string{"x"}, "200"},
		{"AKBOB", "PUT /box/new", []string{"x"}, refused},
		{"AKBOB", "DELETE /box/pub/new", nil, "204"},
		{"AKBOB", "DELETE /box/pub/k", nil, refused},
		{"AKBOB", "DELETE /box", nil, refused},
		{"AKBOB", "GET /other", nil, refused},
		{"AKSMALL", "GET /box/pub/k", nil, refused}, // the account may, its narrowed key may not
		{"AKANN", "GET /box/pub/k", nil, "200"},     // its user may, whose policies allow it
		{"AKANN", "GET /box/k", nil, refused},
		{"AKGUEST", "GET /box/pub/k", nil, refused},
		{"-", "GET /box/pub/k", nil, refused},
		{"AKPART", "GET /box/k", nil, refused},
	})
	t.Run("a user that was named may alone", func(t *testing.T) {
		a.check(t, []step{{"AKBOB", "DELETE /box/k", nil, refused}, {"AKANN", "DELETE /box/k", nil, "204"}})
		a.putObject("/box/k", "content")
	})
	t.Run("a user of the bucket's account gets what is given to it", func(t *testing.T) {
		a.put("Allow OWNER GetObject box/*", "Allow USERGUEST GetObject box/pub/*")
		a.check(t, []step{
			{"AKGUEST", "GET /box/pub/k", nil, "200"},
			{"AKGUEST", "GET /box/k", nil, refused},
			{"AKPART", "GET /box/pub/k", nil, refused},
		})
	})
	t.Run("an object that another account wrote is the bucket's", func(t *testing.T) {
		a.put("Allow BOB PutObject box/*")
		a.check(t, []step{
			{"AKBOB", "PUT /box/bobs", []string{"x"}, "200"},
			{"AKBOB", "GET /box/bobs", nil, refused},
			{"", "GET /box/bobs", nil, "200"},
		})
		expect{status: 200, fields: map[string]string{"ID": a.owner}}.check(t, a.by("", "GET /box/bobs?acl"))
	})
}

func TestDenyBindsTheOwnerWhoKeepsThePolicy(t *testing.T) {
	a := newAccessWorld(t)
	a.put("Deny * * box,box/*")
	a.check(t, []step{
		{"", "GET /box/k", nil, refused},
		{"", "PUT /box/k", []string{"x"}, refused},
		{"", "GET /box", nil, refused},
		{"", "GET /box?policyStatus", nil, refused},
		{"", "DELETE /box", nil, refused},
		{"AKPART", "DELETE /box?policy", nil, refused},
		{"AKBOB", "DELETE /box?policy", nil, refused},
		{"", "GET /box?policy", nil, "200"},
		{"", "PUT /box?policy", []string{a.policy("Deny * GetObject box/*")}, "204"},
		{"", "PUT /box/k", []string{"x"}, "200"},
		{"", "GET /box/k", nil, refused},
		{"", "DELETE /box?policy", nil, "204"},
		{"", "GET /box/k", nil, "200"},
	})
}

func TestPolicyIsOfTheBucketsAccountAlone(t *testing.T) {
	a := newAccessWorld(t)
	a.put("Allow BOB * box,box/*")
	const no = "405 MethodNotAllowed"
	a.check(t, []step{
		{"AKBOB", "GET /box?policy", nil, no},
		{"AKBOB", "PUT /box?policy", []string{a.policy("Deny OWNER * box")}, no},
		{"AKBOB", "DELETE /box?policy", nil, no},
		{"AKBOB", "DELETE /box?publicAccessBlock", nil, no},
		{"AKBOB", "DELETE /box?ownershipControls", nil, no},
		{"AKBOB", "GET /box?versioning", nil, "200"},
		{"AKBOB", "GET /box/k", nil, "200"},
	})
}

func TestPublicAccessBlock(t *testing.T) {
	a := newAccessWorld(t)
	public := a.policy("Allow * GetObject box/*", "Allow BOB ListBucket box")
	set := func(acls, ignore, policy, restrict bool) string {
		return fmt.Sprintf("<PublicAccessBlockConfiguration><BlockPublicAcls>%t</BlockPublicAcls><IgnorePublicAcls>%t</IgnorePublicAcls>"+
			"<BlockPublicPolicy>%t</BlockPublicPolicy><RestrictPublicBuckets>%t</RestrictPublicBuckets></PublicAccessBlockConfiguration>", acls, ignore, policy, restrict)
	}
	expect{status: 200, fields: map[string]string{
		"BlockPublicAcls": "true", "IgnorePublicAcls": "true",
		"BlockPublicPolicy": "true", "RestrictPublicBuckets": "true",
	}}.
		check(t, a.by("", "GET /box?publicAccessBlock"))
	a.check(t, []step{
		{"", "PUT /box?policy", []string{public}, refused},
		{
			"", "PUT /box?publicAccessBlock",
			[]string{"<PublicAccessBlockConfiguration><BlockPublicAcls>perhaps</BlockPublicAcls></PublicAccessBlockConfiguration>"},
			"400 MalformedXML",
		},
		{"", "PUT /box?publicAccessBlock", []string{"<Other/>"}, "400 MalformedXML"},
		{"", "PUT /box?publicAccessBlock", []string{set(true, true, false, true)}, "200"},
		{"", "PUT /box?policy", []string{public}, "204"},
		{"-", "GET /box/k", nil, refused}, // RestrictPublicBuckets
		{"AKBOB", "GET /box", nil, refused},
		{"", "GET /box/k", nil, "200"},
		{"", "PUT /box?publicAccessBlock", []string{set(true, true, true, false)}, "200"},
		{"-", "GET /box/k", nil, "200"}, // BlockPublicPolicy is about putting one
		{"AKBOB", "GET /box", nil, "200"},
		{"", "PUT /box?policy", []string{public}, refused},
		{"", "DELETE /box?publicAccessBlock", nil, "204"},
		{"", "GET /box?publicAccessBlock", nil, "404 NoSuchPublicAccessBlockConfiguration"},
		{"", "PUT /box?policy", []string{public}, "204"},
		{"-", "GET /box/k", nil, "200"},
	})
	expect{status: 200, fields: map[string]string{"IsPublic": "true"}}.check(t, a.by("", "GET /box?policyStatus"))
	expect{status: 200}.check(t, a.by("", "PUT /box?publicAccessBlock",
		"<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"))
	expect{status: 200, fields: map[string]string{"BlockPublicAcls": "true", "RestrictPublicBuckets": "false"}}.check(t,
		a.by("", "GET /box?publicAccessBlock"))
}

func TestNobodyDoesWhatEveryoneMay(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	a.put("Allow * GetObject box/*")
	a.check(t, []step{
		{"-", "GET /box/k", nil, "200"},
		{"-", "HEAD /box/k", nil, "200"},
		{"-", "GET /box/none", nil, refused}, // who may not list is not told
		{"-", "HEAD /box/none", nil, refused},
		{"-", "GET /box/k?versionId=null", nil, refused},
		{"-", "GET /box/k?acl", nil, refused},
		{"-", "GET /box", nil, refused},
		{"-", "PUT /box/k", []string{"x"}, refused},
		{"-", "DELETE /box/k", nil, refused},
		{"-", "GET /", nil, refused},
		{"AKSMALL", "GET /box/k", nil, "200"},
		{"AKPART", "GET /box/k", nil, "200"},
	})
	a.put("Allow * * box,box/*")
	a.check(t, []step{
		{"-", "GET /box/none", nil, "404 NoSuchKey"},
		{"-", "GET /box", nil, "200"},
		{"-", "PUT /box/new", []string{"x"}, "200"},
		{"-", "DELETE /box/new", nil, "204"},
		{"-", "POST /box/large?uploads", nil, "200"},
		{"-", "PUT /box?policy", []string{a.policy("Deny OWNER * box")}, "405 MethodNotAllowed"},
		{"-", "DELETE /box?publicAccessBlock", nil, "405 MethodNotAllowed"},
		{
			"-", "PUT /box?versioning",
			[]string{"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"},
			refused,
		},
		{"-", "DELETE /box", nil, refused},
		{"-", "GET /", nil, refused},
		{"-", "PUT /newbox", nil, refused},
	})
}

func TestConditionsOfPolicies(t *testing.T) {
	a := newAccessWorld(t)
	a.setVersioning("box", "Enabled")
	version := versionOf(a.putObject("/box/v", "1"))
	later := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	when := func(actions, condition string) []string {
		return []string{
			"Allow BOB " + actions + " box,box/* " + condition,
			"Allow BOB PutBucketTagging,ListMultipartUploadParts box,box/*",
		}
	}
	cases := map[string]struct {
		policy []string
		steps  []step
	}{
		"the address": {
			when("GetObject", `{"IpAddress":{"aws:SourceIp":["127.0.0.0/8","::1"]}}`),
			[]step{{"AKBOB", "GET /box/k", nil, "200"}},
		},
		"another address": {when("GetObject", `{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}`), []step{
			{"AKBOB", "GET /box/k", nil, refused},
			{"AKBOB", "GET /box/k", []string{"X-Forwarded-For: 10.0.0.1"}, refused},
		}},
		"no TLS": {
			when("GetObject", `{"Bool":{"aws:SecureTransport":"true"}}`),
			[]step{{"AKBOB", "GET /box/k", nil, refused}},
		},
		"the time": {
			when("GetObject", `{"DateLessThan":{"aws:CurrentTime":"`+later+`"}}`),
			[]step{{"AKBOB", "GET /box/k", nil, "200"}},
		},
		"the referer": {when("GetObject", `{"StringLike":{"aws:Referer":"http://a/*"}}`), []step{
			{"AKBOB", "GET /box/k", []string{"Referer: http://a/b"}, "200"},
			{"AKBOB", "GET /box/k", nil, refused},
		}},
		"the user": {when("GetObject",
			`{"StringEquals":{"aws:username":"ann","aws:PrincipalAccount":"BOB","aws:PrincipalType":"User"},"ArnLike":{"aws:PrincipalArn":"USERANN"}}`), []step{
			{"AKANN", "GET /box/k", nil, "200"}, {"AKBOB", "GET /box/k", nil, refused},
		}},
		"the account itself": {when("GetObject",
			`{"StringEquals":{"aws:userid":"BOB","aws:PrincipalType":"Account"},"Null":{"aws:username":"true"},"ArnEquals":{"aws:PrincipalArn":"arn:aws:iam::BOB:root"}}`), []step{
			{"AKBOB", "GET /box/k", nil, "200"}, {"AKANN", "GET /box/k", nil, refused},
		}},
		"a prefix": {when("ListBucket",
			`{"StringLike":{"s3:prefix":"pub/*"},"StringEquals":{"s3:delimiter":"/"},"NumericLessThanEquals":{"s3:max-keys":"10"}}`), []step{
			{"AKBOB", "GET /box?prefix=pub/&delimiter=/&max-keys=10", nil, "200"},
			{"AKBOB", "GET /box?list-type=2&prefix=pub/&delimiter=/&max-keys=11", nil, refused},
			{"AKBOB", "GET /box?delimiter=/&max-keys=10", nil, refused},
			{"AKBOB", "GET /box?prefix=private/&delimiter=/&max-keys=1", nil, refused},
		}},
		"a version": {when("GetObjectVersion", `{"StringEquals":{"s3:VersionId":"`+version+`"}}`), []step{
			{"AKBOB", "GET /box/v?versionId=" + version, nil, "200"},
			{"AKBOB", "GET /box/v", nil, refused},
			{"AKBOB", "GET /box/k?versionId=null", nil, refused},
		}},
		"how it was signed": {
			when("GetObject",
				`{"StringEquals":{"s3:authType":"REST-HEADER","s3:signatureversion":"AWS4-HMAC-SHA256"},"NumericLessThan":{"s3:signatureAge":"600000"}}`),
			[]step{{"AKBOB", "GET /box/k", nil, "200"}},
		},
		"presigned only": {
			when("GetObject", `{"StringEquals":{"s3:authType":"REST-QUERY-STRING"}}`),
			[]step{{"AKBOB", "GET /box/k", nil, refused}},
		},
		"a tag that the object has": {when("GetObject,GetObjectTagging,PutObjectTagging",
			`{"StringEquals":{"s3:ExistingObjectTag/kind":"open"}}`), []step{
			{"AKBOB", "GET /box/tagged", nil, "200"},
			{"AKBOB", "HEAD /box/tagged", nil, "200"},
			{"AKBOB", "GET /box/k", nil, refused},
			{"AKBOB", "GET /box/none", nil, refused},
			{"AKBOB", "GET /box/tagged?tagging", nil, "200"},
			{"AKBOB", "GET /box/k?tagging", nil, refused},
			{"AKBOB", "PUT /box/k?tagging", []string{tagging("kind=open")}, refused},
		}},
		"tags that a header gives": {[]string{`Allow BOB PutObject,PutObjectTagging box/* {"StringEquals":{"s3:RequestObjectTag/a":"1"},"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}}`}, []step{
			{"AKBOB", "PUT /box/new", []string{"x", "x-amz-tagging: a=1&b=2"}, "200"},
			{"AKBOB", "PUT /box/new", []string{"x", "x-amz-tagging: a=1&c=2"}, refused},
			{"AKBOB", "PUT /box/new", []string{"x", "x-amz-tagging: a=2"}, refused},
			{"AKBOB", "PUT /box/new", []string{"x"}, refused},
		}},
		"tags that a document gives": {when("PutObjectTagging", `{"StringEquals":{"s3:RequestObjectTag/a":"1"}}`), []step{
			{"AKBOB", "PUT /box/k?tagging", []string{tagging("a=1")}, "200"},
			{"AKBOB", "PUT /box/k?tagging", []string{tagging("a=2")}, refused},
			{"AKBOB", "PUT /box/k?tagging", []string{"<Tagging"}, refused},
			{"", "PUT /box/k?tagging", []string{"<Tagging"}, "400 MalformedXML"},
		}},
		"the source of a copy": {[]string{
			"Allow BOB GetObject box/*",
			`Allow BOB PutObject box/copy* {"StringLike":{"s3:x-amz-copy-source":"box/pub/*"},"StringEqualsIfExists":{"s3:x-amz-metadata-directive":"COPY"}}`,
		}, []step{
			{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: /box/pub/k"}, "200"},
			{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: box%2Fpub%2Fk"}, "200"},
			{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: box/k"}, refused},
			{"AKBOB", "PUT /box/copy", []string{"x"}, refused},
			{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: box/pub/k", "x-amz-metadata-directive: REPLACE"}, refused},
		}},
		"a storage class": {when("PutObject", `{"StringNotEquals":{"s3:x-amz-storage-class":"GLACIER"}}`), []step{
			{"AKBOB", "PUT /box/new", []string{"x"}, "200"},
			{"AKBOB", "PUT /box/new", []string{"x", "x-amz-storage-class: GLACIER"}, refused},
		}},
		"writes that must be new": {
			[]string{
				"Allow BOB PutObject box/*",
				`Deny BOB PutObject box/* {"Null":{"s3:if-none-match":"true"},"Bool":{"s3:ObjectCreationOperation":"true"}}`,
			},
			[]step{
				{"AKBOB", "PUT /box/fresh", []string{"x", "If-None-Match: *"}, "200"}, {
					"AKBOB", "PUT /box/fresh2",
					[]string{"x"},
					refused,
				}, {"AKBOB", "POST /box/fresh3?uploads", nil, "200"},
			},
		},
		"a canned list": {when("PutObject", `{"StringEquals":{"s3:x-amz-acl":"bucket-owner-full-control"}}`), []step{
			{"AKBOB", "PUT /box/new", []string{"x", "x-amz-acl: bucket-owner-full-control"}, "200"},
			{"AKBOB", "PUT /box/new", []string{"x"}, refused},
		}},
		"a home": {[]string{
			"Allow BOB GetObject box/${aws:username}/*",
			`Allow BOB ListBucket box {"StringLike":{"s3:prefix":"${aws:username}/*"}}`,
		}, []step{
			{"AKANN", "GET /box?prefix=ann/", nil, "200"},
			{"AKANN", "GET /box?prefix=bob/", nil, refused},
			{"AKANN", "GET /box/ann/x", nil, "404 NoSuchKey"}, // she may list it: its key is what s3:prefix is
			{"AKANN", "HEAD /box/ann/x", nil, "404"},
			{"AKANN", "GET /box/pub/k", nil, refused},
			{"AKBOB", "GET /box?prefix=/", nil, refused},
		}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a.put(c.policy...)
			a.check(t, c.steps)
		})
	}
	t.Run("a header that comes twice", func(t *testing.T) {
		a.open()
		a.put("Allow * PutObject box/*", `Deny * PutObject box/* {"StringEquals":{"s3:x-amz-storage-class":"GLACIER"}}`)
		r := a.request(query{
			method: "PUT", path: "/box/new", body: "x", key: "-",
			header: map[string]string{"x-amz-storage-class": "GLACIER"},
		})
		r.Header.Add("x-amz-storage-class", "STANDARD")
		expect{status: 400, code: "InvalidArgument"}.check(t, a.send(r))
	})
}

func TestPolicyIsAskedAboutEachPartOfARequest(t *testing.T) {
	a := newAccessWorld(t)
	a.put("Allow BOB PutObject box/*")
	locked := []string{"x", "x-amz-object-lock-mode: GOVERNANCE", "x-amz-object-lock-retain-until-date: " + in(day)}
	a.check(t, []step{
		{"AKBOB", "PUT /box/new", []string{"x"}, "200"},
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-tagging: a=1"}, refused},
		{"AKBOB", "POST /box/new?uploads", []string{"x-amz-tagging: a=1"}, refused},
		{"AKBOB", "PUT /box/new", locked, refused},
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-object-lock-legal-hold: ON"}, refused},
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-acl: public-read"}, refused},
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-grant-read: id=" + a.bob}, refused},
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-acl: bucket-owner-full-control"}, "200"},
		{"AKBOB", "PUT /box/new", []string{"x", "If-Match: \"guess\""}, refused}, // it would tell what is there
		{"AKBOB", "PUT /box/new", []string{"x", "If-None-Match: \"guess\""}, refused},
		{"AKBOB", "PUT /box/new", []string{"x", "If-None-Match: *"}, "412 PreconditionFailed"},
		{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: box/k"}, refused}, // of which it may not read the source
		{"AKBOB", "PUT /box/new?tagging", []string{tagging("a=1")}, refused},
		{"AKBOB", "PUT /box/new?retention", []string{retention("GOVERNANCE", in(day))}, refused},
	})
	a.put("Allow BOB PutObject,PutObjectTagging,PutObjectRetention,PutObjectLegalHold,PutObjectAcl,GetObject box/*")
	a.check(t, []step{
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-tagging: a=1"}, "200"},
		{"AKBOB", "PUT /box/new", locked, "400 InvalidRequest"}, // the bucket has no Object Lock
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-object-lock-legal-hold: ON"}, "400 InvalidRequest"},
		{"AKBOB", "PUT /box/new", []string{"x", "x-amz-acl: public-read"}, "400 AccessControlListNotSupported"},
		{"AKBOB", "PUT /box/new", []string{"x", "If-Match: \"guess\""}, "412 PreconditionFailed"},
		{"AKBOB", "PUT /box/none", []string{"x", "If-Match: \"guess\""}, refused}, // who may not list is not told
		{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: box/k"}, "200"},
		{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: box/none"}, refused},
		{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: box/tagged"}, refused}, // whose tags it may not read
	})
}

func TestPolicyIsAskedAboutEachKeyOfADeletion(t *testing.T) {
	a := newAccessWorld(t)
	a.put("Allow BOB DeleteObject box/*", "Deny BOB DeleteObject box/pub/*")
	a.check(t, []step{{"AKBOB", "POST /box?delete", nil, "400 MissingRequestBodyError"}})
	body := "<Delete><Object><Key>k</Key></Object><Object><Key>pub/k</Key></Object><Object><Key>tagged</Key><VersionId>null</VersionId></Object></Delete>"
	r := a.by("AKBOB", "POST /box?delete", body, "Content-MD5: "+md5Text(body))
	want := "<Deleted><Key>k</Key></Deleted><Error><Key>pub/k</Key><Code>AccessDenied</Code><Message>Access " +
		"Denied</Message></Error>" +
		"<Error><Key>tagged</Key><VersionId>null</VersionId><Code>AccessDenied</Code>"
	if r.status != 200 || !strings.Contains(r.body, want) {
		t.Errorf("got %d %s", r.status, r.body)
	}
	a.check(t, []step{
		{"", "GET /box/k", nil, "404 NoSuchKey"},
		{"", "GET /box/pub/k", nil, "200"},
		{"", "GET /box/tagged", nil, "200"},
	})
	t.Run("a version that may be deleted", func(t *testing.T) {
		a.put(`Allow BOB DeleteObjectVersion box/* {"StringEquals":{"s3:VersionId":"null"}}`)
		body := "<Delete><Object><Key>none</Key><VersionId>null</VersionId></Object></Delete>"
		r := a.by("AKBOB", "POST /box?delete", body, "Content-MD5: "+md5Text(body))
		if strings.Contains(r.body, "AccessDenied") {
			t.Errorf("got %d %s", r.status, r.body)
		}
	})
	t.Run("a list of which the first may not be deleted", func(t *testing.T) {
		a.put("Allow BOB DeleteObject box/z*")
		body := "<Delete><Object><Key>tagged</Key></Object></Delete>"
		r := a.by("AKBOB", "POST /box?delete", body, "Content-MD5: "+md5Text(body))
		if !strings.Contains(r.body, "AccessDenied") {
			t.Errorf("got %d %s", r.status, r.body)
		}
	})
}

func TestLocksAndPolicies(t *testing.T) {
	l := newLockWorld(t)
	a := &accessWorld{world: l.world}
	k, _, err := l.Catalog.ImportKey(t.Context(), "AKBOB", "secret", keyOf("bob"))
	if err != nil {
		t.Fatal(err)
	}
	a.bob = k.Account.String()
	put := func(lines ...string) {
		t.Helper()
		l.must(query{method: "PUT", path: "/safe?policy", body: a.policy(lines...)})
	}
	put(`Allow BOB PutObject,PutObjectRetention,DeleteObjectVersion safe/*`,
		`Deny BOB PutObjectRetention safe/* {"NumericGreaterThan":{"s3:object-lock-remaining-retention-days":"10"}}`,
		`Deny BOB PutObjectRetention safe/* {"StringEquals":{"s3:object-lock-mode":"COMPLIANCE"}}`)
	header := func(mode string, days time.Duration) []string {
		return []string{"x", "x-amz-object-lock-mode: " + mode, "x-amz-object-lock-retain-until-date: " + in(days*day)}
	}
	a.check(t, []step{
		{"AKBOB", "PUT /safe/k", header("GOVERNANCE", 9), "200"},
		{"AKBOB", "PUT /safe/k", header("GOVERNANCE", 11), refused},
		{"AKBOB", "PUT /safe/k", header("COMPLIANCE", 9), refused},
		{"AKBOB", "PUT /safe/k?retention", []string{retention("GOVERNANCE", in(9*day+time.Hour))}, "200"},
		{"AKBOB", "PUT /safe/k?retention", []string{retention("GOVERNANCE", in(11*day))}, refused},
		{"AKBOB", "PUT /safe/k?retention", []string{retention("COMPLIANCE", in(10*day))}, refused},
	})
	version := versionOf(a.by("AKBOB", "PUT /safe/held", header("GOVERNANCE", 9)...))
	remove := step{
		"AKBOB", "DELETE /safe/held?versionId=" + version,
		[]string{"x-amz-bypass-governance-retention: true"},
		refused,
	}
	a.check(t, []step{remove})
	put("Allow BOB DeleteObjectVersion,BypassGovernanceRetention safe/*")
	remove.want = "204"
	a.check(t, []step{remove})
}

// TestMinioClientSharesABucket goes the way of a client that nobody here wrote.
func TestMinioClientSharesABucket(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	c := a.minio(ownerKey, ownerSecret)
	text := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetBucketLocation","s3:ListBucket"],"Resource":["arn:aws:s3:::box"]},` +
		`{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::box/pub/*"]}]}`
	if err := c.SetBucketPolicy(t.Context(), "box", text); err != nil {
		t.Fatal(err)
	}
	if got, err := c.GetBucketPolicy(t.Context(), "box"); err != nil || got != text {
		t.Errorf("got %s, %v", got, err)
	}
	nobody := a.minio("", "")
	if info, err := nobody.StatObject(t.Context(), "box", "pub/k", minio.StatObjectOptions{}); err != nil ||
		info.Size != 6 {
		t.Errorf("got %+v, %v", info, err)
	}
	if _, err := nobody.StatObject(t.Context(), "box", "k",
		minio.StatObjectOptions{}); minio.ToErrorResponse(err).Code != "AccessDenied" {
		t.Errorf("got %v", err)
	}
	if err := c.SetBucketPolicy(t.Context(), "box", ""); err != nil {
		t.Fatal(err)
	}
	if got, err := c.GetBucketPolicy(t.Context(), "box"); err != nil || got != "" {
		t.Errorf("after it was removed: got %s, %v", got, err)
	}
}

func TestDocumentThatCannotBeReadClosesTheBucket(t *testing.T) {
	for _, name := range documentNames {
		t.Run(name, func(t *testing.T) {
			a := newAccessWorld(t)
			a.open()
			a.lists("ObjectWriter")
			a.put("Allow * GetObject box/*", "Allow BOB ListBucket box")
			a.check(t, []step{{"-", "GET /box/k", nil, "200"}})
			a.setDocument(name, "\x07 of a newer program")
			a.check(t, []step{
				{"-", "GET /box/k", nil, refused},
				{"AKBOB", "GET /box", nil, refused},
				{"", "GET /box/k", nil, refused},
				{"", "PUT /box/k", []string{"x"}, refused},
				{"AKPART", "DELETE /box?policy", nil, refused},
				{"", "DELETE /box?policy", nil, "204"},
				{"", "DELETE /box?publicAccessBlock", nil, "204"},
				{"", "DELETE /box?ownershipControls", nil, "204"},
				{"", "PUT /box?acl", []string{"x-amz-acl: private"}, "200"},
				{"", "GET /box/k", nil, "200"},
			})
		})
	}
}
