package access

import (
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

// NewBuckets says how open a bucket is when it is made. Its own settings change that at any time.
type NewBuckets string

// The values. None, the empty text, says nothing.
const (
	// ClosedBuckets: access control lists do not count, and public access is blocked, as on AWS since April 2023. It is
	// the default.
	ClosedBuckets NewBuckets = "closed"
	// OpenBuckets: whoever writes an object owns it, lists count, and nothing is blocked, as on AWS before. Nothing is
	// public by that alone.
	OpenBuckets NewBuckets = "open"
)

// Known tells whether there is such a value; the empty text is none.
func (n NewBuckets) Known() bool { return n == ClosedBuckets || n == OpenBuckets }

// NewBucketsOfNode is the name of the cluster's setting that holds what a node's file says. All nodes go by these
// settings, and none by its own file.
func NewBucketsOfNode(n id.Node) string { return "new_buckets/node/" + n.String() }

// NewBucketsOfAccount is the name of the cluster's setting that holds what is said of an account.
func NewBucketsOfAccount(a id.Account) string { return "new_buckets/account/" + a.String() }

// ToldNewBuckets is what one of these settings says; "" when it is not there. What only a newer program understands
// counts as closed.
func ToldNewBuckets(v catalog.View, setting string) (NewBuckets, error) {
	s, err := v.Setting(setting)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return "", nil
	case err != nil:
		return "", err
	case !NewBuckets(s.Value).Known():
		return ClosedBuckets, nil
	}
	return NewBuckets(s.Value), nil
}

// NewBucketsFor tells how the next bucket of an account is made. What the account says counts. Else it is what the
// nodes say: the settings of a node that say nothing leave it to the others, and where they contradict each other the
// bucket is closed.
func NewBucketsFor(v catalog.View, a id.Account) (NewBuckets, error) {
	own, err := ToldNewBuckets(v, NewBucketsOfAccount(a))
	if err != nil || own != "" {
		return own, err
	}
	nodes, err := v.Nodes()
	if err != nil {
		return "", err
	}
	made := ClosedBuckets
	for i := range nodes {
		told, err := ToldNewBuckets(v, NewBucketsOfNode(nodes[i].ID))
		if err != nil || told == ClosedBuckets {
			return ClosedBuckets, err
		}
		if told == OpenBuckets {
			made = OpenBuckets
		}
	}
	return made, nil
}

// OpenDocuments are the documents of a bucket that is made open.
func OpenDocuments() map[string][]byte {
	return map[string][]byte{OwnershipDocument: ObjectWriter.Encode(), PublicAccessBlockDocument: Removed()}
}
