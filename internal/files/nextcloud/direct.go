package nextcloud

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"grange/internal/files"
	"grange/internal/files/dav"
)

// serveDirect gives the address from which a player can stream a file.
func (s *server) serveDirect(ctx context.Context, q *dav.Request) error {
	parameters, err := readParameters(q)
	if err != nil {
		return err
	}
	number, _ := strconv.ParseUint(parameters.Get("fileId"), 10, 64) // no file has the ID 0
	fileID := files.FileID(number)
	view, err := s.Files.OpenSyncView(ctx, q.Person, q.FilesRequest(s.Region))
	if err != nil {
		return files.WithoutNames(err)
	}
	defer view.Close()
	switch _, path, err := view.FindID(ctx, fileID); {
	case errors.Is(err, files.ErrNotFound), err == nil && files.IsFolder(path):
		return sendOCSFailure(q, http.StatusNotFound, "There is no file with this ID.")
	case err != nil:
		return files.WithoutNames(err)
	}
	token, err := s.Files.DirectToken(ctx, q.Login, fileID)
	if err != nil {
		return err
	}
	return sendOCS(q, object{"url": s.DAVURL() + dav.DirectPrefix + token})
}
