package webdav

import (
	"context"
	"net/http"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/lib/admission"
)

// directMount serves the addresses from which the phone apps play a film without downloading it.
func directMount(f *files.Files, region string) dav.Mount {
	return dav.Mount{
		Name: "files", Prefix: dav.DirectPrefix, Public: true, Nextcloud: true,
		Serve: func(ctx context.Context, q *dav.Request) error {
			c := newCall(q, f, region)
			return c.explain(c.serveDirect(ctx))
		},
	}
}

func (c *call) serveDirect(ctx context.Context) error {
	if c.Method != http.MethodGet && c.Method != http.MethodHead {
		return dav.ErrMethod
	}
	person, fileID, err := c.files.OpenDirectToken(ctx, strings.TrimPrefix(c.URL.Path, dav.DirectPrefix))
	if err != nil {
		return err
	}
	admission.Permit(ctx)
	if c.view, err = c.files.OpenSyncView(ctx, person, c.how); err != nil {
		return err
	}
	defer c.view.Close()
	t, file, err := c.findID(ctx, fileID)
	if err != nil {
		return err
	}
	c.resource = &resource{tree: t, path: file.Path, info: file}
	return c.get(ctx)
}
