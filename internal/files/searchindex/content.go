package searchindex

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"grange/internal/files/thumbnail"
	"grange/internal/lib/admission"
	"grange/internal/lib/document"
	"grange/internal/lib/seal"
	"grange/internal/store"
)

// This file reads what the index has of a file's content.

const (
	// maxTextBytes is how much of a file's text is indexed.
	maxTextBytes = 256 << 10
	// maxExpansion bounds the text by the size of its file, so that small files cannot fill disks outside any quota.
	maxExpansion = 16
)

type fileContent struct {
	text     string
	isStored bool      // the text is that of textTable
	taken    time.Time // zero: not known
}

// mayDerive reports whether the system bucket protects what is derived from a file as well as the file is protected. It
// does not for a file under a KMS key or a client's key.
func mayDerive(o *store.Object) bool {
	mode, err := o.Encryption()
	return err == nil && (mode == seal.None || mode == seal.ByCluster)
}

// readContent fails only if another attempt may succeed. A damaged file has no text and no date.
func (u *update) readContent(ctx context.Context, o *store.Object, hadText bool) (c fileContent, err error) {
	switch {
	case !mayDerive(o) || o.Size == 0:
	case thumbnail.IsPhotograph(o.Key):
		c.taken, err = u.indexer.o.Thumbnails.Taken(ctx, o)
	case document.HasText(nameOf(o.Key)):
		if hadText {
			c.text, err = u.readText(ctx, &o.Version)
			c.isStored = c.text != ""
		}
		if !c.isStored && err == nil {
			limit := int(min(maxTextBytes, maxExpansion*o.Size))
			c.text, err = document.Text(ctx, nameOf(o.Key), readerAt(func(offset, length int64) (io.ReadCloser, error) {
				return o.Open(ctx, offset, length)
			}), o.Size, limit)
		}
	}
	if errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrUnknownKey) || errors.Is(err, admission.ErrBusy) {
		return fileContent{}, fmt.Errorf("read a file: %w", err)
	}
	return c, ctx.Err()
}

// readerAt opens a range of a file for each read, which does not reach beyond the file's end.
type readerAt func(offset, length int64) (io.ReadCloser, error)

// ReadAt implements io.ReaderAt.
func (open readerAt) ReadAt(p []byte, offset int64) (int, error) {
	body, err := open(offset, int64(len(p)))
	if err != nil {
		return 0, err
	}
	defer func() { _ = body.Close() }()
	return io.ReadFull(body, p)
}
