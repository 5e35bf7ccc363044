package admin

import "time"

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
	// Lapsed keys are refused because whoever made them lacks the rights for that now. Lists do not tell it.
	Lapsed bool `json:"lapsed,omitempty"`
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
