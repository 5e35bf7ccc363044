package nextcloud

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/files/webdav"
)

// maxFormBytes is the longest body of an OCS request.
const maxFormBytes = 16 << 10

// readFileID finds "fileId" in the query, in a form (Android) or in JSON (iOS); 0: there is none.
func readFileID(q *dav.Request) (files.FileID, error) {
	body, err := q.ReadBody(maxFormBytes)
	if err != nil {
		return 0, err
	}
	var fields struct {
		FileID json.Number `json:"fileId"`
	}
	if json.Unmarshal(body, &fields) != nil {
		form, _ := url.ParseQuery(q.URL.RawQuery + "&" + string(body)) // what can be read is enough
		fields.FileID = json.Number(form.Get("fileId"))
	}
	fileID, _ := strconv.ParseUint(string(fields.FileID), 10, 64)
	return files.FileID(fileID), nil
}

// serveDirect gives the address from which a player can stream a file.
func (s *server) serveDirect(ctx context.Context, q *dav.Request) error {
	fileID, err := readFileID(q)
	if err != nil {
		return err
	}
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
	return sendOCS(q, object{"url": s.DAVURL() + webdav.DirectPrefix + token})
}
