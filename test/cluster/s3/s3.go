// Package s3 is a plain S3 client for tests of a cluster: a request that may have had an effect is never repeated, and
// the caller learns what was answered. It signs for the time that it is told, so that it can speak to a server whose
// clock is wrong.
package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"grange/internal/netx/s3sign"
)

// answerMax bounds what is read of an answer, in bytes.
const answerMax = 64 << 20

// maxSkew is how far the time of a signature may be from the server's clock.
const maxSkew = 15 * time.Minute

// ErrIncomplete reports an answer that began and did not end as it should.
var ErrIncomplete = errors.New("s3: the answer is not whole")

// Client speaks to one endpoint. It belongs to one goroutine.
type Client struct {
	// HTTP makes the requests, from the host where the client stands.
	HTTP *http.Client
	// Host is the host and port of the endpoint.
	Host string
	// Now is the time that requests are signed for.
	Now func() time.Time
	// Signer signs them.
	Signer *s3sign.Signer
}

// Request is what is asked for. Key and Query may be empty; Header takes headers that need no signature.
type Request struct {
	Method      string
	Bucket, Key string
	Query       url.Values
	Header      map[string]string
	Body        []byte
}

// Answer is what a server said.
type Answer struct {
	Status int
	ETag   string // without its quotes
	Code   string // of an error
	Body   []byte
	// Modified is when the object was written, as the store says it.
	Modified string

	date time.Time // of the server's clock; zero if the answer has none
}

// Do makes one request. An error means that it is not known what became of it.
//
// If the server's clock steps while the request is on its way, the signature is refused. Do then signs for the server's
// time and tries once more, as the AWS SDKs do.
func (c *Client) Do(ctx context.Context, r Request) (Answer, error) {
	signedAt := c.Now()
	a, err := c.send(ctx, r, signedAt)
	if err == nil && a.Status == http.StatusForbidden && !a.date.IsZero() && a.date.Sub(signedAt).Abs() > maxSkew {
		return c.send(ctx, r, a.date)
	}
	return a, err
}

func (c *Client) send(ctx context.Context, r Request, signedAt time.Time) (a Answer, err error) {
	path := "/" + s3sign.Escape(r.Bucket, false)
	if r.Key != "" {
		path += "/" + s3sign.Escape(r.Key, true)
	}
	query := s3sign.Query(r.Query)
	target := "http://" + c.Host + path
	if query != "" {
		target += "?" + query
	}
	var body io.Reader = http.NoBody
	if len(r.Body) > 0 {
		body = bytes.NewReader(r.Body)
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, target, body)
	if err != nil {
		return a, fmt.Errorf("s3: %w", err)
	}
	req.GetBody = nil // net/http must not send it again
	payload := s3sign.Hash(r.Body)
	authorization, date := c.Signer.Header(r.Method, c.Host, path, query, payload, signedAt)
	req.Header.Set("Authorization", authorization)
	req.Header.Set("X-Amz-Date", date)
	req.Header.Set("X-Amz-Content-Sha256", payload)
	for name, value := range r.Header {
		req.Header.Set(name, value)
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return a, fmt.Errorf("s3: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	a = Answer{
		Status: resp.StatusCode, ETag: strings.Trim(resp.Header.Get("ETag"), `"`), Modified: resp.Header.Get("Last-Modified"),
	}
	a.date, _ = http.ParseTime(resp.Header.Get("Date"))
	if a.Body, err = io.ReadAll(io.LimitReader(resp.Body, answerMax)); err != nil {
		return a, fmt.Errorf("%w: %w", ErrIncomplete, err)
	}
	if said := resp.Header.Get("Content-Length"); r.Method != http.MethodHead && said != "" &&
		said != strconv.Itoa(len(a.Body)) {
		return a, fmt.Errorf("%w: %d of %s bytes", ErrIncomplete, len(a.Body), said)
	}
	a.Code = errorCode(a.Body)
	return a, nil
}

// errorCode is the code in the body of an error, which some calls send with status 200.
func errorCode(body []byte) string {
	var e struct {
		XMLName xml.Name `xml:"Error"`
		Code    string
	}
	if !bytes.Contains(body[:min(len(body), 200)], []byte("<Error>")) || xml.Unmarshal(body, &e) != nil {
		return ""
	}
	return e.Code
}

// OK tells whether the answer is a success.
func (a Answer) OK() bool { return a.Status/100 == 2 && a.Code == "" }

// String is the answer in short.
func (a Answer) String() string {
	return strings.TrimSpace(fmt.Sprintf("%d %s", a.Status, a.Code))
}

// Entry is an object in a listing.
type Entry struct {
	Key  string
	ETag string
}

// Listing reads the answer of ListObjectsV2, which must be a whole listing in one page.
func Listing(a Answer) ([]Entry, error) {
	var l struct {
		XMLName     xml.Name `xml:"ListBucketResult"`
		IsTruncated bool
		Contents    []Entry
	}
	if err := xml.Unmarshal(a.Body, &l); err != nil {
		return nil, fmt.Errorf("s3: a listing: %w", err)
	}
	if l.IsTruncated {
		return nil, fmt.Errorf("%w: a listing of %d keys is cut short", ErrIncomplete, len(l.Contents))
	}
	for i := range l.Contents {
		l.Contents[i].ETag = strings.Trim(l.Contents[i].ETag, `"`)
	}
	return l.Contents, nil
}

// UploadID reads the answer of CreateMultipartUpload.
func UploadID(a Answer) (string, error) {
	var u struct {
		XMLName  xml.Name `xml:"InitiateMultipartUploadResult"`
		UploadID string   `xml:"UploadId"`
	}
	if err := xml.Unmarshal(a.Body, &u); err != nil {
		return "", fmt.Errorf("s3: an upload: %w", err)
	}
	return u.UploadID, nil
}

// Parts is the body of CompleteMultipartUpload for the parts 1, 2, … with these ETags.
func Parts(etags ...string) []byte {
	var b bytes.Buffer
	b.WriteString("<CompleteMultipartUpload>")
	for i, e := range etags {
		fmt.Fprintf(&b, `<Part><PartNumber>%d</PartNumber><ETag>"%s"</ETag></Part>`, i+1, e)
	}
	b.WriteString("</CompleteMultipartUpload>")
	return b.Bytes()
}

// ETag is that of an object which is put at once.
func ETag(body []byte) string {
	sum := md5.Sum(body)
	return hex.EncodeToString(sum[:])
}

// ETagOfParts is that of an object which is put in parts.
func ETagOfParts(parts ...[]byte) string {
	var all []byte
	for _, p := range parts {
		sum := md5.Sum(p)
		all = append(all, sum[:]...)
	}
	return ETag(all) + "-" + strconv.Itoa(len(parts))
}
