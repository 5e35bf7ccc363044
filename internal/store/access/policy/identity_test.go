package policy

import (
	"errors"
	"strings"
	"testing"
)

func TestIdentityPolicies(t *testing.T) {
	one := func(action, resource, more string) string {
		return document(`{"Effect":"Allow","Action":` + action + `,"Resource":` + resource + more + `}`)
	}
	const all = `"*"`
	cases := map[string]struct{ policy, want string }{
		"everything": {one(all, all, ""), ""},
		"a list of one service": {one(`["s3:GetObject","s3:List*"]`,
			`["arn:aws:s3:::box","arn:aws:s3:::box/${aws:username}/*"]`, ""), ""},
		"another service": {one(`"kms:Decrypt"`, `"arn:aws:kms:us-east-1:123456789012:key/x"`,
			`,"Condition":{"StringEquals":{"kms:ViaService":"s3"}}`), ""},
		"a condition": {
			one(`"s3:*"`, all, `,"Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}`),
			"",
		},
		"a principal":                 {one(all, all, `,"Principal":"*"`), msgNoPrincipal},
		"all but a principal":         {one(all, all, `,"NotPrincipal":{"AWS":"*"}`), msgNoPrincipal},
		"no resource":                 {document(`{"Effect":"Allow","Action":"*"}`), "Missing required field Resource"},
		"no vendor":                   {one(`"GetObject"`, all, ""), msgVendor},
		"any vendor":                  {one(`"*:GetObject"`, all, ""), msgVendor},
		"an action that there is not": {one(`"s3:GetObjects"`, all, ""), "Policy has invalid action: s3:getobjects"},
		"a pattern of none":           {one(`["s3:Get*","s3:Fetch*"]`, all, ""), "Policy has invalid action: s3:fetch*"},
		"a bucket's bare name": {
			one(`"s3:GetObject"`, `"box/*"`, ""),
			`Resource box/* must be in ARN format or "*".`,
		},
		"half an ARN": {
			one(`"s3:GetObject"`, `"arn:aws:s3"`, ""),
			`Resource arn:aws:s3 must be in ARN format or "*".`,
		},
		"a condition key that there isn't": {
			one(`"s3:GetObject"`, all, `,"Condition":{"StringEquals":{"aws:Colour":"x"}}`),
			msgKey + ": aws:colour",
		},
		"a tag key without a tag": {one(`"s3:GetObject"`, all,
			`,"Condition":{"StringEquals":{"s3:ExistingObjectTag":"x"}}`), msgKey + ": s3:existingobjecttag"},
		"a condition key without a vendor": {
			one(`"s3:GetObject"`, all, `,"Condition":{"StringEquals":{"colour":"x"}}`),
			msgVendor,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p, err := ParseIdentity([]byte(c.policy))
			if err == nil {
				err = p.CheckIdentity(vocabulary)
			}
			refused, ok := errors.AsType[*Error](err)
			if c.want == "" && err != nil || c.want != "" && (!ok || refused.Message != c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
	if _, err := Parse([]byte(one(all, all, ""))); err == nil || !strings.Contains(err.Error(), "Principal") {
		t.Errorf("a bucket's policy without a principal: %v", err)
	}
}
