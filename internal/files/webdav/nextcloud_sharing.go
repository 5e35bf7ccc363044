package webdav

import (
	"context"
	"encoding/xml"
	"slices"
	"strconv"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/store/access"
)

// sharePermissionsName is the property that tells the iOS app which permissions it may offer.
var sharePermissionsName = xml.Name{Space: "http://open-collaboration-services.org/ns", Local: "share-permissions"}

// mayShare follows the rule of files.Tree.ShareWith. The apps cannot share their root.
func (l *syncListing) mayShare(path string) bool {
	return l.in.tree.Manages() && !l.isRoot(path) && l.in.tree.May(access.GetObject, path) == nil
}

func (l *syncListing) sharePermissions(path string) string {
	if !l.mayShare(path) {
		return "0"
	}
	// The iOS app offers sharing only with the last bit.
	return strconv.Itoa(dav.SharePermissions(files.WriteAccess, path) | dav.ResharePermission)
}

// sharesOf returns the shares and links of a path. It reads those of a tree once.
func (l *syncListing) sharesOf(ctx context.Context, path string) ([]files.SyncShare, error) {
	tree := l.in.tree
	if l.isRoot(path) || !tree.Manages() {
		return nil, nil
	}
	if l.shares[tree] == nil {
		all, err := tree.SyncShares(ctx)
		if err != nil {
			return nil, err
		}
		byPath := map[string][]files.SyncShare{}
		for _, s := range all {
			byPath[s.Path] = append(byPath[s.Path], s)
		}
		l.shares[tree] = byPath
	}
	return l.shares[tree][path], nil
}

// shareTypes is oc:share-types, from which the apps draw their icons.
func (l *syncListing) shareTypes(ctx context.Context, path string) (*dav.Element, error) {
	shares, err := l.sharesOf(ctx, path)
	e := dav.E(dav.NSOwnCloud, "share-types")
	var seen []int
	for _, s := range shares {
		if shareType, _ := dav.Sharee(s); !slices.Contains(seen, shareType) {
			seen = append(seen, shareType)
			e.Children = append(e.Children, dav.E(dav.NSOwnCloud, "share-type").WithText(strconv.Itoa(shareType)))
		}
	}
	return e, err
}

// sharees is nc:sharees.
func (l *syncListing) sharees(ctx context.Context, path string) (*dav.Element, error) {
	shares, err := l.sharesOf(ctx, path)
	e := dav.E(dav.NSNextcloud, "sharees")
	for _, s := range shares {
		shareType, name := dav.Sharee(s)
		var label string
		if s.Share != nil {
			label = s.Share.Label
		}
		e.Children = append(e.Children, dav.E(dav.NSNextcloud, "sharee",
			dav.E(dav.NSNextcloud, "id").WithText(name), dav.E(dav.NSNextcloud, "display-name").WithText(label),
			dav.E(dav.NSNextcloud, "type").WithText(strconv.Itoa(shareType))))
	}
	return e, err
}
