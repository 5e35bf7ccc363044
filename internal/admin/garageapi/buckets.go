package garageapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/audit"
	"grange/internal/store"
	"grange/internal/store/access"
)

type newBucket struct {
	GlobalAlias *string        `json:"globalAlias"`
	LocalAlias  *newLocalAlias `json:"localAlias"`
}

type newLocalAlias struct {
	localAlias
	Allow bucketRights `json:"allow"`
}

// checkNewBucket refuses what would fail after the bucket is made.
func (a *API) checkNewBucket(ctx context.Context, n newBucket) error {
	if n.GlobalAlias != nil {
		if err := catalog.ValidBucketName(*n.GlobalAlias); err != nil {
			return err
		}
	}
	if n.LocalAlias == nil {
		return nil
	}
	if err := catalog.ValidBucketName(n.LocalAlias.Alias); err != nil {
		return err
	}
	v, err := a.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	if _, err := findKey(v, n.LocalAlias.AccessKeyID); err != nil {
		return err
	}
	taken, err := v.KeyAliases(n.LocalAlias.AccessKeyID)
	if _, ok := taken[n.LocalAlias.Alias]; ok {
		return badRequest("Local alias already exists")
	}
	return err
}

func (a *API) createBucket(r *http.Request) (any, error) {
	ctx := r.Context()
	n, err := decodeBody[newBucket](r)
	if err != nil {
		return nil, err
	}
	if err := a.checkNewBucket(ctx, n); err != nil {
		return nil, err
	}
	account, err := a.ensureAccount(ctx)
	if err != nil {
		return nil, err
	}
	name := catalog.NewUnnamedBucket()
	if n.GlobalAlias != nil {
		name = *n.GlobalAlias
	}
	b, err := a.Store.CreateBucket(ctx, store.BucketOptions{Name: name, Who: &access.Principal{Account: account.ID}})
	if errors.Is(err, store.ErrBucketExists) || errors.Is(err, store.ErrBucketOwned) {
		return nil, errBucketExists
	}
	if err != nil {
		return nil, fmt.Errorf("create bucket %s: %w", name, err)
	}
	a.gate.Audit(r, audit.Entry{Action: audit.BucketCreated, Name: b.Name})
	if n.LocalAlias != nil {
		if err := a.giveToKey(r, b, n.LocalAlias); err != nil {
			// The client never learns the ID of this bucket. The store deletes it only if it is still empty.
			_ = a.deleteEmptyBucket(r, b)
			return nil, err
		}
	}
	return a.describeBucket(ctx, b.ID)
}

// giveToKey gives a key its local alias for a new bucket, and its rights.
func (a *API) giveToKey(r *http.Request, b *catalog.Bucket, n *newLocalAlias) error {
	if err := a.addAlias(r, b, catalog.Alias{Name: n.Alias, Key: n.AccessKeyID}); err != nil {
		return err
	}
	if n.Allow.bits() == 0 {
		return nil
	}
	return a.People.GrantBucket(r.Context(), a.gate.Actor(r), b.ID, n.AccessKeyID, n.Allow.bits())
}

func (a *API) deleteBucket(r *http.Request) error {
	b, err := a.readBucket(r.Context(), r.URL.Query().Get("id"))
	if err != nil {
		return err
	}
	return a.deleteEmptyBucket(r, b)
}

func (a *API) deleteEmptyBucket(r *http.Request, b *catalog.Bucket) error {
	err := a.Store.DeleteBucket(r.Context(), b)
	if errors.Is(err, store.ErrNotEmpty) {
		return errBucketNotEmpty
	}
	if err != nil {
		return fmt.Errorf("delete bucket %s: %w", b.Name, err)
	}
	a.gate.Audit(r, audit.Entry{Action: audit.BucketDeleted, Name: b.Name})
	return nil
}

type bucketChange struct {
	WebsiteAccess *websiteChange `json:"websiteAccess"`
	Quotas        *bucketQuotas  `json:"quotas"`
}

// limits refuses a quota of 0: in Garage it forbids every write, and in Grange it would allow all.
func (q *bucketQuotas) limits() (l catalog.Limits, _ error) {
	if q.MaxSize != nil {
		l.Bytes = *q.MaxSize
	}
	if q.MaxObjects != nil {
		l.Objects = *q.MaxObjects
	}
	if q.MaxSize != nil && l.Bytes <= 0 || q.MaxObjects != nil && l.Objects <= 0 {
		return l, badRequest("a quota is at least 1, or null for no limit")
	}
	return l, nil
}

func (a *API) updateBucket(r *http.Request) (any, error) {
	ctx := r.Context()
	change, err := decodeBody[bucketChange](r)
	if err != nil {
		return nil, err
	}
	b, err := a.readBucket(ctx, r.URL.Query().Get("id"))
	if err != nil {
		return nil, err
	}
	var limits catalog.Limits
	if change.Quotas != nil {
		if limits, err = change.Quotas.limits(); err != nil {
			return nil, err
		}
	}
	if change.WebsiteAccess != nil {
		if err := a.changeWebsite(r, b, change.WebsiteAccess); err != nil {
			return nil, err
		}
	}
	if change.Quotas != nil && limits != b.Limits {
		if err := a.Catalog.SetLimits(ctx, b.ID, limits); err != nil {
			return nil, fmt.Errorf("set the quota of %s: %w", b.Name, err)
		}
		a.gate.Audit(r, audit.Entry{Action: audit.BucketLimited, Name: b.Name})
	}
	return a.describeBucket(ctx, b.ID)
}

// cleanUpUploads aborts the multipart uploads that began longer ago than the request says.
func (a *API) cleanUpUploads(r *http.Request) (any, error) {
	ctx := r.Context()
	body, err := decodeBody[struct {
		BucketID      string  `json:"bucketId"`
		OlderThanSecs *uint32 `json:"olderThanSecs"`
	}](r)
	if err != nil {
		return nil, err
	}
	if body.OlderThanSecs == nil {
		return nil, badRequest("missing field `olderThanSecs`")
	}
	b, err := a.readBucket(ctx, body.BucketID)
	if err != nil {
		return nil, err
	}
	aborted, err := a.abortUploads(ctx, b, time.Now().Add(-time.Duration(*body.OlderThanSecs)*time.Second))
	if aborted > 0 {
		detail := fmt.Sprintf("multipart uploads aborted: %d", aborted)
		a.gate.Audit(r, audit.Entry{Action: audit.BucketConfigured, Name: b.Name, Detail: detail})
	}
	return map[string]int{"uploadsDeleted": aborted}, err
}

func (a *API) abortUploads(ctx context.Context, b *catalog.Bucket, begunBefore time.Time) (aborted int, _ error) {
	for query := (object.UploadsQuery{Bucket: b.ID, Max: object.ListMax}); ; {
		page, err := a.Store.Uploads(ctx, b, query)
		if err != nil {
			return aborted, fmt.Errorf("list the uploads of %s: %w", b.Name, err)
		}
		for _, upload := range page.Entries {
			if !upload.Initiated.Before(begunBefore) {
				continue
			}
			err := a.Store.AbortUpload(ctx, b, upload.Key, upload.ID)
			if err != nil && !errors.Is(err, store.ErrNoUpload) { // which was completed or aborted meanwhile
				return aborted, fmt.Errorf("abort an upload in %s: %w", b.Name, err)
			}
			aborted += countIf(err == nil)
		}
		if !page.Truncated {
			return aborted, nil
		}
		query.KeyMarker, query.UploadMarker = page.NextKey, page.NextUpload
	}
}
