package adminserver

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
)

// BucketSettings reads and writes the documents of buckets by the code of the S3 API. Empty is a document that is not
// there. One that S3 refuses is an [Error] with the code Invalid.
type BucketSettings interface {
	Setting(ctx context.Context, b *catalog.Bucket, name string) (string, error)
	SetSetting(ctx context.Context, b *catalog.Bucket, name, document string) error
}

func (s *Server) readSetting(r *http.Request) (*catalog.Bucket, admin.BucketSetting, error) {
	name := r.PathValue("setting")
	if !slices.Contains(admin.AllSettings, admin.Setting(name)) {
		return nil, admin.BucketSetting{}, invalid("a bucket has no setting %q: there are %v", name, admin.AllSettings)
	}
	b, err := s.bucketOf(r)
	if err != nil {
		return nil, admin.BucketSetting{}, err
	}
	if strings.HasPrefix(b.Name, catalog.SystemBucket) { // a policy would open sessions, a lifecycle rule delete them
		return nil, admin.BucketSetting{}, invalid("bucket %s holds records of the cluster itself, and has no settings",
			b.Name)
	}
	document, err := s.o.BucketSettings.Setting(r.Context(), b, name)
	sum := sha256.Sum256([]byte(document))
	return b, admin.BucketSetting{Document: document, Revision: hex.EncodeToString(sum[:8])}, err
}

func (s *Server) getSetting(r *http.Request) (admin.BucketSetting, error) {
	_, present, err := s.readSetting(r)
	return present, err
}

func (s *Server) putSetting(r *http.Request, wanted admin.BucketSetting) error {
	b, present, err := s.readSetting(r)
	if err != nil {
		return err
	}
	if wanted.Revision != "" && wanted.Revision != present.Revision {
		return &admin.Error{Code: admin.InUse, Message: "the setting changed since it was shown: look at it again"}
	}
	return s.o.BucketSettings.SetSetting(r.Context(), b, r.PathValue("setting"), wanted.Document)
}
