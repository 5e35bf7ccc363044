package garageapi

import (
	"context"
	"fmt"
	"net/http"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
)

// bucketRights are those of one key on one bucket.
type bucketRights struct {
	Read  bool `json:"read"`
	Write bool `json:"write"`
	Owner bool `json:"owner"`
}

func (r bucketRights) bits() (bits catalog.Rights) {
	for bit, isSet := range map[catalog.Rights]bool{catalog.Read: r.Read, catalog.Write: r.Write, catalog.Owner: r.Owner} {
		if isSet {
			bits |= bit
		}
	}
	return bits
}

// ownsWholeAccount tells whether a key has all rights on all buckets of its account. Garage has no such keys.
func ownsWholeAccount(k *catalog.AccessKey) bool { return !k.Narrowed && k.User == "" }

// rightsOf leaves out what policies and ACLs add or deny, which Garage's API cannot express.
func rightsOf(k *catalog.AccessKey, b *catalog.Bucket) bucketRights {
	var bits catalog.Rights
	if k.Account == b.Account && ownsWholeAccount(k) {
		bits = catalog.AllRights
	}
	for _, g := range k.Scope {
		if g.Bucket == b.ID {
			bits |= g.Rights
		}
	}
	for _, g := range b.Grants {
		if g.AccessKeyID == k.ID {
			bits |= g.Rights
		}
	}
	return bucketRights{Read: bits&catalog.Read != 0, Write: bits&catalog.Write != 0, Owner: bits&catalog.Owner != 0}
}

// changeRights grants or revokes the rights that are true in the request, and leaves the others as they are.
func (a *API) changeRights(
	change func(context.Context, people.Actor, id.Bucket, string, catalog.Rights) error,
) handlerFunc {
	return func(r *http.Request) (any, error) {
		body, err := decodeBody[struct {
			BucketID    string        `json:"bucketId"`
			AccessKeyID string        `json:"accessKeyId"`
			Permissions *bucketRights `json:"permissions"`
		}](r)
		if err != nil {
			return nil, err
		}
		if body.Permissions == nil {
			return nil, badRequest("missing field `permissions`")
		}
		b, err := a.readBucket(r.Context(), body.BucketID)
		if err != nil {
			return nil, err
		}
		if _, err := a.readKey(r.Context(), body.AccessKeyID); err != nil {
			return nil, err
		}
		if bits := body.Permissions.bits(); bits != 0 {
			if err := change(r.Context(), a.gate.Actor(r), b.ID, body.AccessKeyID, bits); err != nil {
				return nil, fmt.Errorf("change the rights on %s: %w", b.Name, err)
			}
		}
		return a.describeBucket(r.Context(), b.ID)
	}
}
