package adminclient

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"grange/internal/admin"
)

// PutAppImage stores the archive of an application's local image.
func (c *Client) PutAppImage(ctx context.Context, app, digest string, archive io.Reader, size int64) error {
	uri, err := admin.OpPutAppImage.RequestURI(nil, app, digest)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, admin.OpPutAppImage.Method, c.base+uri, io.NopCloser(archive))
	if err != nil {
		return err
	}
	req.ContentLength = size
	resp, err := c.stream(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// GetAppImage writes the archive of an application's local image to w.
func (c *Client) GetAppImage(ctx context.Context, app, digest string, w io.Writer) error {
	req, err := newRequest(ctx, c, admin.OpGetAppImage, admin.NoBody{}, nil, app, digest)
	if err != nil {
		return err
	}
	resp, err := c.stream(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("download the image: %w", err)
	}
	return nil
}
