package lifecycle

import (
	"encoding/xml"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func parse(text string) (*Configuration, error) {
	var root Element
	if err := xml.Unmarshal([]byte(text), &root); err != nil {
		return nil, err
	}
	n := 0
	return Parse(&root, func() string { n++; return fmt.Sprint("made-", n) })
}

// rule is a document with one rule.
func rule(inner string) string {
	return `<LifecycleConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Rule>` + inner +
		`</Rule></LifecycleConfiguration>`
}

func mustParse(t *testing.T, inner string) *Configuration {
	t.Helper()
	c, err := parse(rule(inner))
	if err != nil {
		t.Fatalf("%s: %v", inner, err)
	}
	return c
}

const enabled, expire = "<Status>Enabled</Status>", "<Expiration><Days>1</Days></Expiration>"

func TestDocumentsThatS3RefusesAreRefused(t *testing.T) {
	on := func(inner string) string { return rule(enabled + "<Filter/>" + inner) }
	filter := func(inner string) string { return rule(enabled + "<Filter>" + inner + "</Filter>" + expire) }
	tag := "<Tag><Key>a</Key><Value>1</Value></Tag>"
	cases := map[string]struct {
		text    string
		code    Code
		message string
	}{
		"another document": {"<Other/>", Malformed, ""},
		"no rules":         {"<LifecycleConfiguration/>", Malformed, ""},
		"too many rules": {
			"<LifecycleConfiguration>" +
				strings.Repeat("<Rule><Status>Enabled</Status><Filter/>"+expire+"</Rule>", 1001) + "</LifecycleConfiguration>",
			Malformed, "",
		},
		"an element that nobody knows":  {rule(enabled + "<Filter/><Expire/>" + expire), Malformed, ""},
		"a condition that nobody knows": {filter("<Suffix>.tmp</Suffix>"), Malformed, ""},
		"a condition twice":             {filter("<Prefix>a</Prefix><Prefix>b</Prefix>"), Malformed, ""},
		"two conditions without And":    {filter("<Prefix>a</Prefix>" + tag), Malformed, ""},
		"an And of nothing":             {filter("<And/>"), Malformed, ""},
		"no filter":                     {rule(enabled + expire), Malformed, ""},
		"a filter and a prefix":         {rule(enabled + "<Prefix/><Filter/>" + expire), Malformed, ""},
		"no status":                     {rule("<Filter/>" + expire), Malformed, ""},
		"another status":                {rule("<Status>enabled</Status><Filter/>" + expire), Malformed, ""},
		"a long id": {
			rule("<ID>" + strings.Repeat("i", 256) + "</ID>" + enabled + "<Filter/>" + expire),
			InvalidArgument, "ID length",
		},
		"an id twice": {"<LifecycleConfiguration>" +
			strings.Repeat("<Rule><ID>i</ID><Status>Enabled</Status><Filter/>"+expire+"</Rule>", 2) +
			"</LifecycleConfiguration>", InvalidArgument, "must be unique"},
		"nothing to do": {on(""), InvalidRequest, "At least one action"},
		"zero days": {
			on("<Expiration><Days>0</Days></Expiration>"), InvalidArgument,
			"'Days' for Expiration action must be a positive integer",
		},
		"days below zero":         {on("<Expiration><Days>-1</Days></Expiration>"), InvalidArgument, "positive"},
		"days that are no number": {on("<Expiration><Days>one</Days></Expiration>"), Malformed, ""},
		"too many days":           {on("<Expiration><Days>2147483648</Days></Expiration>"), Malformed, ""},
		"days and date": {
			on("<Expiration><Days>1</Days><Date>2030-01-01</Date></Expiration>"), Malformed,
			"",
		},
		"days and markers":    {on("<Expiration><Days>1</Days><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"), Malformed, ""},
		"an empty expiration": {on("<Expiration/>"), Malformed, ""},
		"a date that is none": {on("<Expiration><Date>soon</Date></Expiration>"), Malformed, ""},
		"a date at noon": {
			on("<Expiration><Date>2030-01-01T12:00:00Z</Date></Expiration>"), InvalidArgument,
			"'Date' must be at midnight GMT",
		},
		"a date at another midnight": {
			on("<Expiration><Date>2030-01-01T00:00:00+02:00</Date></Expiration>"),
			InvalidArgument, "midnight",
		},
		"noncurrent without days":    {on("<NoncurrentVersionExpiration><NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration>"), Malformed, ""},
		"noncurrent after zero days": {on("<NoncurrentVersionExpiration><NoncurrentDays>0</NoncurrentDays></NoncurrentVersionExpiration>"), InvalidArgument, "'NoncurrentDays'"},
		"more kept than possible":    {on("<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays><NewerNoncurrentVersions>101</NewerNoncurrentVersions></NoncurrentVersionExpiration>"), InvalidArgument, "'NewerNoncurrentVersions'"},
		"uploads after zero days":    {on("<AbortIncompleteMultipartUpload><DaysAfterInitiation>0</DaysAfterInitiation></AbortIncompleteMultipartUpload>"), InvalidArgument, "'DaysAfterInitiation'"},
		"uploads with tags": {rule(enabled + "<Filter>" + tag +
			"</Filter><AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>"), InvalidRequest, "cannot be specified with Tags"},
		"uploads with sizes": {rule(enabled +
			"<Filter><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter><AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>"), InvalidRequest, "cannot be specified with Object Size"},
		"markers with tags": {
			rule(enabled + "<Filter>" + tag +
				"</Filter><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"), InvalidRequest,
			"cannot be specified with Tags",
		},
		"markers that are perhaps": {on("<Expiration><ExpiredObjectDeleteMarker>perhaps</ExpiredObjectDeleteMarker></Expiration>"), Malformed, ""},
		"a tag twice":              {filter("<And>" + tag + tag + "</And>"), InvalidRequest, "Duplicate Tag Keys"},
		"a tag without value":      {filter("<Tag><Key>a</Key></Tag>"), Malformed, ""},
		"a tag with a long key": {
			filter("<Tag><Key>" + strings.Repeat("k", 129) + "</Key><Value/></Tag>"),
			InvalidRequest, "Key",
		},
		"a tag with a long value": {
			filter("<Tag><Key>k</Key><Value>" + strings.Repeat("v", 257) + "</Value></Tag>"),
			InvalidRequest, "Value",
		},
		"a long prefix": {
			filter("<Prefix>" + strings.Repeat("p", 1025) + "</Prefix>"), InvalidRequest,
			"maximum size of a prefix",
		},
		"sizes that leave nothing": {filter("<And><ObjectSizeGreaterThan>9</ObjectSizeGreaterThan><ObjectSizeLessThan>9</ObjectSizeLessThan></And>"), InvalidRequest, "'ObjectSizeLessThan'"},
		"a size below zero": {
			filter("<ObjectSizeGreaterThan>-1</ObjectSizeGreaterThan>"), InvalidArgument,
			"ObjectSizeGreaterThan",
		},
		"a class that is none": {
			on("<Transition><Days>30</Days><StorageClass>ATTIC</StorageClass></Transition>"),
			Malformed, "",
		},
		"a young transition": {
			on("<Transition><Days>29</Days><StorageClass>STANDARD_IA</StorageClass></Transition>"),
			InvalidArgument, "greater than or equal to 30",
		},
		"an expiration before":       {on("<Transition><Days>30</Days><StorageClass>GLACIER</StorageClass></Transition><Expiration><Days>30</Days></Expiration>"), InvalidArgument, "must be greater than 'Days' in the Transition"},
		"days here and a date there": {on("<Transition><Date>2030-01-01</Date><StorageClass>GLACIER</StorageClass></Transition><Expiration><Days>30</Days></Expiration>"), InvalidRequest, "mixed"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			_, err := parse(c.text)
			refused, ok := errors.AsType[*Error](err)
			if !ok || refused.Code != c.code || !strings.Contains(refused.Message, c.message) {
				t.Errorf("got %v, want %s with %q", err, c.code, c.message)
			}
		})
	}
}

func TestWhatWasParsedIsStoredWhole(t *testing.T) {
	c, err := parse(`<LifecycleConfiguration>
		<Rule><ID>all</ID><Status>Enabled</Status><Filter><And><Prefix>logs/</Prefix><Tag><Key>a</Key><Value></Value></Tag><Tag><Key>b</Key><Value>2</Value></Tag>
			<ObjectSizeGreaterThan>0</ObjectSizeGreaterThan><ObjectSizeLessThan>100</ObjectSizeLessThan></And></Filter>
			<Expiration><Days> 365 </Days></Expiration>
			<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays><NewerNoncurrentVersions>3</NewerNoncurrentVersions></NoncurrentVersionExpiration>
			<Transition><Days>0</Days><StorageClass>GLACIER</StorageClass></Transition>
			<NoncurrentVersionTransition><NoncurrentDays>30</NoncurrentDays><StorageClass>STANDARD_IA</StorageClass></NoncurrentVersionTransition></Rule>
		<Rule><Status>Disabled</Status><Prefix></Prefix><Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration></Rule>
		<Rule><Status>Enabled</Status><Filter/><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>
			<AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>
	</LifecycleConfiguration>`)
	if err != nil {
		t.Fatal(err)
	}
	c.MinimumSize = "varies_by_storage_class"
	if got := []string{c.Rules[0].ID, c.Rules[1].ID, c.Rules[2].ID}; !cmp.Equal(got, []string{"all", "made-1", "made-2"}) {
		t.Errorf("ids: got %q", got)
	}
	if f := c.Rules[0].Filter; *f.Prefix != "logs/" || len(f.Tags) != 2 || *f.GreaterThan != 0 || *f.LessThan != 100 ||
		!f.And {
		t.Errorf("filter: got %+v", f)
	}
	if r := c.Rules[1]; !r.Bare || r.Enabled || r.Expiration.Date.Year() != 2030 {
		t.Errorf("second rule: got %+v", r)
	}
	if r := c.Rules[2]; r.Filter.Prefix != nil || !*r.Expiration.Markers || r.AbortDays != 2 {
		t.Errorf("third rule: got %+v", r)
	}
	again, err := Decode(c.Encode())
	if diff := cmp.Diff(c, again, cmpopts.EquateEmpty()); err != nil || diff != "" {
		t.Errorf("decode: %v (-parsed +decoded):\n%s", err, diff)
	}
	for name, text := range map[string]string{"a newer format": `{"format":2}`, "no format": `{}`, "no JSON": `<x/>`} {
		if _, err := Decode([]byte(text)); !errors.Is(err, ErrStored) {
			t.Errorf("%s: got %v, want %v", name, err, ErrStored)
		}
	}
}

// FuzzParse holds what is accepted to what the judges rely on.
func FuzzParse(f *testing.F) {
	f.Add(rule(enabled + "<Filter/>" + expire))
	f.Add(rule(enabled + "<Prefix>a</Prefix><Expiration><Date>2030-01-01</Date></Expiration>"))
	f.Add(rule(enabled +
		"<Filter><And><Tag><Key>a</Key><Value>b</Value></Tag></And></Filter><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"))
	f.Fuzz(func(t *testing.T, text string) {
		c, err := parse(text)
		if err != nil {
			return
		}
		for i := range c.Rules {
			r := &c.Rules[i]
			if r.ID == "" || len(r.ID) > IDMax || r.Expiration != nil && r.Expiration.Days <= 0 && r.Expiration.Date.IsZero() &&
				r.Expiration.Markers == nil ||
				r.Noncurrent != nil && (r.Noncurrent.Days <= 0 || r.Noncurrent.Keep < 0 || r.Noncurrent.Keep > KeepMax) ||
				r.AbortDays < 0 {
				t.Errorf("accepted %q as %+v", text, r)
			}
		}
		again, err := Decode(c.Encode())
		if err != nil || string(again.Encode()) != string(c.Encode()) {
			t.Errorf("stored otherwise than parsed: %q, %v", text, err)
		}
	})
}
