package sts_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/s3"
	"grange/internal/s3/sts"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

const secret = "a-secret-for-tests"

// world is both frontends over a store in memory, with the account ada: OWNER is its own key, and ANN that of the user
// ann, who may do everything in S3.
type world struct {
	*storetest.Parts
	t       *testing.T
	url     string
	account id.Account
	ahead   atomic.Int64 // nanoseconds by which the store's clock is ahead
	lock    atomic.Int64 // the same for the majority's
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t}
	clock := func(ahead *atomic.Int64) store.Clock {
		return func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}
	w.Parts = storetest.New(t, func(o *storetest.Options) { o.Clock, o.LockClock = clock(&w.ahead), clock(&w.lock) })
	w.account = w.key("OWNER", catalog.KeyOptions{Account: "ada", CreateBuckets: true})
	if _, err := w.Catalog.CreateUser(t.Context(), w.account, "ann"); err != nil {
		t.Fatal(err)
	}
	w.policy(allow("s3:*", "*"))
	w.key("ANN", catalog.KeyOptions{Account: "ada", User: "ann"})
	objects := s3.New(s3.Options{Begin: s3.On(w.Store)})
	server := httptest.NewServer(sts.New(sts.Options{Begin: sts.On(w.Store), Next: objects}))
	t.Cleanup(server.Close)
	w.url = server.URL
	if err := w.client("OWNER", secret, "").MakeBucket(t.Context(), "box", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	w.put(w.client("OWNER", secret, ""), "open/k", "")
	return w
}

func allow(action, resource string) string {
	return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":%q,"Resource":%q}]}`, action,
		resource)
}

func (w *world) key(keyID string, o catalog.KeyOptions) id.Account {
	w.t.Helper()
	k, _, err := w.Catalog.ImportKey(w.t.Context(), keyID, secret, o)
	if err != nil {
		w.t.Fatal(err)
	}
	return k.Account
}

// policy replaces that of ann.
func (w *world) policy(document string) {
	w.t.Helper()
	if _, err := w.Catalog.SetUserPolicy(w.t.Context(), w.account, "ann", "policy", []byte(document)); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) client(keyID, secret, token string) *minio.Client {
	w.t.Helper()
	c, err := minio.New(strings.TrimPrefix(w.url, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4(keyID, secret, token), BucketLookup: minio.BucketLookupPath, Region: "us-east-1",
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return c
}

// put stores an object and expects the code of an error, or none.
func (w *world) put(c *minio.Client, key, want string) {
	w.t.Helper()
	_, err := c.PutObject(w.t.Context(), "box", key, strings.NewReader("content"), 7,
		minio.PutObjectOptions{DisableMultipart: true})
	if got := minio.ToErrorResponse(err).Code; got != want {
		w.t.Errorf("put %s: got %q, want %q (%v)", key, got, want, err)
	}
}

func (w *world) read(c *minio.Client, key, want string) {
	w.t.Helper()
	o, err := c.GetObject(w.t.Context(), "box", key, minio.GetObjectOptions{})
	if err == nil {
		_, err = io.ReadAll(o)
	}
	if got := minio.ToErrorResponse(err).Code; got != want {
		w.t.Errorf("get %s: got %q, want %q (%v)", key, got, want, err)
	}
}

// reply is an answer to a call.
type reply struct {
	status int
	body   string
}

// element is the text of the first element of the name.
func (r reply) element(name string) string {
	d := xml.NewDecoder(strings.NewReader(r.body))
	for {
		token, err := d.Token()
		if err != nil {
			return ""
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == name {
			var text string
			if d.DecodeElement(&text, &start) != nil {
				return ""
			}
			return text
		}
	}
}

func (r reply) credentials() aws.Credentials {
	return aws.Credentials{
		AccessKeyID: r.element("AccessKeyId"), SecretAccessKey: r.element("SecretAccessKey"),
		SessionToken: r.element("SessionToken"),
	}
}

// call asks the service as a key, signed by AWS's own code; change comes after the signing.
func (w *world) call(c aws.Credentials, form string, change ...func(*http.Request)) reply {
	w.t.Helper()
	r, err := http.NewRequestWithContext(w.t.Context(), http.MethodPost, w.url+"/", strings.NewReader(form))
	if err != nil {
		w.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	sum := sha256.Sum256([]byte(form))
	if c.AccessKeyID != "" {
		if err := v4.NewSigner().SignHTTP(w.t.Context(), c, r, hex.EncodeToString(sum[:]), "sts", "us-east-1",
			time.Now()); err != nil {
			w.t.Fatal(err)
		}
	}
	for _, f := range change {
		f(r)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		w.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return reply{resp.StatusCode, string(body)}
}

var (
	owner = aws.Credentials{AccessKeyID: "OWNER", SecretAccessKey: secret}
	ann   = aws.Credentials{AccessKeyID: "ANN", SecretAccessKey: secret}
)

// lent are credentials that ann, or the owner, was given.
func (w *world) lent(who aws.Credentials, form string) aws.Credentials {
	w.t.Helper()
	r := w.call(who, form)
	c := r.credentials()
	if r.status != 200 || c.SessionToken == "" {
		w.t.Fatalf("got %d %s", r.status, r.body)
	}
	return c
}

func (w *world) with(c aws.Credentials) *minio.Client {
	return w.client(c.AccessKeyID, c.SecretAccessKey, c.SessionToken)
}

func TestCallersLearnWhoTheyAre(t *testing.T) {
	w := newWorld(t)
	root := "arn:aws:iam::" + w.account.String() + ":"
	user, err := w.Catalog.View().User(w.account, "ann")
	if err != nil {
		t.Fatal(err)
	}
	w.policy(`{"Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}`) // nobody can be denied it
	for name, c := range map[string]struct {
		who     aws.Credentials
		arn, id string
	}{
		"the account":  {owner, root + "root", w.account.String()},
		"a user":       {ann, root + "user/ann", user.ID},
		"in a session": {w.lent(owner, "Action=GetSessionToken&Version=2011-06-15"), root + "root", w.account.String()},
		"in a role too": {
			w.lent(owner, "Action=AssumeRole&RoleArn=arn:aws:iam::123456789012:role/x&RoleSessionName=s"),
			root + "root", w.account.String(),
		},
	} {
		r := w.call(c.who, "Action=GetCallerIdentity&Version=2011-06-15")
		if r.status != 200 || r.element("Arn") != c.arn || r.element("UserId") != c.id ||
			r.element("Account") != w.account.String() || r.element("RequestId") == "" {
			t.Errorf("%s: got %d %s", name, r.status, r.body)
		}
	}
}

// TestSessionsAreGoodForEveryForm signs in all forms that S3 knows.
func TestSessionsAreGoodForEveryForm(t *testing.T) {
	w := newWorld(t)
	c := w.lent(ann, "Action=AssumeRole&RoleSessionName=x&Policy="+
		url.QueryEscape(allow("s3:*Object", "arn:aws:s3:::box/open/*")))
	client := w.with(c)
	w.put(client, "open/chunked", "") // chunks with signatures: the connection is not encrypted
	w.put(client, "shut", "AccessDenied")
	w.read(client, "open/chunked", "")
	presigned, err := client.PresignedGetObject(t.Context(), "box", "open/k", time.Minute, nil)
	if err != nil {
		t.Fatal(err)
	}
	form := minio.NewPostPolicy()
	if err := errors.Join(form.SetBucket("box"), form.SetKey("open/form"),
		form.SetExpires(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	where, fields, err := client.PresignedPostPolicy(t.Context(), form)
	if err != nil {
		t.Fatal(err)
	}
	without := func(name string) url.Values {
		q := presigned.Query()
		q.Del(name)
		return q
	}
	shown := func(q url.Values) string { u := *presigned; u.RawQuery = q.Encode(); return u.String() }
	for name, tc := range map[string]struct {
		answer string
		want   string
	}{
		"a presigned URL": {w.fetch(http.MethodGet, presigned.String(), "", nil), "200"},
		"the same without its token": {
			w.fetch(http.MethodGet, shown(without("X-Amz-Security-Token")), "", nil),
			"403 InvalidAccessKeyId",
		},
		"the same with another token": {w.fetch(http.MethodGet, strings.Replace(presigned.String(), "Security-Token=A",
			"Security-Token=B", 1), "", nil), "400 InvalidToken"},
		"a form":                   {w.post(where.String(), fields, ""), "204"},
		"a form without its token": {w.post(where.String(), fields, "x-amz-security-token"), "403 InvalidAccessKeyId"},
	} {
		if tc.answer != tc.want {
			t.Errorf("%s: got %s, want %s", name, tc.answer, tc.want)
		}
	}
}

// fetch is the status of an answer, and the code of its error.
func (w *world) fetch(method, where, kind string, body io.Reader) string {
	w.t.Helper()
	r, err := http.NewRequestWithContext(w.t.Context(), method, where, body)
	if err != nil {
		w.t.Fatal(err)
	}
	r.Header.Set("Content-Type", kind)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		w.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", reply{body: string(text)}.element("Code")))
}

func (w *world) post(where string, fields map[string]string, leaveOut string) string {
	w.t.Helper()
	var body bytes.Buffer
	m := multipart.NewWriter(&body)
	for name, value := range fields {
		if name != leaveOut {
			_ = m.WriteField(name, value)
		}
	}
	file, _ := m.CreateFormFile("file", "f")
	_, _ = file.Write([]byte("content"))
	_ = m.Close()
	return w.fetch(http.MethodPost, where, m.FormDataContentType(), &body)
}

// TestClientOfMinIO gets its credentials by itself, without a role.
func TestClientOfMinIO(t *testing.T) {
	w := newWorld(t)
	lent, err := credentials.NewSTSAssumeRole(w.url, credentials.STSAssumeRoleOptions{
		AccessKey: "ANN", SecretKey: secret, Location: "us-east-1", DurationSeconds: 900, Policy: allow("s3:GetObject", "*"),
	})
	if err != nil {
		t.Fatal(err)
	}
	c, err := minio.New(strings.TrimPrefix(w.url, "http://"), &minio.Options{Creds: lent, Region: "us-east-1"})
	if err != nil {
		t.Fatal(err)
	}
	w.read(c, "open/k", "")
	w.put(c, "open/k", "AccessDenied")
}

func TestRefusals(t *testing.T) {
	w := newWorld(t)
	session := w.lent(ann, "Action=GetSessionToken")
	wrong := func(c aws.Credentials, change func(*aws.Credentials)) aws.Credentials { change(&c); return c }
	policy := func(text string) string { return "Action=AssumeRole&Policy=" + url.QueryEscape(text) }
	cases := map[string]struct {
		who    aws.Credentials
		form   string
		change func(*http.Request)
		want   string
	}{
		"nobody": {
			aws.Credentials{},
			"Action=GetCallerIdentity", nil,
			"403 MissingAuthenticationToken",
		},
		"an unknown key": {
			wrong(ann, func(c *aws.Credentials) { c.AccessKeyID = "EVE" }),
			"Action=GetCallerIdentity", nil, "403 InvalidClientTokenId",
		},
		"a wrong secret": {
			wrong(ann, func(c *aws.Credentials) { c.SecretAccessKey = "x" }),
			"Action=GetCallerIdentity", nil, "403 SignatureDoesNotMatch",
		},
		"a token that is none": {
			wrong(ann, func(c *aws.Credentials) { c.SessionToken = "x" }),
			"Action=GetCallerIdentity", nil, "403 InvalidClientTokenId",
		},
		"a session without its token": {
			wrong(session, func(c *aws.Credentials) { c.SessionToken = "" }),
			"Action=GetCallerIdentity", nil, "403 InvalidClientTokenId",
		},
		"another body than was signed": {
			ann, "Action=GetCallerIdentity",
			func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader("Action=GetCallerIdentitx")) },
			"403 SignatureDoesNotMatch",
		},
		"a body that was not signed": {
			ann, "Action=GetCallerIdentity",
			func(r *http.Request) { r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD") }, "403 SignatureDoesNotMatch",
		},
		"no action":                   {ann, "Version=2011-06-15", nil, "400 MissingAction"},
		"an action that there is not": {ann, "Action=AssumeRoleWithSAML", nil, "400 InvalidAction"},
		"a version that there is not": {ann, "Action=GetCallerIdentity&Version=2030-01-01", nil, "400 InvalidAction"},
		"a session from a session":    {session, "Action=GetSessionToken", nil, "403 AccessDenied"},
		"a role from a session":       {session, "Action=AssumeRole", nil, "403 AccessDenied"},
		"a role that would be here": {
			ann, "Action=AssumeRole&RoleArn=arn:aws:iam::" + w.account.String() + ":role/x",
			nil, "403 AccessDenied",
		},
		"another user as a role": {
			ann, "Action=AssumeRole&RoleArn=arn:aws:iam::" + w.account.String() + ":root", nil,
			"403 AccessDenied",
		},
		"too short":             {ann, "Action=AssumeRole&DurationSeconds=899", nil, "400 ValidationError"},
		"too long":              {ann, "Action=AssumeRole&DurationSeconds=43201", nil, "400 ValidationError"},
		"a policy that is none": {ann, policy(`{"Statement":[]}`), nil, "400 MalformedPolicyDocument"},
		"a policy about somebody": {
			ann,
			policy(`{"Statement":{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"}}`), nil,
			"400 MalformedPolicyDocument",
		},
		"a policy that is too long": {
			ann, policy(allow("s3:*", "*") + strings.Repeat(" ", 2048)), nil,
			"400 ValidationError",
		},
		"a managed policy": {
			ann, "Action=AssumeRole&PolicyArns.member.1.arn=arn:aws:iam::aws:policy/ReadOnly",
			nil, "400 ValidationError",
		},
		"a body that is larger than any": {
			ann, "Action=GetCallerIdentity&x=" + strings.Repeat("x", 70_000), nil,
			"400 ValidationError",
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			change := c.change
			if change == nil {
				change = func(*http.Request) {}
			}
			r := w.call(c.who, c.form, change)
			if got := fmt.Sprint(r.status, " ", r.element("Code")); got != c.want {
				t.Errorf("got %s, want %s\n%s", got, c.want, r.body)
			}
		})
	}
	t.Run("a signature for S3", func(t *testing.T) {
		r := w.call(ann, "Action=GetCallerIdentity", func(r *http.Request) {
			r.Header.Del("Authorization")
			sum := sha256.Sum256([]byte("Action=GetCallerIdentity"))
			if err := v4.NewSigner().SignHTTP(t.Context(), ann, r, hex.EncodeToString(sum[:]), "s3", "us-east-1",
				time.Now()); err != nil {
				t.Fatal(err)
			}
		})
		if r.element("Code") != "IncompleteSignature" {
			t.Errorf("got %d %s", r.status, r.body)
		}
	})
}

// TestSessionsEnd takes away, one after the other, what a session rests on.
func TestSessionsEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test runs it")
	}
	for name, tc := range map[string]struct {
		end  func(w *world) error
		want string
	}{
		"by time": {
			func(w *world) error { w.ahead.Store(int64(901 * time.Second)); return nil },
			"ExpiredToken",
		},
		"by the clocks of others": {
			func(w *world) error { w.lock.Store(int64(901 * time.Second)); return nil },
			"ExpiredToken",
		},
		"not while both say so": {func(w *world) error { w.ahead.Store(int64(800 * time.Second)); return nil }, ""},
		"with another secret": {func(w *world) error {
			_, err := w.Catalog.RotateSecret(w.t.Context(),
				"ANN")
			return err
		}, "InvalidToken"},
		"when its key is deleted": {
			func(w *world) error { return w.Catalog.DeleteKey(w.t.Context(), "ANN") },
			"InvalidToken",
		},
		"when its key is disabled": {func(w *world) error {
			_, err := w.Catalog.UpdateKey(w.t.Context(), "ANN", catalog.KeyUpdate{Disabled: new(true)})
			return err
		}, "InvalidAccessKeyId"},
		"when the user loses rights": {
			func(w *world) error { w.policy(allow("s3:PutObject", "*")); return nil },
			"AccessDenied",
		},
		"even when the key comes back as the account's": {func(w *world) error {
			err := w.Catalog.DeleteKey(w.t.Context(), "ANN")
			w.key("ANN", catalog.KeyOptions{Account: "ada"})
			return err
		}, "InvalidToken"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c := w.with(w.lent(ann, "Action=AssumeRole&DurationSeconds=900"))
			w.read(c, "open/k", "")
			if err := tc.end(w); err != nil {
				t.Fatal(err)
			}
			w.read(c, "open/k", tc.want)
		})
	}
}

// TestASingleWrongClockMakesNoLongSession: the end is counted by the majority's clock, whatever this node's shows.
func TestASingleWrongClockMakesNoLongSession(t *testing.T) {
	w := newWorld(t)
	w.ahead.Store(int64(365 * 24 * time.Hour))
	r := w.call(ann, "Action=AssumeRole&DurationSeconds=900")
	expires, err := time.Parse(time.RFC3339, r.element("Expiration"))
	if err != nil || time.Until(expires) > 901*time.Second {
		t.Errorf("got %s %v", r.body, err)
	}
}
