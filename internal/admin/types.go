package admin

import (
	"time"
)

// DrainRequest is the body of POST /v1/disks/drain.
type DrainRequest struct {
	Disk string `json:"disk"` // id or path
	On   bool   `json:"on"`
}

// Account owns buckets and keys.
type Account struct {
	ID          string    `json:"id"` // S3's canonical id
	Name        string    `json:"name"`
	Description string    `json:"description,omitempty"`
	Created     time.Time `json:"created"`
	// NewBuckets is how open the account's buckets are when they are made: "open" or "closed"; empty: as the settings of
	// the nodes say.
	NewBuckets string `json:"new_buckets,omitempty"`
	// BytesMax is how much all its buckets may hold together; 0: no limit.
	BytesMax int64 `json:"bytes_max,omitempty"`
	// Closed: whoever had it has left, or is kept out. Nothing signs for it, and nobody changes what it has.
	Closed bool `json:"closed,omitempty"`
}

// AccountList is a page of accounts, by name.
type AccountList struct {
	Accounts []Account `json:"accounts"`
	Next     string    `json:"next,omitempty"` // the "after" of the next page; empty on the last
}

// NewAccount is the body of POST /v1/accounts.
type NewAccount struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
}

// AccountChange is the body of PATCH /v1/accounts/{account}; what is absent stays.
type AccountChange struct {
	Name        *string `json:"name,omitempty"`
	Description *string `json:"description,omitempty"`
	NewBuckets  *string `json:"new_buckets,omitempty"` // "open", "closed", or "" for what the settings of the nodes say
	BytesMax    *int64  `json:"bytes_max,omitempty"`   // 0: no limit
}

// User is a person or a program within an account. What its keys may do stands in its policies.
type User struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	ARN      string    `json:"arn"`     // by which a bucket's policy names it
	Account  string    `json:"account"` // name
	Created  time.Time `json:"created"`
	Policies []string  `json:"policies"`       // names
	Keys     []string  `json:"keys,omitempty"` // ids; not in lists
}

// UserList is a page of the users of an account, by name.
type UserList struct {
	Users []User `json:"users"`
	Next  string `json:"next,omitempty"`
}

// NewUser is the body of POST /v1/accounts/{account}/users.
type NewUser struct {
	Name string `json:"name"`
}

// Right is what a key may do with a bucket.
type Right string

// The rights; they add up.
const (
	ReadRight  Right = "read"  // read and list objects
	WriteRight Right = "write" // write and delete objects
	OwnerRight Right = "owner" // change and delete the bucket and its configuration
)

// Grant gives rights on one bucket.
type Grant struct {
	Bucket string  `json:"bucket"` // its name
	Rights []Right `json:"rights"`
}

// Key is an access key.
type Key struct {
	ID        string `json:"id"`
	Secret    string `json:"secret,omitempty"` // only when it was made just now, or was asked for
	Name      string `json:"name"`
	Account   string `json:"account"` // name
	AccountID string `json:"account_id"`
	// of the account, whose policies say what the key may do; empty: the key is the account's own
	User          string     `json:"user,omitempty"`
	Created       time.Time  `json:"created"`
	Expires       *time.Time `json:"expires,omitempty"`
	Disabled      bool       `json:"disabled"`
	CreateBuckets bool       `json:"create_buckets"`
	// Narrowed keys have rights on the buckets in Scope only; others have all rights on the buckets of their account.
	Narrowed bool    `json:"narrowed"`
	Scope    []Grant `json:"scope,omitempty"`
}

// KeyList is a page of keys, by id.
type KeyList struct {
	Keys []Key  `json:"keys"`
	Next string `json:"next,omitempty"`
}

// NewKey is the body of POST /v1/keys, and with ID and Secret of POST /v1/keys/import.
type NewKey struct {
	ID      string `json:"id,omitempty"`
	Secret  string `json:"secret,omitempty"`
	Name    string `json:"name,omitempty"`
	Account string `json:"account,omitempty"` // name; made if there is none; empty: one of the key's name
	// of the account, whose key it is to be; then nothing below but Expires is for it
	User          string     `json:"user,omitempty"`
	Expires       *time.Time `json:"expires,omitempty"`
	CreateBuckets bool       `json:"create_buckets"`
	// only the buckets in Scope, and those that the key makes; implied by a Scope
	Narrowed bool    `json:"narrowed,omitempty"`
	Scope    []Grant `json:"scope,omitempty"`
}

// KeyChange is the body of PATCH /v1/keys/{key}; what is absent stays.
type KeyChange struct {
	Name          *string    `json:"name,omitempty"`
	Disabled      *bool      `json:"disabled,omitempty"`
	Expires       *time.Time `json:"expires,omitempty"` // the zero time: never
	CreateBuckets *bool      `json:"create_buckets,omitempty"`
	Narrowed      *bool      `json:"narrowed,omitempty"` // false drops the scope
	Scope         *[]Grant   `json:"scope,omitempty"`    // replaces the scope, and narrows the key
	RotateSecret  bool       `json:"rotate_secret,omitempty"`
}

// Bucket is a bucket with its exact counts; sizes are in bytes.
type Bucket struct {
	ID          uint64     `json:"id"`
	Name        string     `json:"name"`
	Account     string     `json:"account"` // name
	Created     time.Time  `json:"created"`
	Region      string     `json:"region,omitempty"`
	Grants      []KeyGrant `json:"grants,omitempty"`
	Quota       Quota      `json:"quota"`
	Copies      Copies     `json:"copies"`
	Objects     int64      `json:"objects"`
	Versions    int64      `json:"versions"`
	Bytes       int64      `json:"bytes"` // of all versions
	Uploads     int64      `json:"uploads"`
	UploadBytes int64      `json:"upload_bytes"`
}

// KeyGrant gives a key of another account rights on the bucket.
type KeyGrant struct {
	Key    string  `json:"key"`
	Rights []Right `json:"rights"`
}

// Copies is how many copies each block of a bucket has, in distinct zones.
type Copies struct {
	Number int  `json:"number"` // that there are to be, with the zones that store content
	Wanted int  `json:"wanted"` // as soon as there are zones enough
	Chosen bool `json:"chosen"` // for this bucket; false: as many as the cluster keeps
	Proven bool `json:"proven"` // by a comparison; false: some may still be on their way
}

// ChosenCopies is the body of PUT /v1/buckets/{bucket}/copies.
type ChosenCopies struct {
	Copies int `json:"copies"` // 2 or more; 0: as many as the cluster keeps
}

// Quota limits a bucket; 0 is no limit.
type Quota struct {
	Bytes   int64 `json:"bytes"`
	Objects int64 `json:"objects"`
}

// BucketList is a page of buckets, by name.
type BucketList struct {
	Buckets []Bucket `json:"buckets"`
	Next    string   `json:"next,omitempty"`
}

// NewBucket is the body of POST /v1/buckets.
type NewBucket struct {
	Name    string `json:"name"`
	Account string `json:"account"` // name of the owner
}

// GrantChange is the body of POST /v1/buckets/{bucket}/grants/{key}: the rights that the key gets beside those it has.
type GrantChange struct {
	Rights []Right `json:"rights"`
}

// Worker is a background worker of the node.
type Worker struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	State       string `json:"state"`             // idle, busy, throttled, paused or failed
	Pausing     bool   `json:"pausing,omitempty"` // it will be paused after the step that it is in
	Done        int64  `json:"done,omitempty"`    // of the present round
	Total       int64  `json:"total,omitempty"`   // of the present round; 0: not known
	// RemainingSeconds is how long the round will take at its present pace; 0: not known.
	RemainingSeconds float64    `json:"remaining_seconds,omitempty"`
	Steps            uint64     `json:"steps"`    // since the start
	Failures         uint64     `json:"failures"` // since the start
	LastError        string     `json:"last_error,omitempty"`
	LastErrorAt      *time.Time `json:"last_error_at,omitempty"`
	LastStep         *time.Time `json:"last_step,omitempty"`
	NextStep         *time.Time `json:"next_step,omitempty"`
	// Tranquility is how long the worker rests after each step, relative to how long the step took.
	Tranquility float64 `json:"tranquility"`
}

// WorkerList is all workers, by name.
type WorkerList struct {
	Workers []Worker `json:"workers"`
}

// WorkerChange is the body of PATCH /v1/workers/{worker}; what is absent stays.
type WorkerChange struct {
	Tranquility *float64 `json:"tranquility,omitempty"`
}

// Health is the answer of GET /health.
type Health struct {
	Status string `json:"status"`           // "ok", or "read-only" while writes are refused
	Reason string `json:"reason,omitempty"` // why not all is well
}
