//go:build conform

package conform

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/google/go-cmp/cmp"
)

// cases are behaviours: what is so, and how that is seen.
type cases map[string]func(w *world)

// behave runs behaviours against every deployment, side by side.
func behave(t *testing.T, all cases) {
	t.Helper()
	t.Parallel()
	for _, d := range deployments {
		t.Run(d.name, func(t *testing.T) {
			d.once.Do(d.start)
			if d.err != nil {
				t.Fatal("the servers did not start")
			}
			for _, name := range slices.Sorted(maps.Keys(all)) {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					all[name](newWorld(t, d))
				})
			}
		})
	}
}

// world is what one behaviour has: a client of the account that owns its bucket, and a bucket when it asks for one.
type world struct {
	*s3.Client
	t      *testing.T
	ctx    context.Context
	d      *deployment
	name   string // of the bucket; empty until there is one
	turns  *turns
	number int64
}

// worlds counts, so that buckets have different names.
var worlds atomic.Int64

func newWorld(t *testing.T, d *deployment) *world {
	w := &world{t: t, ctx: t.Context(), d: d, number: worlds.Add(1)}
	w.turns = &turns{d: d}
	w.turns.next.Store(w.number)
	w.Client = w.as(credential{accessKey, secretKey})
	return w
}

// turns sends each request to the next node. The host that was signed stays: it is the first node's for all.
type turns struct {
	d    *deployment
	next atomic.Int64
}

var wire = &http.Transport{MaxIdleConnsPerHost: 32, DisableCompression: true}

func (r *turns) RoundTrip(req *http.Request) (*http.Response, error) {
	to := req.Clone(req.Context())
	if to.Host == "" {
		to.Host = req.URL.Host
	}
	to.URL.Host = r.d.nodes[int(r.next.Add(1))%len(r.d.nodes)].s3
	return wire.RoundTrip(to)
}

// Do implements aws.HTTPClient.
func (r *turns) Do(req *http.Request) (*http.Response, error) { return r.RoundTrip(req) }

func (w *world) endpoint() string { return "http://" + w.d.nodes[0].s3 }

// as is a client with another key; an empty one makes an anonymous client. Nothing is tried twice, so that no failure
// is hidden.
func (w *world) as(key credential, change ...func(*s3.Options)) *s3.Client {
	o := s3.Options{
		BaseEndpoint: aws.String(w.endpoint()), UsePathStyle: true, Region: region, HTTPClient: w.turns,
		Retryer:     aws.NopRetryer{},
		Credentials: aws.AnonymousCredentials{},
		// What a configuration that says nothing comes to.
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenSupported,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenSupported,
	}
	if key.id != "" {
		o.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: key.id, SecretAccessKey: key.secret}, nil
		})
	}
	return s3.New(o, change...)
}

func (w *world) guest() *s3.Client     { return w.as(w.d.guest) }
func (w *world) anonymous() *s3.Client { return w.as(credential{}) }

// freshName is a name of a bucket that nobody has.
func (w *world) freshName() string {
	return fmt.Sprintf("conform-%d-%d", w.number, time.Now().UnixNano()%1e9)
}

// bucket is the world's bucket, made at the first call. Options are for its making.
func (w *world) bucket(change ...func(*s3.CreateBucketInput)) *string {
	w.t.Helper()
	if w.name == "" {
		w.name = w.freshName()
		in := &s3.CreateBucketInput{Bucket: &w.name}
		for _, f := range change {
			f(in)
		}
		_, err := w.CreateBucket(w.ctx, in)
		w.ok(err)
		if w.d.prepareBucket != nil {
			w.d.prepareBucket(w)
		}
	}
	return &w.name
}

// versioned is the world's bucket with versioning.
func (w *world) versioned() *string {
	w.t.Helper()
	b := w.bucket()
	w.versioning(types.BucketVersioningStatusEnabled)
	return b
}

func (w *world) versioning(status types.BucketVersioningStatus) {
	w.t.Helper()
	_, err := w.PutBucketVersioning(w.ctx, &s3.PutBucketVersioningInput{
		Bucket: w.bucket(), VersioningConfiguration: &types.VersioningConfiguration{Status: status},
	})
	w.ok(err)
}

// put stores an object.
func (w *world) put(key, body string, change ...func(*s3.PutObjectInput)) *s3.PutObjectOutput {
	w.t.Helper()
	out, err := w.tryPut(key, body, change...)
	w.ok(err)
	return out
}

func (w *world) tryPut(key, body string, change ...func(*s3.PutObjectInput)) (*s3.PutObjectOutput, error) {
	w.t.Helper()
	in := &s3.PutObjectInput{Bucket: w.bucket(), Key: &key, Body: strings.NewReader(body)}
	for _, f := range change {
		f(in)
	}
	return w.PutObject(w.ctx, in)
}

// answer is an object with its content.
type answer struct {
	*s3.GetObjectOutput
	body string
}

// get reads an object.
func (w *world) get(key string, change ...func(*s3.GetObjectInput)) answer {
	w.t.Helper()
	a, err := w.tryGet(key, change...)
	w.ok(err)
	return a
}

func (w *world) tryGet(key string, change ...func(*s3.GetObjectInput)) (answer, error) {
	w.t.Helper()
	in := &s3.GetObjectInput{Bucket: w.bucket(), Key: &key}
	for _, f := range change {
		f(in)
	}
	out, err := w.GetObject(w.ctx, in)
	if err != nil {
		return answer{}, err
	}
	defer out.Body.Close()
	body, err := io.ReadAll(out.Body)
	return answer{out, string(body)}, err
}

// head asks about an object.
func (w *world) head(key string, change ...func(*s3.HeadObjectInput)) *s3.HeadObjectOutput {
	w.t.Helper()
	out, err := w.tryHead(key, change...)
	w.ok(err)
	return out
}

func (w *world) tryHead(key string, change ...func(*s3.HeadObjectInput)) (*s3.HeadObjectOutput, error) {
	w.t.Helper()
	in := &s3.HeadObjectInput{Bucket: w.bucket(), Key: &key}
	for _, f := range change {
		f(in)
	}
	return w.HeadObject(w.ctx, in)
}

// remove deletes an object.
func (w *world) remove(key string, change ...func(*s3.DeleteObjectInput)) *s3.DeleteObjectOutput {
	w.t.Helper()
	out, err := w.tryRemove(key, change...)
	w.ok(err)
	return out
}

func (w *world) tryRemove(key string, change ...func(*s3.DeleteObjectInput)) (*s3.DeleteObjectOutput, error) {
	w.t.Helper()
	in := &s3.DeleteObjectInput{Bucket: w.bucket(), Key: &key}
	for _, f := range change {
		f(in)
	}
	return w.DeleteObject(w.ctx, in)
}

// copyTo copies an object of the bucket within it.
func (w *world) copyTo(from, to string, change ...func(*s3.CopyObjectInput)) *s3.CopyObjectOutput {
	w.t.Helper()
	out, err := w.tryCopy(from, to, change...)
	w.ok(err)
	return out
}

func (w *world) tryCopy(from, to string, change ...func(*s3.CopyObjectInput)) (*s3.CopyObjectOutput, error) {
	w.t.Helper()
	in := &s3.CopyObjectInput{Bucket: w.bucket(), Key: &to, CopySource: aws.String(*w.bucket() + "/" + from)}
	for _, f := range change {
		f(in)
	}
	return w.CopyObject(w.ctx, in)
}

// ok ends the test at an error.
func (w *world) ok(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// fails expects the error of a status and a code.
func (w *world) fails(err error, status int, code string) {
	w.t.Helper()
	got, gotStatus := codeOf(err)
	if err == nil || got != code || gotStatus != status {
		w.t.Errorf("got %d %s, want %d %s (%v)", gotStatus, got, status, code, err)
	}
}

// codeOf is what an error came to.
func codeOf(err error) (code string, status int) {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		code = api.ErrorCode()
	}
	if response, ok := errors.AsType[*awshttp.ResponseError](err); ok {
		status = response.HTTPStatusCode()
	}
	return code, status
}

// same compares what was got with what is right.
func (w *world) same(what string, got, want any) {
	w.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// keys are the keys of a listing.
func keys(contents []types.Object) []string {
	list := []string{}
	for _, o := range contents {
		list = append(list, aws.ToString(o.Key))
	}
	return list
}

// prefixes are the common prefixes of a listing.
func prefixes(common []types.CommonPrefix) []string {
	list := []string{}
	for _, p := range common {
		list = append(list, aws.ToString(p.Prefix))
	}
	return list
}

// request is one that the SDK would not send.
type request struct {
	method string            // GET if empty
	path   string            // after the bucket, escaped, with the query
	header map[string]string // signed
	body   string
	// key signs it; empty: the owner's. unsigned sends it without.
	key      credential
	unsigned bool
	// payload is x-amz-content-sha256; empty: the hash of the body.
	payload string
	// at is when it was signed; zero: now.
	at time.Time
	// before and change are called before and after the signing.
	before, change func(*http.Request)
}

// reply is an answer as it came.
type reply struct {
	status int
	header http.Header
	body   string
}

// code is the code of an error document.
func (r reply) code() string { return r.element("Code") }

// element is the text of the first element of a name.
func (r reply) element(name string) string {
	decoder := xml.NewDecoder(strings.NewReader(r.body))
	for {
		token, err := decoder.Token()
		if err != nil {
			return ""
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == name {
			var text string
			if decoder.DecodeElement(&text, &start) != nil {
				return ""
			}
			return text
		}
	}
}

// send sends a request that the SDK would not send, to the bucket.
func (w *world) send(q request) reply {
	w.t.Helper()
	return w.sendTo("/"+*w.bucket()+q.path, q)
}

// sendTo sends it to any path.
func (w *world) sendTo(path string, q request) reply {
	w.t.Helper()
	method := q.method
	if method == "" {
		method = http.MethodGet
	}
	req, err := http.NewRequestWithContext(w.ctx, method, w.endpoint()+path, bytes.NewReader([]byte(q.body)))
	w.ok(err)
	for name, value := range q.header {
		req.Header.Set(name, value)
	}
	if q.before != nil {
		q.before(req)
	}
	if !q.unsigned {
		w.sign(req, q)
	}
	if q.change != nil {
		q.change(req)
	}
	resp, err := w.turns.RoundTrip(req)
	w.ok(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	w.ok(err)
	return reply{resp.StatusCode, resp.Header, string(body)}
}

func (w *world) sign(req *http.Request, q request) {
	w.t.Helper()
	key := q.key
	if key.id == "" {
		key = credential{accessKey, secretKey}
	}
	payload := q.payload
	if payload == "" {
		payload = hexSHA256(q.body)
	}
	at := q.at
	if at.IsZero() {
		at = time.Now()
	}
	req.Header.Set("X-Amz-Content-Sha256", payload)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	w.ok(signer.SignHTTP(w.ctx, aws.Credentials{AccessKeyID: key.id, SecretAccessKey: key.secret}, req, payload, "s3",
		region, at))
}

func hexSHA256(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// refused expects an error document.
func (w *world) refused(r reply, status int, code string) {
	w.t.Helper()
	if r.status != status || r.code() != code {
		w.t.Errorf("got %d %s, want %d %s:\n%s", r.status, r.code(), status, code, r.body)
	}
}

// fetch gets a URL as a browser would.
func (w *world) fetch(method, where, body string, header http.Header) reply {
	w.t.Helper()
	u, err := url.Parse(where)
	w.ok(err)
	req, err := http.NewRequestWithContext(w.ctx, method, u.String(), strings.NewReader(body))
	w.ok(err)
	maps.Copy(req.Header, header)
	resp, err := w.turns.RoundTrip(req)
	w.ok(err)
	defer resp.Body.Close()
	read, err := io.ReadAll(resp.Body)
	w.ok(err)
	return reply{resp.StatusCode, resp.Header, string(read)}
}

// status expects the status of an answer; 200 is no error.
func (w *world) status(what string, err error, want int) {
	w.t.Helper()
	_, got := codeOf(err)
	if err == nil {
		got = http.StatusOK
	}
	if got != want {
		w.t.Errorf("%s gave %d, want %d (%v)", what, got, want, err)
	}
}
