package catalog

import (
	"errors"
	"time"

	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
)

var (
	// ErrNotFound reports that the bucket, account, key or node does not exist.
	ErrNotFound = errors.New("catalog: not found")
	// ErrExists reports that the name is taken.
	ErrExists = errors.New("catalog: name is taken")
	// ErrInUse reports that the thing is still needed by others, named in the message.
	ErrInUse = errors.New("catalog: still in use")
	// ErrInvalid reports a value that is not allowed; the message says which and what would be.
	ErrInvalid = errors.New("catalog: invalid")
	// ErrLimit reports that there is no room for one more; the message says of what.
	ErrLimit = errors.New("catalog: limit reached")
	// ErrConflict reports that the thing changed since it was read: read it again and retry.
	ErrConflict = errors.New("catalog: changed meanwhile")
	// ErrCorrupt reports a stored record or a command that cannot be read.
	ErrCorrupt = errors.New("catalog: corrupt record")
	// ErrNewer reports a record or a command of a newer program: this one must be upgraded.
	ErrNewer = errors.New("catalog: written by a newer program")
)

// Account owns buckets. Keys act for an account.
type Account struct {
	ID          id.Account // the canonical id that S3 shows
	Name        string     // unique; S3's DisplayName
	Created     time.Time
	Description string
	// Closed: nothing signs for the account any more, and nobody changes what it has.
	Closed bool
	// BytesMax is how much all its buckets may hold together; 0: no limit.
	BytesMax int64
}

// AccessKey lets a program act for an account.
type AccessKey struct {
	ID            string // as clients send it; any text of 3 to 128 printable characters without '/' or spaces
	Secret        string
	Name          string
	Account       id.Account
	Created       time.Time
	Expires       time.Time // zero: never
	Disabled      bool
	CreateBuckets bool // may create buckets
	// Narrowed keys have of their account's buckets only those in Scope, which may be none; other keys have them all.
	// A key with a Scope is always narrowed, and deleting the last bucket of a Scope does not widen the key.
	Narrowed bool
	// Scope lists the buckets of a narrowed key, in the order of their ids.
	Scope []Grant
	// User is the name of the account's user whose key it is. Such a key may do what the user's policies say: it is never
	// narrowed, and neither scopes nor grants are for it. Empty: the key is the account's own.
	User string
	// AccountClosed is that of the account. It is known for single keys only, not in lists.
	AccountClosed bool
	// IssuerLapsed: whoever made the key lacks the rights for it now. It is known for single keys only; see SetKeyCheck.
	IssuerLapsed bool
}

// User is a person or a program within an account.
type User struct {
	ID      string // never given twice: a later user of the same name has another one
	Name    string // unique within the account
	Account id.Account
	Created time.Time
	// Policies say what the user's keys may do, by name, as they were stored; all together have at most PoliciesMax
	// bytes.
	Policies []UserPolicy
}

// UserPolicy is a policy that stands with its user.
type UserPolicy struct {
	Name     string
	Document []byte
}

// Rights are what a key may do with a bucket; they add up.
type Rights uint8

const (
	// Read allows reading and listing.
	Read Rights = 1 << iota
	// Write allows writing and deleting objects.
	Write
	// Owner allows changing and deleting the bucket and its configuration.
	Owner

	// AllRights is what an account has on its own buckets.
	AllRights = Read | Write | Owner
)

// Grant gives rights on one bucket.
type Grant struct {
	Bucket id.Bucket
	Rights Rights
}

// Bucket is a name for a set of objects.
type Bucket struct {
	ID      id.Bucket
	Name    string
	Account id.Account
	Created time.Time
	Region  string // the LocationConstraint it was created with
	// Ranges say which index group holds which keys: at least one, in order, the first from "".
	Ranges []KeyRange
	// Grants give rights to keys of other accounts, in the order of the access key ids.
	Grants []KeyGrant
	// Aliases are the bucket's further names, by key and then by name.
	Aliases []Alias
	// Config holds the documents of the bucket's sub-resources ("versioning", "policy", …) by name, as they were stored.
	// It is nil in lists.
	Config map[string][]byte
	// AccountClosed and AccountBytesMax are those of the account; zero in lists.
	AccountClosed   bool
	AccountBytesMax int64
	// Generation is the cluster's history generation; zero in lists.
	Generation Generation
	Limits     Limits
	// Copies is how many of each block were chosen for this bucket; 0: none were, and there are as many as the
	// cluster keeps. The layout says how many there are.
	Copies int
}

// Group is the index group that holds the key.
func (b *Bucket) Group(key string) id.Group {
	g := b.Ranges[0].Group
	for _, r := range b.Ranges[1:] {
		if key < r.From {
			break
		}
		g = r.Group
	}
	return g
}

// KeyRange assigns the keys from From (inclusive) up to the next range to a group.
type KeyRange struct {
	From  string
	Group id.Group
}

// KeyGrant gives a key of another account rights on the bucket.
type KeyGrant struct {
	AccessKeyID string
	Rights      Rights
}

// Limits are the quota of a bucket; zero means none.
type Limits struct {
	Bytes   int64
	Objects int64
}

// Node is a member of the cluster.
type Node struct {
	ID       id.Node
	Name     string // for people, unique; empty while the cluster has format 1. Only NameNode changes it
	Zone     string
	Capacity int64 // bytes for blocks; 0: gateway
	Witness  bool
	Address  string   // host:port of its RPC listener, as it was last told
	Disks    []string // UUIDs of its data directories
	Version  string   // of its program
	Format   uint32   // the newest format that it can read
	// Proposed is the role that the node is to have with the next layout; nil when it stays as it is.
	Proposed *layout.Role
}

// Role is the present one.
func (n Node) Role() layout.Role {
	return layout.Role{Zone: n.Zone, Capacity: n.Capacity, Witness: n.Witness}
}

// Group is a consensus group and its members.
type Group struct {
	ID      id.Group
	Members []Member
}

// Member is one replica of a group.
type Member struct {
	Replica id.Replica
	Node    id.Node
	Learner bool
}

// Cluster is what holds for the whole cluster.
type Cluster struct {
	ID         [16]byte
	Created    time.Time
	Format     uint32 // of stored and sent data; only ratchets up
	Epoch      uint64 // of the layout
	Partitions int    // of the block space, a power of two
	Copies     int    // of a block, in distinct zones
	// StagedCopies replaces Copies with the next layout; 0: they stay.
	StagedCopies int
}

// Layout says which nodes hold the copies of each partition of the block space.
type Layout struct {
	Epoch   uint64
	Created time.Time
	Copies  int // the most that the blocks of any bucket have
	// Partitions holds the nodes of each partition: Copies of them, in distinct zones; none while no node stores
	// blocks. What has fewer copies is at the first ones.
	Partitions [][]id.Node
	// Usual is how many copies there are where no number was chosen; 0: Copies.
	Usual int
	// Chosen are the numbers that were chosen for single buckets, in the order of their ids. There may be fewer nodes
	// than that.
	Chosen []BucketCopies
	// Former are those who held partitions before and may still have the only copy of a block there, by id.
	Former []Former
	// Proven are the holders that have all blocks which this layout gives them: each found that by a comparison with the
	// index that began when no block could be named any more that was placed by an older layout. By id.
	Proven []id.Node
}

// Setting is a named value that holds for the whole cluster.
type Setting struct {
	Name     string
	Value    []byte
	Revision uint64 // grows with each change, over deletions too
}
