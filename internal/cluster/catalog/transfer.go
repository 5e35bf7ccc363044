package catalog

import (
	"bytes"
	"context"
	"encoding/hex"
	"slices"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// TransferBucket gives a bucket to another account, whose quota it counts for from then on. Its id, name and global
// aliases stay, and so do the grants to keys of third accounts.
//
// The old account keeps nothing: its keys lose their rights and local aliases, a policy that names it is deleted, and
// so are the access log's configuration, the ACL and the ownership controls, without which no object's ACL counts.
//
// It may be repeated. It is ErrConflict if the bucket belongs to neither account, and needs format 6.
func (c *Client) TransferBucket(ctx context.Context, b id.Bucket, from, to id.Account) error {
	return c.do(ctx, &catalogpb.Command{Change: &catalogpb.Command_TransferBucket{
		TransferBucket: &catalogpb.TransferBucket{Bucket: uint64(b), From: from[:], To: to[:]},
	}})
}

func (t *tx) transferBucket(c *catalogpb.TransferBucket) (*catalogpb.Result, error) {
	b, err := t.bucket(id.Bucket(c.GetBucket()))
	if err != nil {
		return nil, err
	}
	to, err := t.accountOf(c.GetTo())
	switch {
	case err != nil:
		return nil, err
	case b.Account == to.ID:
		return &catalogpb.Result{Existed: true}, nil
	case !bytes.Equal(b.Account[:], c.GetFrom()):
		return nil, refuse(ErrConflict, "bucket %q belongs to another account", b.Name)
	case isSystemBucket(b.Name):
		return nil, refuse(ErrInvalid, "bucket %q belongs to a service and cannot be transferred", b.Name)
	case to.Closed:
		return nil, refuse(ErrInvalid, "account %q is closed", to.Name)
	}
	if err := t.dropScopes(b.ID); err != nil {
		return nil, err
	}
	if err := t.dropOwnerAliases(&b); err != nil {
		return nil, err
	}
	if err := t.dropOwnerDocuments(&b); err != nil {
		return nil, err
	}
	if err := t.convertGrants(&b, to.ID); err != nil {
		return nil, err
	}
	t.delete(t.accountBucketKey(b.Account, b.Name))
	b.Account = to.ID
	t.set(t.bucketKey(b.ID), toBucket(b))
	t.set(t.accountBucketKey(b.Account, b.Name), &catalogpb.Reference{Version: recordVersion, Bucket: uint64(b.ID)})
	return done()
}

// dropOwnerAliases removes the local aliases that keys of the bucket's account have for it.
func (t *tx) dropOwnerAliases(b *Bucket) error {
	for _, alias := range slices.Clone(b.Aliases) {
		if alias.Key == "" {
			continue
		}
		k, err := t.accessKey(alias.Key)
		if err != nil {
			return err
		}
		if k.Account == b.Account {
			t.dropAlias(b, alias)
		}
	}
	return nil
}

// dropOwnerDocuments deletes the configuration through which the bucket's account would still reach it.
func (t *tx) dropOwnerDocuments(b *Bucket) error {
	for _, name := range []string{"acl", "ownershipControls", "logging"} {
		t.delete(t.documentKey(b.ID, name))
	}
	var policy catalogpb.Document
	if _, err := t.get(t.documentKey(b.ID, "policy"), &policy); err != nil {
		return err
	}
	text := bytes.ToLower(policy.GetContent())
	hasEscapedDigits := bytes.Contains(text, []byte(`\u003`)) || bytes.Contains(text, []byte(`\u006`))
	if hasEscapedDigits || bytes.Contains(text, hex.AppendEncode(nil, b.Account[:])) {
		t.delete(t.documentKey(b.ID, "policy"))
	}
	return nil
}

// convertGrants moves the grants to keys of the new owner into their scopes, where rights within an account are kept.
func (t *tx) convertGrants(b *Bucket, owner id.Account) error {
	var kept []KeyGrant
	for _, g := range b.Grants {
		k, err := t.accessKey(g.AccessKeyID)
		if err != nil {
			return err
		}
		if k.Account != owner {
			kept = append(kept, g)
			continue
		}
		t.delete(t.keyGrantKey(k.ID, b.ID))
		if !k.Narrowed {
			continue
		}
		if err := t.addToScope(&k, Grant{Bucket: b.ID, Rights: g.Rights}); err != nil {
			return err
		}
		t.set(t.keyKey(k.ID), toAccessKey(k))
	}
	b.Grants = kept
	return nil
}
