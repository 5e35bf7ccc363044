package admin

import "time"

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
	// FileIDs says that the bucket is a member's folder whose files and subfolders have lasting ids.
	FileIDs bool `json:"file_ids,omitempty"`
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
	// ManagersOnly keeps a group's bucket from the group's members. By default they may read and write.
	ManagersOnly bool `json:"managers_only,omitempty"`
}

// GrantChange is the body of POST /v1/buckets/{bucket}/grants/{key}: the rights that the key gets beside those it has.
type GrantChange struct {
	Rights []Right `json:"rights"`
}
