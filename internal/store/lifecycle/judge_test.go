package lifecycle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func at(text string) time.Time {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		panic(err)
	}
	return t
}

// TestDaysEndAtMidnight has the example of the S3 User Guide.
func TestDaysEndAtMidnight(t *testing.T) {
	cases := map[string]struct {
		day  time.Duration
		from string
		days int
		want string
	}{
		"the example of S3":      {0, "2014-01-15T10:30:00Z", 3, "2014-01-19T00:00:00Z"},
		"just before midnight":   {0, "2014-01-15T23:59:59.999Z", 1, "2014-01-17T00:00:00Z"},
		"at midnight":            {0, "2014-01-15T00:00:00Z", 1, "2014-01-17T00:00:00Z"},
		"the day itself":         {0, "2014-01-15T10:30:00Z", 0, "2014-01-16T00:00:00Z"},
		"over a leap day":        {0, "2024-02-28T01:00:00Z", 1, "2024-03-01T00:00:00Z"},
		"before the computers":   {0, "1969-12-30T10:00:00Z", 1, "1970-01-01T00:00:00Z"},
		"days of ten seconds":    {10 * time.Second, "2026-01-01T00:00:03Z", 2, "2026-01-01T00:00:30Z"},
		"another zone's evening": {0, "2014-01-15T23:30:00-02:00", 1, "2014-01-18T00:00:00Z"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if got := (Calendar{c.day}).After(at(c.from), c.days); !got.Equal(at(c.want)) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestFiltersSelect(t *testing.T) {
	v := Version{Key: "logs/a", Size: 100, Tags: []Tag{{"kind", "tmp"}, {"who", "me"}}}
	marker := Version{Key: "logs/a", DeleteMarker: true}
	cases := map[string]struct {
		filter       string
		want, marker bool
	}{
		"all":                 {"", true, true},
		"the empty prefix":    {"<Prefix/>", true, true},
		"a prefix":            {"<Prefix>logs/</Prefix>", true, true},
		"another prefix":      {"<Prefix>logs/b</Prefix>", false, false},
		"a tag":               {"<Tag><Key>who</Key><Value>me</Value></Tag>", true, false},
		"a tag's other value": {"<Tag><Key>who</Key><Value>you</Value></Tag>", false, false},
		"two tags":            {"<And><Tag><Key>who</Key><Value>me</Value></Tag><Tag><Key>kind</Key><Value>tmp</Value></Tag></And>", true, false},
		"one tag too many": {
			"<And><Tag><Key>who</Key><Value>me</Value></Tag><Tag><Key>other</Key><Value/></Tag></And>",
			false, false,
		},
		"greater":     {"<ObjectSizeGreaterThan>99</ObjectSizeGreaterThan>", true, false},
		"not greater": {"<ObjectSizeGreaterThan>100</ObjectSizeGreaterThan>", false, false},
		"less":        {"<ObjectSizeLessThan>101</ObjectSizeLessThan>", true, false},
		"not less":    {"<ObjectSizeLessThan>100</ObjectSizeLessThan>", false, false},
		"all but the size": {
			"<And><Prefix>logs/</Prefix><ObjectSizeLessThan>100</ObjectSizeLessThan></And>", false,
			false,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			f := &mustParse(t, enabled+"<Filter>"+c.filter+"</Filter>"+expire).Rules[0].Filter
			if got := f.selects(&v); got != c.want {
				t.Errorf("an object: got %v, want %v", got, c.want)
			}
			if got := f.selects(&marker); got != c.marker {
				t.Errorf("a delete marker: got %v, want %v", got, c.marker)
			}
		})
	}
}

func TestTheFirstRuleToComeCounts(t *testing.T) {
	c, err := parse(`<LifecycleConfiguration>
		<Rule><ID>late</ID><Status>Enabled</Status><Filter/><Expiration><Days>9</Days></Expiration></Rule>
		<Rule><ID>off</ID><Status>Disabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule>
		<Rule><ID>date</ID><Status>Enabled</Status><Filter><Prefix>d</Prefix></Filter><Expiration><Date>2026-01-03</Date></Expiration></Rule>
		<Rule><ID>uploads</ID><Status>Enabled</Status><Filter><Prefix>d</Prefix></Filter><AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>
	</LifecycleConfiguration>`)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"a": "late 2026-01-11", "d": "date 2026-01-03"} {
		d, ok := c.Expiry(&Version{Key: key, Modified: at("2026-01-01T12:00:00Z")}, Calendar{})
		if got := d.Rule.ID + " " + d.At.Format(time.DateOnly); !ok || got != want {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
	if d, ok := c.Abort("d", at("2026-01-01T12:00:00Z"), Calendar{}); !ok || d.At.Format(time.DateOnly) != "2026-01-04" ||
		d.Rule.ID != "uploads" {
		t.Errorf("uploads: got %+v", d)
	}
	if _, ok := c.Abort("a", at("2026-01-01T12:00:00Z"), Calendar{}); ok {
		t.Error("an upload of another key is aborted")
	}
	if versions, uploads, prefix := c.Reach(); !versions || !uploads || prefix != "" {
		t.Errorf("reach: got %v, %v, %q", versions, uploads, prefix)
	}
}

func TestReachIsWhatAllRulesHaveInCommon(t *testing.T) {
	c, err := parse(`<LifecycleConfiguration>
		<Rule><Status>Enabled</Status><Prefix>tmp/a</Prefix><Expiration><Days>9</Days></Expiration></Rule>
		<Rule><Status>Enabled</Status><Prefix>tmp/b</Prefix><Expiration><Days>9</Days></Expiration></Rule>
		<Rule><Status>Disabled</Status><Prefix>other</Prefix><Expiration><Days>9</Days></Expiration></Rule>
		<Rule><Status>Enabled</Status><Prefix/><Transition><Days>9</Days><StorageClass>GLACIER</StorageClass></Transition></Rule>
	</LifecycleConfiguration>`)
	if err != nil {
		t.Fatal(err)
	}
	if versions, uploads, prefix := c.Reach(); !versions || uploads || prefix != "tmp/" {
		t.Errorf("got %v, %v, %q", versions, uploads, prefix)
	}
}

// history is the versions of one key, newest first, as tests write them: "M" and "V" with the day of their making, "M9
// V5 V1".
func history(text string) (versions []Version) {
	for i, f := range slices.Backward(strings.Fields(text)) {
		var day int
		if _, err := fmt.Sscan(f[1:], &day); err != nil {
			panic(err)
		}
		v := Version{
			Key: "k", Seq: uint64(len(strings.Fields(text)) - i), DeleteMarker: f[0] == 'M',
			Modified: time.Unix(int64(day)*86400+60, 0),
		}
		versions = append([]Version{v}, versions...)
	}
	return versions
}

func TestJudge(t *testing.T) {
	const (
		object  = "<Expiration><Days>10</Days></Expiration>"
		old     = "<NoncurrentVersionExpiration><NoncurrentDays>10</NoncurrentDays></NoncurrentVersionExpiration>"
		two     = "<NoncurrentVersionExpiration><NoncurrentDays>10</NoncurrentDays><NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration>"
		markers = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
		no      = "<Expiration><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>"
	)
	cases := map[string]struct {
		rule, history string
		want          string // at the beginning of day 30
	}{
		"a new object stays":                             {object, "V20", ""},
		"an object expires":                              {object, "V19", "expire 1"},
		"one with older versions expires too":            {object, "V19 V1", "expire 2"},
		"a marker is no object":                          {object, "M19 V1", ""},
		"a marker that is alone goes with its age":       {object, "M19", "marker 1"},
		"a young marker that is alone stays":             {object, "M20", ""},
		"a marker that is alone goes at once":            {markers, "M29", "marker 1"},
		"one that is not stays":                          {markers, "M19 V1", ""},
		"one of which it is said stays":                  {no, "M19", ""},
		"noncurrent versions go from their successor on": {old, "V25 V19 V1", "remove 1"},
		"all of them":                                    {old, "V19 V10 V1", "remove 2, remove 1"},
		"none of them":                                   {old, "V25 V1", ""},
		"markers among them":                             {old, "V19 M10 V1", "remove 2, remove 1"},
		"what is newest is no noncurrent version":        {old, "V1", ""},
		"the newest ones are kept":                       {two, "V15 V14 V13 V12 V11", "remove 2, remove 1"},
		"and they alone":                                 {two, "V15 V14 V13", ""},
		"kept ones keep the marker":                      {two + markers, "M15 V14 V13 V12", "remove 1"},
		"a marker goes with the last version":            {old + markers, "M15 V14 V13", "remove 2, remove 1, marker 3"},
		"a marker stays with the last version":           {old + markers, "M25 V14 V13", "remove 1"},
		"a clock that went back ends nothing early":      {old, "V10 V25", ""},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			j := NewJudge(mustParse(t, enabled+"<Filter/>"+c.rule), Calendar{}, time.Unix(30*86400, 0))
			for _, v := range history(c.history) {
				j.See(&v)
			}
			j.End()
			if got := show(j.Take()); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func show(verdicts []Verdict) string {
	var out []string
	for _, v := range verdicts {
		out = append(out, fmt.Sprintf("%s %d", [...]string{
			Expire: "expire", Remove: "remove",
			RemoveMarker: "marker",
		}[v.Action], v.Version.Seq))
	}
	return strings.Join(out, ", ")
}

// TestJudgeAgreesWithTheWordsOfS3 holds the judge against the sentences of the manual, one by one and without any
// state, over random histories and rules.
func TestJudgeAgreesWithTheWordsOfS3(t *testing.T) {
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 1))
		c, versions, now := randomWorld(r)
		j := NewJudge(c, Calendar{}, now)
		for i := range versions {
			j.See(&versions[i])
		}
		j.End()
		got := make(map[uint64]Action)
		for _, v := range j.Take() {
			got[v.Version.Seq] = v.Action
			if v.Action == Remove && (v.Newest <= v.Version.Seq || v.Keep > len(versions)) {
				t.Errorf("seed %d: a verdict that cannot hold: %+v", seed, v)
			}
		}
		want := words(c, versions, now)
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("seed %d: got %v, want %v, of %+v by %s", seed, got, want, versions, c.Encode())
		}
	}
}

// words is what is to become of the versions of one key, each by the sentences about it. Those from the newest on come
// first, since a version that goes does not count among those that are kept.
func words(c *Configuration, versions []Version, now time.Time) map[uint64]Action {
	gone := make(map[uint64]Action)
	past := func(from time.Time, days int) bool {
		midnight := from.UTC().AddDate(0, 0, days+1).Truncate(24 * time.Hour)
		return !midnight.After(now)
	}
	for i, v := range versions {
		left := 0 // noncurrent versions that are newer, and stay
		for _, newer := range versions[min(1, i):i] {
			if gone[newer.Seq] == 0 {
				left++
			}
		}
		for k := range c.Rules {
			rule := &c.Rules[k]
			if !rule.Enabled || !matches(rule, v) {
				continue
			}
			x, n := rule.Expiration, rule.Noncurrent
			if i == 0 && !v.DeleteMarker && x != nil && (x.Days > 0 && past(v.Modified, x.Days) || !x.Date.IsZero() &&
				!now.Before(x.Date)) {
				gone[v.Seq] = Expire
			}
			if i > 0 && n != nil && left >= n.Keep && past(versions[i-1].Modified, n.Days) {
				gone[v.Seq] = Remove
			}
		}
	}
	newest, alone := versions[0], true
	for _, v := range versions[1:] {
		alone = alone && gone[v.Seq] == Remove
	}
	for k := range c.Rules {
		rule := &c.Rules[k]
		if x := rule.Expiration; rule.Enabled && newest.DeleteMarker && alone && x != nil && matches(rule, newest) &&
			(x.Markers != nil && *x.Markers || x.Days > 0 && past(newest.Modified, x.Days)) {
			gone[newest.Seq] = RemoveMarker
		}
	}
	return gone
}

func matches(r *Rule, v Version) bool {
	f := r.Filter
	if v.DeleteMarker && (f.Tags != nil || f.GreaterThan != nil || f.LessThan != nil) {
		return false
	}
	for _, tag := range f.Tags {
		found := false
		for _, have := range v.Tags {
			found = found || have == tag
		}
		if !found {
			return false
		}
	}
	return (f.Prefix == nil || strings.Index(v.Key, *f.Prefix) == 0) &&
		(f.GreaterThan == nil || v.Size > *f.GreaterThan) && (f.LessThan == nil || v.Size < *f.LessThan)
}

func randomWorld(r *rand.Rand) (*Configuration, []Version, time.Time) {
	chance := func(percent int) bool { return r.IntN(100) < percent }
	c := &Configuration{}
	for i := range 1 + r.IntN(4) {
		rule := Rule{ID: fmt.Sprint(i), Enabled: chance(85)}
		if chance(40) {
			p := []string{"", "k", "other"}[r.IntN(3)]
			rule.Filter.Prefix = &p
		}
		if chance(30) {
			rule.Filter.Tags = []Tag{{"t", fmt.Sprint(r.IntN(2))}}
		}
		if chance(20) {
			n := int64(r.IntN(3))
			rule.Filter.GreaterThan = &n
		}
		if chance(60) {
			rule.Noncurrent = &Noncurrent{Days: 1 + r.IntN(10), Keep: r.IntN(4)}
		}
		switch on := true; r.IntN(4) {
		case 0:
			rule.Expiration = &Expiration{Days: 1 + r.IntN(10)}
		case 1:
			rule.Expiration = &Expiration{Date: time.Unix(int64(r.IntN(40))*86400, 0)}
		case 2:
			rule.Expiration = &Expiration{Markers: &on}
		}
		c.Rules = append(c.Rules, rule)
	}
	var versions []Version
	when := int64(0)
	for seq := range uint64(1 + r.IntN(8)) {
		when += r.Int64N(5 * 86400)
		v := Version{Key: "key", Seq: seq + 1, DeleteMarker: chance(25), Modified: time.Unix(when, 0)}
		if !v.DeleteMarker {
			v.Size = r.Int64N(4)
			if chance(50) {
				v.Tags = []Tag{{"t", fmt.Sprint(r.IntN(2))}, {"u", "x"}}
			}
		}
		versions = append([]Version{v}, versions...)
	}
	return c, versions, time.Unix(when+r.Int64N(10*86400), 0)
}
