package files

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/access"
)

// ETag is that of the entry's content, without quotes. It is "" for a folder.
func (e Entry) ETag() string { return e.etag }

// WalkFiles visits the files at any depth of the tree that match and may be read, a batch at a time. Their Modified is
// the file's own date: see Changed. It stops after it has looked at limit objects; complete then is false.
func (t *Tree) WalkFiles(
	ctx context.Context, limit int, match func(path string) bool, visit func([]Entry) error,
) (complete bool, err error) {
	query := store.ListOptions{Max: listMax, Meta: true}
	for seen := 0; seen < limit; seen += listMax {
		page, err := t.list(ctx, query)
		if err != nil {
			return false, fmt.Errorf("list files: %w", err)
		}
		batch := slices.DeleteFunc(page.Entries, func(e Entry) bool {
			return IsFolder(e.Path) || !match(e.Path) || t.May(access.GetObject, e.Path) != nil
		})
		if err := visit(batch); err != nil || page.Next == "" {
			return err == nil, err
		}
		query.After = page.Next
	}
	return false, nil
}

// WalkInfos visits the files and folders at any depth below a folder, in the order of their paths. It looks at up to
// limit objects, and returns how many that were.
func (t *Tree) WalkInfos(ctx context.Context, folder string, limit int, visit func(*Info) error) (seen int, _ error) {
	previous := folder
	for o := (store.ListOptions{Prefix: t.Key(folder), Max: listMax, Meta: true}); seen < limit; {
		page, err := t.store.List(ctx, t.Bucket, o)
		for n := 0; err == nil && n < len(page.Entries); n++ {
			i := t.info(&page.Entries[n])
			err = t.visitWithFolders(previous, i, visit)
			previous = i.Path
		}
		seen += len(page.Entries)
		if err != nil || !page.Truncated {
			return seen, err
		}
		o.After = page.Next
	}
	return seen, nil
}

// visitWithFolders visits an object, after those of its folders that have no object and are not above the one before.
func (t *Tree) visitWithFolders(previous string, i *Info, visit func(*Info) error) error {
	if i.Path == previous || !fs.ValidPath(strings.TrimSuffix(i.Path, "/")) {
		return nil
	}
	for end := 1; end <= len(i.Path); end++ {
		path := i.Path[:end]
		if end < len(i.Path) && (!IsFolder(path) || strings.HasPrefix(previous, path)) {
			continue
		}
		if parent, _ := Split(path); t.May(access.ListBucket, parent) != nil {
			continue
		}
		found := i
		if path != i.Path {
			found = t.info(&object.ListEntry{Key: t.Key(path)})
		}
		if err := visit(found); err != nil {
			return err
		}
	}
	return nil
}
