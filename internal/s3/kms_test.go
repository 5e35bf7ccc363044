package s3_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/store/kms"
	"grange/internal/store/storetest"
)

const (
	keyID  = "x-amz-server-side-encryption-aws-kms-key-id"
	keyARN = "arn:aws:kms:::key/"
)

// underKey are the headers that ask for a key by name.
func underKey(name string) map[string]string { return map[string]string{sse: "aws:kms", keyID: name} }

// kmsWorld is a world with the bucket "box" of the owner, who may use the keys "one" and "two"; the key "bobs" is for
// the account bob, whose access key is AKBOB and whom the bucket lets do everything.
type kmsWorld struct {
	*world
	owner, bob id.Account
}

func newKMSWorld(t *testing.T) *kmsWorld {
	t.Helper()
	w := &kmsWorld{world: newSealedWorld(t)}
	bob, _, err := w.Catalog.ImportKey(t.Context(), "AKBOB", "secret",
		catalog.KeyOptions{Account: "bob", CreateBuckets: true})
	if err != nil {
		t.Fatal(err)
	}
	b, err := w.Store.Bucket(t.Context(), "box")
	if err != nil {
		t.Fatal(err)
	}
	w.owner, w.bob = b.Account, bob.Account
	w.newKey("one", w.owner)
	w.newKey("two", w.owner)
	w.newKey("bobs", w.bob)
	w.must(query{method: "PUT", path: "/box?policy", body: `{"Statement":{"Effect":"Allow","Principal":{"AWS":"` +
		w.bob.String() +
		`"},"Action":"s3:*","Resource":["arn:aws:s3:::box","arn:aws:s3:::box/*"]}}`})
	return w
}

func (w *kmsWorld) newKey(name string, accounts ...id.Account) {
	w.t.Helper()
	if _, err := kms.Create(w.t.Context(), w.Catalog, name, accounts); err != nil {
		w.t.Fatal(err)
	}
}

func (w *kmsWorld) change(name string, f func(*kms.Key) error) {
	w.t.Helper()
	if _, err := kms.Change(w.t.Context(), w.Catalog, name, f); err != nil {
		w.t.Fatal(err)
	}
}

func disable(on bool) func(*kms.Key) error {
	return func(k *kms.Key) error { k.Disabled = on; return nil }
}

// mustBeUnder checks that an answer names the key.
func mustBeUnder(t *testing.T, what, name string, r reply) {
	t.Helper()
	if r.status >= 300 || r.header.Get(sse) != "aws:kms" || r.header.Get(keyID) != keyARN+name {
		t.Errorf("%s: got %d %s, %q %q; want key %s", what, r.status, r.code(), r.header.Get(sse), r.header.Get(keyID), name)
	}
}

func TestObjectsUnderAKeyByName(t *testing.T) {
	w := newKMSWorld(t)
	for size, text := range map[string]string{"empty": "", "small": "hello", "large": strings.Repeat("content!", 50_000)} {
		path := "/box/" + size
		put := w.must(query{method: "PUT", path: path, body: text, header: underKey("one")})
		mustBeUnder(t, "put "+size, "one", put)
		if put.header.Get("ETag") == `"`+md5Hex(text)+`"` {
			t.Errorf("the ETag of %s tells of the content", size)
		}
		for _, method := range []string{"GET", "HEAD"} {
			got := w.must(query{method: method, path: path})
			mustBeUnder(t, method+" "+size, "one", got)
			if method == "GET" && got.body != text {
				t.Errorf("%s %s: got %d bytes, want %d", method, size, len(got.body), len(text))
			}
		}
	}
	got := w.do(query{method: "GET", path: "/box/large", header: map[string]string{"Range": "bytes=65530-65545"}})
	if got.status != 206 || got.body != strings.Repeat("content!", 50_000)[65530:65546] {
		t.Errorf("range: %d %q", got.status, got.body)
	}
}

func TestAKeyIsNamedInAnyFormOfAWS(t *testing.T) {
	w := newKMSWorld(t)
	for _, text := range []string{
		"one", "alias/one", "arn:aws:kms:::key/one", "arn:aws:kms:eu-west-1:123456789012:key/one",
		"arn:aws:kms:eu-west-1:123456789012:alias/one",
	} {
		mustBeUnder(t, text, "one", w.do(query{method: "PUT", path: "/box/k", body: "x", header: underKey(text)}))
	}
	for name, c := range map[string]struct {
		header map[string]string
		status int
		code   string
	}{
		"a key that never was":            {underKey("three"), 400, "KMS.NotFoundException"},
		"what cannot be a name":           {underKey("../one"), 400, "KMS.NotFoundException"},
		"AWS's own key":                   {underKey("alias/aws/s3"), 400, "KMS.NotFoundException"},
		"no key, and the bucket has none": {map[string]string{sse: "aws:kms"}, 400, "KMS.NotFoundException"},
		"a key of another account":        {underKey("bobs"), 403, "AccessDenied"},
		"two layers":                      {map[string]string{sse: "aws:kms:dsse", keyID: "one"}, 501, "NotImplemented"},
		"a context": {
			with(underKey("one"), map[string]string{sse + "-context": "e30="}), 501,
			"NotImplemented",
		},
		"a key without its method": {map[string]string{keyID: "one"}, 400, "InvalidArgument"},
		"a key with the cluster's": {map[string]string{sse: "AES256", keyID: "one"}, 400, "InvalidArgument"},
		"a client's own key besides": {
			with(underKey("one"), customerKey(sseCustomer, randomKey())), 400,
			"InvalidArgument",
		},
		"a bucket key, which changes nothing": {
			with(underKey("one"), map[string]string{sse + "-bucket-key-enabled": "true"}),
			200, "",
		},
	} {
		got := w.do(query{method: "PUT", path: "/box/refused", body: "x", header: c.header})
		if got.status != c.status || got.code() != c.code {
			t.Errorf("%s: got %d %s, want %d %s", name, got.status, got.code(), c.status, c.code)
		}
	}
}

func TestTheKeyOfABucketIsForWhateverAsksForNoOther(t *testing.T) {
	w := newKMSWorld(t)
	config := func(algorithm, key string) string {
		if key != "" {
			key = "<KMSMasterKeyID>" + key + "</KMSMasterKeyID>"
		}
		return "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>" + algorithm +
			"</SSEAlgorithm>" + key +
			"</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
	}
	for name, c := range map[string]struct{ algorithm, key, code string }{
		"no key":                    {"aws:kms", "", "KMS.NotFoundException"},
		"one that never was":        {"aws:kms", "three", "KMS.NotFoundException"},
		"one of another account":    {"aws:kms", "bobs", "AccessDenied"},
		"one without the algorithm": {"AES256", "one", "InvalidArgument"},
		"two layers":                {"aws:kms:dsse", "one", "NotImplemented"},
	} {
		if got := w.do(query{
			method: "PUT", path: "/box?encryption",
			body: config(c.algorithm, c.key),
		}); got.code() != c.code {
			t.Errorf("%s: got %d %s, want %s", name, got.status, got.code(), c.code)
		}
	}
	w.must(query{method: "PUT", path: "/box?encryption", body: config("aws:kms", "alias/one")})
	shown := w.must(query{method: "GET", path: "/box?encryption"})
	if shown.element("SSEAlgorithm") != "aws:kms" || shown.element("KMSMasterKeyID") != "alias/one" {
		t.Errorf("got %s", shown.body)
	}
	mustBeUnder(t, "nothing asked", "one", w.putObject("/box/default", "x"))
	mustBeUnder(t, "no key asked", "one", w.do(query{
		method: "PUT", path: "/box/k", body: "x",
		header: map[string]string{sse: "aws:kms"},
	}))
	mustBeUnder(t, "another key", "two", w.do(query{method: "PUT", path: "/box/k", body: "x", header: underKey("two")}))
	if got := w.must(query{
		method: "PUT", path: "/box/k", body: "x",
		header: map[string]string{sse: "AES256"},
	}); got.header.Get(sse) != "AES256" {
		t.Errorf("the cluster's: got %v", got.header)
	}
	for _, q := range []query{{method: "PUT", path: "/box/bobs", body: "x"}, {method: "GET", path: "/box/default"}} {
		q.key, q.secret = "AKBOB", "secret"
		if got := w.do(q); got.code() != "AccessDenied" {
			t.Errorf("%s by an account that may not use the key: got %d %s", q.method, got.status, got.code())
		}
	}
	w.must(query{method: "DELETE", path: "/box?encryption"})
	if got := w.putObject("/box/k", "x"); got.header.Get(sse) != "AES256" {
		t.Errorf("after the default is gone: got %v", got.header)
	}
}

func TestWhoMayNotUseTheKeyReadsNothing(t *testing.T) {
	w := newKMSWorld(t)
	w.must(query{method: "PUT", path: "/box/k", body: "secret content", header: underKey("one")})
	w.must(query{method: "PUT", path: "/box/empty", header: underKey("one")})
	for _, q := range []query{
		{method: "GET", path: "/box/k"},
		{method: "GET", path: "/box/empty"},
		{method: "GET", path: "/box/k", header: map[string]string{"Range": "bytes=0-1"}},
		{method: "HEAD", path: "/box/k", header: map[string]string{"x-amz-checksum-mode": "ENABLED"}},
		{method: "GET", path: "/box/k?attributes", header: map[string]string{"x-amz-object-attributes": "Checksum"}},
		{method: "PUT", path: "/box/copy", header: map[string]string{"x-amz-copy-source": "/box/k"}},
	} {
		q.key, q.secret = "AKBOB", "secret"
		if got := w.do(q); got.status != 403 || strings.Contains(got.body, "secret content") {
			t.Errorf("%s %s: got %d %s", q.method, q.path, got.status, got.code())
		}
	}
	if got := w.do(query{method: "HEAD", path: "/box/k", key: "AKBOB", secret: "secret"}); got.status != 200 {
		t.Errorf("HEAD tells nothing of the content, and needs no key: got %d", got.status)
	}
	w.change("one", func(k *kms.Key) error { return k.Allow(w.bob) })
	if got := w.do(query{method: "GET", path: "/box/k", key: "AKBOB", secret: "secret"}); got.body != "secret content" {
		t.Errorf("with the key: got %d %s", got.status, got.code())
	}
	w.change("one", func(k *kms.Key) error { return k.Deny(w.bob) })
	if got := w.do(query{method: "GET", path: "/box/k", key: "AKBOB", secret: "secret"}); got.code() != "AccessDenied" {
		t.Errorf("when it was taken away: got %d %s", got.status, got.code())
	}
	w.must(query{method: "DELETE", path: "/box?publicAccessBlock"})
	w.must(query{
		method: "PUT", path: "/box?policy",
		body: `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::box/*"}}`,
	})
	if got := w.do(query{method: "GET", path: "/box/k", key: "-"}); got.code() != "AccessDenied" {
		t.Errorf("anybody: got %d %s", got.status, got.code())
	}
}

func TestADisabledKeyDoesNothingUntilItIsEnabled(t *testing.T) {
	w := newKMSWorld(t)
	w.must(query{method: "PUT", path: "/box/k", body: "content", header: underKey("one")})
	w.change("one", disable(true))
	for _, q := range []query{{method: "GET", path: "/box/k"}, {
		method: "PUT", path: "/box/new", body: "x",
		header: underKey("one"),
	}} {
		if got := w.do(q); got.status != 400 || got.code() != "KMS.DisabledException" {
			t.Errorf("%s: got %d %s", q.method, got.status, got.code())
		}
	}
	w.change("one", disable(false))
	if got := w.getObject("/box/k"); got.body != "content" {
		t.Errorf("enabled: got %d %s", got.status, got.code())
	}
}

func TestARotatedKeyStillReadsWhatItWrote(t *testing.T) {
	w := newKMSWorld(t)
	w.must(query{method: "PUT", path: "/box/old", body: "old", header: underKey("one")})
	w.change("one", (*kms.Key).Rotate)
	w.must(query{method: "PUT", path: "/box/new", body: "new", header: underKey("one")})
	for _, name := range []string{"old", "new"} {
		if got := w.getObject("/box/" + name); got.body != name {
			t.Errorf("%s: got %d %s", name, got.status, got.code())
		}
	}
	// Without the older version only what came after the rotation opens: so that is under the new one.
	w.change("one", func(k *kms.Key) error { k.Versions = k.Versions[:1]; return nil })
	if old, now := w.getObject("/box/old"), w.getObject("/box/new"); old.status == 200 || now.body != "new" {
		t.Errorf("with the newest version alone: got %d and %d", old.status, now.status)
	}
}

func TestUploadsAndFormsUnderAKeyByName(t *testing.T) {
	w := newKMSWorld(t)
	created := w.must(query{method: "POST", path: "/box/k?uploads", header: underKey("one")})
	mustBeUnder(t, "create", "one", created)
	upload := "&uploadId=" + created.element("UploadId")
	first := strings.Repeat("x", 5<<20)
	part := w.must(query{method: "PUT", path: "/box/k?partNumber=1" + upload, body: first})
	mustBeUnder(t, "part", "one", part)
	w.must(query{method: "PUT", path: "/box/source", body: "copied", header: underKey("two")})
	copied := w.must(query{
		method: "PUT", path: "/box/k?partNumber=2" + upload,
		header: map[string]string{"x-amz-copy-source": "/box/source"},
	})
	mustBeUnder(t, "copied part", "one", copied)
	if got := w.do(query{
		method: "PUT", path: "/box/k?partNumber=3" + upload, body: "x", key: "AKBOB",
		secret: "secret",
	}); got.code() != "AccessDenied" {
		t.Errorf("a part by who may not use the key: got %d %s", got.status, got.code())
	}
	parts := query{method: "GET", path: "/box/k?" + upload[1:]}
	if got := w.must(parts); got.element("ChecksumCRC64NVME") == "" {
		t.Errorf("who may use the key sees no checksums of parts: %s", got.body)
	}
	parts.key, parts.secret = "AKBOB", "secret"
	if got := w.must(parts); strings.Contains(got.body, "<ChecksumCRC64NVME>") || got.element("Size") == "" {
		t.Errorf("who may not use the key: got %s", got.body)
	}
	complete := query{method: "POST", path: "/box/k?" + upload[1:], body: fmt.Sprintf(
		"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part><Part><PartNumber>2</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>",
		part.header.Get("ETag"), copied.element("ETag"))}
	w.change("one", disable(true))
	if got := w.do(complete); got.code() != "KMS.DisabledException" {
		t.Errorf("complete while the key is disabled: got %d %s", got.status, got.body)
	}
	w.change("one", disable(false))
	mustBeUnder(t, "complete", "one", w.do(complete))
	if got := w.getObject("/box/k"); got.body != first+"copied" {
		t.Errorf("got %d %s, %d bytes", got.status, got.code(), len(got.body))
	}
}

func TestACopyIsUnderTheKeyThatItAsksForOrTheBuckets(t *testing.T) {
	w := newKMSWorld(t)
	w.newBucket("other")
	large := strings.Repeat("content!", 50_000)
	w.must(query{method: "PUT", path: "/box/k", body: large, header: underKey("one")})
	for name, c := range map[string]struct {
		path, key string // "": the cluster's
		header    map[string]string
	}{
		"the same key":           {"/box/same", "one", underKey("one")},
		"another key":            {"/box/another", "two", underKey("two")},
		"nothing asked":          {"/box/nothing", "", nil},
		"into another bucket":    {"/other/k", "one", underKey("one")},
		"onto itself, other key": {"/box/k", "two", underKey("two")},
	} {
		got := w.do(query{
			method: "PUT", path: c.path,
			header: with(c.header, map[string]string{"x-amz-copy-source": "/box/k"}),
		})
		if c.key != "" {
			mustBeUnder(t, name, c.key, got)
		} else if got.header.Get(sse) != "AES256" {
			t.Errorf("%s: got %d %v", name, got.status, got.header)
		}
		if got := w.getObject(c.path); got.body != large {
			t.Errorf("%s: got %d %s, %d bytes", name, got.status, got.code(), len(got.body))
		}
	}
}

func TestPoliciesAskForTheKey(t *testing.T) {
	w := newKMSWorld(t)
	w.must(query{method: "PUT", path: "/box?policy", body: `{"Statement":[
		{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::box/*","Condition":{"StringNotEquals":{"s3:x-amz-server-side-encryption":"aws:kms"}}},
		{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::box/*","Condition":{"StringNotEquals":{"s3:x-amz-server-side-encryption-aws-kms-key-id":"arn:aws:kms:::key/one"}}}]}`})
	for name, c := range map[string]struct {
		header map[string]string
		status int
	}{
		"the key":                 {underKey("one"), 200},
		"the key, by its alias":   {underKey("alias/one"), 200},
		"another key":             {underKey("two"), 403},
		"the cluster's":           {map[string]string{sse: "AES256"}, 403},
		"no encryption asked for": {nil, 403},
	} {
		if got := w.do(query{method: "PUT", path: "/box/k", body: "x", header: c.header}); got.status != c.status {
			t.Errorf("%s: got %d %s, want %d", name, got.status, got.code(), c.status)
		}
	}
}

// Nothing of the content is to be had any more when the key is destroyed: not the object, not its versions, not what is
// locked, not a copy within the bucket.
func TestWhatADestroyedKeyEncryptedIsGone(t *testing.T) {
	w := newKMSWorld(t)
	w.must(query{method: "PUT", path: "/vault", header: map[string]string{"x-amz-bucket-object-lock-enabled": "true"}})
	until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	lock := map[string]string{"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": until}
	text := strings.Repeat("what may not be deleted ", 10_000)
	first := w.must(query{
		method: "PUT", path: "/vault/k", body: text,
		header: with(underKey("one"), lock),
	}).header.Get("x-amz-version-id")
	w.must(query{method: "PUT", path: "/vault/k", body: text, header: underKey("one")})
	w.must(query{
		method: "PUT", path: "/vault/copy",
		header: with(underKey("one"), map[string]string{"x-amz-copy-source": "/vault/k"}),
	})
	w.change("one", (*kms.Key).Destroy)
	for _, path := range []string{"/vault/k", "/vault/k?versionId=" + first, "/vault/copy"} {
		got := w.getObject(path)
		if got.status != 400 || got.code() != "KMS.KMSInvalidStateException" ||
			!strings.Contains(got.body, "was destroyed on") {
			t.Errorf("%s: got %d %s", path, got.status, got.body)
		}
	}
	if got := w.do(query{
		method: "PUT", path: "/vault/other",
		header: with(underKey("two"),
			map[string]string{"x-amz-copy-source": "/vault/k"}),
	}); got.code() != "KMS.KMSInvalidStateException" {
		t.Errorf("copy: got %d %s", got.status, got.code())
	}
	if _, err := kms.Create(t.Context(), w.Catalog, "one", nil); err == nil {
		t.Error("the name was given again")
	}
	if got := w.do(query{method: "DELETE", path: "/vault/k?versionId=" + first}); got.code() != "AccessDenied" {
		t.Errorf("the lock holds: got %d %s", got.status, got.code())
	}
}

func TestAPutThatOutlivesItsKeyIsRefused(t *testing.T) {
	w := newKMSWorld(t)
	r := w.request(query{method: "PUT", path: "/box/k", header: underKey("one")})
	begun := make(chan struct{})
	r.Body, r.ContentLength = &slowBody{
		rest: bytes.NewReader([]byte("content")), begun: begun,
		wait: 1200 * time.Millisecond,
	}, 7
	go func() {
		<-begun
		_, _ = kms.Change(t.Context(), w.Catalog, "one", (*kms.Key).Destroy)
	}()
	if got := w.send(r); got.code() != "KMS.KMSInvalidStateException" {
		t.Errorf("got %d %s", got.status, got.code())
	}
}

// slowBody waits before its content.
type slowBody struct {
	rest  *bytes.Reader
	begun chan struct{}
	wait  time.Duration
}

func (b *slowBody) Read(p []byte) (int, error) {
	if b.wait > 0 {
		close(b.begun)
		time.Sleep(b.wait)
		b.wait = 0
	}
	return b.rest.Read(p)
}

func (*slowBody) Close() error { return nil }

func TestKeysByNameAreNeverStoredInTheClear(t *testing.T) {
	w := newWorld(t)
	if _, err := kms.Create(t.Context(), w.Catalog, "one", nil); err == nil ||
		!strings.Contains(err.Error(), "encryption_key_file") {
		t.Errorf("without a key of the cluster: got %v", err)
	}
	sealed := newWorldOn(t, storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey()))))
	k, err := kms.Create(t.Context(), sealed.Catalog, "one", nil)
	if err != nil {
		t.Fatal(err)
	}
	it, err := sealed.DB.NewIter(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		if secret := k.Versions[0].Secret; bytes.Contains(it.Value(), secret[:]) ||
			bytes.Contains(it.Value(), []byte(`"secret"`)) {
			t.Errorf("the key stands in %q", it.Key())
		}
	}
}
