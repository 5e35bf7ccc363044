package adminserver

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/accesslog"
	"grange/internal/web/site"
)

// clientBucket looks up the bucket that the path names, and refuses those of the cluster and its services.
func (s *Server) clientBucket(r *http.Request) (*catalog.Bucket, error) {
	if name := r.PathValue("bucket"); strings.HasPrefix(name, catalog.SystemBucket) {
		return nil, invalid("bucket %s holds records of the cluster itself", name)
	}
	return s.bucketOf(r)
}

func (s *Server) addBucketAlias(r *http.Request, alias admin.BucketAlias) error {
	b, err := s.clientBucket(r)
	if err != nil {
		return err
	}
	return s.o.Catalog.AddAlias(r.Context(), b.ID, catalog.Alias(alias))
}

func (s *Server) removeBucketAlias(r *http.Request) error {
	b, err := s.clientBucket(r)
	if err != nil {
		return err
	}
	alias := catalog.Alias{Name: r.PathValue("alias"), Key: r.URL.Query().Get("key")}
	return s.o.Catalog.RemoveAlias(r.Context(), b.ID, alias)
}

func (s *Server) importSitePassword(r *http.Request, password admin.SitePasswordHash) error {
	return s.o.Sites.SetPasswordHash(r.Context(), r.PathValue("bucket"), password.Hash)
}

func (s *Server) bucketDetails(r *http.Request) (details admin.BucketDetails, err error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return details, err
	}
	b, err := v.ResolveBucket(r.PathValue("bucket"), "")
	if err != nil {
		return details, err
	}
	if strings.HasPrefix(b.Name, catalog.SystemBucket) {
		return details, invalid("bucket %s holds records of the cluster itself", b.Name)
	}
	if details.Bucket, err = s.toBucket(r.Context(), v, b); err != nil {
		return details, err
	}
	for _, alias := range b.Aliases {
		details.Aliases = append(details.Aliases, admin.BucketAlias(alias))
	}
	if details.Rights, err = rightsOnBucket(v, b); err != nil {
		return details, fmt.Errorf("list the keys of bucket %s: %w", b.Name, err)
	}
	if details.Settings, err = s.storedSettings(r, b); err != nil {
		return details, fmt.Errorf("read the settings of bucket %s: %w", b.Name, err)
	}
	for _, name := range []string{access.ACLDocument, accesslog.Document} {
		if b.Config[name] != nil {
			details.OtherSettings = append(details.OtherSettings, name)
		}
	}
	details.ACL = toBucketACL(b)
	details.WebDomain = strings.TrimPrefix(s.o.Sites.Host(""), ".")
	shown, err := site.Read(b)
	if errors.Is(err, site.ErrNoSite) {
		return details, nil
	}
	if err != nil {
		return details, err
	}
	details.Domains = shown.Domains
	details.PasswordHash = shown.Password
	details.Frozen = shown.Frozen
	return details, nil
}

// rightsOnBucket lists the bucket's grants, and the scopes of its own account's keys that name it.
func rightsOnBucket(v catalog.View, b *catalog.Bucket) (rights []admin.KeyGrant, err error) {
	for _, grant := range b.Grants {
		rights = append(rights, admin.KeyGrant{Key: grant.AccessKeyID, Rights: toRights(grant.Rights)})
	}
	keys, err := v.ScopedKeys(b.ID)
	for _, key := range keys {
		for _, grant := range key.Scope {
			if grant.Bucket == b.ID {
				rights = append(rights, admin.KeyGrant{Key: key.ID, Rights: toRights(grant.Rights)})
			}
		}
	}
	return rights, err
}

// storedSettings reads the documents that a bucket has. S3 also answers with defaults, which are left out.
func (s *Server) storedSettings(r *http.Request, b *catalog.Bucket) (map[admin.Setting]string, error) {
	settings := map[admin.Setting]string{}
	for _, name := range admin.AllSettings {
		if name == admin.EncryptionSetting && b.Config[store.EncryptionDocument] == nil {
			continue
		}
		document, err := s.o.BucketSettings.Setting(r.Context(), b, string(name))
		if err != nil {
			return nil, err
		}
		var root struct {
			Children []struct{} `xml:",any"`
		}
		isEmpty := document == "" || name != admin.PolicySetting && xml.Unmarshal([]byte(document), &root) == nil &&
			len(root.Children) == 0
		if !isEmpty {
			settings[name] = document
		}
	}
	return settings, nil
}
