package webdav

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/netx/content"
)

const (
	// maxSearchResults is how far into its results a search can reach.
	maxSearchResults = 2000
	// maxSearchedObjects is how many objects a search lists where no index helps.
	maxSearchedObjects = 200_000
	// candidateBytes is the memory of a result.
	candidateBytes = 1024
)

var errSearchScope = dav.Refuse(http.StatusInsufficientStorage, "There are too many files to search. Choose a folder.")

// search answers SEARCH (RFC 5323), by which the phone apps fill their media tab, their favorites and their search.
func (c *call) search(ctx context.Context) error {
	root, err := c.ReadXML()
	if err != nil {
		return err
	}
	basic := root.Child(dav.NS, "basicsearch")
	if basic == nil {
		return dav.Refuse(http.StatusBadRequest, "A searchrequest with a basicsearch is expected.")
	}
	query, err := parseSearch(basic)
	if err != nil {
		return err
	}
	plain := &listing{Multistatus: c.Multistatus()}
	if plain.find, err = c.FindOf(basic.Child(dav.NS, "select")); err != nil {
		return err
	}
	skip, keep := searchRange(basic.Child(dav.NS, "limit"))
	if err := c.Take(pageBytes + 2*keep*candidateBytes); err != nil {
		return err
	}
	var found []candidate
	err = c.eachCandidate(ctx, basic, query, keep, func(one candidate) bool {
		if !query.matches(one.info) {
			return false
		}
		found = append(found, one)
		if len(found) > 2*keep {
			slices.SortFunc(found, query.compare)
			found = found[:keep]
		}
		return true
	})
	if err != nil {
		return err
	}
	slices.SortFunc(found, query.compare)
	return c.sendCandidates(ctx, plain, found[min(skip, len(found)):min(keep, len(found))])
}

// searchRange is the index of the first result that is asked for, and of the one behind the last.
func searchRange(limit *dav.Element) (from, to int) {
	count, ok := content.ParseDigits(limit.Child(dav.NS, "nresults").Value())
	if !ok || count == 0 {
		count = maxSearchResults
	}
	first, _ := content.ParseDigits(limit.Child(nsSearchDAV, "firstresult").Value())
	first = min(first, maxSearchResults)
	return int(first), int(min(first+min(count, maxSearchResults), maxSearchResults))
}

// nsSearchDAV is the namespace of the library with which Nextcloud answers SEARCH.
const nsSearchDAV = "https://github.com/icewind1991/SearchDAV/ns"

func (c *call) sendCandidates(ctx context.Context, plain *listing, all []candidate) error {
	l := c.newSyncListing(ctx, plain)
	rooms := map[*resource]func() (room, error){}
	for _, one := range all {
		if rooms[one.in] == nil {
			rooms[one.in] = sync.OnceValues(func() (r room, err error) {
				r.used, r.left, err = one.in.tree.Room(ctx)
				return r, err
			})
		}
		l.in, l.room = one.in, rooms[one.in]
		if err := l.add(one.info); err != nil {
			return err
		}
	}
	return l.Close()
}

// eachCandidate visits what is below the scope and may be among the first keep results. visit reports a match. The apps
// give the scope relative to the request's path.
func (c *call) eachCandidate(
	ctx context.Context, basic *dav.Element, q *searchQuery, keep int, visit func(candidate) bool,
) error {
	scope := basic.Child(dav.NS, "from").Child(dav.NS, "scope")
	href := strings.TrimSuffix(c.URL.Path, "/") + "/" + strings.TrimPrefix(scope.Child(dav.NS, "href").Value(), "/")
	base, below, err := c.cutOwnPrefix(ctx, href, nextcloudFilesPrefix)
	if err != nil {
		return err
	}
	mounts, err := c.openMounts(ctx, base)
	if err != nil {
		return err
	}
	within, err := c.findInView(ctx, href)
	if err != nil || within.info == nil || !files.IsFolder(within.path) {
		return cmp.Or[error](err, files.ErrNotFound)
	}
	if strings.Trim(below, "/") != "" {
		mounts = []*resource{within}
	}
	offer := func(t *files.Tree, i *files.Info) error { //nolint:unparam // the type that EachStarred takes
		n := slices.IndexFunc(mounts, func(r *resource) bool { return r.tree == t })
		if n >= 0 && strings.HasPrefix(i.Path, mounts[n].path) {
			visit(candidate{mounts[n], i})
		}
		return nil
	}
	switch {
	case q.onlyStarred:
		return c.view.EachStarred(ctx, offer)
	case q.onlyID != nil:
		t, found, err := c.findID(ctx, *q.onlyID)
		if err == nil {
			return offer(t, found)
		}
		return unlessNotFound(err)
	}
	plan, left := planSearch(basic), maxSearchedObjects
	for _, m := range mounts {
		isIndexed, err := plan.each(ctx, m, keep, func(i *files.Info) bool {
			return fs.ValidPath(strings.TrimSuffix(i.Path, "/")) && visit(candidate{m, i})
		})
		if err != nil {
			return err
		}
		if isIndexed {
			continue
		}
		seen, err := m.tree.WalkInfos(ctx, m.path, left, func(i *files.Info) error { return offer(m.tree, i) })
		left -= seen
		if err != nil || left <= 0 {
			return cmp.Or[error](err, errSearchScope)
		}
	}
	return nil
}

func unlessNotFound(err error) error {
	if errors.Is(err, files.ErrNotFound) {
		return nil
	}
	return err
}

// findID finds the file or folder with an ID in the person's view, or is files.ErrNotFound.
func (c *call) findID(ctx context.Context, fileID files.FileID) (*files.Tree, *files.Info, error) {
	t, path, err := c.view.FindID(ctx, fileID)
	if err != nil {
		return nil, nil, err
	}
	found, err := t.Stat(ctx, path)
	if found == nil {
		return nil, nil, cmp.Or[error](err, files.ErrNotFound)
	}
	return t, found, nil
}
