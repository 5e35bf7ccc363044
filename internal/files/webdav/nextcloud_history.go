package webdav

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/store"
	"grange/internal/store/access"
)

// The phone apps list LOGIN/trash and LOGIN/versions/FILEID by PROPFIND, and restore by a MOVE into LOGIN/restore.

// maxTrashPages is how many pages of a folder's trash an app is shown. The console has the rest.
const maxTrashPages = 5

var errPurge = dav.Refuse(http.StatusForbidden, "A single file cannot be deleted for good. Empty the trash instead.")

// historyEntry is a deleted file or folder, or an earlier version, with its properties by their local names.
type historyEntry struct {
	url        string
	isFolder   bool
	properties map[string]string
}

func newHistoryEntry(url string, e files.Entry) historyEntry {
	size := strconv.FormatInt(e.Size, 10)
	properties := map[string]string{"size": size, "getlastmodified": e.Modified.UTC().Format(http.TimeFormat)}
	if !files.IsFolder(e.Path) {
		properties["getcontentlength"] = size
		properties["getcontenttype"] = files.MediaTypeOf(e.Path, &object.Meta{})
	}
	return historyEntry{url, files.IsFolder(e.Path), properties}
}

// sendHistory lists the request's own folder, which the apps skip, and then the entries.
func (c *call) sendHistory(ctx context.Context, list func(context.Context) ([]historyEntry, error)) error {
	find, err := c.ReadFind()
	if err != nil {
		return err
	}
	if err := c.Take(maxTrashPages * pageBytes); err != nil {
		return err
	}
	entries, err := list(ctx)
	if err != nil {
		return err
	}
	if depth, _ := c.Depth(1); depth == 0 {
		entries = nil
	}
	answer, all := c.Multistatus(), []xml.Name{{Space: dav.NS, Local: "resourcetype"}}
	for _, e := range slices.Insert(entries, 0, historyEntry{url: c.URL.Path, isFolder: true}) {
		response, err := find.Response(e.url, all, e.property)
		if err == nil {
			err = answer.Add(response)
		}
		if err != nil {
			return err
		}
	}
	return answer.Close()
}

func (e historyEntry) property(asked *dav.Element) (*dav.Element, error) {
	switch text := e.properties[asked.Name.Local]; {
	case asked.Is(dav.NS, "resourcetype") && e.isFolder:
		return dav.D("resourcetype", dav.D("collection")), nil
	case asked.Is(dav.NS, "resourcetype"), text != "":
		return dav.E(asked.Name.Space, asked.Name.Local).WithText(text), nil
	}
	return nil, nil
}

// isRestore tells whether the request is a MOVE into the folder "restore" beside the one that it names.
func (c *call) isRestore(base string) bool {
	destination, _, _ := c.Destination()
	return c.Method == "MOVE" && strings.HasPrefix(destination+"/", base+"restore/")
}

// deletionName names a deletion of a mount in the trash.
func deletionName(m *resource, seq uint64) string { return fmt.Sprintf("%s.d%d", m.tree.ID(), seq) }

func (c *call) serveTrash(ctx context.Context) error {
	base, below, err := c.cutOwnPrefix(ctx, c.URL.Path, nextcloudTrashPrefix)
	if err != nil {
		return err
	}
	below, inTrash := strings.CutPrefix(strings.TrimSuffix(below, "/")+"/", "trash/")
	if !inTrash {
		return dav.ErrNotFound
	}
	mounts, err := c.openMounts(ctx, "")
	if err != nil {
		return err
	}
	mounts = slices.DeleteFunc(mounts, func(m *resource) bool { return m.tree.May(access.ListBucketVersions, "") != nil })
	switch {
	case below != "":
		return c.serveDeleted(ctx, base, mounts)
	case c.Method == "PROPFIND":
		return c.sendHistory(ctx, func(ctx context.Context) ([]historyEntry, error) { return listTrash(ctx, base, mounts) })
	case c.Method != http.MethodDelete:
		return dav.ErrMethod
	}
	for _, m := range mounts { // never that of a group, which its managers empty in the console
		if top := m.tree.Top(); top.IsOwn() && store.HasTrashRule(top.Bucket) {
			if err := m.tree.EmptyTrash(ctx); err != nil {
				return err
			}
		}
	}
	return c.answer(http.StatusNoContent, nil)
}

func trashEntry(url string, m *resource, e files.Entry) historyEntry {
	entry := newHistoryEntry(url, e)
	_, entry.properties["trashbin-filename"] = files.Split(e.Path)
	entry.properties["trashbin-original-location"] = strings.TrimSuffix(m.url(e.Path), "/")
	entry.properties["trashbin-deletion-time"] = strconv.FormatInt(e.Modified.Unix(), 10)
	return entry
}

func listTrash(ctx context.Context, base string, mounts []*resource) (all []historyEntry, _ error) {
	for _, m := range mounts {
		err := eachInTrash(ctx, m.tree, "", func(e files.Entry) {
			if e.Deletion != 0 {
				all = append(all, trashEntry(base+"trash/"+deletionName(m, e.Deletion), m, e))
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func eachInTrash(ctx context.Context, t *files.Tree, folder string, visit func(files.Entry)) error {
	for page, after := 0, ""; page == 0 || after != "" && page < maxTrashPages; page++ {
		found, err := t.Trash(ctx, folder, after)
		if err != nil {
			return err
		}
		for _, e := range found.Entries {
			visit(e)
		}
		after = found.Next
	}
	return nil
}

// serveDeleted answers for a deletion, or for a path inside of a deleted folder.
func (c *call) serveDeleted(ctx context.Context, base string, mounts []*resource) error {
	_, below, _ := strings.Cut(c.URL.Path, "/trash/")
	name, inside, _ := strings.Cut(below, "/")
	seq, _ := strconv.ParseUint(name[strings.LastIndexByte(name, 'd')+1:], 10, 64)
	n := slices.IndexFunc(mounts, func(m *resource) bool { return deletionName(m, seq) == name })
	if n < 0 {
		return dav.ErrNotFound
	}
	m := mounts[n]
	deleted, err := m.tree.FindDeletion(ctx, seq)
	if err != nil || inside != "" && !files.IsFolder(deleted) {
		return cmp.Or[error](err, dav.ErrNotFound)
	}
	path := deleted + inside
	switch {
	case c.isRestore(base):
		return c.answer(http.StatusCreated, m.tree.Undelete(ctx, path, seq))
	case c.Method == http.MethodDelete:
		return errPurge
	case c.Method != "PROPFIND" || !files.IsFolder(path):
		return dav.ErrMethod
	}
	return c.sendHistory(ctx, func(ctx context.Context) (all []historyEntry, err error) {
		err = eachInTrash(ctx, m.tree, path, func(e files.Entry) {
			all = append(all, trashEntry(base+"trash/"+name+"/"+e.Path[len(deleted):], m, e))
		})
		return all, err
	})
}

func (c *call) serveVersions(ctx context.Context) error {
	base, below, err := c.cutOwnPrefix(ctx, c.URL.Path, nextcloudVersionsPrefix)
	if err != nil {
		return err
	}
	below, inVersions := strings.CutPrefix(below, "versions/")
	number, name, _ := strings.Cut(below, "/")
	fileID, err := strconv.ParseUint(number, 10, 64)
	if err != nil || !inVersions {
		return dav.ErrNotFound
	}
	t, file, err := c.findID(ctx, files.FileID(fileID))
	if err != nil {
		return err
	}
	versions, err := versionsBySecond(ctx, t, file.Path)
	if err != nil {
		return err
	}
	nameOf := func(v files.Entry) string { return strconv.FormatInt(v.Modified.Unix(), 10) }
	if c.Method == "PROPFIND" && name == "" {
		return c.sendHistory(ctx, func(context.Context) (all []historyEntry, _ error) {
			for _, v := range versions {
				all = append(all, newHistoryEntry(base+"versions/"+number+"/"+nameOf(v), v))
			}
			return all, nil
		})
	}
	switch n := slices.IndexFunc(versions, func(v files.Entry) bool { return nameOf(v) == name }); {
	case n < 0:
		return dav.ErrNotFound
	case c.isRestore(base):
		return c.answer(http.StatusNoContent, t.Restore(ctx, file.Path, versions[n].Version))
	}
	return dav.ErrMethod
}

// versionsBySecond lists the earlier versions of a file, each with a second of its own: the Android app takes that for
// its name. Who may not see them gets none.
func versionsBySecond(ctx context.Context, t *files.Tree, path string) ([]files.Entry, error) {
	if files.IsFolder(path) || t.May(access.ListBucketVersions, path) != nil {
		return nil, nil //nolint:nilerr // see above
	}
	versions, err := t.Versions(ctx, path)
	for i := len(versions) - 2; i >= 0; i-- {
		if older := versions[i+1].Modified; versions[i].Modified.Unix() <= older.Unix() {
			versions[i].Modified = older.Add(time.Second)
		}
	}
	return versions, err
}
