// Package acl holds access control lists of buckets and objects: what they say, the canned ones, and their stored form
// (S3: "Access control list (ACL) overview").
//
// A [List] gives permissions to accounts and to groups. The owner of a bucket or object is not part of its list: who
// that is stands with the bucket or object itself. Everything here is a plain value; the package keeps no state.
//
// # Format
//
// A stored list is the format byte 1 and a List message of aclpb. No bytes at all are the list of somebody who never
// said anything: the owner has full control, and nobody else has anything ([Private]).
package acl

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"grange/internal/lib/id"
	"grange/internal/store/access/acl/aclpb"
)

// GrantsMax is how many grants a list may have (S3: "An ACL can have up to 100 grants").
const GrantsMax = 100

var (
	// ErrCorrupt reports stored bytes that are no list.
	ErrCorrupt = errors.New("acl: corrupt list")
	// ErrNewer reports a list that a newer program wrote: this one must be upgraded.
	ErrNewer = errors.New("acl: written by a newer program")
)

// Permission is what a grant gives. FullControl is all of the others.
type Permission uint8

const (
	// Read allows to list a bucket, or to read an object.
	Read Permission = iota + 1
	// Write allows to put objects into a bucket; of an object it means nothing.
	Write
	// ReadACP allows to read the list.
	ReadACP
	// WriteACP allows to replace the list.
	WriteACP
	// FullControl allows all of these.
	FullControl
)

var permissionNames = [...]string{
	Read: "READ", Write: "WRITE", ReadACP: "READ_ACP", WriteACP: "WRITE_ACP", FullControl: "FULL_CONTROL",
}

// String is the name of S3.
func (p Permission) String() string {
	if int(p) < len(permissionNames) {
		return permissionNames[p]
	}
	return fmt.Sprintf("permission %d", uint8(p))
}

// ParsePermission reads the name of S3; false if there is none such.
func ParsePermission(name string) (Permission, bool) {
	i := slices.Index(permissionNames[:], name)
	return Permission(max(i, 0)), i > 0
}

// Kind is who a grant is for.
type Kind uint8

const (
	// Account is one account.
	Account Kind = iota + 1
	// AllUsers is everyone, also without a key.
	AllUsers
	// AuthenticatedUsers is everyone with a key, of whichever account.
	AuthenticatedUsers
	// LogDelivery is the group that writes access logs, of which nobody is a member here.
	LogDelivery
)

// groupURIs are the names of S3 for the groups.
var groupURIs = map[Kind]string{
	AllUsers:           "http://acs.amazonaws.com/groups/global/AllUsers",
	AuthenticatedUsers: "http://acs.amazonaws.com/groups/global/AuthenticatedUsers",
	LogDelivery:        "http://acs.amazonaws.com/groups/s3/LogDelivery",
}

// Grantee is who is given something.
type Grantee struct {
	Kind    Kind
	Account id.Account // of Kind Account
}

// URI is the name of S3 for a group; "" for an account.
func (g Grantee) URI() string { return groupURIs[g.Kind] }

// ParseGroup reads the name of S3 for a group; false if there is none such.
func ParseGroup(uri string) (Grantee, bool) {
	for kind, name := range groupURIs {
		if name == uri {
			return Grantee{Kind: kind}, true
		}
	}
	return Grantee{}, false
}

// Grant gives a permission to a grantee.
type Grant struct {
	Grantee    Grantee
	Permission Permission
}

// List is an access control list.
type List []Grant

// Private is the list that gives the owner full control and nobody else anything.
func Private(owner id.Account) List {
	return List{{Grantee{Kind: Account, Account: owner}, FullControl}}
}

// Who asks for something.
type Who struct {
	Anonymous bool
	Account   id.Account // unless Anonymous
	// Whole says that the one who asks may do all that the account may: a grant to the account is none to a key that was
	// narrowed.
	Whole bool
}

// Allows tells whether the list gives the permission to the one who asks. With ignorePublic what it gives to AllUsers
// and AuthenticatedUsers does not count (S3: IgnorePublicAcls).
func (l List) Allows(who Who, p Permission, ignorePublic bool) bool {
	return slices.ContainsFunc(l, func(g Grant) bool {
		if g.Permission != p && g.Permission != FullControl {
			return false
		}
		switch g.Grantee.Kind {
		case Account:
			return !who.Anonymous && who.Whole && g.Grantee.Account == who.Account
		case AllUsers:
			return !ignorePublic
		case AuthenticatedUsers:
			return !ignorePublic && !who.Anonymous
		default:
			return false
		}
	})
}

// Public tells whether the list gives anything to AllUsers or AuthenticatedUsers (S3: "Blocking public access", the
// meaning of public).
func (l List) Public() bool {
	return slices.ContainsFunc(l, func(g Grant) bool {
		return g.Grantee.Kind == AllUsers ||
			g.Grantee.Kind == AuthenticatedUsers
	})
}

// Only tells whether the list gives nothing to anybody but the account.
func (l List) Only(account id.Account) bool {
	return !slices.ContainsFunc(l, func(g Grant) bool { return g.Grantee != Grantee{Kind: Account, Account: account} })
}

// Names of the canned lists.
const (
	PrivateName           = "private"
	BucketOwnerReadName   = "bucket-owner-read"
	BucketOwnerFullName   = "bucket-owner-full-control"
	publicReadName        = "public-read"
	publicReadWriteName   = "public-read-write"
	authenticatedReadName = "authenticated-read"
	awsExecReadName       = "aws-exec-read"
	logDeliveryWriteName  = "log-delivery-write"
)

// Canned is the list that a canned name stands for, of what the owner owns in a bucket of bucketOwner; false if there
// is none such. (S3: "Canned ACL".)
func Canned(name string, owner, bucketOwner id.Account) (List, bool) {
	l := Private(owner)
	give := func(k Kind, permissions ...Permission) {
		for _, p := range permissions {
			l = append(l, Grant{Grantee{Kind: k}, p})
		}
	}
	switch name {
	case PrivateName, awsExecReadName: // the second also lets EC2 read, which is nobody here
	case publicReadName:
		give(AllUsers, Read)
	case publicReadWriteName:
		give(AllUsers, Read, Write)
	case authenticatedReadName:
		give(AuthenticatedUsers, Read)
	case logDeliveryWriteName:
		give(LogDelivery, Write, ReadACP)
	case BucketOwnerReadName, BucketOwnerFullName:
		p := Read
		if name == BucketOwnerFullName {
			p = FullControl
		}
		if owner != bucketOwner {
			l = append(l, Grant{Grantee{Kind: Account, Account: bucketOwner}, p})
		}
	default:
		return nil, false
	}
	return l, true
}

const format = 1

// Encode is the stored form of a list.
func Encode(l List) []byte {
	m := &aclpb.List{}
	for i := range l {
		g := &aclpb.Grant{Kind: uint32(l[i].Grantee.Kind), Permission: uint32(l[i].Permission)}
		if l[i].Grantee.Kind == Account {
			g.Account = l[i].Grantee.Account[:]
		}
		m.Grants = append(m.Grants, g)
	}
	b, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{format}, m)
	if err != nil {
		panic(fmt.Sprintf("acl: encode: %v", err)) // no field can fail
	}
	return b
}

// Decode reads what Encode wrote. No bytes are the private list of the owner.
func Decode(stored []byte, owner id.Account) (List, error) {
	if len(stored) == 0 {
		return Private(owner), nil
	}
	if stored[0] != format {
		return nil, fmt.Errorf("%w: format %d, this program knows %d", ErrNewer, stored[0], format)
	}
	var m aclpb.List
	if err := proto.Unmarshal(stored[1:], &m); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if len(m.GetGrants()) > GrantsMax {
		return nil, fmt.Errorf("%w: %d grants", ErrCorrupt, len(m.GetGrants()))
	}
	l := make(List, 0, len(m.GetGrants()))
	for _, g := range m.GetGrants() {
		grant, err := fromMessage(g)
		if err != nil {
			return nil, err
		}
		l = append(l, grant)
	}
	return l, nil
}

func fromMessage(m *aclpb.Grant) (g Grant, err error) {
	if m.GetKind() < uint32(Account) || m.GetKind() > uint32(LogDelivery) ||
		m.GetPermission() < uint32(Read) || m.GetPermission() > uint32(FullControl) {
		return g, fmt.Errorf("%w: grant of permission %d to kind %d", ErrCorrupt, m.GetPermission(), m.GetKind())
	}
	g = Grant{Grantee{Kind: Kind(m.GetKind())}, Permission(m.GetPermission())}
	want := 0
	if g.Grantee.Kind == Account {
		want = len(id.Account{})
	}
	if len(m.GetAccount()) != want {
		return g, fmt.Errorf("%w: account of %d bytes", ErrCorrupt, len(m.GetAccount()))
	}
	copy(g.Grantee.Account[:], m.GetAccount())
	return g, nil
}
