package admin

import "time"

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
