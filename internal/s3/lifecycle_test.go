package s3_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	minios "github.com/minio/minio-go/v7/pkg/lifecycle"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/lifecycle"
	"grange/internal/store/storetest"
)

const lifecycleRule = `<Rule><ID>r 1</ID><Filter><Prefix>logs/</Prefix></Filter><Status>Enabled</Status>` +
	`<Expiration><Days>3</Days></Expiration>` +
	`<AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>`

func lifecycleOf(rules string) string {
	return `<LifecycleConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">` + rules + `</LifecycleConfiguration>`
}

func TestLifecycleConfigurationIsSetShownAndRemoved(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	all := lifecycleOf(lifecycleRule +
		`<Rule><ID>and</ID><Filter><And><Prefix>a</Prefix><Tag><Key>k</Key><Value>v</Value></Tag><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>` +
		`<ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter><Status>Disabled</Status><Transition><Days>30</Days><StorageClass>GLACIER</StorageClass></Transition>` +
		`<Expiration><Days>60</Days></Expiration><NoncurrentVersionTransition><NoncurrentDays>30</NoncurrentDays><NewerNoncurrentVersions>1</NewerNoncurrentVersions>` +
		`<StorageClass>STANDARD_IA</StorageClass></NoncurrentVersionTransition><NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays>` +
		`<NewerNoncurrentVersions>5</NewerNoncurrentVersions></NoncurrentVersionExpiration></Rule>` +
		`<Rule><ID>old</ID><Prefix></Prefix><Status>Enabled</Status><Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration></Rule>` +
		`<Rule><ID>all</ID><Filter></Filter><Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration></Rule>`)
	size := map[string]string{"x-amz-transition-default-minimum-object-size": "varies_by_storage_class"}
	if r := w.must(query{method: "PUT", path: "/box?lifecycle", body: all, header: size}); r.status != 200 {
		t.Errorf("put: got %d", r.status)
	}
	r := w.must(query{method: "GET", path: "/box?lifecycle"})
	if r.body != xmlHead+all || r.header.Get("x-amz-transition-default-minimum-object-size") != "varies_by_storage_class" {
		t.Errorf("get: got %s\n%v", r.body, r.header)
	}
	w.must(query{
		method: "PUT", path: "/box?lifecycle",
		body: lifecycleOf(`<Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule>`),
	})
	r = w.must(query{method: "GET", path: "/box?lifecycle"})
	if r.element("ID") == "" || strings.Contains(r.body, "logs/") ||
		r.header.Get("x-amz-transition-default-minimum-object-size") != "all_storage_classes_128K" {
		t.Errorf("a rule without id replaces all others and gets one: got %s\n%v", r.body, r.header)
	}
	if r := w.must(query{method: "DELETE", path: "/box?lifecycle"}); r.status != 204 {
		t.Errorf("delete: got %d", r.status)
	}
	if r := w.do(query{method: "GET", path: "/box?lifecycle"}); r.code() != "NoSuchLifecycleConfiguration" {
		t.Errorf("get after that: got %d %s", r.status, r.body)
	}
}

func TestLifecycleConfigurationsThatAreNoneAreRefused(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	w.must(query{method: "PUT", path: "/box?lifecycle", body: lifecycleOf(lifecycleRule)})
	cases := map[string]struct {
		body   string
		header map[string]string
		expect
	}{
		"no rules":  {body: lifecycleOf(""), expect: expect{status: 400, code: "MalformedXML"}},
		"zero days": {body: lifecycleOf(`<Rule><Status>Enabled</Status><Filter/><Expiration><Days>0</Days></Expiration></Rule>`), expect: expect{status: 400, code: "InvalidArgument"}},
		"nothing to do": {
			body:   lifecycleOf(`<Rule><Status>Enabled</Status><Filter/></Rule>`),
			expect: expect{status: 400, code: "InvalidRequest"},
		},
		"an unknown filter": {body: lifecycleOf(`<Rule><Status>Enabled</Status><Filter><Suffix>x</Suffix></Filter><Expiration><Days>1</Days></Expiration></Rule>`), expect: expect{status: 400, code: "MalformedXML"}},
		"an id twice": {
			body:   lifecycleOf(lifecycleRule + lifecycleRule),
			expect: expect{status: 400, code: "InvalidArgument"},
		},
		"another least size": {
			body:   lifecycleOf(lifecycleRule),
			header: map[string]string{"x-amz-transition-default-minimum-object-size": "1M"},
			expect: expect{status: 400, code: "InvalidArgument"},
		},
		"too much to be kept": {
			body: lifecycleOf(strings.Repeat(`<Rule><Status>Enabled</Status><Prefix>`+
				strings.Repeat("p", 1000)+`</Prefix><Expiration><Days>1</Days></Expiration></Rule>`, 300)),
			expect: expect{status: 400, code: "InvalidRequest"},
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			c.check(t, w.do(query{method: "PUT", path: "/box?lifecycle", body: c.body, header: c.header}))
			if r := w.must(query{method: "GET", path: "/box?lifecycle"}); r.body != xmlHead+lifecycleOf(lifecycleRule) {
				t.Errorf("it changed the rules to %s", r.body)
			}
		})
	}
}

func TestExpiryAndAbortDatesAreShown(t *testing.T) {
	now := time.Date(2026, 3, 1, 10, 30, 0, 0, time.UTC)
	w := newWorldOn(t, storetest.New(t, func(o *storetest.Options) { o.Clock = func() time.Time { return now } }))
	w.newBucket("box")
	w.must(query{method: "PUT", path: "/box?lifecycle", body: lifecycleOf(lifecycleRule +
		`<Rule><ID>tagged</ID><Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>`)})
	const (
		threeDays = `expiry-date="Thu, 05 Mar 2026 00:00:00 GMT", rule-id="r%201"`
		oneDay    = `expiry-date="Tue, 03 Mar 2026 00:00:00 GMT", rule-id="tagged"`
	)
	tags := map[string]string{"x-amz-tagging": "k=v"}
	check := func(what string, r reply, want string) {
		t.Helper()
		if got := r.header.Get("x-amz-expiration"); got != want || r.status >= 300 {
			t.Errorf("%s: got %q (status %d), want %q", what, got, r.status, want)
		}
	}
	check("put", w.putObject("/box/logs/a", "x"), threeDays)
	check("put with tags", w.must(query{method: "PUT", path: "/box/logs/t", body: "x", header: tags}), oneDay)
	check("put elsewhere", w.putObject("/box/other", "x"), "")
	check("get", w.getObject("/box/logs/a"), threeDays)
	check("head", w.must(query{method: "HEAD", path: "/box/logs/a"}), threeDays)
	check("head with tags", w.must(query{method: "HEAD", path: "/box/logs/t"}), oneDay)
	check("head elsewhere", w.must(query{method: "HEAD", path: "/box/other"}), "")
	check("copy", w.must(query{
		method: "PUT", path: "/box/logs/c",
		header: map[string]string{"x-amz-copy-source": "/box/other"},
	}), threeDays)

	r := w.must(query{method: "POST", path: "/box/logs/m?uploads", header: tags})
	abort := func(what string, r reply) {
		t.Helper()
		if date, rule := r.header.Get("x-amz-abort-date"),
			r.header.Get("x-amz-abort-rule-id"); date != "Wed, 04 Mar 2026 00:00:00 GMT" || rule != "r%201" {
			t.Errorf("%s: got %q, %q", what, date, rule)
		}
	}
	abort("create an upload", r)
	upload := r.element("UploadId")
	part := w.must(query{method: "PUT", path: "/box/logs/m?partNumber=1&uploadId=" + upload, body: "x"})
	abort("list parts", w.must(query{method: "GET", path: "/box/logs/m?uploadId=" + upload}))
	done := `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>` + part.header.Get("ETag") +
		`</ETag></Part></CompleteMultipartUpload>`
	check("complete", w.must(query{method: "POST", path: "/box/logs/m?uploadId=" + upload, body: done}), oneDay)
	if r := w.must(query{method: "POST", path: "/box/other?uploads"}); r.header.Get("x-amz-abort-date") != "" {
		t.Errorf("an upload elsewhere: got %v", r.header)
	}

	w.must(query{
		method: "PUT", path: "/box?versioning",
		body: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
	})
	w.putObject("/box/logs/a", "y")
	check("the version before", w.getObject("/box/logs/a?versionId=null"), "")
	w.must(query{method: "DELETE", path: "/box?lifecycle"})
	check("get without rules", w.getObject("/box/logs/a"), "")
}

// aging is a world whose clock is moved, with the worker of its only node.
type aging struct {
	*world
	now    atomic.Int64 // in nanoseconds since 1970
	worker *store.Lifecycle
	events []store.LifecycleEvent
}

func newAging(t *testing.T) *aging {
	a := &aging{}
	a.now.Store(time.Date(2026, 3, 1, 10, 30, 0, 0, time.UTC).UnixNano())
	clock := func() time.Time { return time.Unix(0, a.now.Load()).UTC() }
	a.world = newWorldOn(t, storetest.New(t, func(o *storetest.Options) { o.Clock, o.LockClock = clock, clock }))
	a.worker = a.NewLifecycle(store.LifecycleOptions{
		Groups: func() []id.Group { return []id.Group{id.SystemGroup, id.FirstIndexGroup, id.FirstIndexGroup + 1} },
		Places: a.DB, Calendar: lifecycle.Calendar{},
		Expired: func(e store.LifecycleEvent) { a.events = append(a.events, e) },
	})
	return a
}

// pass lets days go by and the worker do its work.
func (a *aging) pass(days int) {
	a.t.Helper()
	a.now.Add(int64(days) * int64(24*time.Hour))
	for range 1000 {
		p, err := a.worker.Step(a.t.Context())
		if err != nil {
			a.t.Fatal(err)
		}
		if p.Idle {
			return
		}
	}
	a.t.Fatal("the worker comes to no end")
}

// versions are what a bucket holds: "key" and "M" for a delete marker, the newest of a key first.
func (a *aging) versions(bucket string) string {
	a.t.Helper()
	b, err := a.Store.Bucket(a.t.Context(), bucket)
	if err != nil {
		a.t.Fatal(err)
	}
	page, err := a.ListVersions(a.t.Context(), b, object.VersionsQuery{Bucket: b.ID, Max: 1000})
	if err != nil {
		a.t.Fatal(err)
	}
	var out []string
	for _, e := range page.Entries {
		text := e.Key
		if e.DeleteMarker {
			text += "-M"
		}
		out = append(out, text)
	}
	return strings.Join(out, " ")
}

func (a *aging) want(what, versions string) {
	a.t.Helper()
	if got := a.versions("box"); got != versions {
		a.t.Errorf("%s: got %q, want %q", what, got, versions)
	}
}

func TestLifecycleRulesExpireObjectsOfABucketWithoutVersions(t *testing.T) {
	a := newAging(t)
	a.newBucket("box")
	a.putObject("/box/logs/old", "x")
	a.putObject("/box/other", "x")
	a.must(query{method: "PUT", path: "/box/tagged", body: "x", header: map[string]string{"x-amz-tagging": "k=v&b=2"}})
	a.must(query{method: "PUT", path: "/box?lifecycle", body: lifecycleOf(lifecycleRule +
		`<Rule><ID>t</ID><Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>`)})
	upload := a.must(query{method: "POST", path: "/box/logs/u?uploads"}).element("UploadId")
	a.must(query{method: "PUT", path: "/box/logs/u?partNumber=1&uploadId=" + upload, body: "part"})
	a.must(query{method: "POST", path: "/box/other-u?uploads"})
	a.pass(1)
	a.want("a day later", "logs/old other tagged")
	a.pass(1)
	a.want("two days later", "logs/old other")
	a.putObject("/box/logs/new", "x")
	a.pass(1)
	a.want("three days later", "logs/new logs/old other")
	if r := a.must(query{method: "GET", path: "/box?uploads"}); strings.Contains(r.body, upload) ||
		!strings.Contains(r.body, "other-u") {
		t.Errorf("uploads: got %s", r.body)
	}
	a.must(query{
		method: "PUT", path: "/box?lifecycle",
		body: lifecycleOf(strings.ReplaceAll(lifecycleRule, "Enabled", "Disabled")),
	})
	a.pass(1)
	a.want("the rule is off", "logs/new logs/old other")
	a.must(query{method: "PUT", path: "/box?lifecycle", body: lifecycleOf(lifecycleRule)})
	a.pass(0)
	a.want("it is on again, the same day", "logs/new other")
	if len(a.events) != 3 || a.events[0].Key != "tagged" || a.events[0].Rule != "t" ||
		a.events[1].Kind != object.ExpireUpload || a.events[2].Bucket.Name != "box" {
		t.Errorf("events: got %+v", a.events)
	}
	a.must(query{method: "DELETE", path: "/box?lifecycle"})
	a.pass(400)
	a.want("without rules", "logs/new other")
}

func TestLifecycleRulesOfAVersionedBucketAndItsLocks(t *testing.T) {
	a := newAging(t)
	a.must(query{method: "PUT", path: "/box", header: map[string]string{"x-amz-bucket-object-lock-enabled": "true"}})
	a.must(query{
		method: "PUT", path: "/box?lifecycle",
		body: lifecycleOf(`<Rule><ID>all</ID><Filter/><Status>Enabled</Status><Expiration><Days>10</Days></Expiration>` +
			`<NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays><NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration></Rule>`),
	})
	for _, body := range []string{"1", "2", "3"} {
		a.putObject("/box/a", body)
	}
	end := time.Unix(0, a.now.Load()).Add(30 * 24 * time.Hour)
	for _, key := range []string{"held", "kept"} {
		a.putObject("/box/"+key, "1")
		a.putObject("/box/"+key, "2")
		a.putObject("/box/"+key, "3")
	}
	b, err := a.Store.Bucket(t.Context(), "box")
	if err != nil {
		t.Fatal(err)
	}
	oldest := func(key string) *id.Version {
		page, err := a.ListVersions(t.Context(), b, object.VersionsQuery{Bucket: b.ID, Prefix: key, Max: 10})
		if err != nil {
			t.Fatal(err)
		}
		return &page.Entries[len(page.Entries)-1].ID
	}
	if _, err := a.SetLegalHold(t.Context(), b, "held", oldest("held"), true); err != nil {
		t.Fatal(err)
	}
	if _, err := a.SetRetention(t.Context(), b, store.RetentionOptions{
		Key: "kept", VersionID: oldest("kept"),
		Mode: engine.Governance, Until: end,
	}); err != nil {
		t.Fatal(err)
	}
	a.pass(2)
	a.want("two days later", "a a a held held held kept kept kept")
	a.pass(1)
	a.want("one noncurrent version stays, and what is locked", "a a held held held kept kept kept")
	a.pass(8)
	a.want("objects expire behind a marker", "a-M a a held-M held held held kept-M kept kept kept")
	a.pass(3)
	a.want("the one noncurrent version that stays is another", "a-M a held-M held held kept-M kept kept")
	a.pass(30)
	a.want("the retention has ended, the hold has not", "a-M a held-M held held kept-M kept")
	a.must(query{
		method: "PUT", path: "/box?lifecycle",
		body: lifecycleOf(`<Rule><ID>none</ID><Filter/><Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>` +
			`<NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays></NoncurrentVersionExpiration></Rule>`),
	})
	a.pass(0)
	a.want("markers go with the last version", "held-M held")
	if _, err := a.SetLegalHold(t.Context(), b, "held", oldest("held"), false); err != nil {
		t.Fatal(err)
	}
	a.pass(1)
	a.want("and the last one", "")
}

func TestMinioClientUsesLifecycle(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	c, err := minio.New(strings.TrimPrefix(w.http.URL, "http://"),
		&minio.Options{Creds: credentials.NewStaticV4(ownerKey, ownerSecret, "")})
	if err != nil {
		t.Fatal(err)
	}
	config := minios.NewConfiguration()
	config.Rules = []minios.Rule{{
		ID: "one", Status: "Enabled", RuleFilter: minios.Filter{Prefix: "tmp/"}, Expiration: minios.Expiration{Days: 7},
		NoncurrentVersionExpiration:    minios.NoncurrentVersionExpiration{NoncurrentDays: 3},
		AbortIncompleteMultipartUpload: minios.AbortIncompleteMultipartUpload{DaysAfterInitiation: 1},
	}}
	if err := c.SetBucketLifecycle(t.Context(), "box", config); err != nil {
		t.Fatal(err)
	}
	got, err := c.GetBucketLifecycle(t.Context(), "box")
	if err != nil || len(got.Rules) != 1 || got.Rules[0].RuleFilter.Prefix != "tmp/" || got.Rules[0].Expiration.Days != 7 {
		t.Errorf("got %+v, %v", got, err)
	}
	info, err := c.PutObject(t.Context(), "box", "tmp/a", strings.NewReader("x"), 1, minio.PutObjectOptions{})
	if err != nil || info.ExpirationRuleID != "one" || info.Expiration.Before(time.Now().AddDate(0, 0, 7)) {
		t.Errorf("put: got %+v, %v", info, err)
	}
	if err := c.SetBucketLifecycle(t.Context(), "box", minios.NewConfiguration()); err != nil { // which removes it
		t.Fatal(err)
	}
	if _, err := c.GetBucketLifecycle(t.Context(), "box"); minio.ToErrorResponse(err).StatusCode != http.StatusNotFound {
		t.Errorf("get after that: got %v", err)
	}
}
