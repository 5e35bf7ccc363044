package files

import (
	"context"
	"fmt"
	"math"
	"strconv"
)

// ShareID names a share or a link for a sync app. It is positive, and has 31 bits, which is all that the Android app
// reads. It is derived from what does not change while the share lasts, so two shares can have the same one.
type ShareID int32

func deriveShareID(parts ...any) ShareID {
	n, _ := strconv.ParseUint(hashOf(parts...)[:16], 16, 64) // hashOf gives hexadecimal digits
	return ShareID(n%math.MaxInt32 + 1)
}

// SyncShare is a share with one recipient, or a link. Exactly one of the two is set.
type SyncShare struct {
	ID    ShareID
	Path  string // in its tree
	Share *Share
	Link  *Link
}

// AsSyncShare gives a link its ID.
func (l *Link) AsSyncShare() SyncShare {
	return SyncShare{ID: deriveShareID(l.Code), Path: l.Path, Link: l}
}

// ReceivedShareID is the ID under which its recipient sees a shared folder.
func (top TopFolder) ReceivedShareID() ShareID { return deriveShareID(top.ID, top.Created.UnixNano()) }

// SyncShares lists the shares and links that give access to something in the tree; none if the person does not manage
// it.
func (t *Tree) SyncShares(ctx context.Context) (all []SyncShare, _ error) {
	if !t.Manages() {
		return nil, nil
	}
	shares, err := t.Shares()
	if err != nil {
		return nil, fmt.Errorf("list shares: %w", err)
	}
	for i, s := range shares {
		if !s.Lapsed {
			id := deriveShareID(t.Bucket.ID, s.key, s.ID(), s.Created.UnixNano())
			all = append(all, SyncShare{ID: id, Path: s.Path, Share: &shares[i]})
		}
	}
	links, err := t.Links(ctx)
	if err != nil {
		return nil, fmt.Errorf("list links: %w", err)
	}
	for _, l := range links {
		all = append(all, l.AsSyncShare())
	}
	return all, nil
}
