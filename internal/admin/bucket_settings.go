package admin

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/cluster/catalog"
)

// Setting names a document of a bucket, as the query of S3's request for it does.
type Setting string

// The settings.
const (
	PolicySetting      Setting = "policy"
	PublicBlockSetting Setting = "publicAccessBlock"
	VersioningSetting  Setting = "versioning"
	LockSetting        Setting = "object-lock"
	LifecycleSetting   Setting = "lifecycle"
	CORSSetting        Setting = "cors"
	EventsSetting      Setting = "notification"
)

// Settings are all that there are.
var Settings = []Setting{
	PolicySetting, PublicBlockSetting, VersioningSetting, LockSetting, LifecycleSetting, CORSSetting, EventsSetting,
}

// BucketSettings reads and writes the documents of buckets by the code of the S3 API. Empty is a document that is not
// there. One that S3 refuses is an [Error] with the code Invalid.
type BucketSettings interface {
	Setting(ctx context.Context, b *catalog.Bucket, name string) (string, error)
	SetSetting(ctx context.Context, b *catalog.Bucket, name, document string) error
}

// BucketSetting is a document of a bucket.
type BucketSetting struct {
	// Document is as S3 has it: JSON for a policy, else XML. Empty: there is none, or is to be none.
	Document string `json:"document"`
	// Revision names the document that was read. A change that brings one is InUse if it finds another document. That
	// guards against a page that was open for long; of two changes in the same moment the later one holds, as in S3.
	Revision string `json:"revision,omitempty"`
}

func (s *Server) readSetting(r *http.Request) (*catalog.Bucket, BucketSetting, error) {
	name := r.PathValue("setting")
	if !slices.Contains(Settings, Setting(name)) {
		return nil, BucketSetting{}, invalid("a bucket has no setting %q: there are %v", name, Settings)
	}
	b, err := s.bucketOf(r)
	if err != nil {
		return nil, BucketSetting{}, err
	}
	if strings.HasPrefix(b.Name, catalog.SystemBucket) { // a policy would open sessions, a lifecycle rule delete them
		return nil, BucketSetting{}, invalid("bucket %s holds records of the cluster itself, and has no settings", b.Name)
	}
	document, err := s.o.BucketSettings.Setting(r.Context(), b, name)
	sum := sha256.Sum256([]byte(document))
	return b, BucketSetting{Document: document, Revision: hex.EncodeToString(sum[:8])}, err
}

func (s *Server) getSetting(r *http.Request) (any, error) {
	_, present, err := s.readSetting(r)
	return present, err
}

func (s *Server) putSetting(r *http.Request) (any, error) {
	wanted, err := body[BucketSetting](r)
	if err != nil {
		return nil, err
	}
	b, present, err := s.readSetting(r)
	if err != nil {
		return nil, err
	}
	if wanted.Revision != "" && wanted.Revision != present.Revision {
		return nil, &Error{Code: InUse, Message: "the setting changed since it was shown: look at it again"}
	}
	return nil, s.o.BucketSettings.SetSetting(r.Context(), b, r.PathValue("setting"), wanted.Document)
}

func settingPath(bucket string, name Setting) string {
	return "/v1/buckets/" + url.PathEscape(bucket) + "/settings/" + url.PathEscape(string(name))
}

// BucketSetting reads a document of a bucket.
func (c *Client) BucketSetting(ctx context.Context, bucket string, name Setting) (s BucketSetting, err error) {
	return s, c.call(ctx, http.MethodGet, settingPath(bucket, name), nil, nil, &s)
}

// SetBucketSetting writes a document of a bucket, or removes it.
func (c *Client) SetBucketSetting(ctx context.Context, bucket string, name Setting, s BucketSetting) error {
	return c.call(ctx, http.MethodPut, settingPath(bucket, name), nil, s, nil)
}

// BucketPage lists one page of all buckets.
func (c *Client) BucketPage(ctx context.Context, p catalog.Page) (l BucketList, err error) {
	query := url.Values{"after": {p.After}, "max": {strconv.Itoa(p.Max)}}
	return l, c.call(ctx, http.MethodGet, "/v1/buckets", query, nil, &l)
}
