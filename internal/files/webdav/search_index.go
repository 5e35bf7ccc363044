package webdav

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/searchindex"
)

// This file chooses the part of a folder's search index that has all results of a SEARCH.

// indexPlan is what the conditions of a search say about each of its results.
type indexPlan struct {
	name   searchindex.Query  // is in its name
	period searchindex.Period // has its date
	// isMedia says that it is an image or a video, and mayWantFolders that some condition asks about folders.
	isMedia, mayWantFolders bool
	newestFirst             bool
}

// planSearch takes a search that parseSearch has accepted.
func planSearch(basic *dav.Element) *indexPlan {
	p := &indexPlan{period: searchindex.AllTime()}
	if where := basic.Child(dav.NS, "where"); where != nil {
		p.require(dav.D("and", where.Children...))
		p.mayWantFolders = mentionsFolders(where)
	}
	for _, order := range basic.Child(dav.NS, "orderby").All(dav.NS, "order") {
		p.newestFirst = propertyOf(order) == "getlastmodified" && order.Child(dav.NS, "descending") != nil
		break
	}
	return p
}

func literalOf(term *dav.Element) string { return term.Child(dav.NS, "literal").Value() }

// require notes a condition that every result meets.
func (p *indexPlan) require(term *dav.Element) {
	operator, property := term.Name.Local, propertyOf(term)
	p.isMedia = p.isMedia || asksForMedia(term)
	switch {
	case operator == "and":
		for _, child := range term.Children {
			p.require(child)
		}
	case property == "displayname" && (operator == "like" || operator == "eq"):
		if name, err := searchindex.ParseQuery(strings.ReplaceAll(literalOf(term), "%", " ")); err == nil && p.name == nil {
			p.name = name
		}
	case property == "getlastmodified":
		date, _ := parseSearchNumber(literalOf(term))
		if !slices.Contains(comparisons[operator], 1) {
			p.period.Newest = min(p.period.Newest, date)
		}
		if !slices.Contains(comparisons[operator], -1) {
			p.period.Oldest = max(p.period.Oldest, date)
		}
	}
}

func asksForMedia(term *dav.Element) bool {
	switch term.Name.Local {
	case "or":
		return !slices.ContainsFunc(term.Children, func(child *dav.Element) bool { return !asksForMedia(child) })
	case "like", "eq":
		kind, _, _ := strings.Cut(literalOf(term), "/")
		return propertyOf(term) == "getcontenttype" && (kind == "image" || kind == "video")
	}
	return false
}

func mentionsFolders(term *dav.Element) bool {
	return term.Name.Local == "is-collection" || strings.HasPrefix(literalOf(term), "httpd") ||
		slices.ContainsFunc(term.Children, mentionsFolders)
}

// isByTime reports whether the files' dates lead to the results. Folders have no dates, and are then not found.
func (p *indexPlan) isByTime() bool {
	return p.isMedia || !p.mayWantFolders && p.period != searchindex.AllTime()
}

// each offers what may be among the first keep results in a folder. offer reports a match. It reports whether the index
// could do that.
func (p *indexPlan) each(ctx context.Context, in *resource, keep int, offer func(*files.Info) bool) (bool, error) {
	if p.name == nil && !p.isByTime() {
		return false, nil
	}
	index, err := in.tree.OpenIndex(ctx, in.path)
	if index == nil {
		return false, err
	}
	offerAll := func(i *files.Info) error {
		offer(i)
		return nil
	}
	if p.name != nil {
		err = index.EachNamed(ctx, p.name, offerAll)
	} else if err = index.EachFresh(ctx, func(string) bool { return true }, offerAll); err == nil {
		err = p.eachByTime(ctx, index, keep, offer)
	}
	if errors.Is(err, files.ErrTooMany) {
		err = errSearchScope
	}
	return true, err
}

func (p *indexPlan) eachByTime(
	ctx context.Context, index *files.FolderIndex, keep int, offer func(*files.Info) bool,
) error {
	order, lastMatch := searchindex.AllByModified, int64(0)
	if p.isMedia {
		order = searchindex.MediaByModified
	}
	return index.EachByTime(ctx, order, p.period, func(i *files.Info, at int64) error {
		if p.newestFirst && keep <= 0 && at != lastMatch { // those of one second are sorted by other keys
			return fs.SkipAll
		}
		if offer(i) {
			keep--
			lastMatch = at
		}
		return nil
	})
}
