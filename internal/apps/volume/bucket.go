package volume

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/redact"
	"grange/internal/netx/s3sign"
)

// errNoObject reports a read of an object that does not exist.
var errNoObject = errors.New("no such object")

// objectStore is the bucket of a volume. Its methods retry until the context ends, so each error is final.
type objectStore interface {
	// create stores an object durably. It fails if the key exists with other content.
	create(ctx context.Context, key string, data []byte) error
	// read returns a range of an object, shortened at the object's end, or errNoObject.
	read(ctx context.Context, key string, offset, length int64) ([]byte, error)
	remove(ctx context.Context, key string) error
	// list returns the size of each object under prefix.
	list(ctx context.Context, prefix string) (map[string]int64, error)
	// isProtected reports whether the store protects the directory, which it does from cluster format 6 on. Only then may
	// snapshots and copies be stored, which earlier runners refuse.
	isProtected() bool
	// free returns how many bytes the quota leaves, or unlimited if the volume need not enforce one.
	free(ctx context.Context) (int64, error)
}

// Bucket says where a volume is stored, and with which access key.
type Bucket struct {
	Endpoint, Region, Name       string
	AccessKeyID, SecretAccessKey string
}

const (
	// An attempt may take attemptTimeout, and one second more for each minBytesPerSecond that it moves.
	attemptTimeout    = 30 * time.Second
	minBytesPerSecond = 16 << 10
	maxRetryPause     = time.Second
	maxListPageBytes  = 4 << 20
	maxErrorBytes     = 16 << 10
	// maxReadFailures bounds the attempts at a read that the store answers with an internal error, as for a lost block.
	maxReadFailures = 8
)

type s3Bucket struct {
	Bucket
	base   *url.URL
	client *http.Client
	log    *slog.Logger
}

func newS3Bucket(b Bucket, log *slog.Logger) (*s3Bucket, error) {
	base, err := url.Parse(b.Endpoint)
	if err != nil || base.Host == "" || base.Scheme != "http" && base.Scheme != "https" {
		return nil, fmt.Errorf("the S3 endpoint %q must be http://HOST or https://HOST", redact.URL(b.Endpoint))
	}
	client := &http.Client{
		Transport:     &http.Transport{MaxIdleConnsPerHost: parallelRequests, IdleConnTimeout: time.Minute},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &s3Bucket{Bucket: b, base: base, client: client, log: log}, nil
}

type s3Request struct {
	method, key    string
	query          url.Values
	header         http.Header
	body           []byte
	maxResponse    int64       // bytes
	responseHeader http.Header // if not nil, it receives the header of a successful response
}

type s3Error struct {
	status        int
	Code, Message string
}

func (e *s3Error) Error() string { return fmt.Sprintf("%d %s: %s", e.status, e.Code, e.Message) }

func hasCode(err error, code string) bool {
	refusal, ok := errors.AsType[*s3Error](err)
	return ok && refusal.Code == code
}

// isTransient reports whether the same request may succeed later.
func isTransient(err error) bool {
	refusal, ok := errors.AsType[*s3Error](err)
	if !ok {
		return true
	}
	switch refusal.Code {
	case "RequestTimeout", "RequestTimeTooSkewed", "ConditionalRequestConflict", "OperationAborted", "IncompleteBody":
		return true
	}
	return refusal.status == http.StatusTooManyRequests ||
		refusal.status >= http.StatusInternalServerError && refusal.status != http.StatusInsufficientStorage
}

func (b *s3Bucket) do(ctx context.Context, r s3Request) ([]byte, error) {
	pause := 20 * time.Millisecond
	for attempt := 1; ; attempt++ {
		response, err := b.attempt(ctx, r)
		if err == nil {
			return response, nil
		}
		err = fmt.Errorf("%s %s/%s: %w", r.method, b.Name, r.key, err)
		unreadable := r.method == http.MethodGet && attempt >= maxReadFailures &&
			(hasCode(err, "InternalError") || errors.Is(err, io.ErrUnexpectedEOF))
		if ctx.Err() != nil || unreadable || !isTransient(err) {
			return nil, err
		}
		if attempt%60 == 3 {
			b.log.LogAttrs(ctx, slog.LevelWarn, "the directory waits for the store", slog.Any("error", err))
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, err
		}
		pause = min(2*pause, maxRetryPause)
	}
}

func (b *s3Bucket) attempt(ctx context.Context, r s3Request) ([]byte, error) {
	transfer := time.Duration((int64(len(r.body))+r.maxResponse)/minBytesPerSecond) * time.Second
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout+transfer)
	defer cancel()
	target := url.URL{Scheme: b.base.Scheme, Host: b.base.Host, Path: "/" + b.Name, RawQuery: s3sign.Query(r.query)}
	if r.key != "" {
		target.Path += "/" + r.key
	}
	request, err := http.NewRequestWithContext(ctx, r.method, target.String(), bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, r.header)
	signer := s3sign.Signer{AccessKey: b.AccessKeyID, SecretKey: b.SecretAccessKey, Region: b.Region}
	hash := s3sign.Hash(r.body)
	path := s3sign.Escape(target.Path, true)
	authorization, date := signer.Header(r.method, target.Host, path, target.RawQuery, hash, time.Now())
	request.Header.Set("Authorization", authorization)
	request.Header.Set("X-Amz-Date", date)
	request.Header.Set("X-Amz-Content-Sha256", hash)
	response, err := b.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		refusal := &s3Error{status: response.StatusCode}
		_ = xml.NewDecoder(io.LimitReader(response.Body, maxErrorBytes)).Decode(refusal) // the status alone will do
		return nil, refusal
	}
	if r.responseHeader != nil {
		maps.Copy(r.responseHeader, response.Header)
	}
	if response.ContentLength >= 0 && response.ContentLength <= r.maxResponse {
		body := make([]byte, response.ContentLength)
		_, err := io.ReadFull(response.Body, body)
		return body, err
	}
	return io.ReadAll(io.LimitReader(response.Body, r.maxResponse))
}

func (b *s3Bucket) create(ctx context.Context, key string, data []byte) error {
	header := http.Header{"If-None-Match": {"*"}}
	_, err := b.do(ctx, s3Request{method: http.MethodPut, key: key, body: data, header: header})
	if !hasCode(err, "PreconditionFailed") {
		return err
	}
	// An earlier attempt may have been stored although its response was lost.
	stored, err := b.read(ctx, key, 0, int64(len(data))+1)
	if err != nil {
		return err
	}
	if !bytes.Equal(stored, data) {
		return fmt.Errorf("%s/%s was written by another program", b.Name, key)
	}
	return nil
}

func (b *s3Bucket) read(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)}}
	data, err := b.do(ctx, s3Request{method: http.MethodGet, key: key, header: header, maxResponse: length})
	if hasCode(err, "NoSuchKey") {
		return nil, fmt.Errorf("%w: %s/%s", errNoObject, b.Name, key)
	}
	return data, err
}

func (b *s3Bucket) isProtected() bool { return catalog.IsDirectoryKey(b.AccessKeyID) }

func (b *s3Bucket) free(ctx context.Context) (int64, error) {
	if !b.isProtected() {
		return unlimited, nil
	}
	header := http.Header{}
	if _, err := b.do(ctx, s3Request{method: http.MethodHead, responseHeader: header}); err != nil {
		return 0, err
	}
	free := header.Get("X-Grange-Free-Bytes")
	if free == "" {
		return unlimited, nil
	}
	return strconv.ParseInt(free, 10, 64)
}

func (b *s3Bucket) remove(ctx context.Context, key string) error {
	_, err := b.do(ctx, s3Request{method: http.MethodDelete, key: key})
	return err
}

func (b *s3Bucket) list(ctx context.Context, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}}
	for {
		response, err := b.do(ctx, s3Request{method: http.MethodGet, query: query, maxResponse: maxListPageBytes})
		if err != nil {
			return nil, err
		}
		var page struct {
			XMLName  xml.Name `xml:"ListBucketResult"`
			Contents []struct {
				Key  string
				Size int64
			}
			IsTruncated           bool
			NextContinuationToken string
		}
		if err := xml.Unmarshal(response, &page); err != nil {
			return nil, fmt.Errorf("list %s: %w", b.Name, err)
		}
		for _, object := range page.Contents {
			sizes[object.Key] = object.Size
		}
		if !page.IsTruncated {
			return sizes, nil
		}
		if page.NextContinuationToken == "" {
			return nil, fmt.Errorf("list %s: a truncated page has no continuation token", b.Name)
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
}
