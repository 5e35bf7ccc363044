package adminclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"grange/internal/admin"
	"grange/internal/ops/backup"
	"grange/internal/web/site"
)

// ExportPerson writes all of a person's data to w, as a ZIP archive.
func (c *Client) ExportPerson(ctx context.Context, person string, w io.Writer) error {
	req, err := newRequest(ctx, c, admin.OpExportPerson, admin.NoBody{}, nil, person)
	if err != nil {
		return err
	}
	resp, err := c.stream(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("read the answer of %s, which is not complete: %w", c.base, err)
	}
	return nil
}

// RunBackup runs a job on the node and reports its progress, unless progress is nil. Cancelling ctx cancels the job.
func (c *Client) RunBackup(
	ctx context.Context, job admin.BackupJob, progress func(backup.Progress),
) (admin.BackupResult, error) {
	req, err := newRequest(ctx, c, admin.OpRunBackup, job, nil)
	if err != nil {
		return admin.BackupResult{}, err
	}
	resp, err := c.stream(req)
	if err != nil {
		return admin.BackupResult{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	lines := json.NewDecoder(resp.Body)
	for {
		var line admin.BackupLine
		if err := lines.Decode(&line); err != nil {
			return admin.BackupResult{}, fmt.Errorf(
				"%w: the node stopped before the end: run the command again to go on (%w)", ErrUnreachable, err)
		}
		switch {
		case line.Error != nil:
			return admin.BackupResult{}, line.Error
		case line.Result != nil:
			return *line.Result, nil
		case line.Progress != nil && progress != nil:
			progress(*line.Progress)
		}
	}
}

// DeploySite uploads a release. open returns the content of the plan's n-th file.
func (c *Client) DeploySite(
	ctx context.Context, name string, plan *site.Plan, open func(n int) (io.ReadCloser, error),
) (release admin.Release, err error) {
	uri, err := admin.OpDeploySite.RequestURI(nil, name)
	if err != nil {
		return release, err
	}
	form, contentType := site.Form(plan, open)
	defer func() { _ = form.Close() }()
	req, err := http.NewRequestWithContext(ctx, admin.OpDeploySite.Method, c.base+uri, form)
	if err != nil {
		return release, err
	}
	req.Header.Set("Content-Type", contentType)
	resp, err := c.stream(req)
	if unreadable, ok := errors.AsType[*site.FileError](err); ok {
		return release, unreadable
	}
	if err != nil {
		return release, err
	}
	defer func() { _ = resp.Body.Close() }()
	err = c.decode(resp.Body, &release)
	return release, err
}
