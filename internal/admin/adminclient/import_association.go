package adminclient

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"grange/internal/admin"
)

// ExportAffairs opens the tar stream of the association's affairs. The caller closes it.
func (c *Client) ExportAffairs(ctx context.Context) (io.ReadCloser, error) {
	req, err := newRequest(ctx, c, admin.OpExportAffairs, admin.NoBody{}, nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.stream(req)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// RestoreDocument stores a document of the financial year that ends on a day, such as "2025-12-31".
func (c *Client) RestoreDocument(ctx context.Context, yearEnd string, content io.Reader) error {
	uri, err := admin.OpRestoreDocument.RequestURI(url.Values{"year_end": {yearEnd}})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, admin.OpRestoreDocument.Method, c.base+uri, content)
	if err != nil {
		return err
	}
	resp, err := c.stream(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
