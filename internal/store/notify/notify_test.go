package notify

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"grange/internal/cluster/index/object"
)

func TestARNsNameTargets(t *testing.T) {
	cases := map[string]struct {
		service Service
		target  string
	}{
		"arn:aws:sqs:::thumbs":                                {Queue, "thumbs"},
		"arn:aws:sqs:eu-west-1:123456789012:thumbs":           {Queue, "thumbs"},
		"arn:aws:sns:eu-west-1:123456789012:thumbs":           {Topic, "thumbs"},
		"arn:aws:lambda:eu-west-1:123456789012:function:f":    {Function, "f"},
		"arn:aws:lambda:eu-west-1:123456789012:function:f:v1": {Function, "f"},
		"arn:minio:sqs::PRIMARY:webhook":                      {Queue, "PRIMARY"},
		"arn:minio:sqs::PRIMARY:amqp":                         {},
		"arn:minio:sqs::PRIMARY":                              {},
		"arn:aws:s3:::bucket":                                 {},
		"arn:aws:sqs:::":                                      {},
		"arn:aws:sqs:::a b":                                   {},
		"arn:aws:sqs:::a:b":                                   {},
		"arn:aws:lambda:::f":                                  {},
		"thumbs":                                              {},
		"":                                                    {},
	}
	for arn, want := range cases {
		s, target, ok := ParseARN(arn)
		if ok != (want.target != "") || ok && (s != want.service || target != want.target) {
			t.Errorf("%q: got %s %q, %t, want %+v", arn, s, target, ok, want)
		}
	}
	for _, s := range []Service{Queue, Topic, Function} {
		if got, target, ok := ParseARN((&Target{Name: "x"}).ARN(s)); got != s || target != "x" || !ok {
			t.Errorf("own ARN of %s: got %s %q, %t", s, got, target, ok)
		}
	}
}

func TestTargetsAreChecked(t *testing.T) {
	good := Target{
		Name: "thumbs", URL: "https://example.org/x?y=z", Secret: NewSecret(make([]byte, 32)),
		Accounts: []string{AllAccounts},
	}
	if err := good.Check(); err != nil {
		t.Error(err)
	}
	for name, change := range map[string]func(*Target){
		"no name":                   func(x *Target) { x.Name = "" },
		"a name that no ARN can be": func(x *Target) { x.Name = "a:b" },
		"no URL":                    func(x *Target) { x.URL = "" },
		"another protocol":          func(x *Target) { x.URL = "file:///etc/passwd" },
		"a URL without host":        func(x *Target) { x.URL = "http:///x" },
		"a secret without prefix":   func(x *Target) { x.Secret = strings.TrimPrefix(x.Secret, "whsec_") },
		"a short secret":            func(x *Target) { x.Secret = NewSecret(make([]byte, 8)) },
	} {
		bad := good
		change(&bad)
		if err := bad.Check(); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	again, err := Decode(good.Name, good.Encode())
	if err != nil || !reflect.DeepEqual(*again, good) {
		t.Errorf("stored and read: got %+v, %v", again, err)
	}
	if _, err := Decode("x", []byte(`{"format":2}`)); !errors.Is(err, ErrStored) {
		t.Errorf("a newer format: got %v", err)
	}
}

func TestRulesAreAmbiguousWhenOneChangeMeansBoth(t *testing.T) {
	rule := func(target, event, prefix, suffix string) *object.NotificationRule {
		return &object.NotificationRule{Target: target, Events: []string{event}, Prefix: prefix, Suffix: suffix}
	}
	created := "s3:ObjectCreated:*"
	cases := map[string]struct {
		a, b *object.NotificationRule
		want bool
	}{
		"the same":             {rule("t", created, "", ""), rule("t", created, "", ""), true},
		"one event of many":    {rule("t", created, "a", ""), rule("t", object.EventPut, "ab", ""), true},
		"another target":       {rule("t", created, "", ""), rule("u", created, "", ""), false},
		"another event":        {rule("t", created, "", ""), rule("t", object.EventDelete, "", ""), false},
		"other prefixes":       {rule("t", created, "a", ""), rule("t", created, "b", ""), false},
		"other suffixes":       {rule("t", created, "a", ".jpg"), rule("t", created, "a", ".png"), false},
		"suffix within suffix": {rule("t", created, "", ".jpg"), rule("t", created, "", "x.jpg"), true},
	}
	for name, c := range cases {
		if got := Ambiguous(c.a, c.b); got != c.want || Ambiguous(c.b, c.a) != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
