package s3_test

import (
	"strings"
	"testing"
)

const (
	allUsers    = "http://acs.amazonaws.com/groups/global/AllUsers"
	authUsers   = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"
	logDelivery = "http://acs.amazonaws.com/groups/s3/LogDelivery"
	noLists     = "400 AccessControlListNotSupported"
)

// grants is a list as "who:PERMISSION …", with the accounts by name.
func (a *accessWorld) grants(r reply) string {
	a.t.Helper()
	var out []string
	names := strings.NewReplacer(a.owner, "owner", a.bob, "bob", allUsers, "all", authUsers, "keys", logDelivery, "logs")
	for _, grant := range strings.Split(r.body, "<Grant>")[1:] {
		g := reply{body: grant}
		out = append(out, names.Replace(g.element("ID")+g.element("URI"))+":"+g.element("Permission"))
	}
	owner := reply{body: r.body}
	return names.Replace(owner.element("ID")) + " | " + strings.Join(out, " ")
}

// list is a document with one grant per text "who:PERMISSION".
func (a *accessWorld) list(owner string, grants ...string) string {
	var b strings.Builder
	b.WriteString(`<AccessControlPolicy xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Owner><ID>` + owner +
		`</ID></Owner><AccessControlList>`)
	for _, g := range grants {
		who, permission, _ := strings.Cut(g, ":")
		b.WriteString(`<Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="`)
		switch who {
		case "all", "keys":
			b.WriteString(`Group"><URI>` + map[string]string{"all": allUsers, "keys": authUsers}[who] + `</URI>`)
		default:
			b.WriteString(`CanonicalUser"><ID>` + a.named(who) + `</ID>`)
		}
		b.WriteString(`</Grantee><Permission>` + permission + `</Permission></Grant>`)
	}
	b.WriteString(`</AccessControlList></AccessControlPolicy>`)
	return b.String()
}

func TestListsDoNotCountUntilTheOwnershipLetsThem(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	a.check(t, []step{
		{"", "PUT /box?acl", []string{"x-amz-acl: public-read"}, noLists},
		{"", "PUT /box?acl", []string{"x-amz-acl: private"}, "200"},
		{"", "PUT /box?acl", []string{"x-amz-acl: open"}, "400 InvalidArgument"},
		{"", "PUT /box?acl", []string{a.list(a.owner, "OWNER:FULL_CONTROL")}, "200"},
		{"", "PUT /box?acl", []string{a.list(a.owner, "OWNER:FULL_CONTROL", "all:READ")}, noLists},
		{"", "PUT /box/k?acl", []string{"x-amz-acl: bucket-owner-full-control"}, "200"},
		{"", "PUT /box/k?acl", []string{"x-amz-acl: authenticated-read"}, noLists},
		{"", "PUT /box/k?acl", []string{"x-amz-grant-read: id=" + a.bob}, noLists},
		{"", "PUT /box/new", []string{"x", "x-amz-acl: public-read"}, noLists},
		{"", "PUT /box/new", []string{"x", "x-amz-grant-read: uri=" + allUsers}, noLists},
		{"", "PUT /box/new", []string{"x", "x-amz-acl: bucket-owner-full-control"}, "200"},
		{"", "GET /box?ownershipControls", nil, "200"},
		{"", "PUT /box?ownershipControls", []string{"<OwnershipControls/>"}, "400 MalformedXML"},
		{
			"", "PUT /box?ownershipControls",
			[]string{"<OwnershipControls><Rule><ObjectOwnership>Nobody</ObjectOwnership></Rule></OwnershipControls>"},
			"400 MalformedXML",
		},
	})
	a.lists("ObjectWriter")
	expect{status: 200, fields: map[string]string{"ObjectOwnership": "ObjectWriter"}}.check(t,
		a.by("", "GET /box?ownershipControls"))
	a.check(t, []step{
		{"", "PUT /box?acl", []string{"x-amz-acl: public-read"}, "200"},
		{"", "PUT /box/k?acl", []string{"x-amz-acl: public-read"}, "200"},
		{"-", "GET /box", nil, "200"},
		{"-", "GET /box/k", nil, "200"},
		{
			"", "PUT /box?ownershipControls",
			[]string{"<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>"},
			"400 InvalidBucketAclWithObjectOwnership",
		},
		{"", "PUT /box?acl", []string{"x-amz-acl: private"}, "200"},
		{
			"", "PUT /box?ownershipControls",
			[]string{"<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>"},
			"200",
		},
		{"-", "GET /box/k", nil, refused}, // the list of the object is still there and means nothing
		{"", "DELETE /box?ownershipControls", nil, "204"},
		{"", "GET /box?ownershipControls", nil, "404 OwnershipControlsNotFoundError"},
		{"-", "GET /box/k", nil, "200"},
	})
}

func TestCannedListsAndGrants(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	a.lists("ObjectWriter")
	const owner = "owner | owner:FULL_CONTROL"
	cases := map[string]struct {
		more []string
		want string
	}{
		"private":                   {[]string{"x-amz-acl: private"}, owner},
		"public-read":               {[]string{"x-amz-acl: public-read"}, owner + " all:READ"},
		"public-read-write":         {[]string{"x-amz-acl: public-read-write"}, owner + " all:READ all:WRITE"},
		"authenticated-read":        {[]string{"x-amz-acl: authenticated-read"}, owner + " keys:READ"},
		"log-delivery-write":        {[]string{"x-amz-acl: log-delivery-write"}, owner + " logs:WRITE logs:READ_ACP"},
		"aws-exec-read":             {[]string{"x-amz-acl: aws-exec-read"}, owner},
		"bucket-owner-full-control": {[]string{"x-amz-acl: bucket-owner-full-control"}, owner},
		"grants": {
			[]string{"x-amz-grant-read: id=\"" + a.bob + "\", uri=\"" + allUsers + "\"", "x-amz-grant-write-acp: id=" + a.owner},
			"owner | bob:READ all:READ owner:WRITE_ACP",
		},
		"a document": {
			[]string{a.list(a.owner, "BOB:READ_ACP", "keys:FULL_CONTROL")},
			"owner | bob:READ_ACP keys:FULL_CONTROL",
		},
		"nothing at all": {[]string{a.list(a.owner)}, "owner | "},
	}
	for name, c := range cases {
		for _, path := range []string{"/box", "/box/k"} {
			t.Run(name+" of "+path, func(t *testing.T) {
				a.check(t, []step{{"", "PUT " + path + "?acl", c.more, "200"}})
				if got := a.grants(a.by("", "GET "+path+"?acl")); got != c.want {
					t.Errorf("got %s, want %s", got, c.want)
				}
			})
		}
	}
	none := strings.Repeat("f", 64)
	refusals := map[string]step{
		"both kinds of headers": {
			more: []string{"x-amz-acl: private", "x-amz-grant-read: id=" + a.bob},
			want: "400 InvalidRequest",
		},
		"an account that never was": {more: []string{"x-amz-grant-read: id=" + none}, want: "400 InvalidArgument"},
		"a group that never was":    {more: []string{"x-amz-grant-read: uri=http://x"}, want: "400 InvalidArgument"},
		"an address": {
			more: []string{"x-amz-grant-read: emailAddress=a@b"},
			want: "400 UnresolvableGrantByEmailAddress",
		},
		"a grantee of no kind":      {more: []string{"x-amz-grant-read: somebody"}, want: "400 InvalidArgument"},
		"another owner":             {more: []string{a.list(a.bob, "BOB:FULL_CONTROL")}, want: refused},
		"a permission of no kind":   {more: []string{a.list(a.owner, "BOB:EVERYTHING")}, want: "400 MalformedACLError"},
		"an unknown account in XML": {more: []string{a.list(a.owner, none+":READ")}, want: "400 InvalidArgument"},
		"101 grants": {more: []string{a.list(a.owner, strings.Split(strings.Repeat("all:READ ", 101),
			" ")[:101]...)}, want: "400 MalformedACLError"},
		"no document": {want: "400 MissingRequestBodyError"},
	}
	for name, s := range refusals {
		t.Run(name, func(t *testing.T) {
			s.request = "PUT /box?acl"
			a.check(t, []step{s})
			s.request = "PUT /box/k?acl"
			a.check(t, []step{s})
		})
	}
	a.check(t, []step{
		{"", "PUT /box/none?acl", []string{"x-amz-acl: private"}, "404 NoSuchKey"},
		{"", "GET /box/none?acl", nil, "404 NoSuchKey"},
	})
}

func TestListsGiveWhatTheySay(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	a.lists("ObjectWriter")
	set := func(path string, grants ...string) {
		t.Helper()
		a.check(t, []step{{
			"", "PUT " + path + "?acl",
			[]string{a.list(a.owner, append(grants, "OWNER:FULL_CONTROL")...)},
			"200",
		}})
	}
	set("/box", "BOB:READ")
	a.check(t, []step{
		{"AKBOB", "GET /box", nil, "200"},
		{"AKBOB", "GET /box?versions", nil, "200"},
		{"AKBOB", "GET /box?uploads", nil, "200"},
		{"AKBOB", "HEAD /box", nil, "200"},
		{"AKBOB", "GET /box?acl", nil, refused},
		{"AKBOB", "GET /box/k", nil, refused},
		{"AKBOB", "PUT /box/new", []string{"x"}, refused},
		{"AKSMALL", "GET /box", nil, refused},
		{"-", "GET /box", nil, refused},
	})
	set("/box", "all:READ", "keys:READ_ACP")
	a.check(t, []step{
		{"-", "GET /box", nil, "200"},
		{"AKSMALL", "GET /box", nil, "200"},
		{"AKSMALL", "GET /box?acl", nil, "200"},
		{"-", "GET /box?acl", nil, refused},
		{"AKBOB", "PUT /box?acl", []string{"x-amz-acl: private"}, refused},
	})
	set("/box", "BOB:WRITE_ACP")
	a.check(t, []step{
		{"AKBOB", "GET /box?acl", nil, refused},
		{"AKBOB", "PUT /box?acl", []string{a.list(a.owner, "OWNER:FULL_CONTROL", "BOB:FULL_CONTROL")}, "200"},
		{"AKBOB", "GET /box?acl", nil, "200"},
		{"AKBOB", "GET /box", nil, "200"},
		{"AKBOB", "GET /box/k", nil, refused},
		{"AKBOB", "DELETE /box/k", nil, refused},
	})
	set("/box/k", "BOB:READ", "keys:READ_ACP")
	a.check(t, []step{
		{"AKBOB", "GET /box/k", nil, "200"},
		{"AKBOB", "HEAD /box/k", nil, "200"},
		{"AKBOB", "GET /box/k?versionId=null", nil, "200"},
		{"AKSMALL", "GET /box/k", nil, refused},
		{"AKSMALL", "GET /box/k?acl", nil, "200"},
		{"-", "GET /box/k", nil, refused},
		{"AKBOB", "GET /box/k?tagging", nil, refused},
		{"AKBOB", "PUT /box/copy", []string{"x-amz-copy-source: /box/k"}, "200"},
	})
	t.Run("who may write may say who reads what is written", func(t *testing.T) {
		set("/box", "BOB:WRITE", "all:WRITE")
		a.check(t, []step{
			{"AKBOB", "PUT /box/new", []string{"x", "x-amz-grant-read: id=" + a.owner, "x-amz-tagging: a=1"}, "200"},
			{"", "GET /box/new", nil, "200"},
			{"AKBOB", "GET /box/new", nil, "200"},
			{"AKBOB", "DELETE /box/new", nil, refused},
			{"-", "PUT /box/new", []string{"x"}, "200"},
			{"-", "PUT /box/new", []string{"x", "x-amz-acl: public-read"}, refused},
			{"", "GET /box/new?acl", nil, "200"},
			{"-", "GET /box/new", nil, refused},
			{"AKSMALL", "PUT /box/new", []string{"x"}, "200"},
		})
	})
	t.Run("a denial is stronger", func(t *testing.T) {
		a.put("Deny BOB GetObject box/*")
		a.check(t, []step{{"AKBOB", "GET /box/k", nil, refused}, {"", "DELETE /box?policy", nil, "204"}})
	})
	t.Run("a copy has its own list", func(t *testing.T) {
		a.check(t, []step{
			{"", "PUT /box/copied", []string{"x-amz-copy-source: /box/k"}, "200"},
			{"AKBOB", "GET /box/copied", nil, refused},
			{"", "PUT /box/copied", []string{"x-amz-copy-source: /box/k", "x-amz-acl: public-read"}, "200"},
			{"-", "GET /box/copied", nil, "200"},
		})
	})
	t.Run("so has a multipart upload", func(t *testing.T) {
		id := a.by("", "POST /box/large?uploads", "x-amz-acl: public-read").element("UploadId")
		tag := a.by("", "PUT /box/large?partNumber=1&uploadId="+id, "part").header.Get("ETag")
		a.check(t, []step{
			{"", "POST /box/large?uploadId=" + id, []string{"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
				tag + "</ETag></Part></CompleteMultipartUpload>"}, "200"},
			{"-", "GET /box/large", nil, "200"},
		})
	})
	t.Run("what is written over has a new list", func(t *testing.T) {
		a.check(t, []step{{"", "PUT /box/large", []string{"x"}, "200"}, {"-", "GET /box/large", nil, refused}})
	})
}

func TestPublicListsAreBlocked(t *testing.T) {
	a := newAccessWorld(t)
	a.lists("BucketOwnerPreferred")
	a.check(t, []step{
		{"", "PUT /box?acl", []string{"x-amz-acl: public-read"}, refused},
		{"", "PUT /box?acl", []string{"x-amz-grant-read: uri=" + authUsers}, refused},
		{"", "PUT /box/k?acl", []string{a.list(a.owner, "all:READ")}, refused},
		{"", "PUT /box/new", []string{"x", "x-amz-acl: public-read"}, refused},
		{"", "PUT /box/new", []string{"x", "x-amz-grant-read: id=" + a.bob}, "200"},
		{"", "DELETE /box?publicAccessBlock", nil, "204"},
		{"", "PUT /box?acl", []string{"x-amz-acl: public-read"}, "200"},
		{"", "PUT /box/k?acl", []string{"x-amz-acl: public-read"}, "200"},
		{"-", "GET /box", nil, "200"},
		{"-", "GET /box/k", nil, "200"},
		{
			"", "PUT /box?publicAccessBlock",
			[]string{"<PublicAccessBlockConfiguration><IgnorePublicAcls>true</IgnorePublicAcls></PublicAccessBlockConfiguration>"},
			"200",
		},
		{"-", "GET /box", nil, refused},
		{"-", "GET /box/k", nil, refused},
		{"AKBOB", "GET /box/k", nil, refused},
		{"AKBOB", "GET /box/new", nil, "200"}, // named itself
	})
}

func TestObjectsOfOtherWriters(t *testing.T) {
	a := newAccessWorld(t)
	a.put("Allow BOB PutObject,PutObjectAcl,DeleteObject box/*")
	a.lists("ObjectWriter")
	a.check(t, []step{
		{"AKBOB", "PUT /box/bobs", []string{"x"}, "200"},
		{"AKBOB", "GET /box/bobs", nil, "200"}, // who owns it
		{"AKBOB", "GET /box/bobs?acl", nil, "200"},
		{"", "GET /box/bobs", nil, refused}, // not the bucket's
		{"", "PUT /box/bobs?acl", []string{"x-amz-acl: private"}, refused},
		{"AKPART", "GET /box/bobs", nil, refused},
		{"AKBOB", "PUT /box/bobs?acl", []string{"x-amz-acl: bucket-owner-read"}, "200"},
		{"", "GET /box/bobs", nil, "200"},
		{"AKBOB", "PUT /box/given", []string{"x", "x-amz-acl: bucket-owner-full-control"}, "200"},
	})
	if got := a.grants(a.by("", "GET /box/given?acl")); got != "bob | bob:FULL_CONTROL owner:FULL_CONTROL" {
		t.Errorf("an object given in a bucket of its writers: %s", got)
	}
	a.check(t, []step{
		{"", "PUT /box/given", []string{"x", "x-amz-acl: public-read"}, refused}, // BlockPublicAcls
		{"", "PUT /box/given", []string{"x", "x-amz-grant-read: id=" + a.bob}, "200"},
		{"", "GET /box/given", nil, "200"}, // written over, it is the bucket's
	})
	a.lists("BucketOwnerPreferred")
	a.check(t, []step{
		{"AKBOB", "PUT /box/given", []string{"x", "x-amz-acl: bucket-owner-full-control"}, "200"},
		{"AKBOB", "GET /box/given", nil, refused},
	})
	if got := a.grants(a.by("", "GET /box/given?acl")); got != "owner | owner:FULL_CONTROL" {
		t.Errorf("an object given to the bucket's owner: %s", got)
	}
	a.check(t, []step{
		{"AKBOB", "PUT /box/bobs2", []string{"x"}, "200"},
		{"", "GET /box/bobs2", nil, refused},
		{"", "DELETE /box/bobs2", nil, "204"}, // the bucket's owner may always delete
		{
			"", "PUT /box?ownershipControls",
			[]string{"<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>"},
			"200",
		},
		{"", "GET /box/bobs", nil, "200"}, // and owns everything again
		{"AKBOB", "GET /box/bobs", nil, refused},
	})
}

func TestListingsShowWhoOwnsAnObject(t *testing.T) {
	a := newAccessWorld(t)
	a.put("Allow BOB PutObject box/*")
	a.lists("ObjectWriter")
	a.check(t, []step{{"AKBOB", "PUT /box/bobs", []string{"x"}, "200"}, {"AKBOB", "POST /box/bobs?uploads", nil, "200"}})
	for _, c := range []struct{ ownership, owner string }{{"ObjectWriter", a.bob}, {"BucketOwnerEnforced", a.owner}} {
		a.lists(c.ownership)
		for _, path := range []string{
			"?prefix=bobs", "?list-type=2&fetch-owner=true&prefix=bobs", "?versions&prefix=bobs",
			"?uploads",
		} {
			_, owner, _ := strings.Cut(a.by("", "GET /box"+path).body, "<Owner>")
			if got := (reply{body: owner}).element("ID"); got != c.owner {
				t.Errorf("%s, %s: got %q, want %q", c.ownership, path, got, c.owner)
			}
		}
	}
}

func TestListOfAVersion(t *testing.T) {
	a := newAccessWorld(t)
	a.open()
	a.lists("ObjectWriter")
	a.setVersioning("box", "Enabled")
	one := versionOf(a.putObject("/box/v", "1"))
	two := versionOf(a.putObject("/box/v", "2"))
	a.check(t, []step{
		{"", "PUT /box/v?acl&versionId=" + one, []string{"x-amz-acl: public-read"}, "200"},
		{"-", "GET /box/v?versionId=" + one, nil, "200"},
		{"-", "GET /box/v?versionId=" + two, nil, refused},
		{"-", "GET /box/v", nil, refused},
	})
	if got := a.grants(a.by("", "GET /box/v?acl&versionId="+one)); got != "owner | owner:FULL_CONTROL all:READ" {
		t.Error(got)
	}
	if got := a.by("", "GET /box/v?acl&versionId="+one).header.Get("X-Amz-Version-Id"); got != one {
		t.Errorf("version %s, want %s", got, one)
	}
}

func TestBucketThatIsMadeWithAccess(t *testing.T) {
	a := newAccessWorld(t)
	a.check(t, []step{
		{"", "PUT /one", []string{"x-amz-acl: public-read"}, "400 InvalidBucketAclWithObjectOwnership"},
		{"", "PUT /one", []string{"x-amz-grant-read: id=" + a.bob}, "400 InvalidBucketAclWithObjectOwnership"},
		{
			"", "PUT /one",
			[]string{"x-amz-object-ownership: ObjectWriter", "x-amz-acl: public-read"},
			"400 InvalidBucketAclWithBlockPublicAccessError",
		},
		{"", "PUT /one", []string{"x-amz-object-ownership: Nobody"}, "400 InvalidArgument"},
		{"", "PUT /one", []string{
			"x-amz-object-ownership: ObjectWriter", "x-amz-grant-read: id=" + a.bob,
			"x-amz-grant-full-control: id=" + a.owner,
		}, "200"},
		{"AKBOB", "GET /one", nil, "200"},
		{"", "PUT /two", []string{"x-amz-acl: private", "x-amz-object-ownership: BucketOwnerEnforced"}, "200"},
	})
	expect{status: 200, fields: map[string]string{"ObjectOwnership": "ObjectWriter"}}.check(t,
		a.by("", "GET /one?ownershipControls"))
	expect{status: 200, fields: map[string]string{"ObjectOwnership": "BucketOwnerEnforced"}}.check(t,
		a.by("", "GET /two?ownershipControls"))
}
