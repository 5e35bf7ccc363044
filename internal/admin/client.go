package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// ErrUnreachable reports that no node answers at the address.
var ErrUnreachable = errors.New("admin: node is not reachable")

// answerMax bounds what a client reads of an answer, in bytes.
const answerMax = 64 << 20

// Client speaks to the admin API of one node. Its methods return *Error for what the node refused, and ErrUnreachable
// when it did not answer.
type Client struct {
	base  string
	token string
	http  *http.Client
}

// NewClient is a client of the node whose API is at base, such as http://127.0.0.1:3903.
func NewClient(base, token string) *Client {
	return &Client{base: base, token: token, http: &http.Client{Timeout: 2 * time.Minute}}
}

// Base is the address that the client speaks to.
func (c *Client) Base() string { return c.base }

// call does one request. in is sent as JSON unless it is nil; out is filled from the answer unless it is nil.
func (c *Client) call(ctx context.Context, method, path string, query url.Values, in, out any) error {
	resp, err := c.do(ctx, c.http, method, path, query, in)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	raw, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	if err != nil {
		return fmt.Errorf("read the answer of %s: %w", c.base, err)
	}
	if resp.StatusCode >= 300 {
		return answered(resp, raw)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(raw, out)
}

// download writes an answer that may be long to w.
func (c *Client) download(ctx context.Context, path string, w io.Writer) error {
	resp, err := c.do(ctx, &http.Client{}, http.MethodGet, path, nil, nil)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode >= 300 {
		raw, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
		return errors.Join(err, answered(resp, raw))
	}
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("read the answer of %s, which is not complete: %w", c.base, err)
	}
	return nil
}

func (c *Client) do(
	ctx context.Context, client *http.Client, method, path string, query url.Values, in any,
) (*http.Response, error) {
	var body io.Reader
	if in != nil {
		raw, err := json.Marshal(in)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(raw)
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return resp, nil
}

func answered(resp *http.Response, raw []byte) error {
	e := &Error{}
	if err := json.Unmarshal(raw, e); err != nil || e.Code == "" {
		return fmt.Errorf("%s answered %s, which is no answer of grange", resp.Request.URL.Host, resp.Status)
	}
	return e
}

// Status asks how the node is.
func (c *Client) Status(ctx context.Context) (s Status, err error) {
	err = c.call(ctx, http.MethodGet, "/v1/status", nil, nil, &s)
	if s.Whole != nil && s.Whole.Hints == nil {
		s.Whole.Hints = s.Whole.Owed
	}
	return s, err
}

// CreateAccount makes an account.
func (c *Client) CreateAccount(ctx context.Context, n NewAccount) (a Account, err error) {
	return a, c.call(ctx, http.MethodPost, "/v1/accounts", nil, n, &a)
}

// Account looks up an account by name or canonical id.
func (c *Client) Account(ctx context.Context, account string) (a Account, err error) {
	return a, c.call(ctx, http.MethodGet, "/v1/accounts/"+url.PathEscape(account), nil, nil, &a)
}

// Accounts lists all accounts.
func (c *Client) Accounts(ctx context.Context) ([]Account, error) {
	return pages(func(after string) ([]Account, string, error) {
		var l AccountList
		err := c.call(ctx, http.MethodGet, "/v1/accounts", url.Values{"after": {after}}, nil, &l)
		return l.Accounts, l.Next, err
	})
}

// ChangeAccount changes an account.
func (c *Client) ChangeAccount(ctx context.Context, account string, ch AccountChange) (a Account, err error) {
	return a, c.call(ctx, http.MethodPatch, "/v1/accounts/"+url.PathEscape(account), nil, ch, &a)
}

// DeleteAccount deletes an account that has neither buckets, keys nor users.
func (c *Client) DeleteAccount(ctx context.Context, account string) error {
	return c.call(ctx, http.MethodDelete, "/v1/accounts/"+url.PathEscape(account), nil, nil, nil)
}

func userPath(account, user string) string {
	return "/v1/accounts/" + url.PathEscape(account) + "/users/" + url.PathEscape(user)
}

func userPolicyPath(account, user, policy string) string {
	return userPath(account, user) + "/policies/" + url.PathEscape(policy)
}

// CreateUser makes a user of an account.
func (c *Client) CreateUser(ctx context.Context, account string, n NewUser) (u User, err error) {
	return u, c.call(ctx, http.MethodPost, "/v1/accounts/"+url.PathEscape(account)+"/users", nil, n, &u)
}

// User looks up a user with its keys.
func (c *Client) User(ctx context.Context, account, user string) (u User, err error) {
	return u, c.call(ctx, http.MethodGet, userPath(account, user), nil, nil, &u)
}

// Users lists the users of an account.
func (c *Client) Users(ctx context.Context, account string) ([]User, error) {
	return pages(func(after string) ([]User, string, error) {
		var l UserList
		err := c.call(ctx, http.MethodGet, "/v1/accounts/"+url.PathEscape(account)+"/users", url.Values{"after": {after}},
			nil, &l)
		return l.Users, l.Next, err
	})
}

// DeleteUser deletes a user that has no keys.
func (c *Client) DeleteUser(ctx context.Context, account, user string) error {
	return c.call(ctx, http.MethodDelete, userPath(account, user), nil, nil, nil)
}

// PutUserPolicy sets a policy of a user.
func (c *Client) PutUserPolicy(
	ctx context.Context, account, user, policy string, document json.RawMessage,
) (u User, err error) {
	return u, c.call(ctx, http.MethodPut, userPolicyPath(account, user, policy), nil, document, &u)
}

// UserPolicy looks up a policy of a user.
func (c *Client) UserPolicy(ctx context.Context, account, user, policy string) (document json.RawMessage, err error) {
	return document, c.call(ctx, http.MethodGet, userPolicyPath(account, user, policy), nil, nil, &document)
}

// DeleteUserPolicy deletes a policy of a user.
func (c *Client) DeleteUserPolicy(ctx context.Context, account, user, policy string) error {
	return c.call(ctx, http.MethodDelete, userPolicyPath(account, user, policy), nil, nil, nil)
}

// CreateKey makes a key; the answer has its secret.
func (c *Client) CreateKey(ctx context.Context, n NewKey) (k Key, err error) {
	return k, c.call(ctx, http.MethodPost, "/v1/keys", nil, n, &k)
}

// ImportKey takes over a key that was made elsewhere.
func (c *Client) ImportKey(ctx context.Context, n NewKey) (k Key, err error) {
	return k, c.call(ctx, http.MethodPost, "/v1/keys/import", nil, n, &k)
}

// Key looks up a key, with its secret if that is wanted.
func (c *Client) Key(ctx context.Context, key string, secret bool) (k Key, err error) {
	return k, c.call(ctx, http.MethodGet, "/v1/keys/"+url.PathEscape(key),
		url.Values{"secret": {strconv.FormatBool(secret)}}, nil, &k)
}

// Keys lists the keys of an account, or all when it is empty.
func (c *Client) Keys(ctx context.Context, account string) ([]Key, error) {
	return pages(func(after string) ([]Key, string, error) {
		var l KeyList
		err := c.call(ctx, http.MethodGet, "/v1/keys", url.Values{"account": {account}, "after": {after}}, nil, &l)
		return l.Keys, l.Next, err
	})
}

// ChangeKey changes a key; the answer has the secret if it was changed.
func (c *Client) ChangeKey(ctx context.Context, key string, ch KeyChange) (k Key, err error) {
	return k, c.call(ctx, http.MethodPatch, "/v1/keys/"+url.PathEscape(key), nil, ch, &k)
}

// DeleteKey deletes a key; its grants on buckets go with it.
func (c *Client) DeleteKey(ctx context.Context, key string) error {
	return c.call(ctx, http.MethodDelete, "/v1/keys/"+url.PathEscape(key), nil, nil, nil)
}

// CreateBucket makes a bucket.
func (c *Client) CreateBucket(ctx context.Context, n NewBucket) (b Bucket, err error) {
	return b, c.call(ctx, http.MethodPost, "/v1/buckets", nil, n, &b)
}

// Bucket looks up a bucket with its counts.
func (c *Client) Bucket(ctx context.Context, name string) (b Bucket, err error) {
	return b, c.call(ctx, http.MethodGet, "/v1/buckets/"+url.PathEscape(name), nil, nil, &b)
}

// Buckets lists the buckets of an account, or all when it is empty.
func (c *Client) Buckets(ctx context.Context, account string) ([]Bucket, error) {
	return pages(func(after string) ([]Bucket, string, error) {
		var l BucketList
		err := c.call(ctx, http.MethodGet, "/v1/buckets", url.Values{"account": {account}, "after": {after}}, nil, &l)
		return l.Buckets, l.Next, err
	})
}

// DeleteBucket deletes an empty bucket.
func (c *Client) DeleteBucket(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, "/v1/buckets/"+url.PathEscape(name), nil, nil, nil)
}

// EraseBucket deletes the bucket of a mailbox with all that is in it.
func (c *Client) EraseBucket(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, "/v1/buckets/"+url.PathEscape(name)+"/mailbox", nil, nil, nil)
}

// Grant gives a key rights on a bucket, beside those that it has.
func (c *Client) Grant(ctx context.Context, bucket, key string, rights []Right) (b Bucket, err error) {
	return b, c.call(ctx, http.MethodPost, grantPath(bucket, key), nil, GrantChange{rights}, &b)
}

// Revoke takes rights on a bucket away from a key.
func (c *Client) Revoke(ctx context.Context, bucket, key string, rights []Right) (b Bucket, err error) {
	return b, c.call(ctx, http.MethodDelete, grantPath(bucket, key), url.Values{"rights": {joinRights(rights)}}, nil, &b)
}

func grantPath(bucket, key string) string {
	return "/v1/buckets/" + url.PathEscape(bucket) + "/grants/" + url.PathEscape(key)
}

// ChooseCopies says how many copies the content of a bucket is to have; 0: as many as the cluster keeps.
func (c *Client) ChooseCopies(ctx context.Context, bucket string, copies int) (b Bucket, err error) {
	return b, c.call(ctx, http.MethodPut, "/v1/buckets/"+url.PathEscape(bucket)+"/copies", nil,
		ChosenCopies{Copies: copies}, &b)
}

// SetQuota limits a bucket.
func (c *Client) SetQuota(ctx context.Context, bucket string, q Quota) (b Bucket, err error) {
	return b, c.call(ctx, http.MethodPut, "/v1/buckets/"+url.PathEscape(bucket)+"/quota", nil, q, &b)
}

// Workers lists the workers of the node.
func (c *Client) Workers(ctx context.Context) ([]Worker, error) {
	var l WorkerList
	err := c.call(ctx, http.MethodGet, "/v1/workers", nil, nil, &l)
	return l.Workers, err
}

// WorkerAction is what a worker can be told.
type WorkerAction string

// The actions.
const (
	PauseWorker  WorkerAction = "pause"  // rest until it is resumed, across restarts
	ResumeWorker WorkerAction = "resume" // go on
	RunWorker    WorkerAction = "run"    // begin now instead of when it is due
)

// TellWorker tells a worker what to do.
func (c *Client) TellWorker(ctx context.Context, name string, a WorkerAction) (w Worker, err error) {
	return w, c.call(ctx, http.MethodPost, "/v1/workers/"+url.PathEscape(name)+"/"+string(a), nil, nil, &w)
}

// ChangeWorker changes the settings of a worker.
func (c *Client) ChangeWorker(ctx context.Context, name string, ch WorkerChange) (w Worker, err error) {
	return w, c.call(ctx, http.MethodPatch, "/v1/workers/"+url.PathEscape(name), nil, ch, &w)
}

// Nodes lists the members of the cluster, by zone and id.
func (c *Client) Nodes(ctx context.Context) ([]NodeInfo, error) {
	l, err := c.Machines(ctx)
	return l.Nodes, err
}

// Machines lists the members of the cluster, and those that wait to be accepted.
func (c *Client) Machines(ctx context.Context) (l NodeList, err error) {
	return l, c.call(ctx, http.MethodGet, "/v1/nodes", nil, nil, &l)
}

// Accept makes a machine that waits a member.
func (c *Client) Accept(ctx context.Context, node string) (w WaitingNode, err error) {
	return w, c.call(ctx, http.MethodPost, "/v1/nodes/"+url.PathEscape(node)+"/accept", nil, nil, &w)
}

// Block shuts a node out at once and for ever.
func (c *Client) Block(ctx context.Context, node string) (b Blocked, err error) {
	return b, c.call(ctx, http.MethodPost, "/v1/nodes/"+url.PathEscape(node)+"/block", nil, nil, &b)
}

// Invite makes a token with which one machine may join.
func (c *Client) Invite(ctx context.Context, o InviteOptions) (i Invitation, err error) {
	return i, c.call(ctx, http.MethodPost, "/v1/invitations", nil, NewInvitation{
		ValidForSeconds: o.ValidFor.Seconds(),
		Accept:          o.Accept,
	}, &i)
}

// Connect tells the node that a member is at an address.
func (c *Client) Connect(ctx context.Context, address string) (found Connection, err error) {
	return found, c.call(ctx, http.MethodPost, "/v1/connections", nil, NewConnection{Address: address}, &found)
}

// Rename gives a node another name.
func (c *Client) Rename(ctx context.Context, node, name string) (n NodeInfo, err error) {
	return n, c.call(ctx, http.MethodPatch, "/v1/nodes/"+url.PathEscape(node), nil, NodeChange{Name: name}, &n)
}

// Forget expels a node that holds nothing.
func (c *Client) Forget(ctx context.Context, node string) error {
	return c.call(ctx, http.MethodDelete, "/v1/nodes/"+url.PathEscape(node), nil, nil, nil)
}

// Links tells how the lines from the node to the others are.
func (c *Client) Links(ctx context.Context) ([]Link, error) {
	var l LinkList
	err := c.call(ctx, http.MethodGet, "/v1/links", nil, nil, &l)
	return l.Links, err
}

// Layout tells which node holds what, and what is staged.
func (c *Client) Layout(ctx context.Context) (l LayoutView, err error) {
	return l, c.call(ctx, http.MethodGet, "/v1/layout", nil, nil, &l)
}

// Assign stages a change of a node's place.
func (c *Client) Assign(ctx context.Context, o AssignOptions) (n NodeInfo, err error) {
	return n, c.call(ctx, http.MethodPatch, "/v1/layout/nodes/"+url.PathEscape(o.Node), nil, o, &n)
}

// StageCopies stages how many copies of each block there are to be.
func (c *Client) StageCopies(ctx context.Context, copies int) (l LayoutView, err error) {
	return l, c.call(ctx, http.MethodPut, "/v1/layout/copies", nil, StagedCopies{Copies: copies}, &l)
}

// Apply makes what is staged hold.
func (c *Client) Apply(ctx context.Context, o ApplyOptions) (l LayoutView, err error) {
	return l, c.call(ctx, http.MethodPost, "/v1/layout/apply", nil, o, &l)
}

// Revert drops what is staged.
func (c *Client) Revert(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/layout/revert", nil, nil, nil)
}

// Upgrade tells how far the cluster is on its way to a newer program.
func (c *Client) Upgrade(ctx context.Context) (u Upgrade, err error) {
	return u, c.call(ctx, http.MethodGet, "/v1/upgrade", nil, nil, &u)
}

// FinishUpgrade lets the cluster write what only the new program reads.
func (c *Client) FinishUpgrade(ctx context.Context, o FinishUpgradeOptions) (u Upgrade, err error) {
	return u, c.call(ctx, http.MethodPost, "/v1/upgrade/finish", nil, o, &u)
}

// Recovery tells what is left of a cluster that has lost its majority.
func (c *Client) Recovery(ctx context.Context) (r Recovery, err error) {
	return r, c.call(ctx, http.MethodGet, "/v1/recovery", nil, nil, &r)
}

// Recover goes on without nodes that are lost for good.
func (c *Client) Recover(ctx context.Context, lost []string) (r Recovery, err error) {
	return r, c.call(ctx, http.MethodPost, "/v1/recovery", nil, RecoverRequest{Lost: lost}, &r)
}

// ReadStale lets the node answer reads from what it has while there is no majority.
func (c *Client) ReadStale(ctx context.Context, on bool) error {
	return c.call(ctx, http.MethodPut, "/v1/recovery/reads", nil, StaleReads{On: on}, nil)
}

// DrainDisk lets a disk of the node give its blocks to the others, or ends that.
func (c *Client) DrainDisk(ctx context.Context, disk string, on bool) (d Disk, err error) {
	return d, c.call(ctx, http.MethodPost, "/v1/disks/drain", nil, DrainRequest{Disk: disk, On: on}, &d)
}

// before is a name that stands in the order of names a little before all that begin with some text.
func before(beginning string) string {
	if beginning == "" {
		return ""
	}
	last := len(beginning) - 1
	return beginning[:last] + string(rune(beginning[last]-1)) + "~"
}

// someMax is how many names are looked at when somebody types the beginning of one.
const someMax = "200"

// AccountsFrom lists some accounts, from those on whose names begin with a text.
func (c *Client) AccountsFrom(ctx context.Context, beginning string) ([]Account, error) {
	var l AccountList
	err := c.call(ctx, http.MethodGet, "/v1/accounts", url.Values{"after": {before(beginning)}, "max": {someMax}}, nil,
		&l)
	return l.Accounts, err
}

// BucketsFrom lists some buckets, from those on whose names begin with a text.
func (c *Client) BucketsFrom(ctx context.Context, beginning string) ([]Bucket, error) {
	var l BucketList
	err := c.call(ctx, http.MethodGet, "/v1/buckets", url.Values{"after": {before(beginning)}, "max": {someMax}}, nil,
		&l)
	return l.Buckets, err
}

// KeysFrom lists some keys, from those on whose ids begin with a text.
func (c *Client) KeysFrom(ctx context.Context, beginning string) ([]Key, error) {
	var l KeyList
	err := c.call(ctx, http.MethodGet, "/v1/keys", url.Values{"after": {before(beginning)}, "max": {someMax}}, nil, &l)
	return l.Keys, err
}

// pages gathers all pages of a list.
func pages[T any](next func(after string) ([]T, string, error)) (all []T, err error) {
	for after := ""; ; {
		page, more, err := next(after)
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
		if more == "" {
			return all, nil
		}
		after = more
	}
}
