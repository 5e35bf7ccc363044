package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/store/access"
)

// This file reads the journal of a bucket with ids: the activity of a folder, and a person's recent files.

const (
	// maxActivityScan is how many entries of the journal a page of activity looks through.
	maxActivityScan = 20_000
	// maxRecentFolders is how many of a person's top folders are asked for recent files.
	maxRecentFolders = 30
)

// HasActivity reports whether the person may see who changed what below a path, and undo it.
func (t *Tree) HasActivity(path string) bool {
	return t.top.hasIDs && t.May(access.ListBucketVersions, path) == nil
}

// eachChange visits the changes below a folder after a time, the latest first, until errEnough. It follows the folder
// back through its moves, and spells the paths inside it as they would be now. It returns when the journal starts, and
// is ErrTooMany after it has looked at limit entries.
func (t *Tree) eachChange(
	ctx context.Context, folder string, since time.Time, limit int, visit func(*scopedEntry) error,
) (start time.Time, _ error) {
	if !t.HasActivity(folder) || !IsFolder(folder) {
		return start, ErrDenied
	}
	scope := journalScope{now: t.Key(folder), then: t.Key(folder)}
	for after := uint64(0); limit > 0; {
		page, start, err := t.store.Journal(ctx, t.Bucket, after, min(limit, listMax))
		if err != nil || len(page) == 0 {
			return start, err
		}
		for i := range page {
			e := &scopedEntry{JournalEntry: page[i]}
			if !e.Time.After(since) {
				return start, nil
			}
			if scope.translate(e) {
				err = visit(e)
			}
			if err != nil {
				return start, err
			}
		}
		after, limit = page[len(page)-1].Number, limit-len(page)
	}
	return start, ErrTooMany
}

// journalScope is the key of a folder now, and at the entry of the journal that has been reached.
type journalScope struct{ now, then string }

// scopedEntry is an entry of the journal that concerns a folder.
type scopedEntry struct {
	object.JournalEntry
	// enters and leaves say that a move came from outside the folder, or went there.
	enters, leaves bool
}

// translate reports whether an entry is about the folder's content, and then gives it present paths.
func (s *journalScope) translate(e *scopedEntry) bool {
	if e.IsFolder && e.Kind == object.Moved && within(s.then, e.Path) {
		s.then = e.From + s.then[len(e.Path):]
		return false
	}
	isInside := s.respell(&e.Path)
	wasInside := e.From != "" && s.respell(&e.From)
	e.enters = e.From != "" && !wasInside
	e.leaves = !isInside
	return isInside || wasInside
}

func (s *journalScope) respell(path *string) (isInside bool) {
	rest, isInside := strings.CutPrefix(*path, s.then)
	if isInside {
		*path = s.now + rest
	}
	return isInside
}

// Change is an entry of a folder's activity.
type Change struct {
	Kind object.ChangeKind
	// Path is where it was then, and From where it was before a move.
	Path, From string
	// Current is where it is now; "": it is in the trash.
	Current string
	Time    time.Time
	// Author is a person's name as the viewer may see it, or the name of an S3 key; "": a rule.
	Author string
}

// Activity lists a page of the changes below a folder, the latest first, after skipping some. It leaves out what is
// gone for good, so that emptying the trash also takes the names away.
func (t *Tree) Activity(ctx context.Context, folder string, skip int) (all []Change, next int, _ error) {
	var entries []object.JournalEntry
	var ids []object.NodeID
	seen := 0
	_, err := t.eachChange(ctx, folder, t.files.o.Now().Add(-KeepDays*24*time.Hour), maxActivityScan+skip,
		func(e *scopedEntry) error {
			if len(entries) == pageMax {
				next = seen
				return errEnough
			}
			seen++
			if seen > skip {
				entries, ids = append(entries, e.JournalEntry), append(ids, e.Node)
			}
			return nil
		})
	if err != nil && !errors.Is(err, errEnough) && !errors.Is(err, ErrTooMany) {
		return nil, 0, err
	}
	nodes, err := findNodes(ctx, t.store.Store, t.Bucket, ids)
	authors := map[string]string{}
	for i := 0; err == nil && i < len(entries); i++ {
		e, n := &entries[i], nodes[entries[i].Node]
		if parent, _ := Split(e.Path); n == nil || t.May(access.ListBucket, parent) != nil {
			continue
		}
		if _, isKnown := authors[e.Author]; !isKnown {
			authors[e.Author], err = t.authorLabel(ctx, e.Author)
		}
		change := Change{Kind: e.Kind, Path: e.Path, From: e.From, Time: e.Time, Author: authors[e.Author]}
		if n.Deleted == nil {
			change.Current = n.Path
		}
		all = append(all, change)
	}
	return all, next, err
}

// ActivityStart is the time from which on all changes are known. A conversion or a restore from a backup starts anew.
func (t *Tree) ActivityStart(ctx context.Context) (time.Time, error) {
	_, start, err := t.store.Journal(ctx, t.Bucket, 0, 1)
	if limit := t.files.o.Now().Add(-KeepDays * 24 * time.Hour); start.Before(limit) {
		start = limit
	}
	return start, err
}

func (t *Tree) authorLabel(ctx context.Context, name string) (string, error) {
	p, err := t.files.o.People.PersonByName(ctx, name)
	switch {
	case errors.Is(err, people.ErrNotFound):
		return name, nil
	case err != nil:
		return "", fmt.Errorf("find the author of a change: %w", err)
	}
	return p.LabelFor(t.person), nil
}

// Shortcut leads to a file or a folder in one of a person's top folders.
type Shortcut struct {
	Folder TopFolder
	Path   string
	Time   time.Time // of the last write, or of the star
}

// Recent lists up to count files that were last written in some top folders of a person, the latest first.
func (f *Files) Recent(
	ctx context.Context, p *people.Person, folders []TopFolder, count int, r Request,
) ([]Shortcut, error) {
	folders = slices.DeleteFunc(slices.Clone(folders), func(top TopFolder) bool { return !top.hasIDs })
	found := make([][]Shortcut, min(len(folders), maxRecentFolders))
	err := together(ctx, len(found), func(ctx context.Context, i int) error {
		t, err := f.Open(ctx, p, folders[i].ID, r)
		if err != nil {
			return unlessGone(err)
		}
		defer t.Close()
		found[i], err = t.recent(ctx, count)
		return err
	})
	all := slices.Concat(found...)
	slices.SortStableFunc(all, func(a, b Shortcut) int { return b.Time.Compare(a.Time) })
	return all[:min(count, len(all))], err
}

func unlessGone(err error) error {
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrDenied) {
		return nil
	}
	return err
}

// recent looks at the last page of the journal. It needs no right to the history, since it tells only of current files.
func (t *Tree) recent(ctx context.Context, count int) (all []Shortcut, _ error) {
	page, _, err := t.store.Journal(ctx, t.Bucket, 0, pageMax)
	page = slices.DeleteFunc(page, func(e object.JournalEntry) bool { return e.Kind > object.Updated })
	ids := make([]object.NodeID, len(page))
	for i := range page {
		ids[i] = page[i].Node
	}
	nodes, failed := findNodes(ctx, t.store.Store, t.Bucket, ids)
	for i := 0; i < len(page) && len(all) < count; i++ {
		n := nodes[page[i].Node]
		if n == nil || n.Deleted != nil || IsFolder(n.Path) || !within(n.Path, t.Key(t.top.File)) {
			continue
		}
		delete(nodes, n.ID)
		path := n.Path[len(t.root):]
		parent, name := Split(path)
		if !isTemporary(path) && !strings.HasPrefix(name, ".") && t.May(access.ListBucket, parent) == nil {
			all = append(all, Shortcut{Folder: t.top, Path: path, Time: page[i].Time})
		}
	}
	return all, cmp.Or(err, failed)
}
