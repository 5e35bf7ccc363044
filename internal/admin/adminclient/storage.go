package adminclient

import (
	"context"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"

	"grange/internal/admin"
)

// UserPolicy gets an inline policy of an IAM user.
func (c *Client) UserPolicy(ctx context.Context, account, user, policy string) (json.RawMessage, error) {
	document, err := fetch(ctx, c, admin.OpUserPolicy, nil, account, user, policy)
	return document.RawMessage, err
}

// PutUserPolicy sets an inline policy of an IAM user.
func (c *Client) PutUserPolicy(
	ctx context.Context, account, user, policy string, document json.RawMessage,
) (admin.User, error) {
	return call(ctx, c, admin.OpPutUserPolicy, admin.JSONObject{RawMessage: document}, nil, account, user, policy)
}

// Key gets an access key, with its secret if secret is true.
func (c *Client) Key(ctx context.Context, key string, secret bool) (admin.Key, error) {
	return fetch(ctx, c, admin.OpKey, url.Values{"secret": {strconv.FormatBool(secret)}}, key)
}

// DestroyKMSKey destroys a KMS key. Objects encrypted with it are permanently lost.
func (c *Client) DestroyKMSKey(ctx context.Context, name string) (admin.KMSKey, error) {
	return fetch(ctx, c, admin.OpDestroyKMSKey, url.Values{"confirm": {name}}, name)
}

// Grant gives an access key additional rights on a bucket.
func (c *Client) Grant(ctx context.Context, bucket, key string, rights []admin.Right) (admin.Bucket, error) {
	return call(ctx, c, admin.OpGrant, admin.GrantChange{Rights: rights}, nil, bucket, key)
}

// Revoke takes rights on a bucket from an access key, or all of them if rights is empty.
func (c *Client) Revoke(ctx context.Context, bucket, key string, rights []admin.Right) (admin.Bucket, error) {
	names := make([]string, len(rights))
	for i, r := range rights {
		names[i] = string(r)
	}
	return fetch(ctx, c, admin.OpRevoke, url.Values{"rights": {strings.Join(names, ",")}}, bucket, key)
}

// ChooseCopies sets a bucket's replication factor; 0 selects the cluster's.
func (c *Client) ChooseCopies(ctx context.Context, bucket string, copies int) (admin.Bucket, error) {
	return call(ctx, c, admin.OpChooseCopies, admin.ChosenCopies{Copies: copies}, nil, bucket)
}

// BucketSetting gets one of a bucket's S3 configuration documents.
func (c *Client) BucketSetting(ctx context.Context, bucket string, name admin.Setting) (admin.BucketSetting, error) {
	return fetch(ctx, c, admin.OpBucketSetting, nil, bucket, string(name))
}

// SetBucketSetting replaces or removes one of a bucket's S3 configuration documents.
func (c *Client) SetBucketSetting(ctx context.Context, bucket string, name admin.Setting, s admin.BucketSetting) error {
	return errorOf(call(ctx, c, admin.OpSetBucketSetting, s, nil, bucket, string(name)))
}
