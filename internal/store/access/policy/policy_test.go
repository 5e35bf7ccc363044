package policy

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

var (
	alice = strings.Repeat("a1", 32)
	bob   = strings.Repeat("b2", 32)
)

// values is a Context in a map.
type values map[string][]string

func (v values) Values(key string) []string { return v[key] }

// vocabulary is a small one with an action of each kind.
var vocabulary = Vocabulary{
	"s3:createbucket": OnAccount, "s3:listallmybuckets": OnAccount, "s3:listbucket": OnBucket,
	"s3:putbucketpolicy": OnBucket,
	"s3:getbucketacl":    OnBucket, "s3:getobject": OnObject, "s3:getobjectversion": OnObject, "s3:putobject": OnObject,
	"s3:putobjectacl": OnObject, "s3:putobjecttagging": OnObject, "s3:deleteobject": OnObject,
}

func document(members string) string {
	return `{"Version":"2012-10-17","Statement":[` + members + `]}`
}

// allow is a policy of one statement that lets everyone read everything, with what stands in more.
func allow(more string) string {
	if more != "" {
		more = "," + more
	}
	return document(`{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::box/*"` + more +
		`}`)
}

func TestMalformedPoliciesAreRefusedInTheWordsOfAWS(t *testing.T) {
	one := func(effect, principal, action, resource string) string {
		return document(fmt.Sprintf(`{"Effect":%s,"Principal":%s,"Action":%s,"Resource":%s}`, effect, principal, action,
			resource))
	}
	const yes, all, read, objects = `"Allow"`, `"*"`, `"s3:GetObject"`, `"arn:aws:s3:::box/*"`
	cases := map[string]struct{ policy, want string }{
		"nothing":                 {``, msgNotJSON},
		"a list":                  {`[]`, msgNotJSON},
		"a space in front":        {` {}`, msgNotJSON},
		"half a document":         {`{"Statement":[`, msgNotJSON},
		"something behind":        {allow("") + `x`, msgNotJSON},
		"bytes that are no UTF-8": {"{\"Id\":\"\xff\"}", msgNotJSON},
		"more than 20 KiB":        {allow("") + strings.Repeat(" ", SizeMax), msgTooLong},
		"a member that comes twice": {
			`{"Version":"2012-10-17","Version":"2008-10-17","Statement":[]}`,
			msgSyntax,
		},
		"a nest":                           {`{"Statement":[[[[[[[[[[]]]]]]]]]]}`, msgSyntax},
		"no statement":                     {`{"Version":"2012-10-17"}`, "Missing required field Statement"},
		"an empty list of statements":      {document(``), msgEmpty},
		"a statement that is a text":       {document(`"Allow"`), msgSyntax},
		"a version that never was":         {`{"Version":"2012-10-18","Statement":[]}`, msgVersion},
		"an unknown member":                {`{"Statements":[]}`, "Unknown field Statements"},
		"an unknown member of a statement": {allow(`"Resources":[]`), "Unknown field Resources"},
		"an effect in lower case":          {one(`"allow"`, all, read, objects), "Invalid effect: allow"},
		"no effect":                        {document(`{"Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::box/*"}`), "Missing required field Effect"},
		"no principal":                     {document(`{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::box/*"}`), "Missing required field Principal"},
		"no action": {
			document(`{"Effect":"Allow","Principal":"*","Resource":"arn:aws:s3:::box/*"}`),
			"Missing required field Action",
		},
		"no resource": {
			document(`{"Effect":"Allow","Principal":"*","Action":"s3:GetObject"}`),
			"Missing required field Resource",
		},
		"an element and its negation":  {allow(`"NotResource":"arn:aws:s3:::box/x"`), msgSyntax},
		"a principal without its kind": {one(yes, `"`+alice+`"`, read, objects), msgPrincipal},
		"a principal of another kind":  {one(yes, `{"GCP":"*"}`, read, objects), msgPrincipal},
		"a principal that is nobody":   {one(yes, `{"AWS":[]}`, read, objects), msgPrincipal},
		"an account number of AWS":     {one(yes, `{"AWS":"123456789012"}`, read, objects), msgPrincipal},
		"an account in upper case": {
			one(yes, `{"AWS":"`+strings.ToUpper(alice)+`"}`, read, objects),
			msgPrincipal,
		},
		"a user pattern": {
			one(yes, `{"AWS":"arn:aws:iam::`+alice+`:user/*"}`, read, objects),
			msgPrincipal,
		},
		"a role": {
			one(yes, `{"AWS":"arn:aws:iam::`+alice+`:role/x"}`, read, objects),
			msgPrincipal,
		},
		"a canonical user that is all":     {one(yes, `{"CanonicalUser":"*"}`, read, objects), msgPrincipal},
		"an action that never was":         {one(yes, all, `"s3:GetEverything"`, objects), msgAction},
		"an action of another service":     {one(yes, all, `"iam:*"`, objects), msgAction},
		"no action in the list":            {one(yes, all, `[]`, objects), msgAction},
		"one good and one bad action":      {one(yes, all, `["s3:GetObject","s3:Nothing*"]`, objects), msgAction},
		"another bucket":                   {one(yes, all, read, `"arn:aws:s3:::bo/*"`), msgResource},
		"a bucket whose name begins alike": {one(yes, all, read, `"arn:aws:s3:::boxes/*"`), msgResource},
		"every bucket":                     {one(yes, all, read, `"arn:aws:s3:::*"`), msgResource},
		"a key without a bucket":           {one(yes, all, read, `"box/*"`), msgResource},
		"a variable without an end":        {one(yes, all, read, `"arn:aws:s3:::box/${aws:username"`), msgResource},
		"an object's action on the bucket": {one(yes, all, read, `"arn:aws:s3:::box"`), msgMismatch},
		"a bucket's action on objects":     {one(yes, all, `"s3:ListBucket"`, objects), msgMismatch},
		"one of two actions on nothing":    {one(yes, all, `["s3:GetObject","s3:ListBucket"]`, objects), msgMismatch},
		"an action on no bucket":           {one(yes, all, `"s3:CreateBucket"`, `"arn:aws:s3:::box"`), msgMismatch},
		"a condition operator that never was": {
			allow(`"Condition":{"StringSame":{"aws:Referer":"x"}}`),
			"Invalid Condition type : StringSame",
		},
		"Null of something that may be missing": {
			allow(`"Condition":{"NullIfExists":{"aws:Referer":"true"}}`),
			"Invalid Condition type : NullIfExists",
		},
		"a condition key that never was": {allow(`"Condition":{"StringEquals":{"s3:colour":"x"}}`), msgKey},
		"a tag key without a tag":        {allow(`"Condition":{"StringEquals":{"s3:ExistingObjectTag":"x"}}`), msgKey},
		"a condition of another action":  {allow(`"Condition":{"StringEquals":{"s3:prefix":"x"}}`), msgKeyAction},
		"a condition without operands":   {allow(`"Condition":{"StringEquals":{"aws:Referer":[]}}`), msgSyntax},
		"a condition without keys":       {allow(`"Condition":{"StringEquals":{}}`), msgSyntax},
		"a condition that is a list":     {allow(`"Condition":[]`), msgSyntax},
		"a number that is none": {
			allow(`"Condition":{"NumericEquals":{"s3:signatureAge":"many"}}`),
			msgSyntax,
		},
		"a date that is none": {
			allow(`"Condition":{"DateLessThan":{"aws:CurrentTime":"tomorrow"}}`),
			msgSyntax,
		},
		"a truth that is none": {allow(`"Condition":{"Bool":{"aws:SecureTransport":"maybe"}}`), msgSyntax},
		"an address that is none": {
			allow(`"Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/33"}}`),
			"Invalid IP address in Conditions",
		},
		"an ARN of five parts": {
			allow(`"Condition":{"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::*"}}`),
			msgSyntax,
		},
		"an ARN that is none": {allow(`"Condition":{"ArnLike":{"aws:PrincipalArn":"user/x"}}`), msgSyntax},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p, err := Parse([]byte(c.policy))
			if err == nil {
				err = p.Check("box", vocabulary)
			}
			if e, ok := errors.AsType[*Error](err); !ok || e.Message != c.want {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestSoundPoliciesAreTaken(t *testing.T) {
	cases := map[string]string{
		"a statement that stands alone":  `{"Statement":{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::box/*"}}`,
		"an id and a sid":                `{"Id":"x y","Statement":[{"Sid":"1 ä","Effect":"Deny","NotPrincipal":{"CanonicalUser":["` + alice + `"]},"NotAction":"s3:Put*","NotResource":"arn:aws:s3:::box/x"}]}`,
		"the old version":                `{"Version":"2008-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"S3:getobject","Resource":"arn:aws:s3:::box/${*"}]}`,
		"everything":                     document(`{"Effect":"Deny","Principal":"*","Action":"*","Resource":["arn:aws:s3:::box","arn:aws:s3:::box/*"]}`),
		"s3:* on the bucket alone":       document(`{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::box"}`),
		"the bucket and all in it":       document(`{"Effect":"Deny","Principal":"*","Action":["s3:ListBucket","s3:GetObject"],"Resource":"arn:aws:s3:::box*"}`),
		"a star for a resource":          document(`{"Effect":"Deny","Principal":"*","Action":["s3:ListBucket","s3:GetObject"],"Resource":"*"}`),
		"services and federations":       document(`{"Effect":"Allow","Principal":{"Service":"logging.s3.amazonaws.com","Federated":["cognito"]},"Action":"s3:PutObject","Resource":"arn:aws:s3:::box/*"}`),
		"a condition for one of s3:*":    document(`{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"*","Condition":{"StringLike":{"s3:prefix":"x*"}}}`),
		"operands that are no texts":     allow(`"Condition":{"Bool":{"aws:SecureTransport":true},"NumericLessThan":{"s3:signatureAge":600000.5}}`),
		"tags with a slash in their key": allow(`"Condition":{"StringEquals":{"s3:ExistingObjectTag/a/B":"x"}}`),
		"a variable that falls back":     allow(`"Condition":{"StringEquals":{"aws:Referer":"${aws:username, 'nobody'}"}}`),
	}
	for name, text := range cases {
		t.Run(name, func(t *testing.T) {
			p, err := Parse([]byte(text))
			if err == nil {
				err = p.Check("box", vocabulary)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}

func TestEvaluate(t *testing.T) {
	user := Principal{Account: alice, User: UserARN(alice, "ann"), Whole: true}
	narrowed := user
	narrowed.Whole = false
	other := Principal{Account: bob, User: UserARN(bob, "ann"), Whole: true}
	nobody := Principal{Anonymous: true}
	get := func(who Principal, key string, v values) Request {
		return Request{Principal: who, Action: "s3:GetObject", Resource: ResourceARN("box", key), Context: v}
	}
	as := func(principal string) string {
		return document(`{"Effect":"Allow",` + principal + `,"Action":"s3:Get*","Resource":"arn:aws:s3:::box/*"}`)
	}
	deny := func(principal string) string {
		return document(`{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"*"},{"Effect":"Deny",` + principal +
			`,"Action":"*","Resource":"*"}`)
	}
	on := func(resource string) string {
		return document(`{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::box/` + resource +
			`"}`)
	}
	when := func(condition string) string { return allow(`"Condition":{` + condition + `}`) }
	cases := map[string]struct {
		policy  string
		request Request
		want    Verdict
	}{
		"everyone, without a key": {allow(""), get(nobody, "k", nil), Allowed},
		"everyone, by AWS star":   {as(`"Principal":{"AWS":"*"}`), get(nobody, "k", nil), Allowed},
		"an account, its user": {
			as(`"Principal":{"AWS":"` + alice + `"}`), get(user, "k", nil),
			Allowed,
		},
		"an account, by its root": {
			as(`"Principal":{"AWS":["arn:aws:iam::` + alice + `:root"]}`),
			get(user, "k", nil), Allowed,
		},
		"an account, by its canonical id": {
			as(`"Principal":{"CanonicalUser":"` + alice + `"}`),
			get(user, "k", nil), Allowed,
		},
		"an account, a narrowed user": {
			as(`"Principal":{"AWS":"` + alice + `"}`), get(narrowed, "k", nil),
			Silent,
		},
		"an account, another": {
			as(`"Principal":{"AWS":"` + alice + `"}`), get(other, "k", nil),
			Silent,
		},
		"an account, nobody": {
			as(`"Principal":{"AWS":"` + alice + `"}`), get(nobody, "k", nil),
			Silent,
		},
		"a user": {
			as(`"Principal":{"AWS":"` + UserARN(alice, "ann") + `"}`),
			get(narrowed, "k", nil), Allowed,
		},
		"a user of that name elsewhere": {
			as(`"Principal":{"AWS":"` + UserARN(alice, "ann") + `"}`),
			get(other, "k", nil), Silent,
		},
		"a service": {
			as(`"Principal":{"Service":"s3.amazonaws.com"}`), get(user, "k", nil),
			Silent,
		},
		"all but an account, another": {
			as(`"NotPrincipal":{"AWS":"` + alice + `"}`), get(other, "k", nil),
			Allowed,
		},
		"all but an account, nobody": {
			as(`"NotPrincipal":{"AWS":"` + alice + `"}`), get(nobody, "k", nil),
			Allowed,
		},
		"all but an account, its narrowed user": {
			as(`"NotPrincipal":{"AWS":"` + alice + `"}`), get(narrowed, "k", nil),
			Silent,
		},
		"denied to an account, its narrowed user": {
			deny(`"Principal":{"AWS":"` + alice + `"}`), get(narrowed, "k", nil),
			Denied,
		},
		"denied to an account, nobody": {
			deny(`"Principal":{"AWS":"` + alice + `"}`), get(nobody, "k", nil),
			Allowed,
		},
		"denied to all but an account, its user": {
			deny(`"NotPrincipal":{"AWS":"` + alice + `"}`), get(user, "k", nil),
			Allowed,
		},
		"denied to all but an account, a narrowed": {
			deny(`"NotPrincipal":{"AWS":"` + alice + `"}`), get(narrowed, "k", nil),
			Denied,
		},
		"denied to all but a user, that user": {
			deny(`"NotPrincipal":{"AWS":"` + UserARN(alice, "ann") + `"}`),
			get(narrowed, "k", nil), Allowed,
		},
		"denied to all but a user, nobody": {
			deny(`"NotPrincipal":{"AWS":"` + UserARN(alice, "ann") + `"}`),
			get(nobody, "k", nil), Denied,
		},
		"an action in another case":      {document(`{"Effect":"Allow","Principal":"*","Action":"s3:gETobject","Resource":"*"}`), get(nobody, "k", nil), Allowed},
		"another action":                 {document(`{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"*"}`), get(nobody, "k", nil), Silent},
		"an action with a question mark": {document(`{"Effect":"Allow","Principal":"*","Action":"s3:?etObject","Resource":"*"}`), get(nobody, "k", nil), Allowed},
		"an action that only begins so":  {document(`{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"*"}`), Request{Principal: nobody, Action: "s3:GetObjectAcl", Resource: ResourceARN("box", "k")}, Silent},
		"all but an action":              {document(`{"Effect":"Allow","Principal":"*","NotAction":"s3:Put*","Resource":"*"}`), get(nobody, "k", nil), Allowed},
		"all but this action":            {document(`{"Effect":"Allow","Principal":"*","NotAction":["s3:Get*"],"Resource":"*"}`), get(nobody, "k", nil), Silent},
		"a prefix":                       {on("pub/*"), get(nobody, "pub/a/b", nil), Allowed},
		"another prefix":                 {on("pub/*"), get(nobody, "private", nil), Silent},
		"a star in the middle":           {on("*/pub/*.gif"), get(nobody, "a/b/pub/c.gif/pub/.gif", nil), Allowed},
		"one character":                  {on("?"), get(nobody, "ä", nil), Allowed},
		"one character of two":           {on("?"), get(nobody, "ab", nil), Silent},
		"a key with other letters":       {on("Key"), get(nobody, "key", nil), Silent},
		"the bucket is no object": {on("*"), Request{
			Principal: nobody, Action: "s3:GetObject",
			Resource: ResourceARN("box", ""),
		}, Silent},
		"all but a resource":    {document(`{"Effect":"Allow","Principal":"*","Action":"*","NotResource":"arn:aws:s3:::box/x*"}`), get(nobody, "k", nil), Allowed},
		"all but this resource": {document(`{"Effect":"Allow","Principal":"*","Action":"*","NotResource":"arn:aws:s3:::box/x*"}`), get(nobody, "xk", nil), Silent},
		"a home of one's own": {
			on("home/${aws:username}/*"),
			get(user, "home/ann/k", values{"aws:username": {"ann"}}), Allowed,
		},
		"a home of somebody else": {
			on("home/${aws:username}/*"),
			get(user, "home/bob/k", values{"aws:username": {"ann"}}), Silent,
		},
		"a name that looks like a pattern": {
			on("home/${aws:username}/*"),
			get(user, "home/bob/k", values{"aws:username": {"*"}}), Silent,
		},
		"a home without a name": {on("home/${aws:username}/*"), get(nobody, "home//k", nil), Silent},
		"a home without a name that has another": {
			on("home/${aws:username, 'guest'}/*"), get(nobody, "home/guest/k", nil),
			Allowed,
		},
		"a star that is meant":               {on("${*}"), get(nobody, "*", nil), Allowed},
		"a star that is meant and not there": {on("${*}"), get(nobody, "k", nil), Silent},
		"no variables in the old version": {
			strings.Replace(on("${aws:username}"), "2012-10-17", "2008-10-17", 1),
			get(user, "${aws:username}", values{"aws:username": {"ann"}}), Allowed,
		},
		"all but a home without a name":    {document(`{"Effect":"Allow","Principal":"*","Action":"*","NotResource":"arn:aws:s3:::box/${aws:username}"}`), get(nobody, "k", nil), Silent},
		"denied but a home without a name": {document(`{"Effect":"Deny","Principal":"*","Action":"*","NotResource":"arn:aws:s3:::box/${aws:username}"}`), get(nobody, "k", nil), Denied},
		"unlike a variable without value": {
			when(`"StringNotEquals":{"aws:Referer":"${aws:username}"}`),
			get(nobody, "k", values{"aws:referer": {"x"}}), Silent,
		},
		"a referer": {
			when(`"StringLike":{"aws:referer":["http://a/*","http://b/*"]}`),
			get(nobody, "k", values{"aws:referer": {"http://b/x"}}), Allowed,
		},
		"no referer": {
			when(`"StringLike":{"aws:Referer":"*"}`), get(nobody, "k", nil),
			Silent,
		},
		"an empty referer": {
			when(`"StringLike":{"aws:Referer":"*"}`),
			get(nobody, "k", values{"aws:referer": {""}}), Allowed,
		},
		"not a referer, and none": {
			when(`"StringNotLike":{"aws:Referer":"http://evil/*"}`),
			get(nobody, "k", nil), Allowed,
		},
		"not one of two": {
			when(`"StringNotEquals":{"aws:Referer":["a","b"]}`),
			get(nobody, "k", values{"aws:referer": {"b"}}), Silent,
		},
		"if there is one, none": {
			when(`"StringEqualsIfExists":{"aws:Referer":"a"}`),
			get(nobody, "k", nil), Allowed,
		},
		"if there is one, another": {
			when(`"StringEqualsIfExists":{"aws:Referer":"a"}`),
			get(nobody, "k", values{"aws:referer": {"b"}}), Silent,
		},
		"letters do not count": {
			when(`"StringEqualsIgnoreCase":{"aws:UserAgent":"CURL"}`),
			get(nobody, "k", values{"aws:useragent": {"curl"}}), Allowed,
		},
		"letters count": {
			when(`"StringEquals":{"aws:UserAgent":"CURL"}`),
			get(nobody, "k", values{"aws:useragent": {"curl"}}), Silent,
		},
		"a star is a star": {
			when(`"StringEquals":{"aws:UserAgent":"*"}`),
			get(nobody, "k", values{"aws:useragent": {"curl"}}), Silent,
		},
		"two conditions, one fails": {
			when(`"StringEquals":{"aws:UserAgent":"a"},"Bool":{"aws:SecureTransport":"true"}`),
			get(nobody, "k", values{"aws:useragent": {"a"}, "aws:securetransport": {"false"}}), Silent,
		},
		"an address in range": {
			when(`"IpAddress":{"aws:SourceIp":"10.1.0.0/16"}`),
			get(nobody, "k", values{"aws:sourceip": {"10.1.255.255"}}), Allowed,
		},
		"an address out of range": {
			when(`"IpAddress":{"aws:SourceIp":"10.1.0.0/16"}`),
			get(nobody, "k", values{"aws:sourceip": {"10.2.0.0"}}), Silent,
		},
		"an address in a longer form": {
			when(`"IpAddress":{"aws:SourceIp":"10.1.0.0/16"}`),
			get(nobody, "k", values{"aws:sourceip": {"::ffff:10.1.2.3"}}), Allowed,
		},
		"an address of the other kind": {
			when(`"NotIpAddress":{"aws:SourceIp":["10.0.0.0/8","2001:db8::/32"]}`),
			get(nobody, "k", values{"aws:sourceip": {"2001:db8::1"}}), Silent,
		},
		"an address that is none": {
			when(`"IpAddress":{"aws:SourceIp":"0.0.0.0/0"}`),
			get(nobody, "k", values{"aws:sourceip": {"here"}}), Silent,
		},
		"a number below": {
			when(`"NumericLessThan":{"s3:signatureAge":"600"}`),
			get(user, "k", values{"s3:signatureage": {"599.5"}}), Allowed,
		},
		"a number that is equal": {
			when(`"NumericLessThan":{"s3:signatureAge":600}`),
			get(user, "k", values{"s3:signatureage": {"600"}}), Silent,
		},
		"a number that is none": {
			when(`"NumericGreaterThanEquals":{"s3:signatureAge":"0"}`),
			get(user, "k", values{"s3:signatureage": {"NaN"}}), Silent,
		},
		"a time that has come": {
			when(`"DateGreaterThan":{"aws:CurrentTime":"2030-01-01T00:00:00Z"}`),
			get(nobody, "k", values{"aws:currenttime": {"2030-01-01T00:00:01Z"}}), Allowed,
		},
		"a time in seconds": {
			when(`"DateLessThanEquals":{"aws:EpochTime":"100"}`),
			get(nobody, "k", values{"aws:epochtime": {"101"}}), Silent,
		},
		"a day": {
			when(`"DateEquals":{"aws:CurrentTime":"2030-01-01"}`),
			get(nobody, "k", values{"aws:currenttime": {"2030-01-01T00:00:00Z"}}), Allowed,
		},
		"an ARN": {
			when(`"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::*:user/a*"}`),
			get(user, "k", values{"aws:principalarn": {user.User}}), Allowed,
		},
		"an ARN whose star meets a colon": {
			when(`"ArnLike":{"aws:PrincipalArn":"arn:aws:iam:*:user/ann:*"}`),
			get(user, "k", values{"aws:principalarn": {user.User}}), Silent,
		},
		"it is there": {
			when(`"Null":{"aws:Referer":"false"}`),
			get(nobody, "k", values{"aws:referer": {"x"}}), Allowed,
		},
		"it is not there": {when(`"Null":{"aws:Referer":"false"}`), get(nobody, "k", nil), Silent},
		"all of the tags": {
			when(`"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`),
			get(user, "k", values{"s3:requestobjecttagkeys": {"a", "b", "a"}}), Allowed,
		},
		"all but one of the tags": {
			when(`"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`),
			get(user, "k", values{"s3:requestobjecttagkeys": {"a", "c"}}), Silent,
		},
		"all of no tags": {
			when(`"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`),
			get(user, "k", nil), Allowed,
		},
		"any of the tags": {
			when(`"ForAnyValue:StringLike":{"s3:RequestObjectTagKeys":"a*"}`),
			get(user, "k", values{"s3:requestobjecttagkeys": {"b", "ab"}}), Allowed,
		},
		"any of no tags": {
			when(`"ForAnyValue:StringNotEquals":{"s3:RequestObjectTagKeys":"a"}`),
			get(user, "k", nil), Silent,
		},
		"any that is not": {
			when(`"ForAnyValue:StringNotEquals":{"s3:RequestObjectTagKeys":"a"}`),
			get(user, "k", values{"s3:requestobjecttagkeys": {"a", "b"}}), Allowed,
		},
		"a tag, whose key has its letters": {
			when(`"StringEquals":{"S3:existingobjecttag/Kind":"open"}`),
			get(user, "k", values{"s3:existingobjecttag/Kind": {"open"}}), Allowed,
		},
		"a tag with other letters": {
			when(`"StringEquals":{"s3:ExistingObjectTag/kind":"open"}`),
			get(user, "k", values{"s3:existingobjecttag/Kind": {"open"}}), Silent,
		},
		"a deny that stands behind":                 {deny(`"Principal":"*"`), get(user, "k", nil), Denied},
		"a deny with a condition that fails":        {document(`{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*","Condition":{"Bool":{"aws:SecureTransport":"false"}}}`), get(user, "k", values{"aws:securetransport": {"true"}}), Silent},
		"a deny unless it is encrypted, and it has": {document(`{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*","Condition":{"Null":{"s3:x-amz-server-side-encryption":"true"}}}`), get(user, "k", nil), Denied},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p, err := Parse([]byte(c.policy))
			if err != nil {
				t.Fatal(err)
			}
			if c.request.Context == nil || c.request.Context.(values) == nil {
				c.request.Context = values{}
			}
			if got := p.Evaluate(c.request); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestPublic(t *testing.T) {
	when := func(condition string) string { return allow(`"Condition":{` + condition + `}`) }
	cases := map[string]struct {
		policy string
		want   bool
	}{
		"everyone":                {allow(""), true},
		"everyone is denied":      {strings.Replace(allow(""), "Allow", "Deny", 1), false},
		"an account":              {strings.Replace(allow(""), `"*"`, `{"AWS":"`+alice+`"}`, 1), false},
		"an account and everyone": {strings.Replace(allow(""), `"*"`, `{"AWS":["`+alice+`","*"]}`, 1), true},
		"all but an account": {strings.Replace(allow(""), `"Principal":"*"`, `"NotPrincipal":{"AWS":"`+
			alice+`"}`, 1), true},
		"an account, and a deny of others":    {document(`{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"},{"Effect":"Deny","NotPrincipal":{"AWS":"` + alice + `"},"Action":"*","Resource":"*"}`), true},
		"from a network":                      {when(`"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}`), false},
		"from half of the world":              {when(`"IpAddress":{"aws:SourceIp":["10.0.0.0/8","128.0.0.0/1"]}`), true},
		"from a network of version 6":         {when(`"IpAddress":{"aws:SourceIp":"2001:db8::/32"}`), false},
		"from a wide network of version 6":    {when(`"IpAddress":{"aws:SourceIp":"2000::/3"}`), true},
		"from anywhere but a network":         {when(`"NotIpAddress":{"aws:SourceIp":"10.0.0.0/8"}`), true},
		"from a network, if it is known":      {when(`"IpAddressIfExists":{"aws:SourceIp":"10.0.0.0/8"}`), true},
		"a fixed account":                     {when(`"StringEquals":{"aws:PrincipalAccount":"` + alice + `"}`), false},
		"a pattern of accounts":               {when(`"StringLike":{"aws:PrincipalAccount":"*"}`), true},
		"an account that the request chooses": {when(`"StringEquals":{"aws:PrincipalAccount":"${aws:Referer}"}`), true},
		"a fixed user": {
			when(`"ArnEquals":{"aws:PrincipalArn":"` + UserARN(alice, "ann") + `"}`),
			false,
		},
		"all of no accounts": {
			when(`"ForAllValues:StringEquals":{"aws:PrincipalAccount":"` + alice + `"}`),
			true,
		},
		"a referer, which anybody can claim":   {when(`"StringEquals":{"aws:Referer":"http://a/"}`), true},
		"a network and something":              {when(`"IpAddress":{"aws:SourceIp":"10.0.0.0/8"},"StringEquals":{"aws:Referer":"x"}`), false},
		"a network of AWS, where nobody lives": {when(`"StringEquals":{"aws:SourceVpce":"vpce-1"}`), false},
		"one statement of two": {document(`{"Effect":"Allow","Principal":{"AWS":"` + alice +
			`"},"Action":"*","Resource":"*"},{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::box/x"}`), true},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p, err := Parse([]byte(c.policy))
			if err != nil {
				t.Fatal(err)
			}
			if got := p.Public(); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestMentionsAndAccounts(t *testing.T) {
	p, err := Parse([]byte(document(`{"Effect":"Allow","Principal":{"AWS":["` + alice + `","` + UserARN(bob, "x") + `"]},"Action":"*","Resource":"arn:aws:s3:::box/${s3:ExistingObjectTag/a}",
		"Condition":{"StringEquals":{"aws:Referer":"${aws:Username}"}}}`)))
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]bool{
		"s3:existingobjecttag": true, "aws:referer": true, "aws:username": true,
		"s3:prefix": false,
	} {
		if p.Mentions(key) != want {
			t.Errorf("mentions %s: got %t", key, !want)
		}
	}
	if got := p.Accounts(); len(got) != 2 || !strings.Contains(strings.Join(got, " "), alice) ||
		!strings.Contains(strings.Join(got, " "), bob) {
		t.Errorf("accounts: %v", got)
	}
}

// TestHostileTextsTakeBoundedTime has a pattern and a key of the greatest length that go back as often as they can.
func TestHostileTextsTakeBoundedTime(t *testing.T) {
	p, err := Parse([]byte(document(`{"Effect":"Allow","Principal":"*","Action":"*","Resource":"arn:aws:s3:::box/` +
		strings.Repeat("*a?", 6000) + `b"}`)))
	if err != nil {
		t.Fatal(err)
	}
	r := Request{
		Principal: Principal{Anonymous: true}, Action: "s3:GetObject",
		Resource: ResourceARN("box", strings.Repeat("a", 1024)), Context: values{},
	}
	if got := p.Evaluate(r); got != Silent {
		t.Errorf("got %v", got)
	}
}
