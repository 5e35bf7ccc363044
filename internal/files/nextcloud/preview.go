package nextcloud

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/thumbnail"
)

// maxSmallPixels is the greatest width and height that the small square serves. Larger requests get the screen copy.
const maxSmallPixels = 512

// previewRequest names a picture by its ID, or else by its path in the person's files.SyncView.
type previewRequest struct {
	fileID, path  string
	width, height string // in pixels
}

func (s *server) servePreview(ctx context.Context, q *dav.Request) error {
	query := q.URL.Query()
	return s.sendPreview(ctx, q, previewRequest{
		fileID: query.Get("fileId"), path: query.Get("file"), width: query.Get("x"), height: query.Get("y"),
	})
}

// serveThumbnail answers at WIDTH/HEIGHT/PATH.
func (s *server) serveThumbnail(ctx context.Context, q *dav.Request) error {
	parts := strings.SplitN(q.PathValue("below"), "/", 3)
	if len(parts) < 3 {
		return dav.ErrNotFound
	}
	return s.sendPreview(ctx, q, previewRequest{width: parts[0], height: parts[1], path: parts[2]})
}

func (s *server) sendPreview(ctx context.Context, q *dav.Request, asked previewRequest) error {
	preview, err := s.makePreview(ctx, q, asked)
	switch {
	case errors.Is(err, files.ErrNotFound), errors.Is(err, files.ErrPath), errors.Is(err, thumbnail.ErrNoPreview):
		return dav.ErrNotFound
	case errors.Is(err, files.ErrDenied):
		return dav.ErrDenied
	case err != nil:
		return files.WithoutNames(err)
	}
	if err := q.Check(preview.ETag); err != nil {
		return err
	}
	q.W.Header().Set("ETag", `"`+preview.ETag+`"`)
	return q.Send(http.StatusOK, "image/jpeg", preview.Data)
}

func (s *server) makePreview(ctx context.Context, q *dav.Request, asked previewRequest) (*thumbnail.Copy, error) {
	view, err := s.Files.OpenSyncView(ctx, q.Person, q.FilesRequest(s.Region))
	if err != nil {
		return nil, err
	}
	defer view.Close()
	tree, path, err := asked.find(ctx, view)
	if err != nil {
		return nil, err
	}
	if !thumbnail.Supports(path) {
		return nil, thumbnail.ErrNoPreview
	}
	width, _ := strconv.Atoi(asked.width) // without a size it is the small one
	height, _ := strconv.Atoi(asked.height)
	size := thumbnail.Small
	if max(width, height) > maxSmallPixels {
		size = thumbnail.Screen
	}
	preview, err := s.Thumbnails.File(ctx, tree, path, size, q.Person.ID)
	if err != nil {
		return nil, err
	}
	return preview, tree.RecheckReading() // it may have waited for a decoder
}

func (r previewRequest) find(ctx context.Context, view *files.SyncView) (*files.Tree, string, error) {
	if fileID, err := strconv.ParseUint(r.fileID, 10, 64); err == nil {
		return view.FindID(ctx, files.FileID(fileID))
	}
	mount, path, err := view.Resolve(ctx, strings.TrimLeft(r.path, "/"))
	if err != nil {
		return nil, "", err
	}
	tree, err := view.Open(ctx, mount)
	return tree, path, err
}
