package adminclient

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"grange/internal/admin"
	"grange/internal/files"
)

// ImportFile stores a file whose content has in.File.Size bytes. A failure to read the content is reported as
// ErrUnreachable, like any other broken request, so the caller keeps track of its reader's errors.
func (c *Client) ImportFile(
	ctx context.Context, in admin.FileImport, content io.Reader,
) (result files.MigrationResult, err error) {
	head, err := json.Marshal(in)
	if err != nil {
		return result, fmt.Errorf("encode the request: %w", err)
	}
	body := io.MultiReader(bytes.NewReader(append(head, '\n')), content)
	req, err := http.NewRequestWithContext(ctx, admin.OpImportFile.Method, c.base+admin.OpImportFile.Path, body)
	if err != nil {
		return result, err
	}
	err = c.streamInto(req, &result)
	return result, err
}

// ImportFiles has no timeout, because comparing contents reads whole files.
func (c *Client) ImportFiles(ctx context.Context, in admin.FilesImport) (results []files.MigrationResult, err error) {
	req, err := newRequest(ctx, c, admin.OpImportFiles, in, nil)
	if err != nil {
		return nil, err
	}
	err = c.streamInto(req, &results)
	return results, err
}

func (c *Client) streamInto(req *http.Request, out any) error {
	resp, err := c.stream(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return c.decode(resp.Body, out)
}
