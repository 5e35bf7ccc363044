package backup

import (
	"context"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/ops/backup/backuppb"
)

// folders backs up the folders of a tree: their ids, and which of them are deleted.
func (r *bucketRun) folders(ctx context.Context, made *backuppb.Bucket) (err error) {
	if r.export.Tree.Stage != engine.Tree {
		return nil
	}
	made.LastNumber = r.export.Tree.LastNumber
	list := &pages[*backuppb.FolderPage]{w: r.w, whole: joinFolderPages}
	for after := uint64(0); ; {
		folders, err := r.export.Folders(ctx, after, rowsPage)
		if err != nil {
			return err
		}
		if len(folders) == 0 {
			break
		}
		for _, f := range folders {
			if err := list.add(&backuppb.FolderPage{Folders: [][]byte{f.Row}}); err != nil {
				return err
			}
			after = f.Number
		}
	}
	made.Folders, err = list.end()
	return err
}

func joinFolderPages(part []*backuppb.FolderPage) proto.Message {
	all := &backuppb.FolderPage{}
	for _, p := range part {
		all.Folders = append(all.Folders, p.GetFolders()...)
	}
	return all
}

// folders brings back the folders of a tree. A folder that was moved can come before its parent, so the list is read
// again for as long as that helps. The versions in a folder that the backup has lost are restored by their keys.
func (f *filling) folders(ctx context.Context, chunks [][]byte) error {
	for before := math.MaxInt; ; {
		waiting := 0
		for _, chunk := range chunks {
			n, err := f.folderPage(ctx, chunk)
			if err != nil && !gone(err) {
				return err
			}
			if err != nil && before == math.MaxInt {
				f.lost(ctx, "the ids of some folders", 0, err)
			}
			waiting += n
		}
		if waiting == 0 || waiting >= before {
			return nil
		}
		before = waiting
	}
}

// folderPage imports one chunk, and returns how many of its folders wait for their parents.
func (f *filling) folderPage(ctx context.Context, chunk []byte) (waiting int, err error) {
	var page backuppb.FolderPage
	err = eachPage(ctx, f.repo, [][]byte{chunk}, &page, func() error {
		for rows := range slices.Chunk(page.GetFolders(), rowsPage) {
			n, err := f.into.Folders(ctx, rows)
			if err != nil {
				return err
			}
			waiting += n
		}
		return nil
	})
	return waiting, err
}
