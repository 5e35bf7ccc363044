package postpolicy

import (
	"encoding/base64"
	"errors"
	"math"
	"strings"
	"testing"
	"time"
)

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func with(conditions string) string {
	return encode(`{"expiration": "2030-01-01T00:00:00.000Z", "conditions": [` + conditions + `]}`)
}

func TestTextsThatAreNoPolicies(t *testing.T) {
	cases := map[string]struct{ text, want string }{
		"no base64":     {"{}", "Invalid Base64"},
		"no JSON":       {encode("hello"), "Invalid JSON"},
		"two documents": {encode(`{"expiration":"2030-01-01T00:00:00Z","conditions":[]}{}`), "Invalid JSON"},
		"no expiration": {encode(`{"conditions": []}`), "missing expiration"},
		"no conditions": {encode(`{"expiration": "2030-01-01T00:00:00Z"}`), "missing conditions"},
		"a time that is none": {
			encode(`{"expiration": "tomorrow", "conditions": [{"bucket": "box"}]}`),
			"Invalid 'expiration' value: 'tomorrow'",
		},
		"another kind of condition":  {with(`["ends-with", "$key", "a"]`), "unknown operation 'ends-with'"},
		"a condition without field":  {with(`["eq", "key", "a"]`), "Invalid Condition"},
		"too few parts":              {with(`["eq", "$key"]`), "wrong number of arguments"},
		"a number as a condition":    {with(`7`), "Invalid Condition"},
		"a value that is no text":    {with(`{"key": 7}`), "Invalid Condition"},
		"a range from back to front": {with(`["content-length-range", 9, 1]`), "Invalid content-length-range"},
		"a negative range":           {with(`["content-length-range", -1, 1]`), "Invalid content-length-range"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if _, err := Parse(c.text); !isInvalid(err) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want something with %q", err, c.want)
			}
		})
	}
}

func isInvalid(err error) bool { _, ok := errors.AsType[*InvalidError](err); return ok }

func TestFormsAgainstTheirPolicies(t *testing.T) {
	early := time.Date(2029, 12, 31, 23, 59, 59, 0, time.UTC)
	form := func(pairs ...string) map[string]string {
		m := map[string]string{"policy": "p", "x-amz-signature": "s"}
		for i := 0; i < len(pairs); i += 2 {
			m[pairs[i]] = pairs[i+1]
		}
		return m
	}
	cases := map[string]struct {
		conditions string
		fields     map[string]string
		now        time.Time
		want       string // in the refusal; empty: allowed
	}{
		"everything fits": {
			`{"bucket": "box"}, ["starts-with", "$key", "user/"], {"acl": "private"}, ["eq", "$Content-Type", "text/plain"]`,
			form("key", "user/a", "acl", "private", "content-type", "text/plain"), early, "",
		},
		"expired":        {`{"bucket": "box"}`, form(), early.Add(time.Second), "Policy expired"},
		"another bucket": {`{"bucket": "crate"}`, form(), early, `["eq", "$bucket", "crate"]`},
		"another beginning": {
			`["starts-with", "$key", "user/"]`, form("key", "users/a"), early,
			`["starts-with", "$key", "user/"]`,
		},
		"another value": {
			`{"acl": "private"}`, form("acl", "public-read"), early,
			"Policy Condition failed",
		},
		"a field that is missing": {`{"acl": "private"}`, form(), early, "Policy Condition failed"},
		"any beginning": {
			`{"bucket": "box"}, ["starts-with", "$key", ""]`, form("key", "anything"), early,
			"",
		},
		"a field nobody spoke of": {
			`{"bucket": "box"}, ["starts-with", "$key", ""]`,
			form("key", "a", "x-amz-meta-b", "c", "acl", "private"), early, "Extra input fields: acl, x-amz-meta-b",
		},
		"a bucket nobody spoke of": {
			`["starts-with", "$key", ""]`, form("key", "a"), early,
			"Extra input fields: bucket",
		},
		"a bucket only the form names": {
			`["starts-with", "$key", ""]`, form("key", "a", "bucket", "box"), early,
			"Extra input fields: bucket",
		},
		"a field that is ignored": {`{"bucket": "box"}`, form("x-ignore-me", "a"), early, ""},
		"several types that fit": {
			`{"bucket": "box"}, ["starts-with", "$Content-Type", "image/"]`,
			form("content-type", "image/png,image/gif"), early, "",
		},
		"several types, one of them not": {
			`["starts-with", "$Content-Type", "image/"]`,
			form("content-type", "image/png,text/html"), early, "Policy Condition failed",
		},
		"two conditions on one field": {
			`["starts-with", "$key", "a"], ["starts-with", "$key", "ab"]`, form("key", "ac"),
			early, "Policy Condition failed",
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p, err := Parse(with(c.conditions))
			if err != nil {
				t.Fatal(err)
			}
			err = p.Check(c.fields, "box", c.now)
			if _, denied := errors.AsType[*DeniedError](err); c.want == "" && err != nil || c.want != "" &&
				(!denied || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestSizesOfTheFile(t *testing.T) {
	cases := map[string]struct{ least, most int64 }{
		`{"bucket": "box"}`:                                                {0, math.MaxInt64},
		`["content-length-range", 1, 10]`:                                  {1, 10},
		`["content-length-range", "1", "10"]`:                              {1, 10},
		`["content-length-range", 1, 10], ["content-length-range", 5, 20]`: {5, 10},
	}
	for conditions, want := range cases {
		p, err := Parse(with(conditions))
		if err != nil || p.SizeMin != want.least || p.SizeMax != want.most {
			t.Errorf("%s: got %+v, %v", conditions, p, err)
		}
	}
}

func FuzzPolicy(f *testing.F) {
	f.Add(`{"expiration": "2030-01-01T00:00:00Z", "conditions": [{"acl": "private"}, ["starts-with", "$key", "a"], ["content-length-range", 1, 2]]}`, "key", "abc")
	f.Add(`[]`, "acl", "private")
	f.Fuzz(func(t *testing.T, text, field, value string) {
		p, err := Parse(encode(text))
		if err != nil {
			if !isInvalid(err) {
				t.Errorf("got %v", err)
			}
			return
		}
		fields := map[string]string{strings.ToLower(field): value, "a field that no policy names " + text: "x"}
		if p.Check(fields, "box", p.Expires.Add(-1)) == nil {
			t.Error("a field that no condition speaks of was let through")
		}
	})
}
